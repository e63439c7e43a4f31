/**
 * Tests consumer groups when log writes are lost, and when the membership changes while an assignment is being computed
 * in the background.
 */
import { describe, expect, it } from 'vitest';
import { assignmentOf, ConsumerFixture } from '../support/consumer-fixture.ts';
import { settled } from '../support/counters.ts';
import { GROUP } from '../support/group-fixture.ts';

const STATIC = { instanceId: 'one' };

/**
 * Creates a group in which the topic of member `a` has so many partitions that assignments are computed in the background.
 * Another member reads another topic, because an only owner would get its assignment synchronously.
 */
async function large(request: object) {
  const fixture = await ConsumerFixture.start({ orders: 300, payments: 1 });
  await fixture.enter('other', { subscribedTopicNames: ['payments'] });
  await fixture.enter('a', request);
  await fixture.setTopics({ orders: 600, payments: 1 });
  return fixture;
}

/** Sends enough heartbeats to complete all revocations, then returns the number of partitions that each member owns. */
async function countPartitions(fixture: ConsumerFixture, members: Readonly<Record<string, object>>) {
  for (let round = 0; round < 3; round++) {
    for (const [memberId, request] of Object.entries(members)) await fixture.enter(memberId, request);
    await settled();
  }
  const described = await fixture.coordinator.describeConsumerGroup(GROUP);
  const counted = described.members.filter(({ memberId }) => memberId !== 'other');
  return counted.map(({ assignment }) => assignment.topicPartitions[0]?.partitions.length);
}

describe('a consumer group', () => {
  it('never assigns a partition twice if a static member rejoins during a background assignment', async () => {
    const fixture = await large(STATIC);
    await fixture.beat('a', 3, STATIC);
    await settled();
    await fixture.beat('a', 3, STATIC);
    await fixture.beat('a', -2, STATIC);
    // Both requests are processed before the assignment completes.
    await Promise.all([fixture.enter('b'), fixture.enter('c', STATIC)]);
    await settled();
    expect(await countPartitions(fixture, { b: {}, c: STATIC })).toEqual([300, 300]);
  });

  it('recomputes the assignment if the join that triggered it could not be written to the log', async () => {
    const fixture = await large({});
    fixture.writer.nextFailure = new Error('disk full');
    expect(await fixture.refusal(fixture.enter('b'))).not.toBe('NONE');
    await settled();
    expect(await countPartitions(fixture, { b: {}, a: {} })).toEqual([300, 300]);
  });

  it('accepts classic members when it is empty, even after an earlier write to the log was lost', async () => {
    const fixture = await ConsumerFixture.start();
    await fixture.enter('a');
    await fixture.beat('a', -1);
    fixture.writer.nextFailure = new Error('disk full');
    await fixture.join();
    const joined = fixture.joinWithId();
    await settled();
    await fixture.clock.advance(0);
    const { error, memberId, generationId } = await joined;
    expect(error).toBe('NONE');
    expect(await fixture.sync(memberId, generationId!, { [memberId]: 'all' })).toMatchObject({ error: 'NONE' });
    expect(await fixture.list()).toMatchObject([{ groupType: 'classic', groupState: 'Stable' }]);
  });

  it("does not use a classic member's permissions to resolve a regular expression subscription", async () => {
    const fixture = await ConsumerFixture.start({ 'log-a': 1, other: 1 });
    const mayDescribe = (topic: string) => topic !== 'log-secret';
    const first = { rebalanceTimeoutMs: 60_000, subscribedTopicRegex: 'log-.*', topicPartitions: [] };
    await fixture.beat('a', 0, first, mayDescribe);
    await settled();
    await fixture.setTopics({ 'log-a': 1, 'log-secret': 1, other: 1 });
    await fixture.clock.advance(10_001);
    await fixture.joinWithId();
    await settled();
    expect(assignmentOf(await fixture.beat('a', 1, {}, mayDescribe))).toBe('log-a 0');
  });

  it('leaves no live records in the log if it was converted from a classic group and then deleted', async () => {
    const fixture = await ConsumerFixture.start();
    const joined = fixture.joinWithId();
    await settled();
    await fixture.clock.advance(0);
    await fixture.leave({ memberId: (await joined).memberId });
    await fixture.enter('a');
    await fixture.commit({ 'orders-0': 1 }, { memberId: 'a', generationId: 2 });
    await fixture.beat('a', -1);
    expect(await fixture.delete()).toBe('NONE');
    fixture.coordinator.resign(0, null);
    await fixture.coordinator.elect(0, 1);
    expect(await fixture.list()).toEqual([]);
  });
});
