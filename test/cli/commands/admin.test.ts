import { Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { followingMinIsr } from '../../../src/admin/topic-changes.ts';
import { globMatcher } from '../../../src/admin/topic-patterns.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { startCluster } from '../../../src/index.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';
import { type CliOptions, cli } from './support.ts';

const long = { tags: ['long'] };

async function started(brokers: number, configs = {}) {
  const cluster = await startCluster({ brokers, configs: { 'auto.leader.rebalance.enable': false, ...configs } });
  onTestFinished(() => cluster.close());
  const port = Number(cluster.brokers[0]!.address.split(':')[1]);
  const samsa = (line: string, options?: CliOptions) => cli(port, line.split(' '), options);
  const json = async (line: string) => {
    const result = await samsa(`${line} --json`);
    expect(result, line).toMatchObject({ code: 0 });
    return JSON.parse(result.stdout);
  };
  const until = (check: () => Promise<unknown>) => cluster.waitFor(check, POLL_TIMEOUT_MS);
  const topic = async (name: string) => (await json(`topic describe ${name}`))[0];
  const becomes = (name: string, wanted: object) => until(async () => expect(await topic(name)).toMatchObject(wanted));
  const fails = async (line: string, code: number, text: string, options?: CliOptions) =>
    expect(await samsa(line, options), line).toMatchObject({ code, stderr: expect.stringContaining(text) });
  return { cluster, samsa, json, until, topic, becomes, fails };
}

test.each([
  ['orders*', 'orders', true],
  ['orders*', 'orders.eu', true],
  ['orders', 'orders.eu', false],
  ['*.eu', 'ordersxeu', false],
  ['a*b*b', 'ab', false],
  ['a*b*b', 'abb', true],
  ['a**b***', 'ab', true],
  ['ab*ba', 'aba', false],
  ['*', '_schemas', false],
  ['__*', '__consumer_offsets', true],
  [`${'*a'.repeat(100)}*b`, 'a'.repeat(249), false],
])('matching the glob %j against %j returns %s', (pattern, name, isMatch) => {
  expect(globMatcher(pattern)(name)).toBe(isMatch);
});

test.each([
  [1, 3, false, 2],
  [1, 2, false, 1],
  [3, 5, false, 3],
  [3, 3, true, 2],
  [2, 2, true, 1],
  [2, 1, true, 1],
])(
  'min.insync.replicas=%i with a replication factor of %i (shrinking: %s) is adjusted to %i',
  (present, factor, isShrinking, wanted) => {
    expect(followingMinIsr(present, factor, isShrinking)).toBe(wanted);
  },
);

test('topic alter changes either all of the topics that match a pattern or none of them', async () => {
  const { samsa, json, topic, becomes, fails } = await started(3);
  for (const each of ['orders -p 2', 'orders.eu -p 4', 'other -p 1']) await samsa(`topic create ${each} -r 1`);
  await fails('topic alter orders* -p 3', 1, 'INVALID_PARTITIONS');
  await fails('topic alter orders* -p 4 -r 4', 1, '3 are live');
  await fails('topic alter orders* -p 4 -c retention.ms=soon', 1, 'INVALID_CONFIG');
  await fails('topic alter orders typo* -p 4', 1, 'no topic matches typo*');
  const change = 'topic alter orders* -p 4 -r 3 -c retention.ms=5000';
  const { stdout } = await samsa(`${change} --dry-run`);
  expect(stdout).toContain('orders: partitions 2 → 4\norders: replicas 1 → 3\norders: retention.ms default → 5 s');
  expect(await topic('orders')).toMatchObject({ partitions: [{}, {}] });
  expect((await topic('orders')).configs).toEqual({});

  expect(await json(change)).toMatchObject({ changed: true, topics: [{ topic: 'orders' }, { topic: 'orders.eu' }] });
  const partitions = Array(4).fill({ isr: expect.stringMatching(/^\d,\d,\d$/) });
  const configs = { 'retention.ms': '5000' };
  for (const name of ['orders', 'orders.eu']) await becomes(name, { partitions, configs });
  expect((await topic('orders')).configs).toEqual(configs);
  expect((await samsa('config get topic orders min.insync.replicas')).stdout).toContain('min.insync.replicas=2');
  await becomes('other', { partitions: [{ replicas: expect.stringMatching(/^\d$/) }] });
  expect((await samsa(change)).stdout).toBe('nothing to change\ndone\n');

  await json('topic alter orders -r 2 --unset retention.ms');
  await becomes('orders', { partitions: Array(4).fill({ replicas: expect.stringMatching(/^\d,\d$/) }) });
  expect((await topic('orders')).configs).toEqual({});
  expect((await samsa('config get topic orders min.insync.replicas')).stdout).toContain('min.insync.replicas=1');
});

test('reassignments can be given as arguments or in a file, and elect restores the preferred leaders', async () => {
  const { cluster, samsa, json, until, becomes, fails } = await started(3);
  await samsa('topic create my-orders -p 1 -r 1');
  await cluster.produce('my-orders', { value: 'tea' });
  await fails('cluster moves start my-orders=1', 2, 'such as orders-0=2,3');
  await fails('cluster moves start my-orders-1=1', 1, 'there is no partition my-orders-1');
  await fails('cluster moves start my-orders-0=1,1', 1, 'free of duplicates');
  await fails('cluster moves start my-orders-0=1,9', 1, 'no live broker 9');
  await fails('cluster moves start -f -', 2, 'is not a kafka-reassign-partitions plan', {
    stdin: '{"partitions": [null]}',
  });
  const entry = { topic: 'my-orders', partition: 0, replicas: [3, 2] };
  const file = (log_dirs: string[]) => ({
    stdin: JSON.stringify({ version: 1, partitions: [{ ...entry, log_dirs }] }),
  });
  await fails('cluster moves start -f -', 1, 'broker 2 has no log directory /nowhere', file(['any', '/nowhere']));
  expect(await json('cluster moves start my-orders-0=3,2 --dry-run')).toMatchObject({ moves: [{ to: [3, 2] }] });
  await becomes('my-orders', { partitions: [{ replicas: expect.stringMatching(/^\d$/) }] });
  // At least one of the target brokers does not host the partition yet.
  const dirs = await json('cluster log-dirs');
  const paths = entry.replicas.map((id) => dirs.find(({ broker }: { broker: number }) => broker === id).directory);
  expect(await samsa('cluster moves start -f -', file(paths))).toMatchObject({ code: 0 });
  await becomes('my-orders', { partitions: [{ replicas: '3,2', leader: 3, end: 1 }] });

  await cluster.stop(3);
  await becomes('my-orders', { partitions: [{ leader: 2 }] });
  await fails('cluster elect my-*', 1, 'its preferred replica, broker 3, is not in sync');
  await cluster.start(3);
  await becomes('my-orders', { partitions: [{ isr: expect.stringContaining('3') }] });
  const partitions = [{ topic: 'my-orders', partition: 0, from: 2, to: 3, error: null }];
  expect(await json('cluster elect my-* --dry-run')).toEqual({ partitions, changed: false });
  expect(await json('cluster elect my-orders -p 0')).toEqual({ partitions, changed: true });
  await becomes('my-orders', { partitions: [{ leader: 3 }] });
  await until(async () => expect((await samsa('cluster elect my-*')).stdout).toBe('nothing to change\ndone\n'));
});

test(
  'producers can write while replicas are being added, and interrupting the command restores min.insync.replicas',
  long,
  async () => {
    const { cluster, samsa, json, until, topic, becomes } = await started(3, { 'replica.fetch.max.bytes': 1024 });
    await samsa('topic create orders -p 1 -r 1 -c min.insync.replicas=2');
    for (let at = 0; at < 20; at++) await cluster.produce('orders', { value: systemRandom.bytes(2000) });
    const moving = () =>
      until(async () => {
        const [move] = await json('cluster moves');
        expect(move).toMatchObject({ topic: 'orders', from: { length: 1 }, to: { length: 3 } });
        expect(move.copied).toBeLessThan(move.bytes);
      });

    const stop = new AbortController();
    const stopped = samsa('topic alter orders -r 3 --throttle 1', { signal: stop.signal });
    await moving();
    // With the original min.insync.replicas, the leader would wait for a second replica.
    await cluster.produce('orders', { value: 'while it moves' });
    expect(await json('cluster moves cancel ord* --dry-run')).toMatchObject({ moves: [{ topic: 'orders' }] });
    await moving();
    stop.abort();
    expect(await stopped).toMatchObject({ code: 1 });
    await until(async () => expect((await topic('orders')).configs).toEqual({ 'min.insync.replicas': '2' }));

    const running = samsa('topic alter orders -r 3 --throttle 1');
    await moving();
    await until(async () =>
      expect(await json('cluster throttle')).toMatchObject({
        brokers: [1, 2, 3].map((broker) => ({ broker, leader: 1, follower: 1 })),
        topics: [{ topic: 'orders', follower: expect.stringMatching(/^0:\d,0:\d$/) }],
      }),
    );
    expect(await json('cluster throttle set 50MB')).toMatchObject({ bytesPerSecond: 52_428_800, moves: 1 });
    expect(await running).toMatchObject({ code: 0 });
    const partitions = [{ isr: expect.stringMatching(/^\d,\d,\d$/), end: 21 }];
    await becomes('orders', { partitions, configs: { 'min.insync.replicas': '2' } });
  },
);

test('an unclean election requires confirmation', long, async () => {
  const { cluster, samsa, becomes, until, fails } = await started(5);
  await samsa('topic create thin -p 1 -r 1');
  await samsa('cluster moves start thin-0=4,5');
  await cluster.stop(5);
  await becomes('thin', { partitions: [{ isr: '4' }] });
  await cluster.stop(4);
  await cluster.start(5);
  await until(async () =>
    expect((await samsa('cluster elect --unclean --dry-run')).stdout).toContain(
      'Broker 5 becomes the leader of thin-0',
    ),
  );
  const typed = (response: string) => ({ stdin: Object.assign(Readable.from([response]), { isTTY: true }) });
  await fails('cluster elect --unclean', 2, 'add --yes');
  await fails('cluster elect --unclean', 1, 'nothing was changed', typed('y\n'));
  await becomes('thin', { partitions: [{ leader: null }] });
  await fails('cluster elect --unclean', 0, 'loses the acknowledged records', typed('yes\n'));
  await becomes('thin', { partitions: [{ leader: 5 }] });
});

test('features, voters and throttles can be changed, and a dry run changes nothing', async () => {
  const { cluster, samsa, json, until, fails } = await started(4);
  const levelOf = async (name: string) =>
    (await json('cluster features')).find(({ feature }: { feature: string }) => feature === name).level;
  await fails('cluster controllers remove 3', 1, 'features upgrade kraft.version=1');
  await fails('cluster features upgrade kraft=1', 1, 'supported features: eligible');
  await fails('cluster features upgrade --release 9.9', 1, 'Unknown release 9.9');
  await until(async () =>
    expect((await samsa('cluster features downgrade streams.version=0 --dry-run')).stdout).toContain('version: 1 → 0'),
  );
  await fails('cluster features upgrade group.version=0 --dry-run', 1, 'request a downgrade');
  expect(await levelOf('streams.version')).toBe(1);
  await json('cluster features downgrade streams.version=0');
  await until(async () => expect(await levelOf('streams.version')).toBe(0));
  await until(() => json('cluster features upgrade --release 4.4'));
  await until(async () => expect([await levelOf('streams.version'), await levelOf('kraft.version')]).toEqual([1, 1]));

  const votes = (wanted: boolean[]) =>
    until(async () => expect(await json('cluster controllers')).toMatchObject(wanted.map((isVoter) => ({ isVoter }))));
  await until(() => fails('cluster controllers add 4', 1, 'it is only a broker'));
  await fails('cluster controllers add 9', 1, 'is not fetching');
  expect(await json('cluster controllers remove 3 --dry-run')).toMatchObject({ to: [1, 2], changed: false });
  await votes([true, true, true]);
  expect((await samsa('cluster controllers remove 3')).stderr).toContain('A quorum of two');
  await votes([true, true, false]);
  const added = await cluster.waitFor(() => json('cluster controllers add 3'), POLL_TIMEOUT_MS);
  expect(added).toEqual({ node: 3, from: [1, 2], to: [1, 2, 3], changed: true });
  await votes([true, true, true]);

  await samsa('topic create orders');
  await json('cluster throttle set 1KB -t ord* --dry-run');
  expect((await samsa('cluster throttle')).stdout).toBe('nothing is throttled\n');
  await json('cluster throttle set 1KB -t ord*');
  await samsa('config set broker default leader.replication.throttled.rate=7');
  const rates = [1, 2, 3, 4].map((broker) => ({ broker, leader: 1024, follower: 1024 }));
  const brokers = [{ broker: null, leader: 7, follower: null }, ...rates];
  const topics = [{ topic: 'orders', leader: '*', follower: '*' }];
  await until(async () => expect(await json('cluster throttle remove --dry-run')).toMatchObject({ brokers, topics }));
  expect(await json('cluster throttle remove')).toEqual({ brokers, topics, changed: true });
  await until(async () => expect(await json('cluster throttle')).toEqual({ brokers: [], topics: [] }));
});
