import assert from 'node:assert';
import { KafkaError } from '../../../protocol/errors.ts';
import { isBeingRestored, type MirrorOperation } from '../../../protocol/samsa/mirror.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type {
  AppendInfo,
  AppendListener,
  AppendOrigin,
  AppendRules,
  FetchData,
  Isolation,
  Log,
  ReadLimits,
  TransactionRules,
} from '../log/log.ts';
import { isUncleanlyElected, type PartitionRegistration } from '../metadata/image/image.ts';
import type { UncleanElection } from '../metadata/unclean-elections.ts';
import { Follower } from './follower.ts';
import type { FollowerFetch } from './follower-progress.ts';
import { type AlteredIsr, Leader, type LeaderPorts } from './leader.ts';
import { Traffic } from './traffic.ts';

/** A callback for partition changes that might allow a waiting request to complete. */
export type PartitionListener = (partition: Partition) => void;

export interface PartitionOptions {
  readonly log: Log;
  readonly topicId: string;
  readonly registration: PartitionRegistration;
  readonly ports: LeaderPorts;
  /**
   * Called when records are appended, when the partition is deleted, and when its high watermark, log start offset or
   * leader epoch changes.
   */
  readonly onChange: PartitionListener;
  /** Called when the leader, leader epoch or ISR may have changed, and when the replica goes offline or is deleted. */
  readonly onAssignment?: PartitionListener;
  /** See `MetadataNode.uncleanElection`. */
  readonly uncleanElection?: () => UncleanElection | undefined;
}

/**
 * This broker's replica of a partition: a log, plus the leader or follower role assigned by the metadata. Client
 * requests see a role change immediately, while the log applies it in order with the appends that are already queued.
 * Corresponds to Kafka's `kafka.cluster.Partition`.
 */
export class Partition {
  readonly topicPartition: TopicPartition;
  /** The name in `topic-partition` form. Cached, because every append uses it to look up watchers. */
  readonly name: string;
  readonly topicId: string;
  readonly traffic = new Traffic();
  readonly #ports: LeaderPorts;
  readonly #onChange: PartitionListener;
  readonly #onAssignment: PartitionListener;
  readonly #uncleanElection: PartitionOptions['uncleanElection'];
  #log: Log;
  #registration: PartitionRegistration;
  /**
   * The leader role; at most one of `#leader` and `#follower` is set. If this replica stays the leader across
   * consecutive epochs, the same `Leader` object is reused.
   */
  #leader: Leader | undefined;
  #follower: Follower | undefined;
  #appendedBytes = 0;
  /**
   * How many of the appended bytes are below the high watermark. The value is exact when all records are committed, and
   * is otherwise estimated from the share of committed offsets.
   */
  #committedBytes = 0;
  #isDeleted = false;

