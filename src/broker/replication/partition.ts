import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type {
  AppendInfo,
  AppendListener,
  AppendOrigin,
  FetchData,
  Isolation,
  Log,
  ReadLimits,
  TransactionRules,
} from '../log/log.ts';
import type { PartitionRegistration } from '../metadata/image/image.ts';
import { Follower } from './follower.ts';
import type { FollowerFetch } from './follower-progress.ts';
import { type AlteredIsr, Leader, type LeaderPorts } from './leader.ts';
import { Traffic } from './traffic.ts';

/** Called when a parked request may have got what it waits for. */
export type PartitionListener = (partition: Partition) => void;

export interface PartitionOptions {
  readonly log: Log;
  readonly topicId: string;
  readonly registration: PartitionRegistration;
  readonly ports: LeaderPorts;
  /** Called on appends, deletion, and changes of the high watermark, log start or epoch. */
  readonly onChange: PartitionListener;
  /** Called when the leader, its epoch or the ISR may have changed, and when there is nothing to copy any more. */
  readonly onAssignment?: PartitionListener;
}

/**
 * This broker's replica of a partition: a log, and the role of leader or follower that the metadata assigns. A change
 * of role takes effect immediately for clients, and in the log's queue for appends. Corresponds to Kafka's
 * `kafka.cluster.Partition`.
 */
export class Partition {
  readonly topicPartition: TopicPartition;
  /**
   * `topic-partition`, as in directories and messages. Built once, because each append looks up its watchers by this
   * name.
   */
  readonly name: string;
  readonly topicId: string;
  readonly traffic = new Traffic();
  readonly #ports: LeaderPorts;
  readonly #onChange: PartitionListener;
  readonly #onAssignment: PartitionListener;
  #log: Log;
  #registration: PartitionRegistration;
  /**
   * Either the leader or the follower is defined. The same leader object serves consecutive epochs in which this
   * replica leads.
   */
  #leader: Leader | undefined;
  #follower: Follower | undefined;
  #appendedBytes = 0;
  /** How many of them are below the high watermark. Exact if everything is, otherwise an estimate in proportion. */
  #committedBytes = 0;
  #isDeleted = false;

