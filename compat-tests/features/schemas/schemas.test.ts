/**
 * Confluent's clients against the schema registry on its own port.
 *
 *   --pairs 400     the number of Avro schema pairs whose compatibility results are compared with Confluent's
 *   --values 10000  the number of random values per format
 *   --seed 1        selects these values
 */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { COMPATIBILITY, SchemaRegistry, SchemaType } from '@kafkajs/confluent-schema-registry';
import { beforeAll, test } from 'vitest';
import { type Command, outputOf } from '../../harness/commands.ts';
import { fetchJson } from '../../harness/http.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { compileJava, quickJvm } from '../../harness/java/jvm.ts';
import { freePort } from '../../harness/ports.ts';
import { fullTest, suiteOptions, useBroker } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { avroPairs } from './avro-pairs.ts';

const options = suiteOptions({
  pairs: { type: 'string', default: '400' },
  values: { type: 'string', default: '10000' },
  seed: { type: 'string', default: '1' },
});
const pairCount = Number(options.pairs);
const HERE = 'features/schemas';
/** Disables keep-alive, because the installers block this process for longer than the broker's idle timeout. */
const CLOSE = { connection: 'close' };

const run = (...command: Command) => outputOf(command, { timeoutMs: 300_000 });
const java = (pom: string, mainClass: string, ...args: string[]) =>
  run('java', ...quickJvm, '-cp', compileJava(HERE, [mainClass], `${HERE}/${pom}`), mainClass, ...args);
const python = (file: string, ...args: string[]) => run(pythonWith(HERE), folder(HERE, file), ...args);

const url = `http://127.0.0.1:${await freePort()}`;
const broker = await useBroker({ http: true, settings: [`schema.registry.listeners=${url}`] });

beforeAll(() => until('the registry', async () => (await fetch(url, { headers: CLOSE }).catch(() => null))?.ok));

async function post<T>(to: string, body: object): Promise<T> {
  const headers = { 'content-type': 'application/json', ...CLOSE };
  const response = await fetch(to, { method: 'POST', headers, body: JSON.stringify(body) });
  assert.equal(response.status, 200, `${await response.clone().text()} for ${JSON.stringify(body)}`);
  return JSON.parse(await response.text());
}

async function shown(topic: string) {
  const { messages } = await fetchJson<{ messages: { value: { json: unknown } }[] }>(
    `${broker.url}/consume?topic=${topic}&decode=true&format=json`,
  );
  return messages.map(({ value }) => value.json);
}

test("Confluent's Java client works", () => java('pom.xml', 'Confluent', 'client', url));

test("Avro compatibility results and stored schemas match Confluent's", async () => {
  const pairs = avroPairs(pairCount);
  const file = join(broker.home, 'pairs.txt');
  writeFileSync(file, pairs.flat().join('\n'));
  const lines = (await java('pom.xml', 'Confluent', 'verdicts', file)).trim().split('\n');
  assert.equal(lines.length, pairCount);
  for (const [at, [writer, reader]] of pairs.entries()) {
    await post(`${url}/subjects/writer-${at}/versions`, { schema: writer });
    const { schema } = await post<{ schema: string }>(`${url}/subjects/reader-${at}/versions`, { schema: reader });
    const verdict = await post<{ is_compatible: boolean }>(`${url}/compatibility/subjects/writer-${at}/versions/1`, {
      schema: reader,
    });
    assert.equal(
      `${verdict.is_compatible} ${schema}`,
      lines[at],
      `${verdict.is_compatible} ${schema}\n${lines[at]}\nfor ${writer}`,
    );
  }
  const changed = lines.filter((_line, at) => pairs[at]![0] !== pairs[at]![1]);
  const compatible = changed.filter((line) => line.startsWith('true')).length;
  console.log(`${pairCount} pairs; of ${changed.length} with differences, ${compatible} are compatible`);
  assert.ok(compatible > changed.length / 5 && compatible < (changed.length * 4) / 5, 'both verdicts are frequent');
});

fullTest("Confluent's Python serializers work", () => python('serializers.py', broker.address, url, broker.url));

test("random values are decoded and encoded exactly as by Confluent's serializers", async () => {
  console.log(await python('values.py', broker.url, options.values, options.seed));
});

test('@kafkajs/confluent-schema-registry works', async () => {
  const value = { name: 'Ada' };
  const schemas = {
    [SchemaType.AVRO]: '{"type":"record","name":"User","namespace":"app","fields":[{"name":"name","type":"string"}]}',
    [SchemaType.JSON]: '{"type":"object","properties":{"name":{"type":"string"}}}',
    [SchemaType.PROTOBUF]: 'syntax = "proto3"; package app; message User { string name = 1; }',
  };
  for (const type of [SchemaType.AVRO, SchemaType.JSON, SchemaType.PROTOBUF] as const) {
    const schema = schemas[type];
    const topic = `node-${type}`;
    const subject = `node-${type}-value`;
    const writer = new SchemaRegistry({ host: url });
    const reader = new SchemaRegistry({ host: url });
    const { id } = await writer.register({ type, schema }, { subject, compatibility: COMPATIBILITY.FULL });
    assert.equal(await reader.getLatestSchemaId(subject), id);
    assert.equal(await reader.getRegistryIdBySchema(subject, { type, schema }), id);
    assert.equal((await reader.register({ type, schema }, { subject, compatibility: COMPATIBILITY.FULL })).id, id);
    const bytes = await writer.encode(id, value);
    assert.deepEqual({ ...(await new SchemaRegistry({ host: url }).decode(bytes)) }, value);
    await post(`${broker.url}/produce`, { topic, value: { base64: bytes.toString('base64') } });
    assert.deepEqual(await shown(topic), [value]);
  }
});

fullTest('a Flink job reads Avro records with a newer schema, and writes them back', async () => {
  const user = (...more: object[]) =>
    JSON.stringify({ type: 'record', name: 'User', fields: [{ name: 'id', type: 'long' }, ...more] });
  await post(`${url}/subjects/users-value/versions`, { schema: user() });
  const users = Array.from({ length: 50 }, (_, id) => ({ id }));
  const records = users.map((json) => ({ value: { json } }));
  await post(`${broker.url}/produce`, { topic: 'users', records, valueSchema: { subject: 'users-value' } });
  const newer = user({ name: 'plan', type: 'string', default: 'free' });
  await java('flink.pom.xml', 'AvroJob', broker.address, url, 'users', 'copies', newer);
  assert.deepEqual(
    await shown('copies'),
    users.map((each) => ({ ...each, plan: 'free' })),
  );
});
