/**
 * The interface through which partition leaders and the group coordinator access share partition state (Kafka's
 * `Persister`).
 */

/** Identifies a share partition: a topic partition as consumed by one share group. */
export interface SharePartitionKey {
  readonly groupId: string;
  readonly topicId: string;
  readonly partition: number;
}

/** Consecutive records with the same state. Both offsets are inclusive. */
export interface StateBatch {
  readonly firstOffset: number;
  readonly lastOffset: number;
  /**
   * The delivery state: 0 = available, 2 = acknowledged, 3 = archiving, 4 = archived. Records in the acquired state (1)
   * are stored as available.
   */
  readonly deliveryState: number;
  readonly deliveryCount: number;
  /** Marks available records whose next delivery has failed, and whose retries may have been scheduled (ADR 0098). */
  readonly isMoving?: boolean;
}

/**
 * A placeholder for a value that has not been determined yet. In `startOffset`, it tells the partition leader to choose
 * an offset using `share.auto.offset.reset`. In `deliveryCompleteCount`, it means that the count is unknown.
 */
export const UNINITIALIZED = -1;

export interface ReadState {
  /** The state epoch, which increases when an administrator alters the offsets. Every write must include it. */
  readonly stateEpoch: number;
  /**
   * The share partition's start offset: every record before it has been acknowledged or archived. It is `UNINITIALIZED`
   * if no start offset has been chosen yet.
   */
  readonly startOffset: number;
  /**
   * The state batches. They are sorted, do not overlap, and start at or above `startOffset`. Records that no batch
   * covers have never been delivered.
   */
  readonly stateBatches: readonly StateBatch[];
}

export interface StateWrite {
  readonly stateEpoch: number;
  readonly leaderEpoch: number;
  /** The new start offset. If it is -1 or lower than the stored start offset, the stored value is kept. */
  readonly startOffset: number;
  /** The number of acknowledged and archived records from `startOffset` onwards. Used to compute the group's lag. */
  readonly deliveryCompleteCount: number;
  /**
   * The batches that have changed. Where batches overlap, the one with the higher delivery count takes precedence; if
   * the counts are equal, the higher delivery state does.
   */
  readonly stateBatches: readonly StateBatch[];
}

export interface StateSummary {
  readonly stateEpoch: number;
  readonly leaderEpoch: number;
  /** The start offset, or `UNINITIALIZED` if none has been chosen yet or the share partition has no state. */
  readonly startOffset: number;
  readonly deliveryCompleteCount: number;
}

/**
 * Each call targets one share partition. Calls for the same coordinator and group are batched. Calls for the same share
 * partition take effect in order, except that summary reads do not wait for other calls.
 *
 * A call resolves when the change is committed to `__share_group_state`. While the coordinator is moving, loading or
 * unreachable, the call is retried for several seconds. It rejects with a `KafkaError`:
 * - FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH: the coordinator has seen a higher epoch;
 * - UNKNOWN_TOPIC_OR_PARTITION: the partition does not exist;
 * - INVALID_REQUEST: `read` or `write` before `initialize`, or after `delete`;
 * - COORDINATOR_NOT_AVAILABLE: retries are exhausted, or this broker is shutting down. A write may have taken effect.
 */
export interface Persister {
  /** Reads a share partition's state, and fences the leaders of earlier epochs. Called by the partition leader. */
  read(key: SharePartitionKey, leaderEpoch: number): Promise<ReadState>;
  /** Stores changes to a share partition's state. Called by the partition leader. */
  write(key: SharePartitionKey, write: StateWrite): Promise<void>;
  /** Resets a share partition to an empty state that starts at `startOffset`. Called by the group coordinator. */
  initialize(key: SharePartitionKey, stateEpoch: number, startOffset: number): Promise<void>;
  /** Deletes a share partition's state, and succeeds even if there is none. Called by the group coordinator. */
  delete(key: SharePartitionKey): Promise<void>;
  /** Reads the state summary without fencing any leader. */
  readSummary(key: SharePartitionKey): Promise<StateSummary>;
}
