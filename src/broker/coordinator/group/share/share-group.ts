import { KafkaError } from '../../../../../protocol/errors.ts';
import { abridged } from '../../../../common/text/wording.ts';
import { type Offset, type SnapshotRegistry, TimelineValue } from '../../runtime/timeline.ts';
import { toAssignment } from '../assignors/assignor.ts';
import type { Group } from '../group.ts';
import { NO_ASSIGNMENT } from '../modern/current-assignment.ts';
import { ModernGroup, NEW_EPOCHS } from '../modern/modern-group.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import type { ModernMember } from '../modern/roster.ts';
import {
  assignmentRecord,
  currentRecord,
  groupTombstones,
  memberTombstones,
  type ShareSubscription,
  subscriptionRecord,
  targetRecord,
  toOwned,
} from './share-group-records.ts';
import { fromStatePartitionsRecord, NO_STATE_PARTITIONS, type StatePartitions } from './state-partitions.ts';

export interface ShareMember extends ModernMember {
  readonly subscription: ShareSubscription;
}

const NEW_SUBSCRIPTION: ShareMember['subscription'] = {
  rackId: null,
  clientId: '',
  clientHost: '',
  subscribedTopicNames: [],
};

/**
 * The persisted state of a share group (KIP-932). Several members can share a partition, so each moves to its target
 * assignment immediately. Consumption progress is stored by the share coordinators, not as committed offsets.
 */
export class ShareGroup extends ModernGroup<ShareMember> implements Group {
  readonly type = 'share';
  readonly protocolType = 'share';
  readonly records = { assignmentRecord, currentRecord, memberTombstones, subscriptionRecord, targetRecord };
  readonly statePartitions: TimelineValue<StatePartitions>;

  constructor(groupId: string, registry: SnapshotRegistry) {
    // A share group can exist before any member joins, if an administrator creates it. Start with the assignment epoch
    // equal to the group epoch, because that is what Kafka reports for such a group.
    super(groupId, registry, { ...NEW_EPOCHS, assignmentEpoch: NEW_EPOCHS.epoch });
    this.statePartitions = new TimelineValue(registry, NO_STATE_PARTITIONS);
  }

  newMember(memberId: string): ShareMember {
    return { memberId, subscription: NEW_SUBSCRIPTION, current: NO_ASSIGNMENT };
  }

  replay({ kind, key, value }: ModernRecord): boolean {
    switch (kind) {
      case 'ShareGroupMetadata':
        if (value === null) return false;
        this.setEpochs(value);
        break;
      case 'ShareGroupMemberMetadata':
        this.replaySubscription(key.memberId, value);
        break;
      case 'ShareGroupTargetAssignmentMetadata':
        this.replayAssignment(value);
        // Force a recheck, because more partitions may have been initialized while the target assignments were being
        // computed.
        this.checkedTopicsVersion = -1;
        break;
      case 'ShareGroupTargetAssignmentMember':
        this.replayTarget(key.memberId, value && toAssignment(value.topicPartitions));
        break;
      case 'ShareGroupCurrentMemberAssignment':
        this.replayCurrent(
          key.memberId,
          value && {
            ...NO_ASSIGNMENT,
            epoch: value.memberEpoch,
            previousEpoch: value.previousMemberEpoch,
            assigned: toOwned(toAssignment(value.assignedPartitions)),
          },
        );
        break;
      case 'ShareGroupStatePartitionMetadata':
        this.statePartitions.set(value === null ? NO_STATE_PARTITIONS : fromStatePartitionsRecord(value));
        this.checkedTopicsVersion = -1;
        break;
    }
    return true;
  }

  override stateName(at?: Offset): string {
    return this.isEmpty(at) ? 'Empty' : 'Stable';
  }

  /** As in Kafka, share groups never expire. */
  override staysWithoutOffsets(): boolean {
    return true;
  }

  override checkCommit(): never {
    return this.checkOffsetDeletion();
  }

  override checkOffsetDeletion(): never {
    throw new KafkaError(
      'GROUP_ID_NOT_FOUND',
      `${abridged(this.groupId)} is a share group, which has no committed offsets; use another group ID for consumers`,
    );
  }

  /** This check never fails, because fetching the committed offsets of a share group simply returns no offsets. */
  override checkFetch(): null {
    return null;
  }

  isSubscribedTo(): boolean {
    return false;
  }

  tombstones(): ModernRecord[] {
    return groupTombstones(this.groupId);
  }
}

export function topicNamesOf(members: Iterable<ShareMember>): Set<string> {
  const names = new Set<string>();
  for (const { subscription } of members) for (const name of subscription.subscribedTopicNames) names.add(name);
  return names;
}
