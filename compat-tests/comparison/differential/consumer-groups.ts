/** Sends the requests of both well-behaved and misbehaving consumer group members (KIP-848). */
import { setTimeout as sleep } from 'node:timers/promises';
import type { RequestOf, ResponseOf } from '../../harness/raw/connection.ts';
import type { Ask, Target } from './target.ts';

type Heartbeat = RequestOf<'ConsumerGroupHeartbeat'>;
type Response = Promise<ResponseOf<'ConsumerGroupHeartbeat'>>;
type Beat = (what: string, memberId: string, memberEpoch: number, body?: Heartbeat) => Response;
type Join = (what: string, memberId: string, body?: Heartbeat) => Response;

const TOPIC = 'consumed';

export async function consumerGroups({ ask }: Target) {
  await ask(null, 'CreateTopics', 7, {
    topics: [{ name: TOPIC, numPartitions: 4, replicationFactor: 1 }],
    timeoutMs: 10_000,
  });
  for (let tries = 0; tries < 100; tries++) {
    await ask(null, 'FindCoordinator', 4, { keyType: 0, coordinatorKeys: ['kip848'] });
    const response = await ask(null, 'OffsetFetch', 8, { groups: [{ groupId: 'kip848', topics: null }] });
    if (response.groups[0]!.errorCode === 0) break;
    await sleep(200);
  }
  const beat: Beat = (what, memberId, memberEpoch, body) =>
    ask(`consumer group: ${what}`, 'ConsumerGroupHeartbeat', 1, {
      groupId: 'kip848',
      memberId,
      memberEpoch,
      ...body,
    });
  const first = { rebalanceTimeoutMs: 60_000, subscribedTopicNames: [TOPIC], topicPartitions: [] };
  const join: Join = (what, memberId, body) => beat(what, memberId, 0, { ...first, ...body });

  await invalidRequests(beat, join);
  await dynamicMembers(ask, beat, join);
  await staticMembers(ask, beat, join);
  await otherGroups(ask, beat, join);
  await fullGroup(ask, beat, join);
  await expressions(beat, join);
}

async function invalidRequests(beat: Beat, join: Join) {
  await join('without a member id', '');
  await join('without a group id', 'a', { groupId: '' });
  await join('with a blank instance id', 'a', { instanceId: ' ' });
  await join('with a blank rack', 'a', { rackId: '' });
  await join('without a timeout', 'a', { rebalanceTimeoutMs: -1 });
  await join('with null owned partitions', 'a', { topicPartitions: null });
  await join('without a subscription', 'a', { subscribedTopicNames: null });
  await join('with an unknown assignor', 'a', { serverAssignor: 'mine' });
  await join('with an invalid regex', 'a', { subscribedTopicNames: null, subscribedTopicRegex: '(' });
  await beat('with epoch -3', 'a', -3);
  await beat('leaves temporarily without an instance ID', 'a', -2);
  await beat('heartbeat to an unknown group', 'a', 1);
  await beat('leaves an unknown group', 'a', -1);
}

async function dynamicMembers(ask: Ask, beat: Beat, join: Join) {
  const { assignment } = await join('joins', 'a');
  const { topicId } = assignment!.topicPartitions[0]!;
  const own = (...partitions: number[]) => ({ topicPartitions: [{ topicId, partitions }] });
  await beat('heartbeats', 'a', 2);
  await beat('with a future epoch', 'a', 3);
  await beat('with a stale epoch', 'a', 1);
  await beat('from an unknown member', 'x', 2);
  await beat('leaves as an unknown member', 'x', -1);
  await join('a second member joins', 'b');
  await beat('must revoke partitions', 'a', 2);
  await beat('waits for its assignment', 'b', 3);
  await beat('still owns the revoked partitions', 'a', 2, own(0, 1, 2, 3));
  const commit = (what: string, memberId: string, epoch: number, partitionIndex: number, version = 9) =>
    ask(`consumer group: ${what}`, 'OffsetCommit', version, {
      groupId: 'kip848',
      memberId,
      generationIdOrMemberEpoch: epoch,
      topics: [{ name: TOPIC, partitions: [{ partitionIndex, committedOffset: 5 }] }],
    });
  await commit('commits while revoking', 'a', 2, 3);
  await beat('acknowledges the revocation', 'a', 2, own(0, 1));
  await beat('retries after a lost response', 'a', 2, own(0, 1));
  await beat('retries with the previous epoch and revoked partitions', 'a', 2, own(0, 1, 2));
  await beat('gets the revoked partitions', 'b', 3);
  await commit('commits', 'a', 3, 0);
  await commit('commits with the previous epoch', 'a', 2, 0);
  await commit('commits with a future epoch', 'a', 4, 0);
  await commit('commits a revoked partition', 'a', 2, 3);
  await commit('commits as an unknown member', 'x', 3, 0);
  await commit('commits without a member', '', -1, 0);
  await commit('commits with an old version', 'a', 3, 0, 8);
  const fetch = (what: string, memberId: string | null, memberEpoch: number) =>
    ask(`consumer group: ${what}`, 'OffsetFetch', 9, {
      groups: [{ groupId: 'kip848', memberId, memberEpoch, topics: [{ name: TOPIC, partitionIndexes: [0] }] }],
    });
  await fetch('fetches offsets', 'a', 3);
  await fetch('fetches offsets with the previous epoch', 'a', 2);
  await fetch('fetches offsets with an epoch older than its assignment', 'a', 1);
  await fetch('fetches offsets with a future epoch', 'a', 4);
  await fetch('fetches offsets as an unknown member', 'x', 3);
  await fetch('fetches offsets without a member', null, -1);
  await ask('consumer group: described', 'ConsumerGroupDescribe', 1, { groupIds: ['kip848', 'none'] });
  await ask('consumer group: described as classic', 'DescribeGroups', 6, { groups: ['kip848'] });
  await ask('consumer group: listed', 'ListGroups', 5, { typesFilter: ['consumer'] });
  await ask('consumer group: deleted with members', 'DeleteGroups', 2, { groupsNames: ['kip848'] });
  await ask('consumer group: its offsets deleted', 'OffsetDelete', 0, {
    groupId: 'kip848',
    topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0 }] }],
  });
  await beat('changes its subscription', 'a', 3, { subscribedTopicNames: [] });
  await beat('prefers an assignor', 'b', 3, { serverAssignor: 'range' });
  await beat('leaves', 'a', -1);
  await beat('gets all partitions', 'b', 3);
  await beat('the last one leaves', 'b', -1);
  await ask('consumer group: described without members', 'ConsumerGroupDescribe', 1, { groupIds: ['kip848'] });
}

