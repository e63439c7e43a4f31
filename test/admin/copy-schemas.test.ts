import { expect, onTestFinished, test } from 'vitest';
import { addSchemas, readSchemas } from '../../src/admin/copy/schemas.ts';
import { clientConfig } from '../../src/client/client-config.ts';
import { Cluster } from '../../src/client/cluster.ts';
import { SystemClock } from '../../src/common/platform/clock.ts';
import { systemRandom } from '../../src/common/platform/random.ts';
import { startBroker } from '../../src/index.ts';

function schema(subject: string, id: number, type: string, deleted = false) {
  return {
    key: JSON.stringify({ keytype: 'SCHEMA', subject, version: 1, magic: 1 }),
    value: JSON.stringify({ subject, version: 1, id, schema: `"${type}"`, deleted }),
  };
}

test('addSchemas() writes only what has changed, and rejects an ID or version that is already used by a different schema', async () => {
  const broker = await startBroker();
  const config = clientConfig(new Map([['bootstrap.servers', `127.0.0.1:${broker.port}`]]), () => '');
  const cluster = new Cluster(config, { clock: new SystemClock(), random: systemRandom });
  onTestFinished(async () => {
    cluster.close();
    await broker.close();
  });
  expect(await readSchemas(cluster)).toEqual([]);
  const source = [schema('a', 7, 'int'), schema('b', 9, 'long')];
  expect(await addSchemas(cluster, () => source)).toBe(2);
  expect(await addSchemas(cluster, () => source)).toBe(0);
  const later = [...source, schema('a', 7, 'int', true), { key: source[1]!.key, value: null }];
  expect(await addSchemas(cluster, () => later)).toBe(2);
  await expect(addSchemas(cluster, () => [schema('c', 7, 'string')])).rejects.toThrow(
    'schema ID 7 stands for a different',
  );
  await expect(addSchemas(cluster, () => [schema('a', 8, 'string')])).rejects.toThrow(
    'version 1 of subject a stands for',
  );
  expect(await addSchemas(cluster, () => [schema(':.other:c', 7, 'string')])).toBe(1);
  expect(await readSchemas(cluster)).toEqual([...later, schema(':.other:c', 7, 'string')]);
});
