/** The Avro and JSON Schema serializers of confluent-kafka-go, with their default settings. */
import assert from 'node:assert/strict';
import { test } from 'vitest';
import { outputOf } from '../../harness/commands.ts';
import { fetchJson, post } from '../../harness/http.ts';
import { goBuild } from '../../harness/install.ts';
import { freePort } from '../../harness/ports.ts';
import { useBroker } from '../../harness/suite.ts';

const program = goBuild('clients/confluent-go');
const ownUrl = `http://127.0.0.1:${await freePort()}`;
const broker = await useBroker({ http: true, settings: [`schema.registry.listeners=${ownUrl}`] });

test.each(['shared', 'own'])('they work on the %s listener, and Samsa decodes their values', async (topic) => {
  const lines = await outputOf([program, topic === 'own' ? ownUrl : `${broker.url}`, topic]);
  const records = lines
    .trim()
    .split('\n')
    .map((base64) => ({ value: { base64 } }));
  await post(`${broker.url}/produce`, { topic, records });

  const { messages } = await fetchJson<{ messages: { value: { json: unknown } }[] }>(
    `${broker.url}/consume?topic=${topic}&decode=true&format=json`,
  );
  assert.deepEqual(
    messages.map(({ value }) => value.json),
    [{ City: 'Graz' }, { City: 'Graz' }],
  );
});
