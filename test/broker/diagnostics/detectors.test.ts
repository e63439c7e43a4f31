/**
 * Each detector on hand-written evidence: the mistake, and the correct applications that come closest to it. The
 * `findings` compatibility suite checks that real clients produce such evidence.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { FINDING_CODES } from '../../../protocol/samsa/diagnostics.ts';
import { detect } from '../../../src/broker/diagnostics/detectors/detect.ts';
import type * as E from '../../../src/broker/diagnostics/evidence.ts';
import type { Sender } from '../../../src/broker/diagnostics/libraries.ts';
import { similarTopic } from '../../../src/broker/diagnostics/similar-topic.ts';

const NOW = 1_000_000;
const ago = (seconds: number): number => NOW - seconds * 1000;
const billing: Sender = { clientId: 'billing', host: 'localhost', library: 'librdkafka 2.16.0', family: 'librdkafka' };
const shop: Sender = { clientId: 'shop', host: 'localhost', library: 'Java 4.4.0', family: 'java' };
const kafkajs: Sender = { ...billing, library: 'kafkajs', family: 'kafkajs' };
const ORDERS = { topic: 'orders', partition: 0 };

const membership = (changes: Partial<E.Membership> = {}): E.Membership => {
  const times = { joinedMs: ago(30), progressMs: ago(20), lastRequestMs: NOW, endedMs: null };
  return { memberId: 'm', client: billing, ...times, isStatic: false, hasCommitted: false, end: null, ...changes };
};
const member = (changes: Partial<E.MemberView> = {}): E.MemberView => {
  return { memberId: 'm', client: billing, topics: ['orders'], partitions: [ORDERS], ...changes };
};
const read = (changes: Partial<E.FetchHistory> = {}): E.FetchHistory => ({
  client: billing,
  firstOffset: 0,
  firstMs: ago(30),
  skipped: 0,
  offset: 10,
  furthestOffset: 10,
  isReadCommitted: true,
  deliveredOffset: 0,
  firstDeliveryMs: ago(30),
  fetchedMs: NOW,
  offers: [],
  rewind: null,
  outOfRange: null,
  resets: [],
  compressed: null,
  closedMs: null,
  ...changes,
});

interface Changes extends Partial<E.Evidence> {
  readonly group?: Partial<E.GroupView>;
  readonly history?: Partial<E.GroupHistory>;
  readonly committed?: number | null;
  readonly start?: Partial<E.Start>;
  readonly log?: Partial<E.PartitionView>;
}

/** Changes a group whose one member has read and committed all ten records of one partition. */
function detected({ group, history, committed = 10, start, log, ...rest }: Changes = {}) {
  const offsets = { logStartOffset: 0, lastStableOffset: 10, highWatermark: 10, logEndOffset: 10 };
  const partition: E.GroupPartition = {
    ...ORDERS,
    committed,
    committedBefore: committed,
    owner: (group?.members ?? [member()])[0],
    start: {
      member: membership(),
      offset: -1,
      committed: committed ?? -1,
      atMs: ago(30),
      rejoins: 0,
      restarts: 0,
      resetMs: Number.NEGATIVE_INFINITY,
      ...start,
    },
    log: { ...ORDERS, ...offsets, isTransactional: false, transaction: null, reads: [read()], ...log },
  };
  const view: E.GroupView = {
    groupId: 'invoices',
    isManaged: false,
    isStable: true,
    members: [member()],
    partitions: [partition],
    history: {
      memberships: [membership()],
      changedMs: ago(30),
      timeout: null,
      flaps: [],
      singleCommits: null,
      ...history,
    },
    ...group,
  };
  const evidence: E.Evidence = {
    nowMs: NOW,
    isFinal: false,
    settleMs: 5000,
    brokerCount: 1,
    createdTopics: new Set(),
    groups: [view],
    troubled: [],
    tailing: [],
    queues: [],
    deletedJobs: [],
    risingLags: [],
    failures: [],
    incidents: [],
    keys: [],
    bootstraps: [],
    missingTopics: [],
    partitionCount: (topic) => (topic === 'odrers' ? undefined : topic === 'keyed' ? 6 : 1),
    written: () => 10,
    seenAfter: () => undefined,
    similar: new Map(),
    schemas: undefined,
    ...rest,
  };
  return detect(evidence);
}

