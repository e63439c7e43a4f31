/**
 * Tests that Samsa and Apache Kafka can read each other's share group state from a data directory.
 * One broker writes the state and is killed. The other broker must report the same state,
 * continue delivering the queue's records, and leave data that the first broker can read again.
 */

import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, onTestFinished } from 'vitest';
import { Broker } from '../../harness/broker.ts';
import type { Kind } from '../../harness/broker-process.ts';
import { outputOf, samsaCommand } from '../../harness/commands.ts';
import { startToolbox, type Toolbox } from '../../harness/java/toolbox.ts';
import { step } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { finishTheRest, leaveUnfinished } from './handover.ts';
import { numbered, Queue, quickSettings } from './queue.ts';
import { type ShareClient, startClient } from './workers.ts';

/** These settings make the share coordinator write snapshots and prune old records during the run. */
const settings = [
  ...quickSettings,
  'share.coordinator.snapshot.update.records.per.snapshot=7',
  'share.coordinator.cold.partition.snapshot.interval.ms=300',
  'share.coordinator.state.topic.prune.interval.ms=300',
];

type Queues = Record<'unfinished' | 'busy' | 'altered' | 'withMember', Queue>;

let tools: Toolbox;
beforeAll(() => {
  tools = startToolbox();
  return tools.end;
});

describe.each([
  ['samsa', 'kafka'],
  ['kafka', 'samsa'],
] as const)('from %s to %s and back', async (first, second) => {
  const broker = await Broker.create({ settings });
  let queues: Queues;
  let state: Awaited<ReturnType<typeof stateOf>>;

  /** Runs a broker on the data directory until the end of the step, and then kills it. */
  async function startAs(kind: Kind): Promise<ShareClient> {
    broker.kind = kind;
    await broker.start();
    const client = startClient('java', broker.address);
    onTestFinished(() => {
      client.end();
      return broker.kill();
    });
    return client;
  }

  step(`${first} writes share group state`, async () => {
    queues = await fill(broker.address, await startAs(first));
    state = await stateOf(queues);
  });

  step(`samsa dump-log matches kafka-dump-log on logs written by ${first}`, () => compareDumps(broker.data));

  step(`${second} loads the same state, and continues from it`, async () => {
    const client = await startAs(second);
    assert.deepEqual(await stateOf(queues), state);
    await finishTheRest(queues.unfinished, client);
    const { memberEpoch } = state.at(-1)!.group.members[0]!;
    assert.deepEqual(await heartbeat(queues.withMember, memberEpoch), {
      errorCode: 0,
      memberEpoch,
      hasPartitions: false,
    });
    state = await stateOf(queues);
  });

  step(`${first} loads the state left by ${second}`, async () => {
    await startAs(first);
    const loaded = await stateOf(queues);
    if (first === 'samsa') {
      // A killed Kafka may have lost records, so Samsa fences the earlier leaders when it checks a state (ADR 0345).
      for (const [at, { summary }] of state.entries()) {
        const { leaderEpoch } = loaded[at]!.summary;
        assert.ok(leaderEpoch >= summary.leaderEpoch);
        state[at]!.summary = { ...summary, leaderEpoch };
      }
    }
    assert.deepEqual(loaded, state);
  });
});

/**
 * Creates four share groups: one with unfinished records, one with a long history of state updates, one whose offsets
 * were only altered, and one with an active member.
 */
async function fill(address: string, client: ShareClient): Promise<Queues> {
  const unfinished = await new Queue(address, 'unfinished').create();
  const busy = await new Queue(address, 'busy').create();
  const altered = await new Queue(address, 'altered').create();
  const withMember = await new Queue(address, 'with-member', 'with:member').create();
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
    return topics[0]!.partitions.some(({ offset }) => offset > 40);
  });
  return { unfinished, busy, altered, withMember };
}

async function heartbeat(queue: Queue, epoch: number) {
  const subscribedTopicNames = epoch === 0 ? [queue.topic] : null;
  const request = {
    groupId: queue.group,
    memberId: 'stays',
    memberEpoch: epoch,
    rackId: 'north',
    subscribedTopicNames,
  };
  const { errorCode, memberEpoch, assignment } = await queue.ask('ShareGroupHeartbeat', 1, request);
  return { errorCode, memberEpoch, hasPartitions: Boolean(assignment?.topicPartitions.length) };
}

async function stateOf(queues: Queues) {
  const states = [];
  for (const queue of Object.values(queues)) {
    states.push({ ...(await queue.state()), group: await queue.describe(), positions: await queue.positions() });
  }
  return states;
}

async function compareDumps(data: string) {
  const logs = readdirSync(data, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.log'));
  for (const [topic, decoder, example] of [
    ['__share_group_state', '--share-group-state-decoder', 'stateBatches'],
    ['__consumer_offsets', '--offsets-decoder', 'initializedTopics'],
  ] as const) {
    const files = logs.filter((name) => name.startsWith(topic)).map((name) => join(data, name));
    const args = [decoder, '--files', files.join()];
    const theirs = (await tools.run(`kafka-dump-log ${args.join(' ')}`, { isPrivate: true })).out;
    assert.ok(theirs.includes(example));
    assert.equal(await outputOf(samsaCommand('dump-log', ...args)), theirs);
  }
}
