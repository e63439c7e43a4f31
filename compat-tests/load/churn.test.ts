/**
 * Creates, uses and deletes topics, groups of all types, transactions, queues and connections, each under a new name,
 * beside steady traffic with retention and compaction, on a broker with default settings and Node flags. Its heap, RSS
 * and file descriptors must level off, and the traffic must not stall. `--short` runs for a minute, which is too short
 * to judge growth. Transactional IDs are reused, since Kafka keeps them for a week.
 */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { test } from 'vitest';
import { Histogram } from '../harness/histogram.ts';
import type { BodyOf } from '../harness/http.ts';
import { descriptorCount } from '../harness/proc.ts';
import { Raw, type Requester, type RequestOf } from '../harness/raw/connection.ts';
import { RawProducer } from '../harness/raw/producer.ts';
import { coordinatorReady, countingTopology, joining, StreamsMember, settle } from '../harness/raw/streams-member.ts';
import { isShort, suiteOptions, useBroker } from '../harness/suite.ts';
import { STALL_MS, until } from '../harness/wait.ts';
import { runSteadyLoad } from './steady-load.ts';

const { minutes } = suiteOptions({ minutes: { type: 'string', default: isShort ? '1' : '120' } });
const DURATION_MS = Number(minutes) * 60_000;
/**
 * The number of rounds that run concurrently. Rounds overlap because each one waits 10 s for the HTTP consumer to leave
 * its group.
 */
const LANES = 12;
const WINDOWS = 12;
/**
 * The windows that are compared, as slices: minutes 50 to 80 and 90 to 120 of a full run. Until about minute 45, V8
 * keeps compiling rarely used code and reserving more heap, which adds about 25 MB of RSS after minute 20.
 */
const EARLY = [5, 8];
const LATE = [9, 12];
/**
 * The highest acceptable value of each figure in the late windows, given its value in the early ones. Compiled code
 * alone makes heap usage vary by megabytes, but a leak of 2 KB per round exceeds the limit.
 */
const LIMITS = [
  ['heapMb', (early: number) => early + 4],
  ['rssMb', (early: number) => early + 15],
  ['descriptors', (early: number) => early * 1.1],
] as const;
const TIMEOUT_MS = 120_000;
const MEMBER_ID_REQUIRED = 79;

const broker = await useBroker({ http: true });
let endMs: number;
let rounds = 0;

const claim = isShort ? 'nothing fails or stalls' : 'memory and file descriptors level off';
test(`${claim} during ${minutes} minutes of churn`, async () => {
  endMs = Date.now() + DURATION_MS;
  const latencies = new Histogram();
  const [windows] = await Promise.all([
    sample(latencies),
    runSteadyLoad(broker.address, endMs, (ms) => latencies.record(ms)),
    ...Array.from({ length: LANES }, (_, lane) => runLane(lane)),
  ]);
  for (const { p99Ms } of windows) assert.ok(p99Ms < STALL_MS, `the p99 latency was ${p99Ms} ms`);
  if (isShort) return;
  for (const [figure, limit] of LIMITS) {
    const minimumIn = (part: number[]) => Math.min(...windows.slice(...part).map((each) => each[figure]));
    const early = minimumIn(EARLY);
    const late = minimumIn(LATE);
    assert.ok(late <= limit(early), `${figure} grew from ${early.toFixed(1)} to ${late.toFixed(1)}`);
  }
});

/**
 * Records the p99 latency and the minimum resource usage in each time window. The minimum is the usage right after a
 * garbage collection, or after retention has deleted segments.
 */
async function sample(latencies: Histogram) {
  const windows = [];
  while (windows.length < WINDOWS) {
    const windowEndMs = endMs - ((WINDOWS - windows.length - 1) * DURATION_MS) / WINDOWS;
    let heapMb = Infinity;
    let rssMb = Infinity;
    let descriptors = Infinity;
    latencies.reset();
    do {
      const metrics = await http('GET', '/metrics');
      const megabytes = (name: string) => Number(new RegExp(`^${name} (\\S+)`, 'm').exec(metrics)![1]) / 1e6;
      heapMb = Math.min(heapMb, megabytes('nodejs_heap_size_used_bytes'));
      rssMb = Math.min(rssMb, megabytes('process_resident_memory_bytes'));
      descriptors = Math.min(descriptors, descriptorCount(broker.pid));
      await sleep(2000);
    } while (Date.now() < windowEndMs);
    const p99Ms = latencies.percentile(0.99);
    assert.ok(p99Ms !== null, 'no record arrived during a whole window');
    windows.push({ heapMb, rssMb, descriptors, p99Ms });
    const memory = `heap ${heapMb.toFixed(1)} MB, RSS ${rssMb.toFixed(1)} MB`;
    console.log(`${rounds} rounds: ${memory}, ${descriptors} file descriptors, p99 ${p99Ms.toFixed(1)} ms`);
  }
  return windows;
}

async function runLane(lane: number) {
  await sleep(lane * 1000);
  while (Date.now() < endMs) {
    const name = `churn-${rounds++}`;
    const raw = await Raw.connect(broker.address, { responseTimeoutMs: TIMEOUT_MS, clientId: name });
    try {
      await round(raw.request, name, `transactions-${lane}`);
    } finally {
      raw.close();
    }
  }
}