const findings = (changes: Changes) => detected(changes).map(({ status, code }) => `${status} ${code}`);

const atLatest = { skipped: 10, firstOffset: 10, firstDeliveryMs: null };
const asked = { sinceMs: ago(6), lastMs: ago(6), requests: 1, consumes: [] };
const lookup = { client: billing, topic: 'odrers', groupId: 'waiting', ...asked };
const similar = new Map([['odrers', 'orders']]);
const other = (topics: string[], partitions: E.MemberView['partitions']) => ({
  members: [member(), member({ memberId: 'n', client: shop, topics, partitions })],
});
const blocked = (isConnected: boolean, seconds = 6, changes: Partial<E.FetchHistory> = {}): Changes => ({
  log: {
    highWatermark: 20,
    transaction: {
      sinceMs: ago(seconds),
      isHanging: false,
      producer: { client: shop, transactionalId: 't', isConnected },
    },
    reads: [read(changes)],
  },
});
/** A partition that no group reads. */
const withoutGroup = ({ log }: Changes): Changes => {
  const view = {
    logStartOffset: 0,
    lastStableOffset: 10,
    highWatermark: 10,
    logEndOffset: 10,
    isTransactional: false,
    transaction: null,
  };
  return { groups: [], troubled: [{ ...ORDERS, ...view, reads: [], ...log }] };
};
const timeout = (seconds: number, kind: E.Timeout['kind'] = 'poll', client = billing): E.Timeout => {
  return { client, kind, timeoutMs: 6000, atMs: ago(seconds), times: 1 };
};
const visits = (stepSeconds: number, stayer = membership(), isStatic = false) => ({
  memberships: [
    stayer,
    ...[0, 1, 2, 3].map((i) =>
      membership({
        client: shop,
        isStatic,
        joinedMs: ago(20 - i * stepSeconds),
        endedMs: ago(18 - i * stepSeconds),
        end: 'left',
      }),
    ),
  ],
});
const retrying = (count: number, client = billing, offset = 2) => ({
  reads: [read({ client, rewind: { offset, count, atMs: NOW, intervalMs: 300 } })],
});
const retriedTwice = (fetchOffset: number): Changes => ({
  committed: 2,
  log: { reads: [read({ offset: fetchOffset, rewind: { offset: 2, count: 2, atMs: NOW, intervalMs: 300 } })] },
});
const fourRuns = { reads: [0, 1, 2, 3].map(() => read({ firstOffset: 2, offset: 2, closedMs: ago(1) })) };
const tenRuns = (stepSeconds: number): Changes => ({
  committed: 2,
  start: { offset: 2, restarts: 9, atMs: NOW },
  log: { reads: Array.from({ length: 10 }, (_, i) => read({ firstOffset: 2, firstMs: ago(i * stepSeconds) })) },
});
const deleted = (offset: number, wasReading = false) => ({
  logStartOffset: 9,
  reads: [read({ outOfRange: { offset, logStartOffset: 9, wasReading, atMs: ago(1) } })],
});
const sample = (client: Sender, partitioners: E.KeySample['partitioners'], partition: number, isSpreading = false) => {
  const keys = [[42, partition, 0] as const];
  return { client, topic: 'keyed', partitionCount: 6, partitioners, isSpreading, keys, atMs: NOW };
};
const tooLarge = (client: Sender, records: number): E.Incident => {
  const sizes = { bytes: 2000, maxBytes: 1000, records };
  return { kind: 'rejected', client, ...ORDERS, ...sizes, error: 'MESSAGE_TOO_LARGE', message: '', atMs: NOW };
};
const value = (schemaId: number | null, subject = 'orders-value'): Changes => ({
  incidents: [{ kind: 'value', client: shop, ...ORDERS, offset: 0, schemaId, atMs: NOW }],
  schemas: { subjects: new Set([subject]), ids: new Set([1]) },
});
const shortLived = (length: number, seconds = 1): Changes => ({
  incidents: [
    { kind: 'short-lived', client: shop, topic: 'orders', closedMs: Array(length).fill(ago(seconds)), atMs: NOW },
  ],
});
const bootstrap = (changes: Partial<E.Bootstrap>): Changes => {
  const times = { sinceMs: ago(11), lastMs: ago(1), requests: 1 };
  return {
    bootstraps: [
      { client: shop, advertised: ['kafka:9092'], coordinatorRequests: 0, isConnected: true, ...times, ...changes },
    ],
  };
};
const failure = (error: E.Failure['error'], count = 1, seconds = 0, changes: Partial<E.Failure> = {}): Changes => {
  const about = { groupId: 'other', topic: null, transactionalId: null, message: null };
  return {
    failures: [
      { client: shop, api: 'JoinGroup', error, ...about, count, sinceMs: ago(seconds), atMs: NOW, ...changes },
    ],
  };
};
/** The ten records were offered to the member some time ago, and it has made no progress since then. */
const waiting = (
  seconds: number,
  committed: number | null,
  reading: Partial<E.FetchHistory> = {},
  changes: Partial<E.Membership> = {},
) => {
  const start = { member: membership({ joinedMs: ago(seconds), progressMs: ago(seconds), ...changes }) };
  const times = {
    firstMs: ago(seconds),
    firstDeliveryMs: ago(seconds),
    offers: [{ endOffset: 10, atMs: ago(seconds) }],
  };
  return { committed, start, log: { reads: [read({ ...times, ...reading })] } } satisfies Changes;
};
const gone = (committed: number | null, end: E.Membership['end'], reading: Partial<E.FetchHistory> = {}): Changes => ({
  ...waiting(
    20,
    committed,
    { offset: 0, furthestOffset: 0, fetchedMs: ago(20), closedMs: ago(20), ...reading },
    { end, endedMs: ago(20) },
  ),
  group: { members: [] },
});
const queue = (seconds: number): Changes => ({
  queues: [{ groupId: 'emails', ...ORDERS, offset: 7, maxLocks: 2000, waiting: 50, sinceMs: ago(seconds) }],
});

