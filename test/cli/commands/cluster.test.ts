import { afterAll, expect, test } from 'vitest';
import packageJson from '../../../package.json' with { type: 'json' };
import { ErrorCode } from '../../../protocol/errors.ts';
import { logDirFindings } from '../../../src/admin/health/log-dir-health.ts';
import { partitionFindings } from '../../../src/admin/health/partition-health.ts';
import { type QuorumReplica, quorumFindings } from '../../../src/admin/health/quorum-health.ts';
import { adviceLine } from '../../../src/common/text/advice.ts';
import { startCluster } from '../../../src/index.ts';
import { POLL_TIMEOUT_MS } from '../../support/timeouts.ts';
import { cli } from './support.ts';

const cluster = await startCluster({ topics: { orders: 3 } });
afterAll(() => cluster.close());

const portOf = (address: string) => Number(address.split(':')[1]);

test("samsa cluster lists each node's roles, leader count and replica count, before and after a node fails", async () => {
  // On a busy machine, another controller may take over at any time.
  const [asked, other] = cluster.brokers;
  const port = portOf(asked!.address);
  await cluster.waitFor(async () => {
    const { nodeId: controllerId } = await cluster.activeController();
    const before = JSON.parse((await cli(port, ['cluster', '--json'])).stdout);
    expect(before).toMatchObject({ controllerId });
    expect(before.nodes).toEqual(
      cluster.brokers.map(({ nodeId, address }) => ({
        node: nodeId,
        roles: 'broker,controller',
        address,
        rack: null,
        leads: 1,
        replicas: 3,
        state: nodeId === controllerId ? 'active controller' : 'up',
        version: packageJson.version,
      })),
    );
    expect(before.findings.map(({ status }: { status: string }) => status)).toEqual(['ok', 'ok']);
    for (const command of ['cluster', 'doctor']) expect((await cli(port, [command])).code).toBe(0);
  }, POLL_TIMEOUT_MS);

  await cluster.kill(other!);
  await cluster.leaderOf('orders', 0);
  await cluster.waitFor(async () => {
    const { stdout, code } = await cli(port, ['cluster']);
    expect([code, (await cli(port, ['doctor'])).code]).toEqual([1, 1]);
    const { nodeId, address } = other!;
    expect(stdout).toMatch(new RegExp(`^ +${nodeId} +broker,controller +${address} +- +down +0 +3 +-$`, 'm'));
    expect(stdout.split('\n').slice(5, 9)).toEqual([
      `! broker ${nodeId} is down, and has 3 replicas: orders-0, orders-1, orders-2`,
      '  → Start it.',
      `    If it has lost its disk: samsa cluster replace ${nodeId}`,
      `    ! 1 of 3 controllers are out of sync with the active controller: ${nodeId}`,
    ]);
    expect(JSON.parse((await cli(port, ['cluster', '--json'])).stdout).findings[0].commands).toEqual([
      { description: 'If it has lost its disk', command: `samsa cluster replace ${nodeId}` },
    ]);
  }, POLL_TIMEOUT_MS);
});

/** Builds a partition in the shape of a Metadata response. */
const partition = (leaderId: number, replicaNodes: number[], isrNodes: number[]) => ({
  errorCode: 0,
  partitionIndex: 0,
  leaderId,
  leaderEpoch: 1,
  replicaNodes,
  isrNodes,
  offlineReplicas: [] as number[],
});
const topic = (name: string, ...partitions: ReturnType<typeof partition>[]) => ({
  errorCode: 0,
  name,
  topicId: '',
  isInternal: false,
  topicAuthorizedOperations: 0,
  partitions: partitions.map((each, partitionIndex) => ({ ...each, partitionIndex })),
});

const NONE: ReadonlyMap<string, string> = new Map();
const brokers = (live: number[], down: number[] = []) => ({
  live: new Set(live),
  registered: new Set([...live, ...down]),
});

test('samsa cluster reports a leaderless partition and advises restarting the last in-sync broker', () => {
  const topics = [topic('orders', partition(-1, [1, 2], [2]), partition(1, [1, 2], [1]))];
  expect(partitionFindings(topics, NONE, brokers([1]))).toMatchObject([
    { status: 'problem', text: expect.stringContaining('broker 2 is down, and has 2 replicas'), cause: 'brokers-down' },
    {
      status: 'problem',
      text: '1 partition without a leader: orders-0',
      advice: expect.stringMatching(/^Start broker 2,/),
      isConsequence: true,
    },
    { text: expect.stringContaining('another broker would stop 1 topic: orders'), isConsequence: true },
  ]);
});

test('a replica that a reassignment adds is not lagging, but an original one that is out of sync is', () => {
  const topics = [topic('moving', partition(1, [1, 2, 3], [1])), topic('slow', partition(1, [1, 2, 3], [1]))];
  const adding = new Map([
    ['moving-0', [2, 3]],
    ['slow-0', [2]],
  ]);
  const findings = partitionFindings(topics, NONE, { ...brokers([1, 2, 3]), adding });
  expect(findings.map(({ text, isConsequence }) => (isConsequence ? `  ${text}` : text))).toEqual([
    'broker 3 is lagging on 1 replica: slow-0',
    expect.stringMatching(/^ .* would stop 1 topic: slow$/),
    'a reassignment of 2 partitions is running: moving-0, slow-0',
    expect.stringMatching(/^ .* would stop 1 topic: moving$/),
  ]);
});

