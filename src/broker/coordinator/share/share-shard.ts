/** The state of one __share_group_state partition, as managed by the coordinator runtime. */
import type { FairPool } from '../../../common/collections/fair-pool.ts';
import type { Shard, ShardPorts } from '../runtime/shard.ts';
import { LOADED } from '../runtime/state-budget.ts';
import { type Offset, TimelineMap } from '../runtime/timeline.ts';
import { coordinatorKey } from './coordinator-key.ts';
import { type SharePartitionKey, UNINITIALIZED } from './persister.ts';
import type { ShareRecord, ShareSnapshot, ShareUpdate } from './share-records.ts';
import { combineBatches } from './state-batches.ts';

export interface StoredState {
  readonly key: SharePartitionKey;
  /** The latest snapshot with all subsequent updates applied. */
  readonly state: ShareSnapshot;
  /**
   * The highest leader epoch seen so far, used to fence previous leaders. Unlike the epoch in `state`, it is kept when
   * the share partition is reinitialized.
   */
  readonly highestLeaderEpoch: number;
  readonly numUpdates: number;
  /** The log offset of the latest snapshot. The state does not depend on any record before this offset. */
  readonly snapshotOffset: Offset;
  /** The client that pays for the batches. As for all coordinator state, it is unknown after loading. */
  readonly owner: string;
}

/** The batches that a share partition may always store. `SHARE_PARTITION_BYTES` includes them. */
const FREE_BATCHES = 64;
/** A batch takes about 100 bytes here, and up to two runs at the partition leader. */
const BATCH_BYTES = 600;

/** What this many batches of one share partition cost in the `StateBudget`. */
export function bytesOfBatches(count: number): number {
  return Math.max(0, count - FREE_BATCHES) * BATCH_BYTES;
}

/**
 * The placeholder state used to replay updates whose snapshot was pruned. A later snapshot or tombstone always replaces
 * it.
 */
const PRUNED: ShareSnapshot = {
  snapshotEpoch: 0,
  stateEpoch: 0,
  leaderEpoch: 0,
  startOffset: UNINITIALIZED,
  deliveryCompleteCount: UNINITIALIZED,
  createTimestamp: 0,
  writeTimestamp: 0,
  stateBatches: [],
};

export class ShareShard implements Shard<ShareRecord> {
  readonly partition: number;
  /** The state of each share partition, keyed by its coordinator key. */
  readonly states: TimelineMap<string, StoredState>;
  readonly #pool: FairPool;
  /** The bytes that this shard has taken from the pool, by owner. */
  readonly #held = new Map<string, number>();

  constructor({ partition, registry }: ShardPorts<ShareRecord>, pool: FairPool) {
    this.#pool = pool;
    this.partition = partition.partition;
    this.states = new TimelineMap(registry);
  }

  replay(offset: Offset, _producerId: number, record: ShareRecord): void {
    const name = coordinatorKey(record.key);
    this.#count(this.states.get(name), -1);
    this.#replay(offset, name, record);
    this.#count(this.states.get(name), 1);
  }

  #count(stored: StoredState | undefined, sign: 1 | -1): void {
    const bytes = sign * bytesOfBatches(stored?.state.stateBatches.length ?? 0);
    if (stored === undefined || bytes === 0) return;
    const heldBytes = (this.#held.get(stored.owner) ?? 0) + bytes;
    this.#pool.take(stored.owner, bytes);
    if (heldBytes > 0) this.#held.set(stored.owner, heldBytes);
    else this.#held.delete(stored.owner);
  }

  #replay(offset: Offset, name: string, { kind, key, value, owner: newOwner }: ShareRecord): void {
    if (value === null) {
      this.states.delete(name);
      return;
    }
    const before = this.states.get(name);
    const highestLeaderEpoch = Math.max(before?.highestLeaderEpoch ?? -1, value.leaderEpoch);
    const owner = newOwner ?? before?.owner ?? LOADED;
    if (kind === 'snapshot') {
      this.states.set(name, { key, state: value, highestLeaderEpoch, numUpdates: 0, snapshotOffset: offset, owner });
      return;
    }
    const { state = PRUNED, numUpdates = 0, snapshotOffset = offset } = before ?? {};
    const after = {
      key,
      state: updated(state, value),
      highestLeaderEpoch,
      numUpdates: numUpdates + 1,
      snapshotOffset,
      owner,
    };
    this.states.set(name, after);
  }

  onUnloaded(): void {
    for (const [owner, bytes] of this.#held) this.#pool.release(owner, bytes);
    this.#held.clear();
  }

  onReverted(): void {
    this.onUnloaded();
    for (const stored of this.states.values()) this.#count(stored, 1);
  }

  // These methods do nothing, because share state records are never transactional, and the shard has no waiting requests.
  replayEndTransaction(): void {}
  onLoaded(): void {}
  onStopping(): void {}
}

/** Applies an update to a snapshot. Kafka versions before 4.4 wrote −1 for an unchanged start offset or epoch. */
export function updated(state: ShareSnapshot, update: ShareUpdate): ShareSnapshot {
  const startOffset = update.startOffset === -1 ? state.startOffset : update.startOffset;
  return {
    ...state,
    startOffset,
    leaderEpoch: update.leaderEpoch === -1 ? state.leaderEpoch : update.leaderEpoch,
    deliveryCompleteCount: update.deliveryCompleteCount,
    stateBatches: combineBatches([...state.stateBatches, ...update.stateBatches], startOffset),
  };
}
