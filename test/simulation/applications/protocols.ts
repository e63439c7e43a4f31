/** The three ways in which an application's members divide its partitions. */
import { ErrorCode } from '../../../protocol/errors.ts';
import { byTopic } from '../../../protocol/topic-partition.ts';
import { throwIfFailed } from '../../../src/client/errors.ts';
import { writeAssignment, writeSubscription } from '../../../src/client/groups/consumer-protocol.ts';
import * as api from '../../support/apis.ts';
import type { Application } from './application.ts';
import type { Member } from './member.ts';

const SESSION_MS = 20_000;
const POLL_INTERVAL_MS = 30_000;
const RETRIED: readonly number[] = [
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
];

export interface GroupProtocol {
  /** Sends the members' heartbeats, and rebalances if that is due. */
  coordinate(app: Application, hasChanged: boolean): Promise<void>;
  leave(app: Application, member: Member, reason: string | null): Promise<void>;
}

function retryIfMoved(response: { readonly errorCode: number }): void {
  if (RETRIED.includes(response.errorCode)) throwIfFailed(response);
}

function shareOf(app: Application, member: Member) {
  return app.known.filter((_, at) => app.members[at % app.members.length] === member);
}

function join({ groupId, subscription }: Application, { cluster, memberId }: Member) {
  const protocols = [{ name: 'range', metadata: writeSubscription(subscription) }];
  const timeouts = { sessionTimeoutMs: SESSION_MS, rebalanceTimeoutMs: POLL_INTERVAL_MS };
  const body = { groupId, memberId, protocolType: 'consumer', protocols, ...timeouts };
  return cluster.toCoordinator(groupId, api.joinGroup, body, retryIfMoved, { timeoutMs: 2 * POLL_INTERVAL_MS });
}

const classic: GroupProtocol = {
  async coordinate(app, hasChanged) {
    const { groupId, members } = app;
    let mustJoin = hasChanged;
    for (const member of members.filter(({ memberId }) => memberId !== '')) {
      const body = { groupId, memberId: member.memberId, generationId: member.epoch };
      const { errorCode } = await member.cluster.toCoordinator(groupId, api.heartbeat, body, retryIfMoved);
      if (errorCode === ErrorCode.UNKNOWN_MEMBER_ID) member.memberId = '';
      mustJoin ||= errorCode !== ErrorCode.NONE;
    }
    if (!mustJoin) return;

    for (const member of members) {
      if (member.memberId !== '') await member.commit();
      member.release();
    }
    for (const member of members) member.memberId ||= (await join(app, member)).memberId;
    const joins = members.map(async (member) => {
      // Only a new member or the leader starts a rebalance. Any other would just get its old assignment.
      if (member.epoch >= 0 && !member.isLeader) await app.world.sleep(50);
      const joined = await join(app, member);
      throwIfFailed(joined, 'JoinGroup');
      member.isLeader = joined.leader === member.memberId;
      member.epoch = joined.generationId;
      const assignments = (member.isLeader ? members : []).map((each) => {
        return { memberId: each.memberId, assignment: writeAssignment(shareOf(app, each)) };
      });
      const body = { groupId, memberId: member.memberId, generationId: member.epoch, assignments };
      await member.cluster.toCoordinator(groupId, api.syncGroup, body, throwIfFailed, { maxVersion: 4 });
    });
    await Promise.all(joins);
    for (const member of members) await member.take(shareOf(app, member));
    app.disturb();
  },

  async leave({ groupId }, { cluster, memberId }, reason) {
    await cluster.toCoordinator(groupId, api.leaveGroup, { groupId, members: [{ memberId, reason }] }, retryIfMoved);
  },
};

const consumer: GroupProtocol = {
  async coordinate(app) {
    const { groupId, subscription: subscribedTopicNames } = app;
    for (const member of app.members) {
      const topicPartitions = byTopic([...member.readings.keys()]).map(([topic, partitions]) => {
        return { topicId: app.idOf(topic), partitions };
      });
      member.memberId ||= `${member.clientId}-${app.nowMs}`;
      const identity = { groupId, memberId: member.memberId, memberEpoch: Math.max(0, member.epoch) };
      const body = { ...identity, rebalanceTimeoutMs: POLL_INTERVAL_MS, subscribedTopicNames, topicPartitions };
      const response = await member.cluster.toCoordinator(groupId, api.consumerGroupHeartbeat, body, throwIfFailed);
      member.epoch = response.memberEpoch;
      if (response.assignment === null) continue;

      const assigned = response.assignment.topicPartitions.flatMap(({ topicId, partitions }) =>
        app.partitions.filter(({ topic, partition }) => app.idOf(topic) === topicId && partitions.includes(partition)),
      );
      const revoked = [...member.readings.keys()].filter((each) => !assigned.includes(each));
      const added = assigned.filter((each) => !member.readings.has(each));
      if (revoked.length > 0) await member.commit();
      member.release(revoked);
      await member.take(added);
      if (revoked.length + added.length > 0) app.disturb();
    }
  },

  async leave({ groupId }, { cluster, memberId }) {
    const body = { groupId, memberId, memberEpoch: -1 };
    if (memberId !== '') await cluster.toCoordinator(groupId, api.consumerGroupHeartbeat, body, retryIfMoved);
  },
};

/** As Flink does. */
const manual: GroupProtocol = {
  async coordinate(app, hasChanged) {
    if (!hasChanged) return;
    for (const member of app.members) {
      await member.commit();
      member.release();
    }
    for (const member of app.members) await member.take(shareOf(app, member));
  },

  async leave() {},
};

export const PROTOCOLS = { classic, consumer, manual } as const;