  constructor({
    log,
    topicId,
    registration,
    ports,
    onChange,
    onAssignment = () => {},
    uncleanElection,
  }: PartitionOptions) {
    this.#log = log;
    this.topicPartition = log.topicPartition;
    this.name = partitionName(log.topicPartition);
    this.topicId = topicId;
    this.#ports = ports;
    this.#onChange = onChange;
    this.#onAssignment = onAssignment;
    this.#uncleanElection = uncleanElection;
    this.#registration = registration;
    log.watchAppends(this.#onAppended);
    this.#takeRole();
    onAssignment(this);
  }

  /** The partition's log. It is replaced when the partition moves to another log directory. */
  get log(): Log {
    return this.#log;
  }

  /** Replaces the log after a move between log directories. The new log has all the records of the old one. */
  replaceLog(log: Log): void {
    this.#log = log;
    log.watchAppends(this.#onAppended);
    this.refresh();
  }

  /** Takes the current role again, so that the other replicas learn of a change to the log that they did not cause. */
  refresh(): void {
    this.#takeRole();
    this.#onAssignment(this);
    this.#changed();
  }

  get leaderId(): number {
    return this.#registration.leader;
  }

  get leaderEpoch(): number {
    return this.#registration.leaderEpoch;
  }

  /** Whether this replica is in the ISR, according to local metadata. */
  get isInSync(): boolean {
    return this.#registration.isr.includes(this.#ports.localBrokerId);
  }

  /** See `Leader.mayFailOverToKafka`. False if this replica is not the leader. */
  get mayFailOverToKafka(): boolean {
    return this.#leader?.mayFailOverToKafka ?? false;
  }

  /**
   * Whether this replica is eligible to become the leader, meaning that as far as the controller knows, it has all
   * committed records.
   */
  get mayBeElected(): boolean {
    const { localBrokerId } = this.#ports;
    return this.isInSync || this.#registration.elr.includes(localBrokerId);
  }

  get isLeaderAlone(): boolean {
    return this.#registration.isr.length < 2;
  }

  /** The last unclean election, if this broker knows of one. */
  get uncleanElection(): UncleanElection | undefined {
    return this.#uncleanElection?.();
  }

  /**
   * Whether the partition is still assigned to this broker. It is false while the replica is being removed after a
   * reassignment.
   */
  get #isAssigned(): boolean {
    return this.#registration.replicas.includes(this.#ports.localBrokerId);
  }

  /**
   * The partition epoch, which increases with every change to the partition's metadata, including changes that affect
   * only the ISR.
   */
  get partitionEpoch(): number {
    return this.#registration.partitionEpoch;
  }

  get isLeader(): boolean {
    return this.#registration.leader === this.#ports.localBrokerId && !this.#isDeleted && !this.log.isOffline;
  }

  /** Whether this replica has a leader or follower role and its log is online. */
  get isServing(): boolean {
    return (this.#leader !== undefined || this.#follower !== undefined) && !this.log.isOffline;
  }

  /**
   * A running total of the bytes that have become visible at this isolation level. A waiting fetch compares the current
   * total with an earlier one to find out how much data has arrived.
   */
  readableBytes(isolation: Isolation): number {
    return isolation === 'logEnd' ? this.#appendedBytes : this.#committedBytes;
  }

  // Leader and follower roles

  /** @throws NOT_LEADER_OR_FOLLOWER, UNKNOWN_TOPIC_OR_PARTITION, KAFKA_STORAGE_ERROR */
  get leader(): Leader {
    this.checkOnline();
    if (this.#leader === undefined) throw this.#notLeader();
    return this.#leader;
  }

  /** The follower role. Undefined if this replica is the leader, is offline, or has been removed. */
  get follower(): Follower | undefined {
    return this.#follower;
  }

  /** Applies the partition's latest metadata, switching this replica between leader and follower if necessary. */
  update(registration: PartitionRegistration): void {
    const { partitionEpoch, leaderEpoch } = this.#registration;
    // Ignore outdated metadata. This replica may already have a newer state from the controller's response to an ISR
    // change.
    if (registration.partitionEpoch < partitionEpoch || registration === this.#registration) return;
    this.#registration = registration;
    if (registration.leaderEpoch !== leaderEpoch || !this.#isAssigned) this.#takeRole();
    else if (this.#leader !== undefined) {
      this.#leader.update(registration);
      this.#settleMissingHead(this.#leader);
      this.#commit(this.#leader);
    }
    this.#onAssignment(this);
    this.#changed();
  }

  /**
   * Switches to the leader or follower role according to the metadata, and queues an operation that starts the new
   * leader epoch in the log. Appends that were queued in earlier epochs are rejected.
   */
  #takeRole(): void {
    const { leaderEpoch } = this;
    const hasFetched = this.#follower?.leaderEpoch === leaderEpoch;
    this.#follower?.end();
    this.#follower = undefined;

    if (!this.isLeader) {
      this.#resign(this.#notLeader());
      if (this.#isAssigned && !this.log.isOffline) {
        assert(this.#leader === undefined, 'a replica follows while it is still the leader');
        this.#follower = new Follower(this, leaderEpoch, this.#onCopied, hasFetched);
      }
      this.log.beginEpoch(leaderEpoch, 'follower');
      return;
    }

    this.#leader?.update(this.#registration);
    this.#leader ??= new Leader(this, this.#registration, this.#ports, this.#onIsr);

    const leader = this.#leader;
    const isUnclean = isUncleanlyElected(this.#registration);
    this.log.beginEpoch(leaderEpoch, 'leader', (startOffset) => {
      // The replica may have lost leadership while this operation was queued.
      if (this.#leader !== leader) return;
      // Only the controller and the followers can tell whether this loses records, and then they warn.
      if (isUnclean) {
        this.#ports.logger.info(
          { partition: this.name, leaderEpoch, logEndOffset: startOffset },
          `leading ${this.name} after an unclean election; other replicas will truncate any records from offset ${startOffset}`,
        );
      }

      leader.begin(leaderEpoch, startOffset);
      this.#settleMissingHead(leader);
      if (this.#commit(leader)) this.#changed();
    });
  }

  #resign(error: KafkaError): void {
    this.#leader?.resign(error);
    this.#leader = undefined;
  }

  /** Permanently gives up the leader or follower role. */
  #retire(error: KafkaError): void {
    this.#follower?.end();
    this.#follower = undefined;
    this.#resign(error);
    this.#onAssignment(this);
    this.#changed();
  }

  /**
   * Applies the controller's response to an ISR change. A response for another leader epoch is ignored, because the
   * metadata update will deliver that state. So is a smaller ISR: the controller may have kept the removed replicas
   * eligible under a higher minimum ISR, which this broker learns only from the metadata.
   */
  readonly #onIsr = ({ leaderEpoch, partitionEpoch, isr }: AlteredIsr): void => {
    if (leaderEpoch !== this.leaderEpoch || partitionEpoch <= this.partitionEpoch) return;
    if (isr.length < this.#registration.isr.length) return;
    this.update({ ...this.#registration, partitionEpoch, isr });
  };

  /** Called when the log goes offline. Completes all waiting requests. */
  markOffline(): void {
    this.#retire(new KafkaError('KAFKA_STORAGE_ERROR', `the log directory of ${this.name} is offline`));
  }

  /** Called when the partition is deleted. Completes all waiting requests. */
  markDeleted(): void {
    this.#isDeleted = true;
    this.#retire(new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `${this.name} was deleted`));
  }

  /** Notifies the requests that are waiting on this partition. Fetch requests are notified before produce requests. */
  #changed(): void {
    this.#onChange(this);
    this.#leader?.acknowledgeCommitted();
  }

  // Request handling

  /**
   * The end offset of a leader epoch, for OffsetForLeaderEpoch, or `null` if the epoch is unknown.
   * @throws NOT_LEADER_OR_FOLLOWER until the current epoch has started in the log
   */
  endOffsetForEpoch(epoch: number): { leaderEpoch: number; endOffset: number } | null {
    if (this.#leader?.hasBegun === false) {
      throw new KafkaError(
        'NOT_LEADER_OR_FOLLOWER',
        `this broker has not started leader epoch ${this.leaderEpoch} of ${this.name} yet`,
      );
    }
    return this.log.endOffsetForEpoch(epoch);
  }

  /**
   * The point where a reader's log diverges from this leader's, if any (KIP-595).
   * @param lastFetchedEpoch the epoch of the reader's last record, or −1 if it did not send one
   */
  divergingEpoch(lastFetchedEpoch: number, fetchOffset: number): { epoch: number; endOffset: number } | undefined {
    if (lastFetchedEpoch < 0) return undefined;
    const end = this.endOffsetForEpoch(lastFetchedEpoch);
    if (end === null) {
      throw new KafkaError('OFFSET_OUT_OF_RANGE', `epoch ${lastFetchedEpoch} is not in the history of ${this.name}`);
    }
    // The offset is before the start of the log, so there is no common point to truncate to.
    if (fetchOffset < this.log.logStartOffset) {
      throw new KafkaError(
        'OFFSET_OUT_OF_RANGE',
        `fetch offset ${fetchOffset} is below the log start offset ${this.log.logStartOffset} of ${this.name}`,
      );
    }
    const { leaderEpoch: epoch, endOffset } = end;
    return epoch < lastFetchedEpoch || endOffset < fetchOffset ? { epoch, endOffset } : undefined;
  }

  /**
   * Whether a crash cannot have cost this replica a record that it has acknowledged: it has flushed them first, also
   * before the last restart, and its log shows no damage.
   * @param endOffset where a follower's log diverges. A log that has nothing before it may be on a replaced disk.
   */
  isDurableUpTo(endOffset: number): boolean {
    return this.log.hasAllAcknowledged && !this.log.hasLostRecords && endOffset > 0;
  }

  /** The last epoch in the log before the current one, or −1 if there is none or the log is damaged. */
  get previousLeaderEpoch(): number {
    const { leaderEpochs, hasLostRecords, damagedFrom } = this.log;
    if (hasLostRecords || damagedFrom !== undefined) return -1;
    return leaderEpochs.findLast(({ epoch }) => epoch < this.#registration.leaderEpoch)?.epoch ?? -1;
  }

  /**
   * Rejects requests meant for another leader or epoch.
   * @param currentLeaderEpoch the epoch that the client knows, or −1
   * @throws NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, UNKNOWN_TOPIC_OR_PARTITION,
   * KAFKA_STORAGE_ERROR
   */
  checkLeader(currentLeaderEpoch: number): void {
    this.#checkEpoch(currentLeaderEpoch);
    if (!this.isLeader) throw this.#notLeader();
  }

  /**
   * Like `checkLeader`, but also succeeds on a follower whose log extends to `fetchOffset`. For an offset beyond the
   * follower's log end, it throws NOT_LEADER_OR_FOLLOWER rather than OFFSET_OUT_OF_RANGE, which would make a consumer
   * with stale metadata reset its position. So does a leader that may have been deposed.
   */
  checkReplica(currentLeaderEpoch: number, fetchOffset: number): void {
    this.#checkEpoch(currentLeaderEpoch);
    if (!this.isServing) throw this.#notLeader();
    if (fetchOffset > this.log.logEndOffset && (!this.isLeader || this.leader.mayBeDeposed)) throw this.#notLeader();
  }

  #checkEpoch(currentLeaderEpoch: number): void {
    this.checkOnline();
    if (currentLeaderEpoch >= 0 && currentLeaderEpoch < this.leaderEpoch) {
      throw new KafkaError(
        'FENCED_LEADER_EPOCH',
        `leader epoch ${currentLeaderEpoch} of ${this.name} is stale; the current epoch is ${this.leaderEpoch}`,
      );
    }
    if (currentLeaderEpoch > this.leaderEpoch) {
      throw new KafkaError(
        'UNKNOWN_LEADER_EPOCH',
        `leader epoch ${currentLeaderEpoch} of ${this.name} is newer than this broker's metadata`,
      );
    }
  }

  #notLeader(): KafkaError {
    return new KafkaError('NOT_LEADER_OR_FOLLOWER', `broker ${this.#ports.localBrokerId} does not lead ${this.name}`);
  }

  /** @throws UNKNOWN_TOPIC_OR_PARTITION, KAFKA_STORAGE_ERROR */
  checkOnline(): void {
    if (this.#isDeleted) throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `${this.name} was deleted`);
    if (this.log.isOffline) throw new KafkaError('KAFKA_STORAGE_ERROR', `the log directory of ${this.name} is offline`);
  }

  /**
   * Appends batches as the leader. When the write completes or fails, notifies the partition's watchers and then
   * `listener`. Throws the same errors as `checkLeader`.
   */
  startAppend(records: Buffer, origin: AppendOrigin, listener: AppendListener, rules?: AppendRules): void {
    this.checkLeader(-1);
    this.#log.startAppend(records, { leaderEpoch: this.leaderEpoch, origin, ...rules }, listener);
  }

  /**
   * Like `startAppend`, but for mirrored batches, which keep their original offsets. See `Log.startMirrorOperation`.
   */
  startMirrorOperation(operation: MirrorOperation, records: Buffer, listener: AppendListener): void {
    this.checkLeader(-1);
    this.#log.startMirrorOperation(operation, records, this.leaderEpoch, listener);
  }

  /** The promise-based version of `startAppend`. */
  append(records: Buffer, origin: AppendOrigin, rules?: TransactionRules): Promise<AppendInfo> {
    return new Promise((appended, refused) => this.startAppend(records, origin, { appended, refused }, rules));
  }

  readonly #onAppended = (bytes: number, messages: number): void => {
    this.#appendedBytes += bytes;
    if (this.#leader === undefined) {
      // On a follower, there are no requests to notify, because none of them can read these records until they are
      // committed.
      this.traffic.replicationBytesIn += bytes;
      return;
    }
    this.traffic.bytesIn += bytes;
    this.traffic.messagesIn += messages;
    const { totalTraffic } = this.#ports;
    totalTraffic.bytesIn += bytes;
    totalTraffic.messagesIn += messages;
    // Without new bytes, a flush has completed, which matters only if it commits records.
    if (this.#commit(this.#leader) || bytes > 0) this.#changed();
  };

  /** Advances the high watermark as far as the followers allow. Returns whether it advanced. */
  #commit(leader: Leader): boolean {
    assert(this.#follower === undefined, 'a follower commits records');
    const { highWatermark: before } = this.log;
    if (!leader.advanceHighWatermark()) return false;
    this.#countCommitted(before);
    return true;
  }

  #countCommitted(before: number): void {
    const { highWatermark, logEndOffset } = this.log;
    if (highWatermark <= before) return;
    assert(highWatermark <= logEndOffset, 'the high watermark is beyond the log end offset');
    const part = (highWatermark - before) / (logEndOffset - before);
    this.#committedBytes += part * (this.#appendedBytes - this.#committedBytes);
  }

  /** Consumers fetching from this follower may be waiting for the high watermark to advance (KIP-392). */
  readonly #onCopied = (before: number): void => {
    this.#countCommitted(before);
    this.#changed();
  };

  /**
   * Handles a follower's fetch, which implies that the follower has all records before the fetch offset.
   * @throws NOT_LEADER_OR_FOLLOWER for a fetch with a stale broker epoch
   */
  followerFetched(brokerId: number, fetch: FollowerFetch): void {
    const { leader } = this;
    const hasNewStart = leader.fetched(brokerId, fetch);
    this.#settleMissingHead(leader);
    // Also notify waiting requests if the follower's log start offset changed, because DeleteRecords waits for all
    // replicas to advance theirs.
    if (this.#commit(leader) || hasNewStart) this.#changed();
  }

  /** If the oldest records are missing and no replica has them, they were deleted (ADR 0161). */
  #settleMissingHead(leader: Leader): void {
    if (this.log.missingHead === undefined || leader.firstStoredOffset <= this.log.logStartOffset) return;
    // If the new start offset is not stored, the next leader comes to the same result.
    this.skipMissingHead(leader.firstStoredOffset).catch(() => {});
  }

  /** Advances the log start offset past missing records. The followers then delete any copies that they have. */
  async skipMissingHead(offset: number): Promise<void> {
    this.log.incrementLogStartOffset(offset);
    this.#changed();
    await this.log.saveManifest();
  }

  /** Whether this replica leads, although an in-sync follower has records whose files it lacks. */
  get hasBetterFollower(): boolean {
    const to = this.log.missingHead?.to ?? 0;
    return [...(this.#leader?.inSyncFollowers() ?? [])].some(({ firstOffset }) => firstOffset >= 0 && firstOffset < to);
  }

  /** On the leader, proposes removing followers that have lagged for too long from the ISR. */
  shrinkIsr(): void {
    this.#leader?.shrinkIsr();
  }

  /**
   * Whether the partition must appear empty to a reader at this isolation level because it is still being restored from
   * a backup.
   */
  isHiddenFrom(isolation: Isolation): boolean {
    return isolation !== 'logEnd' && isBeingRestored(this.log.config.mirror);
  }

  /** The end offset visible to a reader at this isolation level. */
  endOffset(isolation: Isolation): number {
    if (isolation === 'logEnd') return this.log.logEndOffset;
    if (this.isHiddenFrom(isolation)) return this.log.logStartOffset;
    return isolation === 'lastStable' ? this.log.lastStableOffset : this.log.highWatermark;
  }

  /**
   * Reads from `offset`, synchronously if possible. Throws OFFSET_OUT_OF_RANGE if `offset` is outside the log or above
   * the high watermark.
   */
  read(offset: number, limits: ReadLimits): FetchData | Promise<FetchData> {
    return this.log.readNow(offset, limits) ?? this.log.read(offset, limits);
  }

  /**
   * Advances the log start offset for a DeleteRecords request, and returns the new log start offset. An `offset` of −1
   * stands for the high watermark.
   */
  deleteRecordsBefore(offset: number): number {
    // Skip the cleanup policy check for a mirror partition, which always follows the log start offset of its source.
    if (!this.log.config.cleanupPolicy.has('delete') && this.log.config.mirror === null) {
      throw new KafkaError(
        'POLICY_VIOLATION',
        `records of ${this.name} cannot be deleted because its cleanup.policy is compact`,
      );
    }
    const target = offset === -1 ? this.log.highWatermark : offset;
    if (target < 0 || target > this.log.highWatermark) {
      throw new KafkaError(
        'OFFSET_OUT_OF_RANGE',
        `offset ${offset} is outside the range 0 to ${this.log.highWatermark} of ${this.name}`,
      );
    }
    this.moveLogStart(target, 'DeleteRecords');
    return this.log.logStartOffset;
  }

  /** Like `Log.incrementLogStartOffset`, but also wakes parked follower fetches. */
  moveLogStart(offset: number, reason: 'DeleteRecords' | 'remote retention' | 'the mirror'): void {
    const { logStartOffset: before } = this.log;
    this.log.incrementLogStartOffset(offset);
    if (offset > before) {
      this.#ports.logger.info(
        { partition: this.name, fromOffset: before, logStartOffset: offset },
        `${reason} deleted offsets ${before} to ${offset - 1} of ${this.name}`,
      );
    }
    this.#changed();
  }
}
