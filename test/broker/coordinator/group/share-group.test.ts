/**
 * These tests cover timing and failures. Individual requests are compared with Apache Kafka in
 * compat-tests/comparison/differential.
 */
import { expect, it, vi } from 'vitest';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { GroupCoordinatorConfig } from '../../../../src/broker/coordinator/group/config.ts';
import { assignmentOf, ConsumerFixture, textOf, topicId } from '../support/consumer-fixture.ts';
import { settled } from '../support/counters.ts';
import type { FakePartitionWriter } from '../support/fake-partition-writer.ts';
import { errorOf, GROUP } from '../support/group-fixture.ts';
import { withGroupConfigs } from '../support/streams-fixture.ts';

const JOBS = topicId('jobs');
const away = () => Promise.reject(new KafkaError('COORDINATOR_NOT_AVAILABLE', 'it is away'));

async function start(partitions = 2, config: Partial<GroupCoordinatorConfig> = {}, writer?: FakePartitionWriter) {
  const fixture = await ConsumerFixture.start({ jobs: partitions }, config, writer);
  const { share } = fixture.coordinator;
  const epochs = new Map<string, number>();
  /**
   * Sends a member's next heartbeat; a member's first heartbeat joins the group. Resolves once the work that the
   * heartbeat triggered has finished.
   */
  const beat = async (memberId = 'a', memberEpoch = epochs.get(memberId) ?? 0) => {
    const request = {
      groupId: GROUP,
      memberId,
      memberEpoch,
      rackId: null,
      subscribedTopicNames: memberEpoch === 0 ? ['jobs'] : null,
    };
    const response = await share.heartbeat(request, { clientId: 'client', clientHost: '/127.0.0.1' });
    epochs.set(memberId, Math.max(response.memberEpoch, 0));
    await settled();
    return response;
  };
  const calls = () => fixture.persister.calls.splice(0).map((call) => call.replace(JOBS, 'jobs'));
  const assignments = async () =>
    (await share.describe(GROUP)).members.map(({ assignment }) => textOf(assignment.topicPartitions));
  return { fixture, share, beat, calls, assignments };
}

/** Delays share coordinator responses until the returned function is called. */
function hold({ persister }: ConsumerFixture): () => Promise<void> {
  let release = (): void => {};
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  persister.response = () => released;
  return () => {
    release();
    return settled();
  };
}

it('partitions are not assigned until their share state is initialized, and the member is told to heartbeat more often in the meantime', async () => {
  const { fixture, beat, calls } = await start();
  const release = hold(fixture);
  expect(assignmentOf(await beat())).toBe('');
  expect(await beat()).toMatchObject({ assignment: null, heartbeatIntervalMs: expect.closeTo(100, -1) });
  expect(calls()).toEqual(['initialize jobs-0 in 2 at -1', 'initialize jobs-1 in 2 at -1']);
  await release();
  const response = await beat();
  expect([assignmentOf(response), response.heartbeatIntervalMs]).toEqual(['jobs 0 1', 2000]);
  await fixture.setTopics({ jobs: 3 });
  await beat();
  expect(calls()).toEqual(['initialize jobs-2 in 4 at 0']);
  expect(assignmentOf(await beat())).toBe('jobs 0 1 2');
});

it('an assignment is resent until the member acknowledges its epoch', async () => {
  const { beat } = await start();
  const { memberEpoch: before } = await beat();
  const lost = await beat();
  expect(assignmentOf(lost)).toBe('jobs 0 1');
  expect(assignmentOf(await beat('a', before))).toBe('jobs 0 1');
  expect(assignmentOf(await beat('a', lost.memberEpoch))).toBeNull();
});

it('an assignment that changes without an epoch bump is resent until the member acknowledges the next epoch', async () => {
  const { fixture, beat } = await start(2, withGroupConfigs({ 'share.assignment.interval.ms': 5000 }));
  await fixture.clock.advance(1);
  await beat();
  await fixture.clock.advance(5000);
  const { memberEpoch } = await beat();
  await fixture.setTopics({});
  for (const response of [await beat(), await beat()]) {
    expect([response.memberEpoch, assignmentOf(response)]).toEqual([memberEpoch, '']);
  }
  await fixture.clock.advance(5000);
  expect([assignmentOf(await beat()), assignmentOf(await beat())]).toEqual(['', null]);
});

