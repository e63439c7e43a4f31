/** How partition leaders and the group coordinator reach the state of share partitions (Kafka's `Persister`). */

/** A partition as one share group reads it. */
export interface SharePartitionKey {
  readonly groupId: string;
  readonly topicId: string;
  readonly partition: number;
}

/** Records in a row that have the same state. Both offsets are inclusive. */
export interface StateBatch {
  readonly firstOffset: number;
  readonly lastOffset: number;
  /** 0 available, 2 acknowledged, 3 archiving, 4 archived. An acquired record (1) is stored as available. */
  readonly deliveryState: number;
  readonly deliveryCount: number;
}

/** As a start offset: the leader chooses it by `share.auto.offset.reset`. As `deliveryCompleteCount`: unknown. */
export const UNINITIALIZED = -1;

export interface ReadState {
  /** Grows when an administrator alters the offsets. Writes must repeat it. */
  readonly stateEpoch: number;
  /** All records before it are done with. May be `UNINITIALIZED`. */
  readonly startOffset: number;
  /** Ascending and without overlaps, none below `startOffset`. Offsets in gaps were never delivered. */
  readonly stateBatches: readonly StateBatch[];
}

export interface StateWrite {
  readonly stateEpoch: number;
  readonly leaderEpoch: number;
  /** -1 or a lower offset leaves the stored one as it is. */
  readonly startOffset: number;
  /** The number of acknowledged and archived records from `startOffset` on. The group's lag is computed from it. */
  readonly deliveryCompleteCount: number;
  /** Only the changes. Where batches overlap, the higher delivery count wins, then the higher state. */
  readonly stateBatches: readonly StateBatch[];
}

export interface StateSummary {
  readonly stateEpoch: number;
  readonly leaderEpoch: number;
  /** `UNINITIALIZED` also if there is no state. */
  readonly startOffset: number;
  readonly deliveryCompleteCount: number;
}

/**
 * Each call is about one share partition. Calls for the same coordinator and group are sent together, and calls for the
 * same share partition take effect in their order. Only summaries do not wait for other calls.
 *
 * A call resolves when the change is committed in `__share_group_state`. While the coordinator moves, loads or cannot be
 * reached, the call is repeated for some seconds. It rejects with a `KafkaError`:
 * - FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH: the coordinator has seen a higher epoch;
 * - UNKNOWN_TOPIC_OR_PARTITION: the partition does not exist;
 * - INVALID_REQUEST: `read` or `write` before `initialize`, or after `delete`;
 * - COORDINATOR_NOT_AVAILABLE: the repetitions ran out, or this broker stops. A write may have taken effect.
 */
export interface Persister {
  /** For the partition's leader. Fences the leaders of earlier epochs. */
  read(key: SharePartitionKey, leaderEpoch: number): Promise<ReadState>;
  /** For the partition's leader. */
  write(key: SharePartitionKey, write: StateWrite): Promise<void>;
  /** For the group coordinator. Replaces the state with an empty one that begins at `startOffset`. */
  initialize(key: SharePartitionKey, stateEpoch: number, startOffset: number): Promise<void>;
  /** For the group coordinator. Also resolves if there is no state. */
  delete(key: SharePartitionKey): Promise<void>;
  /** Changes nothing. */
  readSummary(key: SharePartitionKey): Promise<StateSummary>;
}
