import { LATEST, type Offset, type SnapshotRegistry, TimelineValue } from '../../runtime/timeline.ts';
import type { Group } from '../group.ts';
import { NO_ASSIGNMENT } from '../modern/current-assignment.ts';
import { ModernGroup, NEW_EPOCHS } from '../modern/modern-group.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import type { ModernMember } from '../modern/roster.ts';
import type { ConfiguredTopology } from './configured-topology.ts';
import type { Endpoints } from './endpoints.ts';
import {
  fromCurrentRecord,
  fromTargetRecord,
  groupTombstones,
  type MemberDetails,
  type StreamsMetadata,
  streamsRecords,
} from './streams-records.ts';
import { roleOf, taskKey } from './tasks.ts';
import { inputsOf, type Topology } from './topology.ts';

export interface StreamsMember extends ModernMember {
  readonly subscription: MemberDetails;
}

/** The sum of each task's changelog offsets, keyed by subtopology ID and then by partition. */
export type TaskOffsets = ReadonlyMap<string, ReadonlyMap<number, number>>;

/**
 * For each of a member's tasks, how far its local state has caught up with the changelog topics (`offsets`), and the
 * end offsets of those topics (`endOffsets`).
 */
export interface MemberOffsets {
  readonly offsets: TaskOffsets;
  readonly endOffsets: TaskOffsets;
}

/** The cached result of resolving a topology against the cluster's topic metadata. */
export interface CheckedTopology extends ConfiguredTopology {
  readonly topology: Topology;
  readonly metadataHash: bigint;
  readonly endpoints: Endpoints;
}

interface StoredTopology {
  readonly topology: Topology;
  /** The ID of the subtopology that reads each topic. */
  readonly readers: ReadonlyMap<string, string>;
}

const NEW_DETAILS: MemberDetails = {
  instanceId: null,
  rackId: null,
  clientId: '',
  clientHost: '',
  rebalanceTimeoutMs: -1,
  topologyEpoch: -1,
  processId: '',
  userEndpoint: null,
  clientTags: [],
};

const NEW_METADATA: StreamsMetadata = {
  epoch: NEW_EPOCHS.epoch,
  metadataHash: NEW_EPOCHS.metadataHash,
  validatedTopologyEpoch: -1,
  lastAssignmentConfigs: null,
  storedDescriptionTopologyEpoch: -1,
  failedDescriptionTopologyEpoch: -1,
};

/** The persisted state of a streams group (KIP-1071). Members send their topology, and the broker assigns its tasks. */
export class StreamsGroup extends ModernGroup<StreamsMember> implements Group {
  readonly type = 'streams';
  readonly protocolType = 'streams';
  readonly records = streamsRecords;
  readonly #metadata: TimelineValue<StreamsMetadata>;
  readonly #topology: TimelineValue<StoredTopology | null>;

  // As in Kafka, the following fields are not persisted, so a new coordinator starts without them.
  readonly taskOffsets = new Map<string, MemberOffsets>();
  /** The first member that requested an application shutdown. Cleared when the group becomes empty. */
  shutdownRequestedBy: string | null = null;
  /**
   * Incremented whenever an endpoint or its tasks change. A member whose heartbeat carries a different value is sent
   * the full list of endpoints.
   */
  endpointsEpoch = 0;
  checkedTopology: CheckedTopology | null = null;

  constructor(groupId: string, registry: SnapshotRegistry) {
    // Start the assignment epoch at 1, which is the member epoch that members receive while they wait for the group's
    // first assignment.
    super(groupId, registry, { ...NEW_EPOCHS, assignmentEpoch: 1 });
    this.#metadata = new TimelineValue(registry, NEW_METADATA);
    this.#topology = new TimelineValue<StoredTopology | null>(registry, null);
  }

  newMember(memberId: string): StreamsMember {
    return { memberId, subscription: NEW_DETAILS, current: NO_ASSIGNMENT };
  }

  replay({ kind, key, value }: ModernRecord): boolean {
    switch (kind) {
      case 'StreamsGroupMetadata':
        if (value === null) return false;
        this.#metadata.set(value);
        this.setEpochs({ epoch: value.epoch, metadataHash: value.metadataHash });
        break;
      case 'StreamsGroupTopology':
        this.#topology.set(value && { topology: value, readers: readersOf(value) });
        break;
      case 'StreamsGroupTargetAssignmentMetadata':
        this.replayAssignment(value);
        break;
      case 'StreamsGroupTargetAssignmentMember':
        this.replayTarget(key.memberId, value && fromTargetRecord(value));
        break;
      case 'StreamsGroupCurrentMemberAssignment':
        this.replayCurrent(key.memberId, value && fromCurrentRecord(value));
        break;
      case 'StreamsGroupMemberMetadata':
        this.replaySubscription(key.memberId, value);
        if (value === null) this.#forget(key.memberId);
    }
    return true;
  }

  override onReverted(): void {
    super.onReverted();
    for (const memberId of this.taskOffsets.keys()) if (!this.members.has(memberId)) this.#forget(memberId);
    if (this.isEmpty()) this.shutdownRequestedBy = null;
  }

  #forget(memberId: string): void {
    this.taskOffsets.delete(memberId);
    if (this.isEmpty()) this.shutdownRequestedBy = null;
  }

  metadata(at?: Offset): StreamsMetadata {
    return this.#metadata.get(at);
  }

  /** Returns the group's topology, or null if no member has joined yet. */
  topology(at?: Offset): Topology | null {
    return this.#topology.get(at)?.topology ?? null;
  }

  override stateName(at: Offset = LATEST): string {
    const isReady = this.topology(at)?.epoch === this.metadata(at).validatedTopologyEpoch;
    return isReady || this.isEmpty(at) ? super.stateName(at) : 'NotReady';
  }

  /**
   * An active task has one owner per group. A standby or warm-up task has at most one owner per process, because
   * members of a process share a state directory.
   */
  override ownerKey({ subscription: { processId } }: StreamsMember, key: string): string {
    return roleOf(key) === 'activeTasks' ? key : `${processId.length} ${processId} ${key}`;
  }

  protected override assignedId(topic: string): string {
    const subtopologyId = this.#topology.get()?.readers.get(topic);
    return subtopologyId === undefined ? '' : taskKey('activeTasks', subtopologyId);
  }

  sourceTopics(): Iterable<string> {
    return this.isEmpty() ? [] : (this.#topology.get()?.readers.keys() ?? []);
  }

  isSubscribedTo(topic: string): boolean {
    return !this.isEmpty() && this.#topology.get()?.readers.has(topic) === true;
  }

  tombstones(): ModernRecord[] {
    return groupTombstones(this.groupId);
  }
}

function readersOf({ subtopologies }: Topology): ReadonlyMap<string, string> {
  return new Map(
    subtopologies.flatMap((subtopology) => inputsOf(subtopology).map((topic) => [topic, subtopology.subtopologyId])),
  );
}
