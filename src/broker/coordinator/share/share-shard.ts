import { epochOfLoaded } from '../lost-offsets.ts';
import type { Decision } from '../runtime/decision.ts';
import type { Shard, ShardPorts } from '../runtime/shard.ts';
import { type Offset, TimelineMap } from '../runtime/timeline.ts';
import { coordinatorKey } from './coordinator-key.ts';
import { type SharePartitionKey, UNINITIALIZED } from './persister.ts';
import type { ShareRecord, ShareSnapshot, ShareUpdate } from './share-records.ts';
import { combineBatches } from './state-batches.ts';

const RETRY_MS = 10_000;

export interface StoredState {
  readonly key: SharePartitionKey;
  /** The latest snapshot with all subsequent updates applied. */
  readonly state: ShareSnapshot;
  /**
   * The highest leader epoch seen so far, used to fence previous leaders. Unlike the epoch in `state`, it is kept when
   * the share partition is reinitialized.
   */
  readonly highestLeaderEpoch: number;
  /** The leader epoch in which the offsets of the state were valid, or −1 if that is unknown (see `LostOffsets`). */
  readonly seenEpoch: number;
  /** The number of updates since the latest snapshot. */
  readonly numUpdates: number;
  /**
   * Whether an update has recorded deliveries in this state epoch. A new coordinator no longer knows of updates that
   * have been pruned, which happens minutes after a request could still be repeated.
   */
  readonly hasProgress: boolean;
  /** The log offset of the latest snapshot. The state does not depend on any record before this offset. */
  readonly snapshotOffset: Offset;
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

/** The state of one __share_group_state partition, as managed by the coordinator runtime. */
export class ShareShard implements Shard<ShareRecord> {
  readonly partition: number;
  /** The state of each share partition, keyed by its coordinator key. */
  readonly states: TimelineMap<string, StoredState>;
  readonly #ports: ShardPorts<ShareRecord>;

  constructor(ports: ShardPorts<ShareRecord>) {
    this.partition = ports.partition.partition;
    this.states = new TimelineMap(ports.registry);
    this.#ports = ports;
  }

  replay(offset: Offset, _producerId: number, { kind, key, value }: ShareRecord): void {
    const name = coordinatorKey(key);
    if (value === null) {
      this.states.delete(name);
      return;
    }
    const before = this.states.get(name);
    const highestLeaderEpoch = Math.max(before?.highestLeaderEpoch ?? -1, value.leaderEpoch);
    if (kind === 'snapshot') {
      const hasProgress = before?.state.stateEpoch === value.stateEpoch && before.hasProgress;
      this.states.set(name, {
        key,
        state: value,
        highestLeaderEpoch,
        seenEpoch: seenEpochOf(value),
        numUpdates: 0,
        hasProgress,
        snapshotOffset: offset,
      });
      return;
    }
    const { state = PRUNED, numUpdates = 0, hasProgress = false, snapshotOffset = offset } = before ?? {};
    const next = updated(state, value);
    const after = {
      key,
      state: next,
      highestLeaderEpoch,
      seenEpoch: seenEpochOf(next),
      numUpdates: numUpdates + 1,
      hasProgress: hasProgress || value.startOffset > state.startOffset || value.stateBatches.length > 0,
      snapshotOffset,
    };
    this.states.set(name, after);
  }

  onLoaded(): void {
    if (this.states.isEmpty()) return;
    this.#ports.timers.schedule('store-missing-epochs', 0, () => this.#storeMissingEpochs(), RETRY_MS);
  }

  /** Gives an epoch to the states that were stored without one, so that they are checked after a loss. */
  #storeMissingEpochs(): Decision<ShareRecord, void> {
    const image = this.#ports.image();
    const records: ShareRecord[] = [];
    for (const { key, state, seenEpoch } of this.states.values()) {
      const partition = image.topicsById.get(key.topicId)?.partitions.get(key.partition);
      if (seenEpoch >= 0 || partition === undefined) continue;
      const value = { ...state, snapshotEpoch: state.snapshotEpoch + 1, seenEpoch: epochOfLoaded(image, partition) };
      records.push({ kind: 'snapshot', key, value });
    }
    return { records, response: undefined, isDivisible: true };
  }
}

/** An initialization stores the leader epoch 0 whatever the partition's epoch is, so that value proves nothing. */
function seenEpochOf({ leaderEpoch, seenEpoch = -1 }: ShareSnapshot): number {
  return leaderEpoch > 0 ? Math.max(leaderEpoch, seenEpoch) : seenEpoch;
}

/** Applies an update to a snapshot. Kafka versions before 4.4 wrote −1 for an unchanged start offset or epoch. */
export function updated(state: ShareSnapshot, update: ShareUpdate): ShareSnapshot {
  const startOffset = update.startOffset === -1 ? state.startOffset : update.startOffset;
  return {
    ...state,
    startOffset,
    leaderEpoch: update.leaderEpoch === -1 ? state.leaderEpoch : update.leaderEpoch,
    seenEpoch: Math.max(state.seenEpoch ?? -1, update.seenEpoch ?? -1),
    deliveryCompleteCount: update.deliveryCompleteCount,
    stateBatches: combineBatches([...state.stateBatches, ...update.stateBatches], startOffset),
  };
}