async function round(request: Requester, topic: string, transactionalId: string) {
  const configs = [{ name: 'retention.ms', value: '3600000' }];
  const { topics } = await request('CreateTopics', 7, {
    topics: [{ name: topic, numPartitions: 2, replicationFactor: 1, configs }],
    timeoutMs: TIMEOUT_MS,
  });
  succeeded(...topics);
  const producer = await RawProducer.init(request, transactionalId);
  for (const isCommitted of [false, true]) {
    await producer.send(topic, 0, ['a', 'b']);
    await producer.end(isCommitted);
  }
  await http('POST', '/produce', { topic, value: 'c' });
  await http('GET', `/topics/${topic}`);
  await http('GET', `/consume?topic=${topic}&offset=earliest`);
  const groups = [classicGroup, consumerGroup, streamsGroup].map(async (use) => {
    const groupId = `${topic}-${use.name}`;
    await coordinatorReady(request, groupId);
    await use(request, groupId, topic);
    succeeded(...(await request('DeleteGroups', 2, { groupsNames: [groupId] })).results);
  });
  await Promise.all([...groups, queue(topic)]);
  const topicNames = [
    topic,
    `dlq.${topic}`,
    `${topic}-streamsGroup-counts-repartition`,
    `${topic}-streamsGroup-counts-changelog`,
  ];
  succeeded(...(await request('DeleteTopics', 5, { topicNames, timeoutMs: TIMEOUT_MS })).responses);
}

async function classicGroup(request: Requester, groupId: string, topic: string) {
  const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }];
  const join = { groupId, sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 60_000, protocolType: 'churn', protocols };
  const { memberId, errorCode } = await request('JoinGroup', 5, { ...join, memberId: '' });
  assert.equal(errorCode, MEMBER_ID_REQUIRED);
  const { generationId } = succeeded(await request('JoinGroup', 5, { ...join, memberId }));
  const assignments = [{ memberId, assignment: Buffer.from(topic) }];
  succeeded(await request('SyncGroup', 3, { groupId, memberId, generationId, assignments }));
  await commit(request, groupId, memberId, generationId, topic);
  succeeded(await request('LeaveGroup', 2, { groupId, memberId }));
}

async function consumerGroup(request: Requester, groupId: string, topic: string) {
  const heartbeat = async (fields: RequestOf<'ConsumerGroupHeartbeat'>) =>
    succeeded(await request('ConsumerGroupHeartbeat', 1, { groupId, memberId: groupId, ...fields }));
  const subscription = { subscribedTopicNames: [topic], subscribedTopicRegex: `${topic}-none.*`, topicPartitions: [] };
  const { memberEpoch } = await heartbeat({ memberEpoch: 0, rebalanceTimeoutMs: 60_000, ...subscription });
  await commit(request, groupId, groupId, memberEpoch, topic);
  await heartbeat({ memberEpoch: -1 });
}

async function streamsGroup(request: Requester, groupId: string, topic: string) {
  const member = new StreamsMember(request, joining(groupId, groupId, countingTopology(groupId, topic)));
  await until(
    `the tasks of ${groupId}`,
    async () => Boolean((await member.beat()).activeTasks?.length) || sleep(1000, false),
    TIMEOUT_MS,
  );
  await settle(request, [member]);
  await member.beat({ memberEpoch: -1 });
}

async function queue(name: string) {
  await http('POST', `/queues/${name}/settings`, { attempts: 3 });
  const { messages }: BodyOf<'received'> = JSON.parse(await http('POST', `/queues/${name}/receive?wait=30000`));
  await http('POST', `/queues/${name}/acknowledge`, { receipts: messages.map(({ receipt }) => receipt) });
  await http('GET', `/queues/${name}`);
  await sleep(10_000);
  const isDeleted = () => http('DELETE', `/groups/${name}`).then(() => true);
  await until(`queue ${name} to be deleted`, () => isDeleted().catch(() => sleep(500, false)), TIMEOUT_MS);
}

async function commit(
  request: Requester,
  groupId: string,
  memberId: string,
  generationIdOrMemberEpoch: number,
  name: string,
) {
  const topics = [{ name, partitions: [{ partitionIndex: 0, committedOffset: 1 }] }];
  const response = await request('OffsetCommit', 9, { groupId, memberId, generationIdOrMemberEpoch, topics });
  succeeded(...response.topics[0]!.partitions);
}

/** Sends an HTTP request on a new connection. Resolves with the response body. */
async function http(method: string, path: string, body?: object) {
  const headers = { connection: 'close', ...(body === undefined ? {} : { 'content-type': 'application/json' }) };
  const response = await fetch(broker.url + path, { method, headers, body: JSON.stringify(body) });
  const text = await response.text();
  assert.ok(response.ok, `${method} ${path}: ${response.status} ${text}`);
  return text;
}

/** Asserts that none of the results has an error, and returns the first result. */
function succeeded<T extends { errorCode: number; errorMessage?: string | null }>(...results: T[]): T {
  for (const { errorCode, errorMessage } of results) assert.equal(errorCode, 0, `error ${errorCode}: ${errorMessage}`);
  return results[0]!;
}
