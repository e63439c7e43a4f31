/** What `samsa group describe` works out for itself: the hot key, and on Apache Kafka also ages and rates. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { AgeMeter } from '../../../src/cli/commands/group-ages.ts';
import { RateMeter } from '../../../src/cli/commands/group-rates.ts';
import { Cluster } from '../../../src/client/cluster.ts';
import { clientConfig, parseAddress } from '../../../src/client/connection/client-config.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { hotKeyOf } from '../../../src/client/groups/hot-key.ts';
import { LAG_ONLY, outlookOf, totalProgress } from '../../../src/client/groups/outlook.ts';
import type { GroupProgress, PartitionProgress } from '../../../src/client/groups/progress.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { startBroker } from '../../../src/index.ts';
import { callOn } from '../../services/http/support.ts';
import * as apis from '../../support/apis.ts';
import { eventually } from '../../support/eventually.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { cli } from './support.ts';

function at(partition: number, offset: number | null, end: number): PartitionProgress {
  return { topic: 't', partition, offset, end, lag: end - (offset ?? 0), member: undefined, ...LAG_ONLY };
}

/** What Apache Kafka reports. */
function unsampled(...partitions: PartitionProgress[]): GroupProgress {
  return { ...totalProgress(partitions), isSampled: false, partitions, leftOver: [], history: [] };
}

async function start() {
  const broker = await startBroker({ configs: { 'http.listeners': 'http://127.0.0.1:0' }, topics: { t: 2 } });
  onTestFinished(() => broker.close());
  const config = { ...clientConfig(new Map(), () => ''), bootstrapServers: [parseAddress(broker.bootstrapServers)] };
  const cluster = new Cluster(config, { clock: new SystemClock(), random: systemRandom });
  onTestFinished(() => cluster.close());
  return { broker, cluster };
}

describe('the hot key', () => {
  const behind = [at(0, 0, 0), { ...at(1, 0, 200), inPerSecond: 10, outPerSecond: 1 }];
  /** 200 records for partition 1, of which `hot` have the key. */
  const records = (hot: number, key: Buffer | string | null = 'tenant-7') =>
    Array.from({ length: 200 }, (_, index) => ({
      partition: 1,
      key: index < hot ? key : `other-${index}`,
      value: 'x',
    }));

  test('is shown by the CLI and HTTP once its partition falls behind, but not in metrics or findings', async () => {
    const { broker, cluster } = await start();
    const get = async (path: string) => (await callOn(broker.httpUrl, 'GET', path)).body;
    let offset = 0;
    await eventually(async () => {
      await broker.produce('t', records(180));
      offset += 5;
      await commitOffsets(cluster, 'g', [
        { topic: 't', partition: 0, offset: 0 },
        { topic: 't', partition: 1, offset },
      ]);
      await broker.clock.advance(10_000);
      const { hotKey } = await get('/groups/g?hotKey=true');
      expect(hotKey).toEqual({
        topic: 't',
        partition: 1,
        key: 'tenant-7',
        encoding: 'text',
        records: 440,
        sampled: 500,
      });
    });

    const { stdout } = await cli(broker.port, ['group', 'describe', 'g']);
    expect(stdout).toContain('hot key: 440 of 500 recent records in t-1 have the key "tenant-7"');
    const metrics = await (await fetch(`${broker.httpUrl}/metrics`)).text();
    expect(metrics + JSON.stringify([await get('/groups/g'), await get('/findings')])).not.toContain('tenant-7');
  });

  test.each([
    ['is the key of more than half of the records', records(101), behind, { key: 'tenant-7', records: 101 }],
    [
      'is shown in hex if it is not text',
      records(200, Buffer.from([0, 255])),
      behind,
      { key: '00ff', encoding: 'hex' },
    ],
    ['is not the key of only half of them', records(100), behind, null],
    ['is never null', records(200, null), behind, null],
    ['is not sought while the group catches up', records(200), [{ ...behind[1]!, outPerSecond: 12 }], null],
  ])('%s', async (_, produced, partitions, expected) => {
    const { broker, cluster } = await start();
    await broker.produce('t', produced);
    expect(await hotKeyOf(cluster, partitions)).toEqual(expected && expect.objectContaining(expected));
  });

  test('is hidden from a user who may describe the topic, but not read it', async () => {
    const { broker } = await startTestBroker({
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:admin;User:ANONYMOUS',
    });
    const as = (name: string) => broker.localClient({ principal: { type: 'User', name, tokenAuthenticated: false } });
    const admin = as('admin');
    await admin.createTopics([{ name: 't', numPartitions: 2 }]);
    await admin.produce('t', records(200));
    const resource = { resourceType: ResourceType.TOPIC, resourceName: 't', resourcePatternType: PatternType.LITERAL };
    const grant = { principal: 'User:bob', host: '*', operation: AclOperation.DESCRIBE };
    await admin.request(apis.createAcls, 3, {
      creations: [{ ...resource, ...grant, permissionType: AclPermission.ALLOW }],
    });

    expect(await hotKeyOf(admin.cluster, behind)).toMatchObject({ key: 'tenant-7' });
    expect(await hotKeyOf(as('bob').cluster, behind)).toBeNull();
  });
});