const FINAL = { isFinal: true, settleMs: 0 };
const expired = (timestamp: number): Changes => ({
  incidents: [{ kind: 'expired', client: shop, topic: 'orders', timestamp, retentionMs: 1000, atMs: NOW }],
});
/** kafkajs has left after a fetch whose batch at offset 2 is compressed. */
const snappy = (committed: number): Changes => ({
  ...gone(committed, 'left', { compressed: { codec: 'snappy', offset: 2 } }),
  start: { member: membership({ client: { ...billing, family: 'kafkajs' }, end: 'left', endedMs: ago(20) }) },
});

const NEED: E.UnmetNeed = {
  client: billing,
  groupId: 'invoices',
  version: '3.7',
  lacks: [{ what: 'share groups', addedIn: '4.2' }],
  isCertain: false,
};

const MISTAKES: [string, Changes, string][] = [
  ['a new group at the end', { committed: null, log: { reads: [read(atLatest)] } }, 'note starts-at-latest'],
  ['a group protocol of a later release', { unmetNeeds: [{ ...NEED, isCertain: true }] }, 'warning needs-newer-kafka'],
  ['a consumer that never joins an old release', { unmetNeeds: [NEED] }, 'note needs-newer-kafka'],
  ['timestamps in seconds', expired(1_790_000_000), 'warning expired-timestamp'],
  ['a replay of old events', expired(1_600_000_000_000), 'note expired-timestamp'],
  ['a crash in front of a snappy batch', snappy(2), 'note missing-codec'],
  ['a crash within a snappy batch', snappy(3), 'note stalled-consumer'],
  ['retries until the end of a test', { ...FINAL, committed: 2, log: retrying(4) }, 'warning poison-pill'],
  ['the first retries at the end of a test', { ...FINAL, ...retriedTwice(2) }, 'warning poison-pill'],
  ['a shutdown at the end of a test', { ...FINAL, ...gone(2, 'left') }, 'note stalled-consumer'],
  ['a process that has exited during a test', { ...FINAL, ...gone(2, 'disconnected') }, 'note stalled-consumer'],
  [
    'a transaction that a test has abandoned',
    { ...FINAL, ...withoutGroup(blocked(false, 0, { closedMs: NOW })) },
    'warning open-transaction',
  ],
  ['a misspelled topic', { missingTopics: [lookup], similar }, 'warning missing-topic'],
  [
    'a missing topic that librdkafka leaves out of its subscription',
    { missingTopics: [{ ...lookup, groupId: 'invoices' }] },
    'note missing-topic',
  ],
  ['a topic that is yet to be created', { missingTopics: [lookup] }, 'note missing-topic'],
  [
    'an empty topic next to a similar one',
    { similar: new Map([['orders', 'order']]), written: (topic) => (topic === 'order' ? 3 : 0) },
    'note empty-topic',
  ],
  ['a member too many', { group: other(['orders'], []) }, 'note idle-consumers'],
  ['a topic that its subscriber was not assigned', { group: other(['payments'], []) }, 'warning mixed-subscriptions'],
  [
    'different subscriptions that are all served',
    { group: other(['payments'], [{ topic: 'payments', partition: 0 }]) },
    'note mixed-subscriptions',
  ],
  ['an abandoned transaction', blocked(false), 'warning open-transaction'],
  ['a long transaction', blocked(true), 'note open-transaction'],
  [
    'an abandoned transaction in front of a manual assignment',
    withoutGroup(blocked(false)),
    'warning open-transaction',
  ],
  [
    'an abandoned transaction that nobody waits for',
    withoutGroup(blocked(false, 6, { closedMs: ago(1) })),
    'note open-transaction',
  ],
  ['a member that may have unsubscribed', { history: { timeout: timeout(1, 'suspected poll') } }, 'note slow-handler'],
  [
    'a member that leaves after its poll interval for the second time',
    { history: { timeout: { ...timeout(1, 'suspected poll'), times: 2 } } },
    'note slow-handler',
  ],
  [
    'a member that keeps leaving after its poll interval',
    { history: { timeout: { ...timeout(1, 'suspected poll'), times: 3 } } },
    'warning slow-handler',
  ],
  [
    'a rebalance loop that a note explains',
    { history: { timeout: timeout(1, 'suspected poll'), ...visits(3) } },
    'warning slow-handler',
  ],
  [
    'a rebalance loop that retries explain',
    { history: visits(3), committed: 2, log: retrying(4) },
    'warning poison-pill',
  ],
  [
    'a note that a note explains',
    { history: { timeout: timeout(1, 'session') }, committed: 2, log: retrying(4) },
    'note slow-handler',
  ],
  ['missed heartbeats of a background thread', { history: { timeout: timeout(1, 'session') } }, 'note slow-handler'],
  [
    'missed heartbeats of kafkajs',
    { history: { timeout: timeout(1, 'session', { ...billing, family: 'kafkajs' }) } },
    'warning slow-handler',
  ],
  ['a poll timeout', { history: { timeout: timeout(1) } }, 'warning slow-handler'],
  [
    'repeats that a poll timeout explains',
    { history: { timeout: timeout(1), ...visits(3) }, committed: 2, log: retrying(9) },
    'warning slow-handler',
  ],
  ['a member that comes and goes', { history: visits(3) }, 'warning rebalance-loop'],
  [
    'a flapping subscription',
    { history: { flaps: Array(4).fill({ client: shop, atMs: NOW }) } },
    'warning rebalance-loop',
  ],
  ['endless retries, or a wait until a record is due', { committed: 2, log: retrying(4) }, 'note poison-pill'],
  [
    'retries that end in restarts',
    { committed: 2, start: { offset: 2, restarts: 3, atMs: NOW }, log: retrying(20) },
    'warning poison-pill',
  ],
  [
    'a group that resumes at the end',
    { start: { offset: 10 }, log: { reads: [read(atLatest)] } },
    'note already-consumed',
  ],
  [
    'restarts in front of a transaction marker',
    {
      committed: 2,
      start: { offset: 2, restarts: 3, atMs: NOW },
      log: { ...fourRuns, isTransactional: true, highWatermark: 3 },
    },
    'note already-consumed',
  ],
  ['kafkajs with heartbeats', waiting(40, 2, {}, { client: kafkajs }), 'note slow-batch'],
  [
    'kafkajs without heartbeats',
    waiting(40, 2, {}, { client: kafkajs, lastRequestMs: ago(28) }),
    'note stalled-consumer',
  ],
  [
    'kafkajs with heartbeats in a cluster',
    { ...waiting(40, 2, {}, { client: kafkajs }), brokerCount: 3 },
    'note stalled-consumer',
  ],
  [
    'a process that has died after a prefetch',
    { ...FINAL, ...gone(null, 'disconnected', { furthestOffset: 10 }) },
    'note stalled-consumer',
  ],
  ['a hung handler', waiting(40, 2), 'note stalled-consumer'],
  [
    'a handler that hangs right after a restart, while librdkafka keeps fetching',
    { ...waiting(40, 2), start: { ...waiting(40, 2).start, offset: 2 } },
    'note stalled-consumer',
  ],
  ['a handler that hangs in its first batch', waiting(40, null, { fetchedMs: ago(40) }), 'note stalled-consumer'],
  [
    'a hung handler that has lost its membership',
    { ...waiting(40, 2, { fetchedMs: ago(40) }), group: { members: [] } },
    'note stalled-consumer',
  ],
  ['a consumer that has crashed', gone(2, 'left'), 'note stalled-consumer'],
  ['a consumer that has crashed on its first record', gone(null, 'left'), 'note stalled-consumer'],
  ['a queue behind one long job', queue(40), 'warning stalled-consumer'],
  ['a reader that keeps fetching without commits', waiting(40, null), 'note never-commits'],
  ['a commit beyond the end', { committed: 91 }, 'warning wrong-commit'],
  ['commits that are one short', waiting(40, 9), 'note wrong-commit'],
  ['one error that is always a mistake', failure('INVALID_SESSION_TIMEOUT'), 'warning request-failed'],
  ['an unusual error that keeps coming', failure('POLICY_VIOLATION', 3), 'note request-failed'],
  ['a transient error that does not pass', failure('NOT_ENOUGH_REPLICAS', 40, 20), 'note request-failed'],
  [
    'a crash loop, or four hot reloads',
    { committed: 2, start: { offset: 2, restarts: 3, atMs: NOW }, log: fourRuns },
    'note poison-pill',
  ],
  ['replays without a commit', { committed: null, log: retrying(4, billing, 0) }, 'note poison-pill'],
  ['a rapid crash loop', tenRuns(3), 'warning poison-pill'],
  ['ten hot reloads in five minutes', tenRuns(30), 'note poison-pill'],
  ['no commit', { committed: null }, 'note never-commits'],
  ['a skip over deleted records', { start: { offset: 2 }, log: deleted(2) }, 'warning deleted-before-read'],
  [
    'a skip by one of two readers with the same client ID',
    { log: { logStartOffset: 9, reads: [read(), ...deleted(2, true).reads] } },
    'note deleted-before-read',
  ],
  ['a skip by a manual assignment', withoutGroup({ log: deleted(2, true) }), 'note deleted-before-read'],
  [
    'a stopped group behind the log start',
    { group: { members: [] }, committed: 2, log: { logStartOffset: 9 } },
    'note deleted-before-read',
  ],
  ['two hash functions', { keys: [sample(shop, ['murmur2'], 1), sample(billing, ['crc32'], 2)] }, 'warning key-split'],
  ['a custom partitioner', { keys: [sample(shop, ['murmur2'], 1), sample(billing, [], 2)] }, 'note key-split'],
  [
    'fencing',
    { incidents: [{ kind: 'fenced', client: shop, transactionalId: 't', by: shop, atMs: NOW }] },
    'warning producer-fenced',
  ],
  ['a large record', { incidents: [tooLarge(shop, 1)] }, 'warning record-rejected'],
  ['a large batch from librdkafka', { incidents: [tooLarge(billing, 5)] }, 'warning record-rejected'],
  ['no schema ID', value(null), 'warning missing-schema-id'],
  ['a foreign schema ID', value(7), 'warning unknown-schema-id'],
  [
    'a rising lag',
    {
      risingLags: [
        {
          groupId: 'g',
          isShare: false,
          members: 1,
          topic: 'orders',
          topicId: '',
          partitionCount: 1,
          growing: 1,
          total: { lag: 1700, forMs: 240_000, inPerSecond: 9, outPerSecond: 2 },
          worst: { partition: 0, lag: 1700, forMs: 240_000, inPerSecond: 9, outPerSecond: 2 },
        },
      ],
    },
    'warning falling-behind',
  ],
  ['ten producers', shortLived(10), 'note producer-per-record'],
  ['a hundred producers', shortLived(100), 'warning producer-per-record'],
  [
    'a thousand idempotent producers',
    { incidents: [{ kind: 'producers', client: shop, count: 1000, atMs: NOW }] },
    'warning short-lived-producers',
  ],
  [
    'fast single commits',
    { history: { singleCommits: { client: billing, perSecond: 200, atMs: NOW } } },
    'note commit-per-record',
  ],
  [
    'single commits that hold a group back',
    { history: { singleCommits: { client: billing, perSecond: 10, atMs: NOW } }, log: { highWatermark: 1000 } },
    'note commit-per-record',
  ],
  [
    'missing SASL',
    { incidents: [{ kind: 'listener', client: shop, listener: 'L', mismatch: 'needs SASL', atMs: NOW }] },
    'warning wrong-listener',
  ],
  [
    'a consumer whose coordinator may be restarting',
    bootstrap({ coordinatorRequests: 3, requests: 3, advertised: ['a:9092', 'b:9092'] }),
    'note unreachable-address',
  ],
  ['a producer that stays at the bootstrap address', bootstrap({}), 'note unreachable-address'],
  [
    'a consumer that keeps looking for its coordinator',
    bootstrap({ coordinatorRequests: 3, requests: 3 }),
    'warning unreachable-address',
  ],
];