it.each([0, 1000])('a new epoch alone does not resend the assignment (assignment interval %i ms)', async (ms) => {
  const { fixture, beat } = await start(1, withGroupConfigs({ 'share.assignment.interval.ms': ms }));
  await fixture.setTopics({});
  await fixture.clock.advance(1);
  await beat('a');
  await fixture.clock.advance(1000);
  await beat('b');
  await fixture.setTopics({ jobs: 2 });
  expect(await beat('a')).toMatchObject({ memberEpoch: ms === 0 ? 4 : 3, assignment: null });
  await fixture.clock.advance(1000);
  expect(assignmentOf(await beat('a'))).toMatch(/^jobs \d$/);
  expect(assignmentOf(await beat('a'))).toBeNull();
});

it('an acknowledged assignment is not resent when another member joins without changing it', async () => {
  const { beat } = await start(1);
  await beat('a');
  await beat('a');
  const { memberEpoch } = await beat('a');
  await beat('b');
  expect(await beat('a')).toMatchObject({ memberEpoch: memberEpoch + 1, assignment: null });
});

it('a backwards clock jump does not delay the next assignment', async () => {
  const { fixture, beat } = await start(2, withGroupConfigs({ 'share.assignment.interval.ms': 5000 }));
  await fixture.clock.advance(1);
  await beat();
  await fixture.clock.advance(5000);
  fixture.clock.now = () => 1 - 86_400_000;
  expect(assignmentOf(await beat())).toBe('jobs 0 1');
});

it("if initializing a topic's share state partly fails, it is retried from scratch after a backoff, with a higher epoch", async () => {
  const { fixture, beat, calls } = await start();
  fixture.persister.response = async ({ partition }) => (partition === 1 ? away() : undefined);
  await beat();
  calls();
  fixture.persister.response = async () => {};
  expect([assignmentOf(await beat()), calls()]).toEqual([null, []]);
  await fixture.clock.advance(1000);
  await beat();
  expect(calls()).toEqual(['initialize jobs-0 in 3 at -1', 'initialize jobs-1 in 3 at -1']);
  expect(assignmentOf(await beat())).toBe('jobs 0 1');
});

it('a retried initialization keeps the state of partitions that were consumed since the first attempt', async () => {
  const { fixture, beat, calls } = await start();
  fixture.persister.response = async ({ partition }) => (partition === 1 ? away() : undefined);
  await beat();
  calls();
  fixture.persister.response = async () => {};
  vi.spyOn(fixture.persister, 'readSummary').mockImplementation(async ({ partition }) => {
    const progress = partition === 0 ? 7 : -1;
    return { stateEpoch: 2, leaderEpoch: 0, startOffset: progress, deliveryCompleteCount: progress };
  });
  await fixture.clock.advance(1000);
  await beat();
  expect(calls()).toEqual(['initialize jobs-1 in 3 at -1']);
  expect(assignmentOf(await beat())).toBe('jobs 0 1');
});

it('after a failover, the new coordinator finishes initializing the share state and expires unresponsive members', async () => {
  const first = await start(1);
  hold(first.fixture);
  await first.beat('a');
  await first.beat('b');
  const { fixture, beat, calls, assignments } = await start(1, {}, first.fixture.writer);
  await fixture.clock.advance(30_000);
  await beat('a', 2);
  expect(calls()).toEqual(['initialize jobs-0 in 4 at -1']);
  await fixture.clock.advance(15_000);
  await beat('a');
  expect(await assignments()).toEqual(['jobs 0']);
});

it('a group is not removed until all its share state is deleted', async () => {
  const { fixture, beat, calls } = await start();
  await beat();
  await beat('a', -1);
  fixture.persister.response = away;
  expect(await fixture.delete()).toBe('COORDINATOR_NOT_AVAILABLE');
  calls();
  fixture.persister.response = async () => {};
  expect(await fixture.list()).toEqual([
    { groupId: GROUP, protocolType: 'share', groupType: 'share', groupState: 'Empty' },
  ]);
  expect([await fixture.delete(), calls()]).toEqual(['NONE', ['delete jobs-0', 'delete jobs-1']]);
  expect(await (await start(2, {}, fixture.writer)).fixture.list()).toEqual([]);
});

