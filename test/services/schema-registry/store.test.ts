import { describe, expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../../src/client/cluster.ts';
import { clientConfig } from '../../../src/client/connection/client-config.ts';
import { TimeBudget } from '../../../src/common/async/time-budget.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { InlineSandbox, type Sandbox } from '../../../src/common/platform/workers/sandbox.ts';
import { startBroker, startCluster } from '../../../src/index.ts';
import { SchemaRegistry } from '../../../src/services/schema-registry/registry.ts';
import { SchemaStore } from '../../../src/services/schema-registry/store/store.ts';
import { cli } from '../../cli/commands/support.ts';
import { seeds } from '../../support/long.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';
import { type Ask, avro, optional, registryAt, sharedRegistry } from './support.ts';

const { broker, ask } = await sharedRegistry();
const V1 = avro(['id']);
const COMPACT = { configs: { 'cleanup.policy': 'compact' } };

type Pair = readonly [key: string, value: string | null];

async function recordsOf(of = broker): Promise<Pair[]> {
  return (await of.records('_schemas')).map(({ key, value }) => [String(key), value && String(value)]);
}

/** Recreates the `_schemas` topic with the given records. */
async function load(records: readonly Pair[]): Promise<void> {
  await broker.reset();
  await broker.createTopic('_schemas', COMPACT);
  await broker.produce(
    '_schemas',
    records.map(([key, value]) => ({ key, value })),
  );
}

/**
 * Returns the records that would remain after full compaction: the last record for each key, unless it is a tombstone.
 */
function compacted(records: readonly Pair[]): Pair[] {
  return records.filter(
    ([key, value], at) => value !== null && records.findLastIndex(([other]) => other === key) === at,
  );
}

describe('the _schemas topic', () => {
  test("uses the record format of Confluent's registry", async () => {
    await ask('POST /subjects/a/versions', { schema: '"string"' });
    await ask('PUT /config', { compatibility: 'FULL' });
    await ask('PUT /mode/a', { mode: 'READWRITE' });
    await ask('DELETE /subjects/a');
    expect(await recordsOf()).toEqual([
      [
        '{"keytype":"SCHEMA","subject":"a","version":1,"magic":1}',
        '{"subject":"a","version":1,"id":1,"schema":"\\"string\\"","deleted":false}',
      ],
      ['{"keytype":"CONFIG","magic":0}', '{"compatibilityLevel":"FULL"}'],
      ['{"keytype":"MODE","subject":"a","magic":0}', '{"subject":"a","mode":"READWRITE"}'],
      ['{"keytype":"DELETE_SUBJECT","subject":"a","magic":0}', '{"subject":"a","version":1}'],
    ]);
  });

  test('skips a record with too many JSON values, and never writes one', async () => {
    const tags = Array.from({ length: 100_000 }, (_, at) => at.toString(36));
    await load([['{"keytype":"CONFIG","magic":0}', JSON.stringify({ compatibilityLevel: 'FULL', tags })]]);
    expect((await ask('GET /config')).body).toEqual({ compatibilityLevel: 'BACKWARD' });
    const { body } = await ask('PUT /config', { defaultMetadata: { sensitive: tags } });
    expect(body.message).toContain('at most 10000 JSON properties and list items');
  });

  test('accepts a change that is larger than one fetch', async () => {
    const subject = 's'.repeat(200);
    const versions = Array.from({ length: 700 }, (_, at) => at + 1);
    await load(
      versions.map((version) => [
        JSON.stringify({ keytype: 'SCHEMA', subject, version, magic: 1 }),
        JSON.stringify({ id: 1, schema: '"int"', deleted: true }),
      ]),
    );
    expect((await ask(`DELETE /subjects/${subject}?permanent=true`)).body).toEqual(versions);
  });

  test('can be read if another registry wrote it, with differently serialized keys and unknown records', async () => {
    const text = '{"fields":[{"name":"id","type":"string"}],"name":"Order","type":"record"}';
    await load([
      ['{"keytype":"NOOP","magic":0}', null],
      ['not JSON', '{}'],
      ['{"keytype":"SCHEMA","subject":"gone","version":1,"magic":1}', '{"id":7,"schema":"\\"int\\""}'],
      ['{"keytype":"SCHEMA","subject":"gone","version":1,"magic":1}', ''],
      ['{"keytype":"KEK","name":"k","magic":0}', '{"name":"k"}'],
      ['{"keytype":"SCHEMA","subject":"broken","version":1,"magic":1}', '{"id":"x"}'],
      [
        '{"subject":"a","version":3,"magic":1,"keytype":"SCHEMA"}',
        JSON.stringify({ deleted: false, id: 41, schema: text, references: null }),
      ],
      ['{"subject":null,"magic":0,"keytype":"CONFIG"}', '{"compatibilityLevel":"FULL","alias":null}'],
    ]);
    expect((await ask('GET /subjects')).body).toEqual(['a']);
    expect((await ask('GET /config')).body).toEqual({ compatibilityLevel: 'FULL' });
    expect((await ask('POST /subjects/a/versions', V1)).body).toMatchObject({ id: 41, version: 3 });
    expect((await ask('POST /subjects/a/versions', avro(['id', optional('note')]))).body).toMatchObject({
      id: 42,
      version: 4,
    });
    for (const route of ['/subjects/a', '/subjects/a?permanent=true', '/config']) await ask(`DELETE ${route}`);
    await load(compacted(await recordsOf()));
    expect((await ask('GET /subjects?deleted=true')).body).toEqual([]);
    expect((await ask('GET /config')).body).toEqual({ compatibilityLevel: 'BACKWARD' });
    // IDs 41 and 42 are not reused, even though no record contains them any more.
    expect((await ask('POST /subjects/b/versions', V1)).body.id).toBe(43);
  });

  test.for(seeds(2, 12))(
    'produces the same registry state before and after compaction (seed %i)',
    { tags: ['both'] },
    async (seed) => {
      let random = seed;
      const below = (limit: number): number => {
        random = (random * 48_271) % 2_147_483_647;
        return (random >> 4) % limit;
      };
      for (let step = 0; step < 50; step++) {
        const subject = `/subjects/${['a', 'b', ':.c:a'][below(3)]}`;
        const permanent = `?permanent=${below(2) === 0}`;
        const kind = below(5);
        if (kind === 0) await ask(`DELETE ${subject}${permanent}`);
        else if (kind === 1) await ask(`DELETE ${subject}/versions/${1 + below(3)}${permanent}`);
        else await ask(`POST ${subject}/versions`, avro([optional(`f${below(5)}`)]));
      }
      const seen = async () => [
        // Ignore the timestamps, because `load` gives the records new ones.
        (await ask('GET /schemas?deleted=true&subjectPrefix=:*:')).body.map((each: object) => ({ ...each, ts: 0 })),
        (await ask('POST /subjects/z/versions', V1)).body,
      ];
      const records = await recordsOf();
      const before = await seen();
      await load(compacted(records));
      expect(compacted(records).length).toBeLessThan(records.length);
      expect(await seen()).toEqual(before);
    },
  );

  test.each([
    [2, 'compact', /2 partitions/],
    [1, 'delete', /cleanup.policy=delete/],
  ])('is rejected with %i partitions and cleanup.policy=%s', async (numPartitions, policy, message) => {
    await broker.createTopic('_schemas', { numPartitions });
    const port = Number(broker.bootstrapServers.split(':')[1]);
    await cli(port, ['config', 'set', 'topic', '_schemas', `cleanup.policy=${policy}`, '--force']);
    expect((await ask('POST /subjects/a/versions', V1)).body).toEqual({
      error_code: 50_001,
      message: expect.stringMatching(message),
    });
  });

  test('is reloaded if the log cleaner has removed a tombstone that the broker has not read yet', async () => {
    const own = await startBroker({ schemaRegistry: true, configs: { 'log.cleaner.backoff.ms': 10 } });
    onTestFinished(() => own.close());
    const askOwn = registryAt(own.schemaRegistryUrl);
    const eager = { 'segment.ms': 1, 'delete.retention.ms': 0, 'min.cleanable.dirty.ratio': 0 };
    await own.createTopic('_schemas', { configs: { ...COMPACT.configs, ...eager } });
    await askOwn('POST /subjects/a/versions', V1);
    expect((await askOwn('GET /subjects')).body).toEqual(['a']);
    const [[key = ''] = []] = await recordsOf(own);
    await own.produce('_schemas', { key, value: null });
    await own.waitFor(async () => {
      await own.produce('_schemas', { key: 'filler', value: '' });
      expect((await recordsOf(own)).filter(([other]) => other === key)).toEqual([]);
    }, POLL_TIMEOUT_MS);
    expect((await askOwn('GET /subjects')).body).toEqual([]);
  });
});

describe('several brokers', () => {
  test.for([1, 2, 3, 4, 5])(
    'a registration succeeds even if another registration happens during its sandbox task #%i',
    async (nth) => {
      await ask('POST /subjects/a/versions', V1);
      const clock = new SystemClock();
      const config = clientConfig(new Map([['bootstrap.servers', broker.bootstrapServers]]), () => '');
      const cluster = new Cluster(config, { clock, random: systemRandom });
      onTestFinished(() => cluster.close());
      const inline = new InlineSandbox();
      let tasks = 0;
      const sandbox: Sandbox = {
        close: () => inline.close(),
        async run(task, input, options) {
          if (++tasks === nth) {
            await ask('POST /subjects/a/versions', avro(['id', optional('other')]));
            await registry.store.read(cluster);
          }
          return inline.run(task, input, options);
        },
      };
      const timeBudget = new TimeBudget(clock);
      const registry = new SchemaRegistry(new SchemaStore('_schemas', timeBudget), timeBudget, sandbox);
      const { schema } = avro(['id', optional('mine')]);
      const request = { subject: 'a', owner: 'test', force: false, normalize: false, references: [], schema };
      const { version } = await registry.register(cluster, { ...request, schemaType: 'AVRO' });
      expect(version).toBe(tasks < nth ? 2 : 3);
    },
  );

  /**
   * Registers a schema through one broker, retrying on failure, and expects the next broker to return the schema
   * immediately.
   */
  async function registerVia(asks: () => Ask[], turn: number, subject: string, body: object) {
    const via = async (offset: number, route: string, sent?: object) => {
      for (let tries = 0; tries < 50; tries++) {
        const all = asks();
        const response = await all[(turn + offset + tries) % all.length]!(route, sent).catch(() => undefined);
        if (response !== undefined && response.status < 500) return response.body;
      }
      throw new Error(`no broker answers ${route}`);
    };
    const { id, version } = await via(0, `POST /subjects/${subject}/versions`, body);
    expect(await via(1, `GET /subjects/${subject}/versions/${version}`)).toMatchObject({ id, ...body });
    return { id, version };
  }

  test.for(seeds(1, 3))(
    'never assign the same schema ID or version twice, even if partition leaders fail (seed %i)',
    { tags: ['both'] },
    async (seed) => {
      const cluster = await startCluster({ schemaRegistry: true, losesWrites: seed % 2 === 0 });
      onTestFinished(() => cluster.close());
      const asks = () =>
        cluster.brokers.filter((each) => each.isRunning).map((each) => registryAt(each.schemaRegistryUrl));
      const given: { id: number; version: number }[] = [];
      const COUNT = 12;
      const round = (number: number, onFirst: () => void = () => {}) =>
        Promise.all(
          Array.from({ length: COUNT }, async (_, at) => {
            given.push(await registerVia(asks, at, 'a', avro([optional(`f${number}_${at}`)])));
            onFirst();
          }),
        );
      await round(0);
      for (let number = 1; number <= seed; number++) {
        const leader = await cluster.leaderOf('_schemas', 0);
        let killed: Promise<void> | undefined;
        await round(number, () => {
          killed ??= cluster.kill(leader);
        });
        await killed;
        await cluster.start(leader);
      }
      const all = Array.from({ length: COUNT * (seed + 1) }, (_, at) => at + 1);
      const sorted = (key: 'id' | 'version') => given.map((each) => each[key]).sort((a, b) => a - b);
      expect([sorted('id'), sorted('version')]).toEqual([all, all]);
      // A broker that lost a race to register a schema must leave no records in the topic, because other registries
      // would apply them.
      expect(await cluster.records('_schemas')).toHaveLength(all.length);
      for (const each of asks()) expect((await each('GET /subjects/a/versions')).body).toEqual(all);
    },
  );
});