test.each(MISTAKES)('finds %s', (_, changes, finding) => expect(findings(changes)).toEqual([finding]));

test.each<[string, Changes]>([
  ['a healthy group', {}],
  ['another client at the end', { committed: null, log: { reads: [read({ ...atLatest, client: shop })] } }],
  [
    'a group that resumed at the end long ago',
    { start: { offset: 10, member: membership({ joinedMs: ago(700) }) }, log: { reads: [read(atLatest)] } },
  ],
  ['a rebalance of a member that has caught up', { start: { offset: 10, member: membership({ hasCommitted: true }) } }],
  ['one check whether a topic exists', { missingTopics: [{ ...lookup, groupId: null }], similar }],
  ['a topic that has been missing for a moment', { missingTopics: [{ ...lookup, sinceMs: ago(1) }], similar }],
  ['a topic next to one that the client reads', { missingTopics: [{ ...lookup, consumes: ['orders'] }], similar }],
  ['a topic next to one that the group reads', { missingTopics: [{ ...lookup, groupId: 'invoices' }], similar }],
  ["a queue's retry topic", { missingTopics: [{ ...lookup, topic: 'samsa.retry.jobs' }] }],
  ['a member that has just joined', { group: other(['orders'], []), history: { changedMs: ago(1) } }],
  ['spare Kafka Streams threads', { group: { ...other(['orders'], []), isManaged: true } }],
  ['a short transaction', blocked(false, 1)],
  ['read_uncommitted', blocked(false, 6, { isReadCommitted: false })],
  ['a consumer that has not reached the transaction', blocked(false, 6, { offset: 5 })],
  ['a poll timeout long ago', { history: { timeout: timeout(100) } }],
  ['a rolling restart', { history: visits(3, membership({ joinedMs: ago(5) })) }],
  ['restarts of a static member', { history: visits(3, membership(), true) }],
  ['instances that start and stop together', { history: visits(0) }],
  ['two retries in a running application', retriedTwice(2)],
  ['two retries that succeed at the end of a test', { ...FINAL, ...retriedTwice(3) }],
  ['three retries', { committed: 2, log: retrying(3) }],
  ['a handler that has worked for 20 seconds', waiting(20, 2)],
  ['a member that is busy with other partitions', waiting(40, 2, {}, { progressMs: ago(1) })],
  [
    'a new record on a quiet topic',
    waiting(400, 8, {
      offers: [
        { endOffset: 8, atMs: ago(400) },
        { endOffset: 10, atMs: ago(2) },
      ],
    }),
  ],
  ['commits inside transactions', { ...waiting(40, 2), start: { ...waiting(40, 2).start, committed: -1 } }],
  ['an aborted transaction at the end', { ...waiting(40, 7), log: { ...waiting(40, 7).log, isTransactional: true } }],
  ['a transaction marker at the end', { ...waiting(40, 9), log: { ...waiting(40, 9).log, isTransactional: true } }],
  ['a consumer that has finished', gone(10, 'left')],
  ['a consumer that was killed', gone(2, 'disconnected')],
  ['a reader without commits that has finished', gone(null, 'left', { offset: 10, furthestOffset: 10 })],
  ['a queue that is full for a moment', queue(5)],
  ['the last record while it is being processed', waiting(8, 9)],
  ['a commit that a new leader has yet to catch up with', { log: { highWatermark: 8, lastStableOffset: 8 } }],
  ['an unusual error that came once', failure('POLICY_VIOLATION')],
  ['the errors of a leader election', failure('NOT_LEADER_OR_FOLLOWER', 40, 5)],
  ['a transient error that has passed', failure('NOT_ENOUGH_REPLICAS', 40, 50, { atMs: ago(20) })],
  ['retries that have ended', { committed: 3, log: retrying(9) }],
  ['refetches after rebalances', { committed: 2, start: { rejoins: 4 }, log: retrying(4) }],
  ["another client's retries", { committed: 2, log: retrying(9, shop) }],
  [
    'repeated reads by a tool with the same client ID',
    { committed: 2, start: { offset: 2, atMs: NOW }, log: fourRuns },
  ],
  ['the commit interval of Streams and Connect', { committed: null, group: { isManaged: true } }],
  ['the console consumer', { committed: null, group: { groupId: 'console-consumer-1' } }],
  ['a pending auto-commit', { committed: null, log: { reads: [read({ firstDeliveryMs: ago(6) })] } }],
  ['a tool that asks for a deleted offset', { start: { offset: 9 }, log: deleted(2) }],
  ['a deleted transaction marker', { group: { members: [] }, committed: 8, log: { logStartOffset: 9 } }],
  ['a round-robin partitioner', { keys: [sample(shop, ['murmur2'], 1), sample(billing, [], 2, true)] }],
  [
    'added partitions',
    { keys: [{ ...sample(shop, ['murmur2'], 1), partitionCount: 3 }, sample(billing, ['crc32'], 2)] },
  ],
  ['a batch that Java splits', { incidents: [tooLarge(shop, 5)] }],
  ['a known schema ID', value(1)],
  ['a topic without a subject', value(null, 'payments-value')],
  ['a deployment of many producers', { incidents: [{ kind: 'producers', client: shop, count: 999, atMs: NOW }] }],
  ['producers of long ago', shortLived(100, 61)],
  ['slow single commits', { history: { singleCommits: { client: billing, perSecond: 5, atMs: NOW } } }],
  ['a tool that lists a topic and exits', bootstrap({ isConnected: false })],
])('finds nothing in %s', (_, changes) => expect(findings(changes)).toEqual([]));