test('--watch lists the members that join and leave', async () => {
  const { broker } = await start();
  const stopWatching = new AbortController();
  const stopConsuming = new AbortController();
  let shown = '';
  await cli(broker.port, ['group', 'reset', 'g', '--topic', 't', '--to', 'earliest']);
  const watching = cli(broker.port, ['group', 'describe', 'g', '--watch'], {
    signal: stopWatching.signal,
    onOutput(text) {
      shown = text;
    },
  });
  await expect.poll(() => shown).toContain('0 members');

  const consuming = cli(broker.port, ['consume', 't', '-G', 'g', '-X', 'client.id=shipper-2'], {
    signal: stopConsuming.signal,
  });
  await expect.poll(() => shown).toMatch(/UTC {2}shipper-2 at 127.0.0.1 joined$/m);
  stopConsuming.abort();
  await expect.poll(() => shown).toMatch(/joined\n.* UTC {2}shipper-2 at 127.0.0.1 left$/m);
  stopWatching.abort();
  await Promise.all([watching, consuming]);
});

describe('on Apache Kafka', () => {
  const HOUR_MS = 3_600_000;

  test('the age is that of the record at the committed offset, or of the first one', async () => {
    const { broker, cluster } = await start();
    const aged = (partition: number, hours: number) => ({
      partition,
      value: 'x',
      timestamp: Date.now() - hours * HOUR_MS,
    });
    await broker.produce('t', [aged(0, 5), aged(0, 2), aged(0, 1), aged(1, 3)]);
    const hoursOf = async (...partitions: PartitionProgress[]) => {
      const progress = await new AgeMeter().withAges(cluster, unsampled(...partitions));
      return [progress, ...progress.partitions].map(({ ageMs }) => ageMs && Math.round(ageMs / HOUR_MS));
    };
    expect(await hoursOf(at(0, 1, 3), at(1, null, 1))).toEqual([3, 2, 3]);
    expect(await hoursOf(at(0, 3, 3))).toEqual([0, 0]);
    expect(await hoursOf(at(0, 1, 3), at(7, 0, 1))).toEqual([null, 2, null]);
  });

  test('a transaction marker is no lag', async () => {
    const { broker, cluster } = await start();
    await broker.transaction((transaction) => transaction.send('t', { partition: 0, value: 'x' }));
    await expect
      .poll(() => new AgeMeter().withAges(cluster, unsampled(at(0, 1, 2))))
      .toMatchObject({ lag: 0, ageMs: 0 });
  });

  /** Refreshes every two seconds. Returns the outlooks that were shown, in order and without repetitions. */
  function outlooks(seconds: number, read: (second: number) => PartitionProgress[]): (string | null)[] {
    const meter = new RateMeter();
    const shown: (string | null)[] = [];
    for (let second = 0; second <= seconds; second += 2) {
      const outlook =
        outlookOf(meter.withRates(unsampled(...read(second)), second * 1000))?.replace(/ in \d.*/, '') ?? null;
      if (outlook !== shown.at(-1)) shown.push(outlook);
    }
    return shown;
  }

  /** A partition that receives 100 records per second, and starts with a lag of 10,000. */
  const consumed = (second: number, perSecond: number, commitSeconds: number) =>
    at(0, perSecond * (second - (second % commitSeconds)), 10_000 + 100 * second);

  test.each([1, 5, 7, 20])('the outlook does not waver between commits that are %i seconds apart', (commitSeconds) => {
    const of = (perSecond: number) => outlooks(200, (second) => [consumed(second, perSecond, commitSeconds)]);
    expect(of(125)).toEqual([null, 'catches up']);
    expect(of(100)).toEqual([null, 'not catching up']);
    expect(of(80)).toEqual([null, 'falling behind']);
  });

  test('a quiet partition has not stopped when its next record arrives', () => {
    const quiet = (second: number) => [at(0, second < 66 ? 7 : 8, second < 60 ? 7 : 8)];
    expect(outlooks(100, quiet)).not.toContain('no recent commits');
  });

  test('the outlook shows that commits have stopped, and is unknown after a reset', () => {
    const stopping = (second: number) => [consumed(Math.min(second, 60), 80, 5)];
    expect(outlooks(120, stopping)).toEqual([null, 'falling behind', 'no recent commits']);
    const rewound = (second: number) => [{ ...consumed(second % 60, 80, 5), end: 10_000 + 100 * second }];
    expect(outlooks(100, rewound)).toEqual([null, 'falling behind', null, 'falling behind']);
  });
});
