/** Streams group members (KIP-1071) implemented with raw protocol requests. */
import { until } from '../wait.ts';
import type { Requester, RequestOf } from './connection.ts';

export type StreamsHeartbeat = RequestOf<'StreamsGroupHeartbeat'>;
export type Topology = NonNullable<StreamsHeartbeat['topology']>;

export const NO_TASKS = { activeTasks: [], standbyTasks: [], warmupTasks: [] };

/**
 * Builds a topology that repartitions records by a new key and counts them. Its internal topics follow the Kafka
 * Streams naming scheme.
 */
export function countingTopology(groupId: string, source: string): Topology {
  const repartition = `${groupId}-counts-repartition`;
  const changelog = {
    name: `${groupId}-counts-changelog`,
    topicConfigs: [{ key: 'cleanup.policy', value: 'compact' }],
  };
  return {
    epoch: 0,
    subtopologies: [
      { subtopologyId: '0', sourceTopics: [source], repartitionSinkTopics: [repartition] },
      { subtopologyId: '1', repartitionSourceTopics: [{ name: repartition }], stateChangelogTopics: [changelog] },
    ],
  };
}

/** Builds the first heartbeat request of a joining member. Each member gets its own process ID. */
export function joining(groupId: string, memberId: string, topology: Topology | null): StreamsHeartbeat {
  return { groupId, memberId, memberEpoch: 0, rebalanceTimeoutMs: 60_000, processId: memberId, topology, ...NO_TASKS };
}

/** Resolves when the group's coordinator has finished loading. */
export async function coordinatorReady(request: Requester, groupId: string): Promise<void> {
  await until(`the coordinator of ${groupId}`, async () => {
    await request('FindCoordinator', 4, { keyType: 0, coordinatorKeys: [groupId] });
    const { groups } = await request('OffsetFetch', 8, { groups: [{ groupId, topics: null }] });
    return groups[0]!.errorCode === 0;
  });
}

/** A member that accepts and revokes tasks immediately. */
export class StreamsMember {
  readonly #request: Requester;
  /** The member's next heartbeat request. */
  next: StreamsHeartbeat;

  constructor(request: Requester, first: StreamsHeartbeat) {
    this.#request = request;
    this.next = first;
  }

  /** Sends a heartbeat, and throws if it is rejected. */
  async beat(more: StreamsHeartbeat = {}) {
    const response = await this.#request('StreamsGroupHeartbeat', 1, { ...this.next, ...more });
    if (response.errorCode !== 0) {
      throw new Error(`${this.next.memberId}: ${response.errorCode} ${response.errorMessage}`);
    }
    const { activeTasks, standbyTasks, warmupTasks, memberEpoch } = response;
    const tasks = activeTasks === null ? {} : { activeTasks, standbyTasks, warmupTasks };
    this.next = { ...this.next, topology: null, memberEpoch, ...tasks };
    return response;
  }
}

/** Makes the members take turns sending heartbeats until their group is stable. */
export function settle(request: Requester, members: readonly StreamsMember[]) {
  const groupId = members[0]!.next.groupId!;
  return until(`group ${groupId} to be stable`, async () => {
    for (const member of members) await member.beat();
    const { groups } = await request('StreamsGroupDescribe', 1, { groupIds: [groupId] });
    return groups[0]!.groupState === 'Stable';
  });
}