  constructor({ log, topicId, registration, ports, onChange, onAssignment = () => {} }: PartitionOptions) {
    this.#log = log;
    this.topicPartition = log.topicPartition;
    this.name = partitionName(log.topicPartition);
    this.topicId = topicId;
    this.#ports = ports;
    this.#onChange = onChange;
    this.#onAssignment = onAssignment;
    this.#registration = registration;
    log.watchAppends(this.#onAppended);
    this.#takeRole();
    onAssignment(this);
  }

  /** Changes when the partition moves to another log directory. */
  get log(): Log {
    return this.#log;
  }

  /** Replaces the log after a move. The new one has all records of the old one. */
  replaceLog(log: Log): void {
    this.#log = log;
    log.watchAppends(this.#onAppended);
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

  /** Whether this replica is in the ISR, as far as is known here. */
  get isInSync(): boolean {
    return this.#registration.isr.includes(this.#ports.localBrokerId);
  }

  get hasOtherReplicas(): boolean {
    return this.#registration.replicas.length > 1;
  }

  /** Whether this replica may become the leader, because it has all committed records as far as the controller knows. */
  get mayBeElected(): boolean {
    const { localBrokerId } = this.#ports;
    return this.isInSync || this.#registration.elr.includes(localBrokerId);
  }

  /** False while a replica that was reassigned is being removed. */
  get #isAssigned(): boolean {
    return this.#registration.replicas.includes(this.#ports.localBrokerId);
  }

  /** Increases with each change of the registration, also of the ISR alone. */
  get partitionEpoch(): number {
    return this.#registration.partitionEpoch;
  }

  get isLeader(): boolean {
    return this.#registration.leader === this.#ports.localBrokerId && !this.#isDeleted && !this.log.isOffline;
  }

  /** Whether this replica leads or follows. */
  get isServing(): boolean {
    return (this.#leader !== undefined || this.#follower !== undefined) && !this.log.isOffline;
  }

  get isDeleted(): boolean {
    return this.#isDeleted;
  }

  /**
   * The number of bytes since the start that a reader may see. A parked fetch compares two values to see how much was
   * added.
   */
  readableBytes(isolation: Isolation): number {
    return isolation === 'logEnd' ? this.#appendedBytes : this.#committedBytes;
  }

  // Roles

  /** @throws NOT_LEADER_OR_FOLLOWER, UNKNOWN_TOPIC_OR_PARTITION, KAFKA_STORAGE_ERROR */
  get leader(): Leader {
    this.checkOnline();
    if (this.#leader === undefined) throw this.#notLeader();
    return this.#leader;
  }

  /** Undefined if this replica leads, is offline, or was removed. */
  get follower(): Follower | undefined {
    return this.#follower;
  }

  /** Applies a registration from the metadata, and with it this replica's role. */
  update(registration: PartitionRegistration): void {
    const { partitionEpoch, leaderEpoch, replicas } = this.#registration;
    // The controller's answer to an ISR change may have arrived before the metadata.
    if (registration.partitionEpoch < partitionEpoch) return;
    if (registration.partitionEpoch === partitionEpoch && registration.replicas === replicas) return;
    this.#registration = registration;
    if (registration.leaderEpoch !== leaderEpoch || !this.#isAssigned) this.#takeRole();
    else if (this.#leader !== undefined) {
      this.#leader.update(registration);
      this.#commit(this.#leader);
    }
    this.#onAssignment(this);
    this.#changed();
  }

  /** Begins the leader epoch in the log's queue. Waiting appends of earlier epochs are refused. */
  #takeRole(): void {
    const { leaderEpoch } = this;
    this.#follower?.end();
    this.#follower = undefined;
    if (!this.isLeader) {
      this.#resign(this.#notLeader());
      if (this.#isAssigned && !this.log.isOffline) this.#follower = new Follower(this, leaderEpoch, this.#onCopied);
      this.log.beginEpoch(leaderEpoch, 'follower');
      return;
    }
    this.#leader?.update(this.#registration);
    this.#leader ??= new Leader(this, this.#registration, this.#ports, this.#onIsr);
    const leader = this.#leader;
    this.log.beginEpoch(leaderEpoch, 'leader', (startOffset) => {
      // The replica may have lost the leadership while this waited.
      if (this.#leader !== leader) return;
      leader.begin(leaderEpoch, startOffset);
      if (this.#commit(leader)) this.#changed();
    });
  }

  #resign(error: KafkaError): void {
    this.#leader?.resign(error);
    this.#leader = undefined;
  }

  /** Ends the role for good. */
  #retire(error: KafkaError): void {
    this.#follower?.end();
    this.#follower = undefined;
    this.#resign(error);
    this.#onAssignment(this);
    this.#changed();
  }

  /** If the leader epoch is unknown here, the metadata will bring the rest. */
  readonly #onIsr = ({ leaderEpoch, partitionEpoch, isr }: AlteredIsr): void => {
    if (leaderEpoch === this.leaderEpoch) this.update({ ...this.#registration, partitionEpoch, isr });
  };

  /** The log is offline. Ends all waiting requests. */
  markOffline(): void {
    this.#retire(new KafkaError('KAFKA_STORAGE_ERROR', `the log dir of ${this.name} is offline`));
  }

  /** The partition was deleted. Ends all waiting requests. */
  markDeleted(): void {
    this.#isDeleted = true;
    this.#retire(new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `${this.name} was deleted`));
  }

  /** Calls everything that waits for a change of this partition: first fetches, then producers. */
  #changed(): void {
    this.#onChange(this);
    this.#leader?.acknowledgeCommitted();
  }

  // Requests

  /**
   * The end offset of a leader epoch, for OffsetForLeaderEpoch, or `null` if the epoch is unknown.
   * @throws NOT_LEADER_OR_FOLLOWER until the start of the current epoch is in the log. Before that, a follower with
   * later epochs would find no end for them.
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
   * The point where a reader's log differs from this leader's, if there is one (KIP-595).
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
        `${this.name} begins at ${this.log.logStartOffset}, not ${fetchOffset}`,
      );
    }
    const { leaderEpoch: epoch, endOffset } = end;
    return epoch < lastFetchedEpoch || endOffset < fetchOffset ? { epoch, endOffset } : undefined;
  }

  /**
   * Refuses requests for another leader or epoch.
   * @param currentLeaderEpoch the epoch that the client knows, or −1
   * @throws NOT_LEADER_OR_FOLLOWER, FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH, UNKNOWN_TOPIC_OR_PARTITION,
   * KAFKA_STORAGE_ERROR
   */
  checkLeader(currentLeaderEpoch: number): void {
    this.#checkEpoch(currentLeaderEpoch);
    if (!this.isLeader) throw this.#notLeader();
  }

  /**
   * As `checkLeader`, but followers serve offsets that they have as well. A consumer that does not know the new leader may
   * ask the earlier one for later offsets. With OFFSET_OUT_OF_RANGE it would give up its position.
   */
  checkReplica(currentLeaderEpoch: number, fetchOffset: number): void {
    this.#checkEpoch(currentLeaderEpoch);
    if (!this.isServing || (!this.isLeader && fetchOffset > this.log.logEndOffset)) throw this.#notLeader();
  }

  #checkEpoch(currentLeaderEpoch: number): void {
    this.checkOnline();
    if (currentLeaderEpoch >= 0 && currentLeaderEpoch < this.leaderEpoch) {
      throw new KafkaError(
        'FENCED_LEADER_EPOCH',
        `leader epoch ${currentLeaderEpoch} of ${this.name} is over; the current one is ${this.leaderEpoch}`,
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
    if (this.log.isOffline) throw new KafkaError('KAFKA_STORAGE_ERROR', `the log dir of ${this.name} is offline`);
  }

  /**
   * Appends batches as the leader. After the write, or if the log refuses it, first the partition's watchers are called
   * and then `listener`. Throws the errors of `checkLeader`.
   */
  startAppend(records: Buffer, origin: AppendOrigin, listener: AppendListener, rules?: TransactionRules): void {
    this.checkLeader(-1);
    this.#log.startAppend(records, { leaderEpoch: this.leaderEpoch, origin, ...rules }, listener);
  }

  /** `startAppend` as a promise. */
  append(records: Buffer, origin: AppendOrigin, rules?: TransactionRules): Promise<AppendInfo> {
    return new Promise((appended, refused) => this.startAppend(records, origin, { appended, refused }, rules));
  }

  readonly #onAppended = (bytes: number, messages: number): void => {
    this.#appendedBytes += bytes;
    if (this.#leader === undefined) {
      // Nobody waits for records that are not committed.
      this.traffic.replicationBytesIn += bytes;
      return;
    }
    this.traffic.bytesIn += bytes;
    this.traffic.messagesIn += messages;
    const { totalTraffic } = this.#ports;
    totalTraffic.bytesIn += bytes;
    totalTraffic.messagesIn += messages;
    this.#commit(this.#leader);
    this.#changed();
  };

  /** Moves the high watermark as far as the followers allow. Returns whether it moved. */
  #commit(leader: Leader): boolean {
    const { highWatermark: before } = this.log;
    if (!leader.advanceHighWatermark()) return false;
    this.#countCommitted(before);
    return true;
  }

  #countCommitted(before: number): void {
    const { highWatermark, logEndOffset } = this.log;
    if (highWatermark <= before) return;
    const part = (highWatermark - before) / (logEndOffset - before);
    this.#committedBytes += part * (this.#appendedBytes - this.#committedBytes);
  }

  /** Consumers may wait here for what the leader has committed (KIP-392). */
  readonly #onCopied = (before: number): void => {
    this.#countCommitted(before);
    this.#changed();
  };

  /**
   * Called for a follower's fetch. The follower has everything before its fetch offset.
   * @throws NOT_LEADER_OR_FOLLOWER for a fetch that was sent before the follower's broker registered again
   */
  followerFetched(brokerId: number, fetch: FollowerFetch): void {
    const { leader } = this;
    const hasNewStart = leader.fetched(brokerId, fetch);
    // DeleteRecords waits for the log starts of all replicas.
    if (this.#commit(leader) || hasNewStart) this.#changed();
  }

  /** As leader, proposes an ISR without followers that have been behind for too long. */
  shrinkIsr(): void {
    this.#leader?.shrinkIsr();
  }

  /** The end of the records that a reader with this isolation level may read. */
  endOffset(isolation: Isolation): number {
    if (isolation === 'logEnd') return this.log.logEndOffset;
    return isolation === 'lastStable' ? this.log.lastStableOffset : this.log.highWatermark;
  }

  /**
   * Reads from `offset`, synchronously if possible. Throws OFFSET_OUT_OF_RANGE outside of the log or above the high
   * watermark.
   */
  read(offset: number, limits: ReadLimits): FetchData | Promise<FetchData> {
    return this.log.readNow(offset, limits) ?? this.log.read(offset, limits);
  }

  /** Moves the log start for DeleteRecords. −1 means the high watermark. Returns the new log start offset. */
  deleteRecordsBefore(offset: number): number {
    if (!this.log.config.cleanupPolicy.has('delete')) {
      throw new KafkaError(
        'POLICY_VIOLATION',
        `records of ${this.name} cannot be deleted, its cleanup.policy is compact`,
      );
    }
    const target = offset === -1 ? this.log.highWatermark : offset;
    if (target < 0 || target > this.log.highWatermark) {
      throw new KafkaError(
        'OFFSET_OUT_OF_RANGE',
        `${offset} is outside 0 to ${this.log.highWatermark} of ${this.name}`,
      );
    }
    this.moveLogStart(target);
    return this.log.logStartOffset;
  }

  /** As `Log.incrementLogStartOffset`, and informs waiting followers. */
  moveLogStart(offset: number): void {
    this.log.incrementLogStartOffset(offset);
    this.#changed();
  }
}
