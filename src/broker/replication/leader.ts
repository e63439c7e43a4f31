import assert from 'node:assert';
import { type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { UnknownProducers } from '../log/admission/unknown-producers.ts';
import type { Log } from '../log/log.ts';
import type { PartitionAlteration } from '../metadata/control/alter-partition.ts';
import { type BrokerRegistration, hasOnlineDirectory, type PartitionRegistration } from '../metadata/image/image.ts';
import { effectiveMinIsr } from '../metadata/min-isr.ts';
import { type FollowerFetch, FollowerProgress } from './follower-progress.ts';
import type { TotalTraffic } from './traffic.ts';

/** The leader's own replica. */
export interface LeadingReplica {
  readonly name: string;
  readonly topicId: string;
  readonly log: Log;
}

/** A proposed ISR change, as in AlterPartition. */
export interface IsrChange extends Omit<PartitionAlteration, 'leaderRecoveryState'> {
  readonly topicId: string;
  /** The partition name and the previous ISR, for logging. */
  readonly name: string;
  readonly before: readonly number[];
}

/** The controller's response to an `IsrChange`. */
export type AlteredIsr = Pick<PartitionRegistration, 'leaderEpoch' | 'partitionEpoch' | 'isr'>;

export interface LeaderPorts {
  readonly localBrokerId: number;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns the broker registrations from the latest cluster metadata. */
  readonly brokers: () => ReadonlyMap<number, BrokerRegistration>;
  /** See `BrokerLifecycle.mayBeFenced`. */
  readonly mayBeFenced: () => boolean;
  /** `replica.lag.time.max.ms` */
  readonly maxLagMs: number;
  /**
   * Submits an ISR change to the controller. The promise rejects with a `KafkaError` if the controller returns a
   * non-retriable error.
   */
  readonly alterIsr: (change: IsrChange) => Promise<AlteredIsr>;
  readonly isrCounts: IsrCounts;
  readonly totalTraffic: TotalTraffic;
}

/** Counts of the ISR changes proposed by leaders on this broker. */
export interface IsrCounts {
  shrinks: number;
  expands: number;
  refused: number;
}

/** An append that is waiting to be replicated to all in-sync replicas. */
export interface UncommittedAppend {
  /** The offset that follows the last appended record. */
  readonly endOffset: number;
  committed(): void;
  /**
   * Called if the append cannot be acknowledged. The error is either NOT_ENOUGH_REPLICAS_AFTER_APPEND or the error with
   * which this replica resigned as leader.
   */
  refused(error: KafkaError): void;
}

/** Errors that indicate that the controller did not apply the ISR change, so this leader's state is still current. */
const NOT_APPLIED: ReadonlySet<ErrorName> = new Set<ErrorName>(['INELIGIBLE_REPLICA', 'OPERATION_NOT_ATTEMPTED']);

/**
 * A partition's leader role. Tracks each follower's progress and the ISR, and derives the high watermark from them.
 * Corresponds to Kafka's `Partition` on a leader.
 */
export class Leader {
  readonly unknownProducers = new UnknownProducers();
  readonly #replica: LeadingReplica;
  readonly #ports: LeaderPorts;
  readonly #onIsr: (altered: AlteredIsr) => void;
  #registration: PartitionRegistration;
  #followers: readonly FollowerProgress[] = [];
  /** The leader epoch that has been recorded in the log, and the offset at which it starts. */
  #begun: { readonly epoch: number; readonly startOffset: number } | undefined;
  /** The ISR proposed to the controller, kept until the outcome is known. */
  #proposed: readonly number[] | undefined;
  /** The appends waiting to be committed. They are not in offset order, because a duplicate has its original's offsets. */
  readonly #uncommitted = new Set<UncommittedAppend>();
  /** No waiting append ends below this offset, so there is nothing to acknowledge until the high watermark reaches it. */
  #lowestEndOffset = Number.POSITIVE_INFINITY;
  /** The error with which this replica resigned as leader, or undefined while it is still the leader. */
  #ended: KafkaError | undefined;

  /** @param onIsr receives the controller's response, which may arrive before the metadata update */
  constructor(
    replica: LeadingReplica,
    registration: PartitionRegistration,
    ports: LeaderPorts,
    onIsr: (altered: AlteredIsr) => void,
  ) {
    this.#replica = replica;
    this.#ports = ports;
    this.#onIsr = onIsr;
    this.#registration = registration;
    this.update(registration);
  }

  /**
   * Applies the replica assignment and ISR from newer partition metadata. A pending ISR proposal is kept if the
   * partition epoch is unchanged.
   * A new leader epoch resets all follower progress. Several metadata changes can arrive in one image, so another
   * broker may have been the leader in between and caused the followers to truncate their logs.
   */
  update(registration: PartitionRegistration): void {
    const { leaderEpoch, partitionEpoch } = this.#registration;
    assert(registration.partitionEpoch >= partitionEpoch, 'the leader is given outdated partition metadata');
    if (registration.partitionEpoch !== partitionEpoch) this.#proposed = undefined;
    if (registration.leaderEpoch !== leaderEpoch) this.#followers = [];
    this.#registration = registration;
    const others = registration.replicas.filter((id) => id !== this.#ports.localBrokerId);
    this.#followers = others.map((id) => this.#find(id) ?? new FollowerProgress(id));
  }

  /** Called when a leader epoch has started in the log. */
  begin(epoch: number, startOffset: number): void {
    assert(startOffset === this.#replica.log.logEndOffset, 'a leader epoch begins during a write');
    // Nothing to do if this epoch has already begun. That happens when the log is replaced without a leader change, as
    // in a move to another log directory.
    if (this.#begun?.epoch === epoch) return;
    const { isr } = this.#registration;
    const nowMs = this.#ports.clock.monotonic();
    for (const follower of this.#followers) follower.beginEpoch(isr.includes(follower.brokerId), nowMs, startOffset);
    this.#begun = { epoch, startOffset };
  }

  /**
   * Whether the current leader epoch has been recorded in the log. Until it has, the leader cannot look up the end
   * offset for a follower that asks about a newer epoch.
   */
  get hasBegun(): boolean {
    return this.#begun?.epoch === this.#registration.leaderEpoch;
  }

  // Tracking followers

  /**
   * @param hasEpoch whether the follower sent the current leader epoch
   * @throws UNKNOWN_LEADER_EPOCH or NOT_LEADER_OR_FOLLOWER if the follower is not a known replica
   */
  checkFollower(brokerId: number, hasEpoch: boolean): void {
    if (this.#find(brokerId) !== undefined) return;
    // If the follower sent an epoch, its metadata may be newer than this leader's.
    const error = hasEpoch ? 'UNKNOWN_LEADER_EPOCH' : 'NOT_LEADER_OR_FOLLOWER';
    throw new KafkaError(
      error,
      `broker ${brokerId} is not a replica of ${this.#replica.name} according to the leader's metadata`,
    );
  }

  #find(brokerId: number): FollowerProgress | undefined {
    return this.#followers.find((follower) => follower.brokerId === brokerId);
  }

  /**
   * Records a follower's progress, and proposes adding it to the ISR if it has caught up. Returns whether its log start
   * offset changed.
   * @throws NOT_LEADER_OR_FOLLOWER for a fetch with a stale broker epoch
   */
  fetched(brokerId: number, fetch: FollowerFetch): boolean {
    const { clock, brokers } = this.#ports;
    const broker = brokers().get(brokerId);
    if (fetch.brokerEpoch !== -1 && broker !== undefined && !broker.fenced && broker.epoch > fetch.brokerEpoch) {
      throw new KafkaError(
        'NOT_LEADER_OR_FOLLOWER',
        `broker ${brokerId} fetched ${this.#replica.name} with broker epoch ${fetch.brokerEpoch}; its current one is ${broker.epoch}`,
      );
    }
    const follower = this.#find(brokerId);
    if (follower === undefined) return false;
    const hasNewStart = follower.logStartOffset !== fetch.logStartOffset;
    follower.fetched(fetch, clock.monotonic());
    this.#expandIsr(follower);
    return hasNewStart;
  }

  /** Records a repeated fetch from a follower that is still at the log end offset. */
  stillCaughtUp(brokerId: number): void {
    const follower = this.#find(brokerId);
    if (follower === undefined) return;
    follower.stillCaughtUp(this.#ports.clock.monotonic());
    this.#expandIsr(follower);
  }

  isInSync(brokerId: number): boolean {
    return this.#registration.isr.includes(brokerId);
  }

  *inSyncFollowers(): Generator<FollowerProgress> {
    for (const follower of this.#followers) if (this.isInSync(follower.brokerId)) yield follower;
  }

  /** Whether another replica may have become the leader without this broker's knowledge. */
  get mayBeDeposed(): boolean {
    return this.#followers.length > 0 && this.#ports.mayBeFenced();
  }

  /** Whether the next leader could be an Apache Kafka broker. */
  get mayFailOverToKafka(): boolean {
    return this.#followers.some(({ isSamsa, brokerId }) => !isSamsa && this.#maximalIsr.includes(brokerId));
  }

  /** Whether a follower has fetched in this leader epoch without identifying itself as Samsa. */
  get hasKafkaFollower(): boolean {
    return this.#followers.some(({ isSamsa, brokerEpoch }) => !isSamsa && brokerEpoch !== undefined);
  }

  // In-sync replicas

  /**
   * The current ISR plus any replicas that have been proposed for it. The high watermark advances only as far as all of
   * these replicas have fetched.
   */
  get #maximalIsr(): readonly number[] {
    const { isr } = this.#registration;
    return this.#proposed !== undefined && this.#proposed.length > isr.length ? this.#proposed : isr;
  }

  get #minIsr(): number {
    return effectiveMinIsr(this.#replica.log.config, this.#registration);
  }

  /** @throws NOT_ENOUGH_REPLICAS if fewer replicas are in sync than the topic requires for an acknowledgement */
  checkEnoughInSync(): void {
    const { isr } = this.#registration;
    if (isr.length >= this.#minIsr) return;
    throw new KafkaError(
      'NOT_ENOUGH_REPLICAS',
      `${this.#replica.name} has ${isr.length} in-sync replicas (${isr.join(', ')}), but min.insync.replicas is ${this.#minIsr}`,
    );
  }

  /**
   * Whether a follower may join the ISR: its broker is not fenced or shutting down, its log directory is online, and it
   * fetched with the current broker epoch (KIP-841, KIP-858, KIP-903).
   */
  #mayJoin({ brokerId, brokerEpoch }: FollowerProgress): boolean {
    const broker = this.#ports.brokers().get(brokerId);
    if (broker === undefined || broker.fenced || broker.inControlledShutdown) return false;
    if (!hasOnlineDirectory(broker, this.#registration)) return false;
    return brokerEpoch === -1 || brokerEpoch === broker.epoch;
  }

  /**
   * Proposes adding a follower to the ISR once it has reached both the high watermark and the start offset of the
   * current leader epoch. If it joined any earlier, it could be elected leader while missing records that this leader
   * goes on to commit.
   */
  #expandIsr(follower: FollowerProgress): void {
    const { isr } = this.#registration;
    if (this.#proposed !== undefined || isr.includes(follower.brokerId) || !this.#mayJoin(follower)) return;
    const { logEndOffset } = follower;
    if (!this.hasBegun || logEndOffset < this.#begun!.startOffset) return;
    if (logEndOffset >= this.#replica.log.highWatermark) this.#propose([...isr, follower.brokerId]);
  }

  /** Proposes removing lagging followers from the ISR. Lag from before the current leader epoch does not count. */
  shrinkIsr(): void {
    if (this.#proposed !== undefined || this.#followers.length === 0 || !this.hasBegun) return;
    const { isr } = this.#registration;
    const nowMs = this.#ports.clock.monotonic();
    const { logEndOffset } = this.#replica.log;
    const lagging = this.#followers.filter((each) => !each.isCaughtUp(logEndOffset, nowMs, this.#ports.maxLagMs));
    const left = isr.filter((id) => !lagging.some(({ brokerId }) => brokerId === id));
    if (left.length < isr.length) this.#propose(left);
  }

  #propose(isr: readonly number[]): void {
    const { partition, leaderEpoch, partitionEpoch, isr: before } = this.#registration;
    const { name, topicId } = this.#replica;
    const { alterIsr, logger, localBrokerId, brokers, isrCounts } = this.#ports;
    // `#maximalIsr` takes the longer of the ISR and the proposal for their union.
    const adds = isr.some((id) => !before.includes(id));
    const removes = before.some((id) => !isr.includes(id));
    assert(!(adds && removes), 'an ISR change both adds and removes replicas');
    assert(this.#proposed === undefined, 'an ISR change is proposed while another is pending');
    assert(this.hasBegun, 'an ISR change is proposed before the leader epoch has begun');
    this.#proposed = isr;
    const epochOf = (id: number): number | undefined =>
      id === localBrokerId ? brokers().get(id)?.epoch : this.#find(id)?.brokerEpoch;
    const newIsr = isr.map((brokerId) => ({ brokerId, brokerEpoch: epochOf(brokerId) ?? -1 }));
    alterIsr({ topicId, partitionIndex: partition, leaderEpoch, partitionEpoch, newIsr, name, before }).then(
      (altered) => {
        if (isr.length < before.length) isrCounts.shrinks++;
        else isrCounts.expands++;
        logger.debug({ partition: name, before, isr: altered.isr }, 'the in-sync replicas changed');
        this.#onIsr(altered);
      },
      (err: unknown) => {
        isrCounts.refused++;
        // Ignore the error if newer metadata has superseded this proposal in the meantime.
        if (this.#proposed !== isr) return;
        logger.info({ err, partition: name, isr }, 'the controller rejected a change to the in-sync replicas');
        // Clear the proposal only if the controller definitely did not apply it. After any other error the outcome is
        // unknown, so wait for the next metadata update.
        if (err instanceof KafkaError && NOT_APPLIED.has(err.error)) this.#proposed = undefined;
      },
    );
  }

  // Committing records

  /**
   * Advances the high watermark to the lowest offset that is durable in the whole ISR, and returns whether it moved.
   * Followers may be ahead of the leader's own flush. Replicas that are about to join the ISR are included, because
   * otherwise they might never catch up with the high watermark. The high watermark does not advance while the ISR is
   * smaller than `min.insync.replicas`.
   */
  advanceHighWatermark(): boolean {
    const { log } = this.#replica;
    if (this.#begun === undefined) return false;
    const { logEndOffset, highWatermark } = log;
    let committed = log.durableOffset;
    if (this.#followers.length > 0) {
      if (this.#registration.isr.length < this.#minIsr) return false;
      const isr = this.#maximalIsr;
      const nowMs = this.#ports.clock.monotonic();
      for (const follower of this.#followers) {
        if (follower.logEndOffset >= committed) continue;
        const isAwaited =
          isr.includes(follower.brokerId) ||
          (follower.isCaughtUp(logEndOffset, nowMs, this.#ports.maxLagMs) && this.#mayJoin(follower));
        if (isAwaited) committed = follower.logEndOffset;
      }
    }
    if (committed <= highWatermark) return false;
    log.updateHighWatermark(committed);
    return true;
  }

  /**
   * A new leader's high watermark may be stale, and clients must not see the latest offset go backwards (KIP-207).
   * @throws OFFSET_NOT_AVAILABLE until the high watermark reaches the epoch's start offset
   */
  checkEpochCommitted(): void {
    const { name, log } = this.#replica;
    if (this.#begun !== undefined && log.highWatermark >= this.#begun.startOffset) return;
    throw new KafkaError(
      'OFFSET_NOT_AVAILABLE',
      `the new leader of ${name} has not established its high watermark yet`,
    );
  }

  /** Notifies `append` once its records are committed, or immediately if they already are. */
  whenCommitted(append: UncommittedAppend): void {
    if (this.#ended !== undefined) append.refused(this.#ended);
    else if (append.endOffset > this.#replica.log.highWatermark) this.#keepWaiting(append);
    else this.#acknowledge(append);
  }

  #keepWaiting(append: UncommittedAppend): void {
    this.#uncommitted.add(append);
    this.#lowestEndOffset = Math.min(this.#lowestEndOffset, append.endOffset);
  }

  /** Stops tracking `append`, so that it is not notified when its records are committed. */
  forget(append: UncommittedAppend): void {
    this.#uncommitted.delete(append);
  }

  /** Acknowledges the waiting appends that are below the high watermark. */
  acknowledgeCommitted(): void {
    if (this.#replica.log.highWatermark < this.#lowestEndOffset) return;
    this.#lowestEndOffset = Number.POSITIVE_INFINITY;
    for (const append of this.#uncommitted) {
      if (append.endOffset > this.#replica.log.highWatermark) this.#keepWaiting(append);
      else this.#acknowledge(append);
    }
  }

  #acknowledge(append: UncommittedAppend): void {
    assert(this.#ended === undefined, 'an append is acknowledged after the leader has resigned');
    assert(append.endOffset <= this.#replica.log.highWatermark, 'an append is acknowledged before it is committed');
    this.#uncommitted.delete(append);
    if (this.#minIsr <= this.#maximalIsr.length) append.committed();
    else {
      append.refused(
        new KafkaError(
          'NOT_ENOUGH_REPLICAS_AFTER_APPEND',
          `the records were written, but ${this.#replica.name} then had fewer in-sync replicas than min.insync.replicas`,
        ),
      );
    }
  }

  /**
   * The lowest log start offset among the replicas on live brokers and the eligible leader replicas, which could be
   * elected and serve the deleted records again. A DeleteRecords request completes once this reaches its offset.
   */
  get lowWatermark(): number {
    let lowest = this.#replica.log.logStartOffset;
    for (const { brokerId, logStartOffset } of this.#followers) {
      const isLive = this.#ports.brokers().get(brokerId)?.fenced === false;
      if (isLive || this.#registration.elr.includes(brokerId)) lowest = Math.min(lowest, logStartOffset);
    }
    return lowest;
  }

  /** The first offset on the disk of any replica, or −1 until all followers have fetched in this leader epoch. */
  get firstStoredOffset(): number {
    return Math.min(this.#replica.log.localStartOffset, ...this.#followers.map(({ firstOffset }) => firstOffset));
  }

  /** Gives up leadership. Fails uncommitted appends and ignores responses to pending ISR changes. */
  resign(error: KafkaError): void {
    this.#ended = error;
    this.#proposed = undefined;
    const refused = [...this.#uncommitted];
    this.#uncommitted.clear();
    for (const append of refused) append.refused(error);
  }
}