it('a member that joins while its group is being deleted keeps the group alive, and new share state is initialized afterwards', async () => {
  const { fixture, beat, calls } = await start(1);
  await beat();
  await beat('a', -1);
  const release = hold(fixture);
  const deletion = fixture.delete();
  await settled();
  expect(assignmentOf(await beat('b'))).toBe('');
  expect(calls().at(-1)).toBe('delete jobs-0');
  await release();
  expect(await deletion).toBe('NON_EMPTY_GROUP');
  await beat('b');
  expect(calls()).toEqual(['initialize jobs-0 in 5 at -1']);
  expect(assignmentOf(await beat('b'))).toBe('jobs 0');
});

it('altering offsets waits for a pending initialization and uses a higher state epoch', async () => {
  const { fixture, share, beat, calls } = await start(1);
  const release = hold(fixture);
  await beat();
  await beat('a', -1);
  const alteration = share.alterOffsets(GROUP, new Map([[JOBS, new Map([[0, 5]])]]));
  await settled();
  expect(calls()).toEqual(['initialize jobs-0 in 2 at -1']);
  await release();
  expect([await alteration, calls()]).toEqual([new Map(), ['initialize jobs-0 in 4 at 5']]);
});

it('each alteration of offsets has a state epoch of its own', async () => {
  const { share, calls } = await start(1);
  for (const offset of [5, 0]) await share.alterOffsets(GROUP, new Map([[JOBS, new Map([[0, offset]])]]));
  expect(calls()).toEqual(['initialize jobs-0 in 2 at 5', 'initialize jobs-0 in 3 at 0']);
  expect(await share.describe(GROUP)).toMatchObject({ groupEpoch: 3, groupState: 'Empty' });
});

it('a waiting change of offsets is dropped as soon as its client has gone', async () => {
  const { fixture, share, calls } = await start(1);
  const release = hold(fixture);
  const gone = new AbortController();
  const alter = (offset: number) => share.alterOffsets(GROUP, new Map([[JOBS, new Map([[0, offset]])]]), gone.signal);
  const started = alter(5);
  const dropped: unknown[] = [];
  for (const change of [alter(6), share.deleteOffsets(GROUP, [JOBS], gone.signal)]) {
    change.catch((reason) => dropped.push(reason));
  }
  await settled();
  gone.abort('gone');
  await settled();
  expect(dropped).toEqual(['gone', 'gone']);
  await release();
  expect([await started, calls()]).toEqual([new Map(), [expect.stringMatching(/^initialize .* at 5$/)]]);
});

it('a recreated topic is treated as a new topic', async () => {
  const { fixture, share, beat, calls } = await start(1);
  await beat();
  await beat();
  await fixture.setTopics({});
  expect(await share.initializedPartitions(GROUP)).toEqual(new Map());
  expect(assignmentOf(await beat())).toBe('');
  await fixture.setTopics({ jobs: 1 }, { jobs: topicId('again') });
  await beat();
  expect(calls().at(-1)).toMatch(/ at -1$/);
  expect(assignmentOf(await beat())).toBe('again 0');
});

it('the partitions of a deleted topic are revoked immediately, even while the next assignment is delayed', async () => {
  const groupNumber = (_groupId: string, name: string) => (name === 'share.assignment.interval.ms' ? 1000 : 45_000);
  const { fixture, beat } = await start(1, { groupNumber });
  await beat();
  await fixture.clock.advance(1000);
  expect(assignmentOf(await beat())).toBe('jobs 0');
  await fixture.setTopics({});
  expect(await beat()).toMatchObject({ memberEpoch: 3, assignment: { topicPartitions: [] } });
});

it('large groups are assigned in the background, and a full group rejects new members', async () => {
  const { beat, assignments } = await start(600, { groupShareMaxSize: 2 });
  await beat('a');
  await beat('b');
  expect(await errorOf(beat('c'))).toBe('GROUP_MAX_SIZE_REACHED');
  const counts = async () => {
    await beat('a');
    await beat('b');
    return (await assignments()).map((text) => text.split(' ').length - 1);
  };
  await expect.poll(counts, { interval: 1 }).toEqual([300, 300]);
});

it('an empty share group does not expire', async () => {
  const { fixture, beat } = await start(1, { offsetsRetentionMs: 1000, offsetsRetentionCheckIntervalMs: 1000 });
  await beat();
  await beat('a', -1);
  await fixture.clock.advance(5000);
  expect(await fixture.list()).toHaveLength(1);
});
