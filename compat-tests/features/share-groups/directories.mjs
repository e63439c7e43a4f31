/**
 * Tests that Samsa and Apache Kafka can read each other's share group state from a data directory: `npm run test:compat
 * -- share-directories`. One broker writes the state and is killed. The other broker must report the same state,
 * continue delivering the queue's records, and leave data that the first broker can read again.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root } from '../../../scripts/project.mjs';
import { startKafka, startSamsa } from '../../harness/broker.ts';
import { run } from '../../harness/install.ts';
import { startToolbox } from '../../harness/java/toolbox.ts';
import { freePort } from '../../harness/ports.ts';
import { step, until } from '../../harness/wait.ts';
import { startClient } from './workers.mjs';

// These modules depend on the build output, so they are imported dynamically once the build has finished.
const { numbered, Queue, quickSettings } = await import('./queue.mjs');
const { finishTheRest, leaveUnfinished } = await import('./handover.mjs');

/** These settings make the share coordinator write snapshots and prune old records during the run. */
const settings = [
  ...quickSettings,
  'share.coordinator.snapshot.update.records.per.snapshot=7',
  'share.coordinator.cold.partition.snapshot.interval.ms=300',
  'share.coordinator.state.topic.prune.interval.ms=300',
];

const port = await freePort();
const address = `127.0.0.1:${port}`;
const tools = startToolbox({});
try {
  for (const [first, second] of [
    ['samsa', 'kafka'],
    ['kafka', 'samsa'],
  ]) {
    const data = mkdtempSync(join(tmpdir(), 'share-directory-'));
    await thereAndBack(data, first, second).finally(() => rmSync(data, { recursive: true, force: true }));
  }
} finally {
  tools.end();
}

async function thereAndBack(data, first, second) {
  let queues;
  let state;
  await during(first, data, `${first} writes share group state`, async (client) => {
    queues = await fill(client);
    state = await stateOf(queues);
  });
  await step(`samsa dump-log matches kafka-dump-log on logs written by ${first}`, () => compareDumps(data));
  await during(second, data, `${second} loads the same state, and continues from it`, async (client) => {
    assert.deepEqual(await stateOf(queues), state);
    const [unfinished, , , withMember] = queues;
    await finishTheRest(unfinished, client);
    const { memberEpoch } = state.at(-1).group.members[0];
    assert.deepEqual(await heartbeat(withMember, memberEpoch), { errorCode: 0, memberEpoch, hasPartitions: false });
    state = await stateOf(queues);
  });
  await during(first, data, `${first} loads the state left by ${second}`, async () => {
    assert.deepEqual(await stateOf(queues), state);
  });
}

/** Starts a broker on the data directory, runs one test step against it, and then kills the broker. */
async function during(kind, data, what, work) {
  const broker = await (kind === 'samsa'
    ? startSamsa({ home: { data, port }, settings })
    : startKafka({ port, logDirs: [data], settings }));
  const client = startClient('java', address);
  try {
    await step(what, () => work(client));
  } finally {
    client.end();
    await broker.kill();
  }
}

/**
 * Creates four share groups: one with unfinished records, one with a long history of state updates, one whose offsets
 * were only altered, and one with an active member.
 */
async function fill(client) {
  const queues = [];
  for (const name of ['unfinished', 'busy', 'altered', 'with:member']) {
    queues.push(await new Queue(address, name.replace(':', '-'), name).create());
  }
  const [unfinished, busy, altered, withMember] = queues;
  await leaveUnfinished(unfinished, client);
  await busy.alterOffset(0);
  await busy.send(numbered(60));
  const worker = await client.open(busy.group, [busy.topic], { limit: 1 });
  await worker.take(50, ({ seen }) => (seen.endsWith('3#1') ? 'RELEASE' : 'ACCEPT'));
  await worker.close();
  await altered.send(numbered(5));
  await altered.alterOffset(2);
  await withMember.groupCoordinator();
  await until('a member with partitions', async () => (await heartbeat(withMember, 0)).hasPartitions);
  await until('old state to be deleted', async () => {
    const partitions = [0, 1].map((partitionIndex) => ({ partitionIndex, timestamp: -2n }));
    const { topics } = await busy.ask('ListOffsets', 7, {
      replicaId: -1,
      topics: [{ name: '__share_group_state', partitions }],
    });
    return topics[0].partitions.some(({ offset }) => offset > 40);
  });
  return queues;
}

async function heartbeat(queue, epoch) {
  const subscribedTopicNames = epoch === 0 ? [queue.topic] : null;
  const request = {
    groupId: queue.group,
    memberId: 'stays',
    memberEpoch: epoch,
    rackId: 'north',
    subscribedTopicNames,
  };
  const { errorCode, memberEpoch, assignment } = await queue.ask('ShareGroupHeartbeat', 1, request);
  return { errorCode, memberEpoch, hasPartitions: assignment?.topicPartitions.length > 0 };
}

async function stateOf(queues) {
  const states = [];
  for (const queue of queues) {
    const summary = await queue.state(0);
    const stored = await queue.state(0, summary.leaderEpoch);
    states.push({ summary, stored, group: await queue.describe(), positions: await queue.positions() });
  }
  return states;
}

async function compareDumps(data) {
  const logs = readdirSync(data, { recursive: true }).filter((name) => name.endsWith('.log'));
  for (const [topic, decoder, example] of [
    ['__share_group_state', '--share-group-state-decoder', 'stateBatches'],
    ['__consumer_offsets', '--offsets-decoder', 'initializedTopics'],
  ]) {
    const files = logs.filter((name) => name.startsWith(topic)).map((name) => join(data, name));
    const args = [decoder, '--files', files.join()];
    const theirs = (await tools.run(`kafka-dump-log ${args.join(' ')}`, { isPrivate: true })).out;
    assert.ok(theirs.includes(example));
    assert.equal(run(process.execPath, [join(root, 'dist', 'cli', 'main.js'), 'dump-log', ...args]), theirs);
  }
}
