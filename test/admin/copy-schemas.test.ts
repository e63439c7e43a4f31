import { expect, onTestFinished, test } from 'vitest';
import { selectSchemas } from '../../src/admin/copy/schema-selection.ts';
import { addSchemas, readSchemas } from '../../src/admin/copy/schemas.ts';
import { clientConfig } from '../../src/client/client-config.ts';
import { Cluster } from '../../src/client/cluster.ts';
import type { SchemaRecord } from '../../src/client/schemas-topic.ts';
import { SystemClock } from '../../src/common/platform/clock.ts';
import { systemRandom } from '../../src/common/platform/random.ts';
import { runToEnd } from '../../src/common/platform/workers/executor.ts';
import { startBroker } from '../../src/index.ts';

function schema(subject: string, id: number, type: string, deleted = false) {
  return {
    key: JSON.stringify({ keytype: 'SCHEMA', subject, version: 1, magic: 1 }),
    value: JSON.stringify({ subject, version: 1, id, schema: `"${type}"`, deleted }),
  };
}

test('a copy writes only what has changed, and rejects an ID or version that is already used by a different schema', async () => {
  const broker = await startBroker();
  const config = clientConfig(new Map([['bootstrap.servers', `127.0.0.1:${broker.port}`]]), () => '');
  const cluster = new Cluster(config, { clock: new SystemClock(), random: systemRandom });
  onTestFinished(async () => {
    cluster.close();
    await broker.close();
  });
  const ledger = new Set<string>();
  const scope = { selectsTopic: undefined, isCopy: (identity: string) => ledger.has(identity), copiesMode: true };
  const copy = (records: SchemaRecord[], isCopy = scope.isCopy) =>
    addSchemas(cluster, (local) => {
      const selection = runToEnd(selectSchemas(records, local, { ...scope, isCopy }));
      if (selection.conflict !== undefined) throw selection.conflict;
      for (const identity of selection.copies) ledger.add(identity);
      return selection.records;
    });
  expect(await readSchemas(cluster)).toEqual([]);
  const source = [schema('a', 7, 'int'), schema('b', 9, 'long')];
  expect(await copy(source)).toBe(2);
  expect(await copy(source)).toBe(0);
  const later = [...source, schema('a', 7, 'int', true), { key: source[1]!.key, value: null }];
  expect(await copy(later)).toBe(3);
  const reservation = { key: '{"keytype":"NOOP","magic":0}', value: '{"highestIds":{".":9}}' };
  await expect(copy([schema('c', 7, 'string')])).rejects.toThrow('schema ID 7 stands for a different');
  await expect(copy([schema('a', 8, 'string')], () => false)).rejects.toThrow('version 1 of subject a stands for');
  expect(await copy([schema(':.other:c', 7, 'string')])).toBe(1);
  expect(await readSchemas(cluster)).toEqual([
    ...source,
    reservation,
    ...later.slice(2),
    schema(':.other:c', 7, 'string'),
  ]);
});