test('samsa cluster groups each symptom under the problem that caused it', () => {
  const topics = [
    topic('slow', partition(1, [1, 3], [1])),
    topic('disk', { ...partition(-1, [2], [2]), offlineReplicas: [2] }),
    topic('dead', partition(-1, [4], [4])),
  ];
  const findings = partitionFindings(topics, NONE, brokers([1, 2, 3], [4]));
  expect(findings.map(({ text, isConsequence }) => (isConsequence ? `  ${text}` : text))).toEqual([
    'broker 4 is down, and has 1 replica: dead-0',
    '  1 partition without a leader: dead-0',
    'broker 2 has 1 offline replica: disk-0',
    '  1 partition without a leader: disk-0',
    'broker 3 is lagging on 1 replica: slow-0',
    '  until the missing replicas are back, the loss of another broker would stop 1 topic: slow',
  ]);
});

test.each([
  { state: 'a spare broker', led: partition(1, [1, 3], [1]), commands: ['replace 3', 'remove 3'] },
  { state: 'no spare broker', led: partition(1, [1, 2, 3], [1, 2]), commands: ['replace 3'] },
  { state: 'a static voter', led: partition(1, [1, 3], [1]), staticVoters: [3], commands: ['replace 3'] },
  { state: 'the only replica down', led: partition(-1, [3], [3]), commands: ['replace 3'] },
  { state: 'an out-of-sync replica up', led: partition(-1, [1, 3], [3]), commands: ['elect --unclean'] },
  { state: 'no quorum', led: partition(-1, [1, 3], [3]), isActive: false, commands: [] },
])(
  'samsa cluster suggests only commands that would work in the current situation ($state)',
  ({ led, isActive = true, staticVoters = [], commands }) => {
    const topics = [topic('orders', led), topic('single', partition(1, [1], [1]))];
    const controllers = { isActive, staticVoters: new Set(staticVoters) };
    const suggested = partitionFindings(topics, NONE, brokers([1, 2], [3]), controllers).flatMap(
      (each) => each.commands ?? [],
    );
    expect(suggested.map(({ command }) => command)).toEqual(commands.map((each) => `samsa cluster ${each}`));
  },
);

test.each([
  { live: [1], offlineReplicas: [2], advice: /^Start broker 2, or repair its disk\. If the data is unrecoverable/ },
  {
    live: [1, 2],
    offlineReplicas: [2],
    advice: /^Bring back the offline logs of broker 2\. If the data is unrecoverable/,
  },
  { live: [1, 2], offlineReplicas: [], advice: /^Their brokers are running, .* samsa cluster elect --unclean$/ },
])(
  'samsa cluster never advises starting a broker that is already running (live: $live, offline: $offlineReplicas)',
  ({ live, advice, ...offline }) => {
    const topics = [topic('orders', { ...partition(-1, [1, 2], []), ...offline })];
    const found = partitionFindings(topics, NONE, brokers(live)).find(({ text }) => text.includes('without a leader'));
    expect(adviceLine(found!)).toMatch(advice);
  },
);

test('a partition with fewer in-sync replicas than min.insync.replicas is reported as a problem', () => {
  const minIsrs = new Map([['orders', '2']]);
  expect(
    partitionFindings([topic('orders', partition(1, [1, 2, 3], [1]))], minIsrs, brokers([1], [2, 3])),
  ).toMatchObject([
    { status: 'problem', text: 'brokers 2 and 3 are down, and have 2 replicas: orders-0' },
    { status: 'problem', text: expect.stringMatching(/^1 partition rejects acks=all.*: orders-0$/) },
    { topics: ['orders'] },
  ]);
});

test('a failed disk is not reported as a lagging replica, and an offline broker is reported even if it hosts no replicas', () => {
  const failed = { ...partition(1, [1, 2, 3], [1, 3]), offlineReplicas: [2] };
  expect(partitionFindings([topic('orders', failed)], NONE, brokers([1, 2, 3], [4]))).toMatchObject([
    { status: 'warning', text: 'broker 4 is down', advice: expect.stringContaining('keep their tombstones') },
    { status: 'problem', text: expect.stringContaining('broker 2 has 1 offline replica') },
  ]);
});