test('every code has a case above and a section in the docs', () => {
  expect(new Set(MISTAKES.map(([, , finding]) => finding.split(' ')[1]))).toEqual(new Set(FINDING_CODES));
  const page = readFileSync(join(import.meta.dirname, '../../../docs/guides/developing/findings.md'), 'utf8');
  expect(page.match(/(?<=^### )\S+/gm)).toEqual(FINDING_CODES);
});

describe('a partition that is read again and again', () => {
  const partitionOf = (topic: string, reads: E.FetchHistory[], progressMs = ago(20)): E.GroupPartition => {
    const start = {
      member: membership({ progressMs }),
      offset: 2,
      committed: 2,
      atMs: ago(5),
      rejoins: 0,
      restarts: 0,
      resetMs: Number.NEGATIVE_INFINITY,
    };
    const offsets = { logStartOffset: 0, lastStableOffset: 10, highWatermark: 10, logEndOffset: 10 };
    const log = { topic, partition: 0, ...offsets, isTransactional: false, transaction: null, reads };
    return { topic, partition: 0, committed: 2, committedBefore: 2, owner: member(), start, log };
  };
  const { reads } = retrying(9);
  const second = partitionOf('payments', []);

  test.each([
    ['is nothing in a retry topic, whose records may not be due', [partitionOf('orders-retry-5000', reads)], []],
    ['is nothing if it was paused for the records of another', [partitionOf('orders', reads, ago(4)), second], []],
    ['is a note if the others make no progress either', [partitionOf('orders', reads), second], ['note poison-pill']],
    ['is a note at once if it is the only one', [partitionOf('orders', reads, ago(4))], ['note poison-pill']],
    [
      'is a note if it was before a restart too',
      [partitionOf('orders', [...reads, ...reads], ago(4)), second],
      ['note poison-pill'],
    ],
  ])('%s', (_, partitions, expected) => expect(findings({ group: { partitions } })).toEqual(expected));
});

test('a stalled consumer is shown the record where it stopped', () => {
  expect(detected(waiting(40, 2))).toMatchObject([
    { offset: 2, commands: [{ command: 'samsa consume orders -p 0 -o 2 -c 1' }], action: null },
  ]);
});

test('a topic that a group leader has invented cannot put shell syntax into a command', () => {
  const topic = "it's; $(reboot)";
  const members = [
    member({ topics: [topic], partitions: [{ topic, partition: 0 }] }),
    member({ topics: [topic], partitions: [] }),
  ];
  expect(detected({ group: { members } })[0]!.commands[0]).toEqual({
    description: `To share the work, add partitions (NAME is "${topic}")`,
    command: 'samsa topic alter NAME --partitions 2',
  });
});

test('detectors insert values into commands only through shellCommand', () => {
  const folder = join(import.meta.dirname, '../../../src/broker/diagnostics/detectors');
  const sources = readdirSync(folder).map((name) => readFileSync(join(folder, name), 'utf8'));
  expect(sources.join('\n').match(/(?<!shellCommand`)samsa [a-z][^`'\n]*\$\{.*/g)).toBeNull();
});

test.each<[Sender['family'], string]>([
  ['sarama', 'Consumer.Offsets.Initial'],
  ['kafka-go', 'StartOffset'],
  ['python', 'auto_offset_reset'],
  ['other', 'start from the earliest offset'],
])('advice for %s uses its own terms', (family, term) => {
  const members = [member({ client: { ...billing, family } })];
  expect(detected({ group: { members }, committed: null, log: { reads: [read(atLatest)] } })[0]!.advice).toContain(
    term,
  );
});

test('only a kafkajs producer that is out of sequence is told to await each send', () => {
  const adviceFor = (client: Sender) =>
    detected(failure('OUT_OF_ORDER_SEQUENCE_NUMBER', 40, 20, { client, api: 'Produce' }))[0]!.advice;
  expect(adviceFor(kafkajs)).toContain('await each send()');
  expect(adviceFor(shop)).not.toContain('send()');
});

describe('similarTopic', () => {
  test.each([
    ['odrers', 'orders'],
    ['order', 'orders'],
    ['Orders', 'orders'],
    ['paymants', 'payments'],
    ['orderEvents', 'order-events'],
    ['order_events', 'order-events'],
  ])('takes %s for a typo of %s', (name, topic) => expect(similarTopic(name, ['payments', topic])).toBe(topic));

  test.each([
    ['orders-1', 'orders-2'],
    ['orders-eu', 'orders-us'],
    ['orders.v2', 'orders'],
    ['logs', 'jobs'],
    ['invalid-orders', 'valid-orders'],
    ['user.unsubscribed', 'user.subscribed'],
    ['import-requests', 'export-requests'],
    ['jobs-async', 'jobs-sync'],
    ['com.acme.orders.created', 'com.acme.orders.updated'],
  ])('does not take %s for a typo of %s', (name, topic) => expect(similarTopic(name, [topic])).toBeUndefined());
});
