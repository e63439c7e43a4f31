/**
 * Checks `test/support/client-habits.ts`, from which the simulations draw their clients, against the real libraries. The
 * request logger shows what each one sends. If a new release of a library fails here, correct the table.
 */
import assert from 'node:assert/strict';
import { batches, buildBatch } from 'samsa-kafka/protocol';
import { beforeAll, onTestFinished, test } from 'vitest';
import { CLIENT_HABITS, type ClientHabits, type CommitEpoch } from '../../test/support/client-habits.ts';
import { programs } from '../features/transactions/programs.ts';
import { requesterOf } from '../harness/raw/connection.ts';
import { startService } from '../harness/service.ts';
import { useBroker } from '../harness/suite.ts';
import { until } from '../harness/wait.ts';

const BROKER_LOGGER = 8;
const SOURCE = 'source';

const broker = await useBroker();
const request = requesterOf(broker.address);
const names = Object.keys(programs) as (keyof typeof programs)[];
/** Each habit results in another epoch. */
const habitsByEpoch = new Map<number, CommitEpoch>([
  [-1, 'none'],
  [0, 'zero'],
]);

// The source has one record in each of two epochs, and is in a third. Every group has committed the first record.
beforeAll(async () => {
  await createTopic(SOURCE, 1);
  const stale = await startEpoch('stale');
  await append('first');
  await startEpoch('true');
  await append('second');
  await startEpoch('current');

  const partitions = [{ partitionIndex: 0, committedOffset: 1, committedLeaderEpoch: stale }];
  for (const groupId of names.flatMap((name) => [`${name}-plain`, `${name}-transactional`])) {
    await until(`a commit of ${groupId}`, async () => {
      await request('FindCoordinator', 3, { key: groupId });
      const { topics } = await request('OffsetCommit', 8, { groupId, topics: [{ name: SOURCE, partitions }] });
      return topics[0]!.partitions[0]!.errorCode === 0;
    });
  }

  const configs = [{ name: 'kafka.request.logger', configOperation: 0, value: 'DEBUG' }];
  const resources = [{ resourceType: BROKER_LOGGER, resourceName: '1', configs }];
  const { responses } = await request('IncrementalAlterConfigs', 1, { resources });
  assert.equal(responses[0]!.errorCode, 0);
});

test.for(names)('%s', async (name) => {
  const client = startService(name, [...programs[name](), broker.address]);
  onTestFinished(() => client.kill());
  await createTopic(name, 2);

  await client.ask(`init p ${name}`);
  for (const prefix of ['a', 'b']) {
    for (const command of ['begin p', `send p ${name} ${prefix} 1`, 'commit p']) await client.ask(command);
  }
  const [first, second] = await sequencesOf(name);

  await client.ask(`process ${name}-plain ${SOURCE}`);
  const commit = await loggedCommit(`${name}-plain`);

  await client.ask(`transform ${name} ${name}-transactional ${SOURCE} ${name} 1 commit`);
  const transactionalCommit = await loggedCommit(`${name}-transactional`);

  const observed: ClientHabits = {
    softwareName: commit.softwareName,
    firstSequence: first!,
    nextTransaction: second === first ? 'restarts' : 'continues',
    commitEpoch: commit.habit,
    transactionalCommitEpoch: transactionalCommit.habit,
  };
  assert.deepEqual(observed, CLIENT_HABITS[name]);
});

async function createTopic(name: string, numPartitions: number): Promise<void> {
  await request('CreateTopics', 7, { topics: [{ name, numPartitions, replicationFactor: 1 }] });
}

/** Restarts the broker, which starts a new leader epoch. */
async function startEpoch(habit: CommitEpoch): Promise<number> {
  await broker.stop();
  await broker.start();
  const { topics } = await request('Metadata', 9, { topics: [{ name: SOURCE }] });
  const { leaderEpoch } = topics[0]!.partitions[0]!;
  assert.ok(!habitsByEpoch.has(leaderEpoch), `epoch ${leaderEpoch} is not new`);
  habitsByEpoch.set(leaderEpoch, habit);
  return leaderEpoch;
}

async function append(value: string): Promise<void> {
  const record = { key: null, value: Buffer.from(value), headers: [], timestamp: Date.now() };
  const partitionData = [{ index: 0, records: buildBatch([record]) }];
  const { responses } = await request('Produce', 9, { acks: -1, topicData: [{ name: SOURCE, partitionData }] });
  assert.equal(responses[0]!.partitionResponses[0]!.errorCode, 0);
}

/** The first sequence number of each batch that a client has written to partition 0. */
async function sequencesOf(topic: string): Promise<number[]> {
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 << 20 }];
  const { responses } = await request('Fetch', 12, { maxBytes: 1 << 20, topics: [{ topic, partitions }] });
  const written = Array.from(batches(responses[0]!.partitions[0]!.records!), (batch) =>
    batch.isControl ? [] : [batch.baseSequence],
  );
  return written.flat();
}

/** What the first commit of a group since the logger was enabled says about its client. */
async function loggedCommit(groupId: string): Promise<{ softwareName: string; habit: CommitEpoch }> {
  const line = await until(`the commit of ${groupId} in the log`, () =>
    broker.log.split('\n').find((each) => each.includes('OFFSET_COMMIT') && each.includes(groupId)),
  );
  const { msg } = JSON.parse(line);
  const { request: sent, clientInformation } = JSON.parse(msg.slice(msg.indexOf('{')));
  const { committedLeaderEpoch = -1 } = sent.topics[0].partitions[0];
  const habit = habitsByEpoch.get(committedLeaderEpoch) ?? assert.fail(`epoch ${committedLeaderEpoch}`);
  return { softwareName: clientInformation.softwareName, habit };
}