async function staticMembers(ask: Ask, beat: Beat, join: Join) {
  const one = { groupId: 'static', instanceId: 'one' };
  await join('static: joins', 'a', one);
  await join('static: joins with an instance ID in use', 'b', one);
  await beat('static: heartbeats with an instance ID in use', 'b', 2, one);
  await beat('static: an unknown instance', 'a', 2, { ...one, instanceId: 'two' });
  await beat('static: leaves temporarily', 'a', -2, one);
  await ask('consumer group: described after a temporary leave', 'ConsumerGroupDescribe', 1, { groupIds: ['static'] });
  await join('static: rejoins', 'b', one);
  await beat('static: the replaced member heartbeats', 'a', 2, one);
  await beat('static: the replaced member leaves', 'a', -1, one);
  await beat('static: leaves', 'b', -1, one);
}

async function otherGroups(ask: Ask, beat: Beat, join: Join) {
  await join('regex: joins', 'a', {
    groupId: 'expression',
    subscribedTopicNames: null,
    subscribedTopicRegex: 'nothing.*',
  });
  await beat('regex: leaves', 'a', -1, { groupId: 'expression' });
  await ask(null, 'OffsetCommit', 9, {
    groupId: 'offsets-only',
    generationIdOrMemberEpoch: -1,
    topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, committedOffset: 5 }] }],
  });
  await beat('an offsets-only group is not a consumer group yet', 'a', 2, { groupId: 'offsets-only' });
  await join('an offsets-only group becomes a consumer group', 'a', { groupId: 'offsets-only' });
  await beat('leaves an offsets-only group', 'a', -1, { groupId: 'offsets-only' });
  await ask('consumer group: deleted', 'DeleteGroups', 2, { groupsNames: ['kip848', 'static', 'offsets-only'] });
}

/** Tests a group that has reached its maximum size. Both brokers are configured with `group.consumer.max.size=3`. */
async function fullGroup(ask: Ask, beat: Beat, join: Join) {
  const full = { groupId: 'full' };
  const one = { ...full, instanceId: 'one' };
  await join('full: the first joins', 'a', full);
  await join('full: the second joins', 'b', full);
  const { memberEpoch } = await join('full: the third joins', 'c', one);
  await join('full: a fourth is rejected', 'd', full);
  await join('full: a static fourth is rejected', 'd', { ...full, instanceId: 'two' });
  await join('full: a member joins again', 'b', full);
  await ask('consumer group: full: a classic fourth is rejected', 'JoinGroup', 3, {
    ...full,
    memberId: '',
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 10_000,
    protocolType: 'consumer',
    // A version 0 subscription with no topics.
    protocols: [{ name: 'range', metadata: Buffer.from('000000000000ffffffff', 'hex') }],
  });
  await ask('consumer group: full: an administrator removes members', 'LeaveGroup', 5, {
    ...full,
    members: [{ memberId: '', groupInstanceId: 'one' }, { memberId: 'x' }],
  });
  await beat('full: a removed member heartbeats', 'c', memberEpoch, one);
  await join('full: has capacity again', 'd', full);
  for (const memberId of ['a', 'b', 'd']) await beat(`full: ${memberId} leaves`, memberId, -1, full);
  await ask(null, 'DeleteGroups', 2, { groupsNames: ['full'] });
}

/**
 * Subscribes with patterns that are valid in Java's regex syntax but not in RE2, or vice versa. None of the patterns
 * matches a topic.
 */
async function expressions(beat: Beat, join: Join) {
  const patterns = ['[a', 'a**', '*a', 'a{2,1}', 'a{1001}', '\\', '(a)\\1', '(?=a)a', '(?<!a)b', 'a++', '\\p{Nope}'];
  for (const [at, pattern] of [...patterns, '(?P<name>x)', '[[:alpha:]]', '\\Qx.y\\E', '(?i)x'].entries()) {
    const groupId = `expression-${at}`;
    const subscription = { groupId, subscribedTopicNames: null, subscribedTopicRegex: pattern };
    const { errorCode } = await join(`regex ${pattern}: joins`, 'a', subscription);
    if (errorCode === 0) await beat(`regex ${pattern}: leaves`, 'a', -1, { groupId });
  }
}
