import { KafkaError } from '../../../../../protocol/errors.ts';
import { type Committer, type Group, isAnonymous } from '../group.ts';
import { type GroupMetadataRecord, groupTombstone } from '../group-records.ts';
import type { CommittedOffset } from '../offsets/offset-store.ts';
import type { ClassicGroups } from './classic-groups.ts';
import type { ClassicGroup } from './group.ts';
import { restartSession } from './rebalance.ts';
import { STATE_NAMES } from './states.ts';

/** Adapts a classic group to the protocol-independent `Group` interface. */
export class ClassicAsGroup implements Group {
  readonly type = 'classic';
  readonly #groups: ClassicGroups;
  readonly #group: ClassicGroup;

  constructor(groups: ClassicGroups, group: ClassicGroup) {
    this.#groups = groups;
    this.#group = group;
  }

  get protocolType(): string {
    return this.#group.protocolType ?? '';
  }

  /**
   * Returns the name of the group's current state. Unlike persisted state, it cannot be read from an earlier snapshot,
   * because classic rebalances happen only in memory.
   */
  stateName(): string {
    return STATE_NAMES[this.#group.state];
  }

  isEmpty(): boolean {
    return this.#group.isIn('EMPTY');
  }

  staysWithoutOffsets(): boolean {
    return this.#group.pendingJoin.size > 0;
  }

  checkCommit(committer: Committer, isTransactional: boolean): null {
    const group = this.#group;
    const { groupId, memberId, groupInstanceId, generationId } = committer;
    if (generationId < 0 && group.isIn('EMPTY')) return null;
    if (isAnonymous(committer)) {
      if (isTransactional) return null;
      throw new KafkaError('UNKNOWN_MEMBER_ID', `group ${groupId} has members, and only they can commit its offsets`);
    }
    const member = group.checkMember(memberId, groupInstanceId);
    this.#groups.checkGeneration(group, memberId, generationId);
    // A member may end its transaction while the group is rebalancing (KIP-447).
    if (isTransactional) return null;
    if (group.isIn('COMPLETING_REBALANCE')) {
      throw new KafkaError('REBALANCE_IN_PROGRESS', `group ${groupId} is waiting for the leader's assignment`);
    }
    // An offset commit counts as a heartbeat, so restart the member's session timer.
    restartSession(this.#groups, group, member);
    return null;
  }

  checkOffsetDeletion(): void {
    const { groupId, protocolType, usesConsumerProtocol } = this.#group;
    if (this.isEmpty() || usesConsumerProtocol) return;
    throw new KafkaError('NON_EMPTY_GROUP', `group ${groupId} has members with protocol type ${protocolType}`);
  }

  isSubscribedTo(topic: string): boolean {
    return this.#group.isSubscribedTo(topic);
  }

  idleSince({ commitTimestampMs }: CommittedOffset): number | null {
    const group = this.#group;
    if (group.protocolType === null) return commitTimestampMs;
    if (group.isIn('EMPTY')) return group.stateTimestampMs ?? commitTimestampMs;
    const isKnown = group.usesConsumerProtocol && group.subscribedTopics !== null && group.isIn('STABLE');
    return isKnown ? commitTimestampMs : null;
  }

  tombstones(): GroupMetadataRecord[] {
    return [groupTombstone(this.#group.groupId)];
  }
}