test('reports every topic that would become unavailable if one broker failed, and suggests a fix', () => {
  const one = partition(1, [1], [1]);
  const three = partition(1, [1, 2, 3], [1, 2, 3]);
  const single = Array.from({ length: 120 }, (_, at) => `single${at}`);
  const topics = [...single.map((name) => topic(name, one)), topic('safe', three), topic('strict', three)];
  const minIsrs = new Map([
    ['safe', '2'],
    ['strict', '3'],
  ]);
  expect(partitionFindings(topics, minIsrs, brokers([1, 2, 3]))).toEqual([
    { status: 'ok', text: 'all 122 partitions have a leader and all replicas in sync' },
    {
      status: 'warning',
      text: expect.stringMatching(
        /^the loss of one broker would stop 120 topics: single0, .*, single99, and 20 more \(use --json to list all\)$/,
      ),
      advice: 'Increase their replication factor.',
      commands: [{ description: 'Add replicas to single0', command: 'samsa topic alter single0 -r 3' }],
      topics: single,
    },
    {
      status: 'warning',
      text: 'the loss of one broker would stop 1 topic: strict',
      advice: expect.stringContaining('leaves no replica to spare'),
      commands: [
        { description: 'Lower it for strict', command: 'samsa config set topic strict min.insync.replicas=2' },
      ],
      topics: ['strict'],
    },
  ]);
  // A single-broker cluster gets no warning, because there is no other broker to replicate to.
  expect(partitionFindings([topic('only', one)], NONE, brokers([1]))).toMatchObject([{ status: 'ok' }]);
});

test('reports topics whose min.insync.replicas a single broker cannot satisfy, including internal topics', () => {
  const transactions = { ...topic('__transaction_state', partition(1, [1], [1])), isInternal: true };
  const minIsrs = new Map([['__transaction_state', '2']]);
  expect(partitionFindings([transactions], minIsrs, brokers([1]))).toMatchObject([
    { status: 'ok' },
    {
      status: 'warning',
      text: 'the replication factor is below min.insync.replicas for 1 topic: __transaction_state',
      commands: [{ command: 'samsa config set topic __transaction_state min.insync.replicas=1' }],
    },
  ]);
});

const NOW_MS = 100_000;
const voter = (nodeId: number, lastFetchMs = NOW_MS, directoryId = `directory-${nodeId}`): QuorumReplica => ({
  nodeId,
  directoryId,
  lastFetchMs,
  lastCaughtUpMs: lastFetchMs,
});
const quorum = (voters: readonly QuorumReplica[], more: Partial<Parameters<typeof quorumFindings>[0]> = {}) =>
  quorumFindings({
    leaderId: 1,
    voters,
    voteless: [],
    hanging: [],
    down: new Set(),
    nodeCount: voters.length,
    ...more,
  });

test('an offline or nearly full log directory is reported as a problem, with advice', () => {
  const dirs = (usableBytes: number, errorCode: number = ErrorCode.NONE) => [
    { errorCode, logDir: '/data', topics: [], usableBytes, totalBytes: 10 ** 12, isCordoned: false },
  ];
  const byBroker = new Map([
    [1, dirs(10 ** 11)],
    [2, dirs(10 ** 6)],
    [3, dirs(-1, ErrorCode.KAFKA_STORAGE_ERROR)],
    [4, dirs(-1)],
  ]);
  expect(logDirFindings(byBroker)).toMatchObject([
    {
      status: 'problem',
      text: expect.stringMatching(/broker 2 is nearly full/),
      advice: expect.stringMatching(/^Delete topics/),
    },
    { status: 'problem', text: 'log directory /data on broker 3 is offline' },
  ]);
});

test('a controller that has stopped replicating from the active controller is reported', () => {
  expect(quorum([voter(1), voter(2, 99_000), voter(3, 99_500)])).toMatchObject([{ status: 'ok' }]);
  expect(quorum([voter(1), voter(2, 99_000), voter(3, 80_000)])).toMatchObject([
    { status: 'warning', text: '1 of 3 controllers are out of sync with the active controller: 3' },
  ]);
  expect(quorum([voter(1), voter(2)])).toMatchObject([{ status: 'warning' }]);
});

test('a controller with a new directory ID is reported as a non-voter, even if it is caught up', () => {
  const voteless = [voter(3, NOW_MS, 'new')];
  expect(quorum([voter(1), voter(2), voter(3, 99_000)], { voteless })).toMatchObject([
    {
      status: 'warning',
      text: expect.stringContaining('controller 3 is no longer a voter'),
      advice: expect.stringContaining('If another one stops, no topic'),
      commands: [{ command: 'samsa cluster controllers add 3' }],
    },
  ]);
  // The old directory ID remains listed as an observer for a few minutes after the replacement.
  expect(quorum([voter(1), voter(2), voter(3)], { voteless: [voter(3, 99_000, 'old')] })).toMatchObject([
    { status: 'ok' },
  ]);
});

test('non-voting controllers are reported, and so is a cluster that depends on a single controller', () => {
  expect(quorum([voter(1)], { voteless: [voter(2)], nodeCount: 3 })).toMatchObject([
    { text: 'node 2 is a controller but not a voter' },
    { text: 'the cluster has one controller' },
  ]);
  expect(quorum([voter(1)], { nodeCount: 2 })).toMatchObject([{ status: 'ok' }]);
});

test('reports an unresponsive broker before its session expires', () => {
  expect(quorum([voter(1), voter(2), voter(3)], { hanging: [4] })).toMatchObject([
    { status: 'warning', text: 'the metadata of broker 4 has stopped advancing' },
  ]);
});
