import { NO_LEADER } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { noReplicaMessage } from '../../../protocol/produce.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import { inParallel } from '../../common/async/in-parallel.ts';
import type { Timer } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { count } from '../../common/text/wording.ts';
import type { LogManager } from '../log/directories/log-manager.ts';
import type { Log } from '../log/log.ts';
import type { ReplicaAssignment } from '../metadata/controller-requests.ts';
import {
  DirectoryId,
  type MetadataImage,
  type PartitionRegistration,
  type TopicImage,
} from '../metadata/image/image.ts';
import type { UncleanElection } from '../metadata/unclean-elections.ts';
import { IsrChanges, type IsrChangesOptions } from './isr-changes.ts';
import type { IsrCounts, LeaderPorts } from './leader.ts';
import { logPartitions } from './log-partitions.ts';
import { Partition, type PartitionListener } from './partition.ts';
import { ReplicationThrottle, type ReplicationThrottleOptions } from './replication-throttle.ts';
import { type TotalTraffic, Traffic } from './traffic.ts';

export interface ReplicaManagerOptions
  extends Omit<IsrChangesOptions, 'brokerId'>,
    Pick<LeaderPorts, 'localBrokerId' | 'mayBeFenced' | 'maxLagMs'> {
  readonly logs: LogManager;
  /** Returns the latest metadata image, which may not have been applied to the replicas yet. */
  readonly image: () => MetadataImage;
  /** See `MetadataNode.uncleanElection`. */
  readonly uncleanElection?: (topicId: string, partition: number) => UncleanElection | undefined;
  /** The quotas for throttled replicas. See `ReplicationThrottle`. */
  readonly throttle: Pick<ReplicationThrottleOptions, 'windows' | 'windowMs'> & {
    readonly bytesPerSecond: (role: ReplicationThrottleOptions['role']) => number;
  };
  /** Called if a log is not in the directory recorded in the metadata, with its actual directory ID or `LOST`. */
  readonly onMisplaced?: (replica: ReplicaAssignment) => void;
}

/** A replica that is assigned to this broker, but has no log. */
export interface OfflineReplica {
  readonly topicPartition: TopicPartition;
  readonly reason: string;
  readonly advice: string;
  /** Whether an empty log may replace it. That needs another leader first, if other replicas may have records. */
  readonly mayRecreate: boolean;
}

interface ChangedTopics {
  readonly changed: readonly string[];
  readonly deleted: readonly string[];
}

/**
 * The maximum number of logs that are created concurrently. Each creation holds a file open, and more would not help
 * because Node's thread pool runs only four operations at a time.
 */
const LOG_CREATION_CONCURRENCY = 16;
const MISSING = {
  reason: 'the log is missing from the usable log directories',
  advice: 'Restore the directory or mount its disk, and restart the broker.',
};

/**
 * Manages this broker's replicas and keeps them in line with the metadata image. Corresponds to Kafka's
 * `ReplicaManager`.
 */
export class ReplicaManager {
  readonly isrCounts: IsrCounts = { shrinks: 0, expands: 0, refused: 0 };
  readonly totalTraffic: TotalTraffic = new Traffic();
  readonly throttles: Readonly<Record<ReplicationThrottleOptions['role'], ReplicationThrottle>>;
  readonly #localBrokerId: number;
  readonly #image: () => MetadataImage;
  /**
   * The metadata image from before this broker registered, since registration increments the leader epochs. The image
   * is kept until the replicas have been created.
   */
  #imageAtStart: MetadataImage | undefined;
  readonly #leaders: LeaderPorts;
  readonly #isrChanges: IsrChanges;
  readonly #logs: LogManager;
  readonly #logger: Logger;
  readonly #uncleanElection: ReplicaManagerOptions['uncleanElection'];
  readonly #onMisplaced: NonNullable<ReplicaManagerOptions['onMisplaced']>;
  readonly #byTopic = new Map<string, Map<number, Partition>>();
  /** The replicas whose log could not be opened or created, by partition name. */
  readonly #offline = new Map<string, Omit<OfflineReplica, 'mayRecreate'>>();
  /** The topic IDs of the partitions that are offline because their log was missing at startup, by partition name. */
  readonly #missing = new Map<string, string>();
  #hasStarted = false;
  readonly #listeners: PartitionListener[] = [];
  #onAssignment: PartitionListener = () => {};
  #isrCheck: Timer;
  #isStopped = false;

  constructor(options: ReplicaManagerOptions) {
    const { localBrokerId, brokerEpoch, logs, clock, logger, image, maxLagMs, alterPartitions } = options;
    this.#localBrokerId = localBrokerId;
    this.#image = image;
    this.#imageAtStart = image();

    this.#isrChanges = new IsrChanges({ brokerId: localBrokerId, brokerEpoch, clock, logger, alterPartitions });
    const alterIsr: LeaderPorts['alterIsr'] = (change) => this.#isrChanges.alter(change);
    this.#leaders = {
      localBrokerId,
      clock,
      logger,
      brokers: () => image().brokers,
      mayBeFenced: options.mayBeFenced,
      maxLagMs,
      alterIsr,
      isrCounts: this.isrCounts,
      totalTraffic: this.totalTraffic,
    };

    const throttle = (role: ReplicationThrottleOptions['role']) =>
      new ReplicationThrottle({
        ...options.throttle,
        clock,
        localBrokerId,
        role,
        bytesPerSecond: () => options.throttle.bytesPerSecond(role),
      });
    this.throttles = { leader: throttle('leader'), follower: throttle('follower') };

    this.#logs = logs;
    this.#uncleanElection = options.uncleanElection;
    this.#logger = logger;
    this.#onMisplaced = options.onMisplaced ?? (() => {});
    this.#isrCheck = clock.after(maxLagMs / 2, () => this.#shrinkIsrs(), 'upkeep');
  }

  /**
   * Periodically removes lagging followers from the ISRs. The check runs often enough to remove a follower within 1.5
   * times `replica.lag.time.max.ms`.
   */
  #shrinkIsrs(): void {
    for (const partition of this.all()) partition.shrinkIsr();
    const { clock, maxLagMs } = this.#leaders;
    this.#isrCheck = clock.after(maxLagMs / 2, () => this.#shrinkIsrs(), 'upkeep');
  }

  /** Stops proposing ISR changes and applying metadata. Must be called before the logs are closed. */
  stop(): void {
    this.#isStopped = true;
    this.#isrCheck.cancel();
    this.#isrChanges.stop();
  }

  /**
   * Calls `listener` when records are appended to a partition, when a partition is deleted, and when its high
   * watermark, log start offset or leader epoch changes.
   */
  onPartitionChange(listener: PartitionListener): void {
    this.#listeners.push(listener);
  }

  /** Calls `listener` when a partition's leader, epoch or ISR may have changed, and when its replica is removed. */
  onAssignment(listener: PartitionListener): void {
    this.#onAssignment = listener;
  }

  find(topic: string, partition: number): Partition | undefined {
    return this.#byTopic.get(topic)?.get(partition);
  }

  /**
   * @throws NOT_LEADER_OR_FOLLOWER if this broker has no replica, KAFKA_STORAGE_ERROR if the log is offline,
   * UNKNOWN_TOPIC_OR_PARTITION
   */
  get({ topic, partition }: TopicPartition): Partition {
    const found = this.find(topic, partition);
    if (found !== undefined) return found;
    const name = partitionName({ topic, partition });
    if (this.#offline.has(name)) throw new KafkaError('KAFKA_STORAGE_ERROR', `the log of ${name} is offline`);
    if (this.#image().topicsByName.get(topic)?.partitions.has(partition) === true) {
      throw new KafkaError('NOT_LEADER_OR_FOLLOWER', noReplicaMessage({ topic, partition }));
    }
    throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `partition ${name} does not exist`);
  }

  *all(): Generator<Partition> {
    for (const partitions of this.#byTopic.values()) yield* partitions.values();
  }

  offline(): OfflineReplica[] {
    return [...this.#offline].flatMap(([name, replica]) => {
      const { topic, partition } = replica.topicPartition;
      const { replicas = [], isr = [] } = this.#image().topicsByName.get(topic)?.partitions.get(partition) ?? {};
      if (!replicas.includes(this.#localBrokerId)) return [];
      const isLost = this.#missing.has(name) || this.#logs.whyUnreadable(replica.topicPartition) !== undefined;
      return { ...replica, mayRecreate: isLost && (replicas.length === 1 || this.#isLedElsewhere(isr)) };
    });
  }

  /** Replaces a lost log with an empty one. The replica comes online once the metadata has its directory. */
  async acceptLoss(tp: TopicPartition): Promise<void> {
    const topicId = this.#image().topicsByName.get(tp.topic)?.id;
    if (topicId === undefined) return;
    await this.#logs.getOrCreate(tp, topicId, undefined, 'accepted loss');
    this.#missing.delete(partitionName(tp));
    this.#onMisplaced({ topicId, partition: tp.partition, directoryId: this.#logs.directoryId(tp)! });
  }

  #isLedElsewhere(isr: readonly number[]): boolean {
    return isr.length > 0 && !isr.includes(this.#localBrokerId);
  }

  /**
   * Marks partitions as offline after their log directory has failed, which completes any requests that are waiting on
   * them.
   */
  onDirectoryFailure(): void {
    for (const partition of this.all()) if (partition.log.isOffline) partition.markOffline();
  }

  /**
   * Creates, updates and deletes replicas of the given topics to match `image`. Resolves when the new replicas are
   * usable. Logs are deleted in the background.
   */
  async apply(image: MetadataImage, { changed, deleted }: ChangedTopics): Promise<void> {
    if (this.#isStopped) return;
    const topics = changed.flatMap((name) => image.topicsByName.get(name) ?? []);
    const reassigned = topics.flatMap((topic) => this.#leaveReassigned(topic));
    this.#log(reassigned, 'moved to other brokers');
    const removed = [...this.#removeTopics(deleted), ...reassigned];
    if (!this.#hasStarted) removed.push(...(await this.#leftovers(image)));
    // There is no need to await the deletion, because creating a new log with the same name waits for it to finish.
    if (removed.length > 0) void this.#logs.delete(removed);
    await inParallel(this.#updateExisting(topics), LOG_CREATION_CONCURRENCY, ([topic, registration]) =>
      this.#create(topic, registration),
    );
    if (!this.#hasStarted) this.#logMissing();
    this.#hasStarted = true;
    this.#imageAtStart = undefined;
    if (changed.length + deleted.length > 0) this.#logs.followedMetadata(image.offset);
  }

  /**
   * Finds the logs of partitions that were deleted or reassigned while this broker was down. They are safe to remove,
   * because the image includes everything committed before startup.
   */
  async #leftovers({ topicsById, topicsByName }: MetadataImage): Promise<TopicPartition[]> {
    const leftovers: TopicPartition[] = [];
    for (const { topicPartition, topicId, directory } of [...this.#logs.all()]) {
      // After a power failure, a recently created log may have no topic ID, so look up its topic by name in that case.
      const topic = topicId === ZERO_UUID ? topicsByName.get(topicPartition.topic) : topicsById.get(topicId);
      const replicas = topic?.partitions.get(topicPartition.partition)?.replicas;
      if (replicas?.includes(this.#localBrokerId) === true) continue;
      // A log without a topic ID could belong to any topic, so it is set aside instead of deleted.
      if (topicId === ZERO_UUID) await this.#logs.setAside(topicPartition);
      else leftovers.push(topicPartition);
      this.#logger.debug({ log: directory, replicas }, 'log is no longer assigned to this broker');
    }
    this.#log(leftovers, 'deleted or reassigned while this broker was down');
    return leftovers;
  }

  #log(removed: readonly TopicPartition[], what: string): void {
    const names = removed.map(partitionName);
    logPartitions(this.#logger, names, (where) => `removing the local replicas of ${where}: ${what}`);
  }

  /** Updates existing replicas, and returns the partitions for which this broker must create a replica. */
  #updateExisting(topics: readonly TopicImage[]): [TopicImage, PartitionRegistration][] {
    const missing: [TopicImage, PartitionRegistration][] = [];
    for (const topic of topics) {
      const existing = this.#byTopic.get(topic.name);
      for (const registration of topic.partitions.values()) {
        if (!registration.replicas.includes(this.#localBrokerId)) continue;
        const partition = existing?.get(registration.partition);
        if (partition === undefined) missing.push([topic, registration]);
        else partition.update(registration);
      }
    }
    return missing;
  }

  async #create(topic: TopicImage, registration: PartitionRegistration): Promise<void> {
    const log = await this.#logFor(topic, registration);
    if (log === undefined) return;
    // Copy the fields needed below, so that the partition's callbacks do not keep the whole topic image in memory.
    const { id: topicId } = topic;
    const { partition: index } = registration;
    const partition = new Partition({
      log,
      topicId,
      registration,
      ports: this.#leaders,
      onChange: (changed) => {
        for (const listener of this.#listeners) listener(changed);
      },
      onAssignment: (changed) => this.#onAssignment(changed),
      uncleanElection: () => this.#uncleanElection?.(topicId, index),
    });
    const partitions = this.#byTopic.get(topic.name) ?? new Map<number, Partition>();
    this.#byTopic.set(topic.name, partitions.set(registration.partition, partition));
  }

  /** Removes and returns the replicas that have been reassigned to other brokers. */
  #leaveReassigned(topic: TopicImage): TopicPartition[] {
    const removed: TopicPartition[] = [];
    const partitions = this.#byTopic.get(topic.name);
    for (const [index, partition] of [...(partitions ?? [])]) {
      const registration = topic.partitions.get(index);
      if (registration === undefined || registration.replicas.includes(this.#localBrokerId)) continue;
      partitions?.delete(index);
      // Completes all requests waiting on this partition.
      partition.update(registration);
      removed.push(partition.topicPartition);
    }
    return removed;
  }

  /**
   * Opens or creates the partition's log. Returns undefined if the log is lost or cannot be created, which takes only
   * this replica offline.
   */
  async #logFor(
    { name: topic, id: topicId }: TopicImage,
    registration: PartitionRegistration,
  ): Promise<Log | undefined> {
    const { partition, replicas, directories } = registration;
    const name = partitionName({ topic, partition });
    const assigned = directories[replicas.indexOf(this.#localBrokerId)] ?? DirectoryId.UNASSIGNED;
    const topicPartition = { topic, partition };

    const unreadable = this.#logs.whyUnreadable(topicPartition);
    const hasLog = this.#logs.get(topicPartition) !== undefined || unreadable !== undefined;
    if (!this.#hasStarted && !hasLog && this.#hadLog(topic, topicId, registration, assigned)) {
      this.#missing.set(name, topicId);
    }

    const home = this.#logs.directories().find(({ id, isOffline }) => id === assigned && !isOffline);
    // The controller knows only of whole directories that are offline, and would otherwise keep this replica as leader.
    const reportLost = (): void => {
      if (home !== undefined) this.#onMisplaced({ topicId, partition, directoryId: DirectoryId.LOST });
    };

    // The replica stays offline unless an unclean election has chosen another leader from which it can replicate.
    if (this.#missing.get(name) === topicId && !this.#isLedElsewhere(registration.isr)) {
      this.#offline.set(name, { topicPartition, ...MISSING });
      reportLost();
      return undefined;
    }
    this.#missing.delete(name);

    try {
      const wanted = assigned === DirectoryId.UNASSIGNED ? undefined : assigned;
      const origin = this.#hasStarted && registration.leader !== NO_LEADER ? 'assignment' : 'outage';
      const log = await this.#logs.getOrCreate({ topic, partition }, topicId, wanted, origin);
      this.#offline.delete(name);
      const directoryId = this.#logs.directoryId({ topic, partition });
      if (directoryId !== undefined && directoryId !== assigned) this.#onMisplaced({ topicId, partition, directoryId });
      return log;
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      const advice = unreadable === undefined ? 'Restart the broker once that is fixed.' : MISSING.advice;
      this.#offline.set(name, { topicPartition, reason: error.message, advice });
      if (unreadable !== undefined) reportLost();
      this.#logger.error(
        { err: error, partition: name },
        'the log of a partition could not be created; the partition is offline on this broker',
      );
      return undefined;
    }
  }

  /**
   * Whether a replica's missing log existed before the restart, in which case recreating it as an empty log would hide
   * the data loss. Returns false if another replica is in sync or eligible to become the leader, because the records
   * can then be copied from that replica.
   */
  #hadLog(topic: string, topicId: string, registration: PartitionRegistration, assigned: string): boolean {
    const atStart = this.#imageAtStart?.topicsById.get(topicId)?.partitions.get(registration.partition);
    const { isr, elr, lastKnownElr, partitionEpoch } = atStart ?? registration;
    if ([...isr, ...elr, ...lastKnownElr].some((replica) => replica !== this.#localBrokerId)) return false;
    if (this.#logs.isListed({ topic, partition: registration.partition }, topicId)) return true;
    // Without the ELR feature, the last replica stays in the ISR, and its empty log would be elected without being
    // compared with those of the replicas that left it.
    if (registration.replicas.length > 1 && registration.isr.length > 0 && partitionEpoch > 0) return true;
    // A directory that is offline or absent cannot be asked, so the log may be there.
    const directories = this.#logs.directories();
    const isAnywhere = assigned === DirectoryId.UNASSIGNED || assigned === DirectoryId.MIGRATING;
    if (isAnywhere) return directories.some(({ isOffline }) => isOffline);
    return !directories.some(({ id, isOffline }) => id === assigned && !isOffline);
  }

  #logMissing(): void {
    if (this.#missing.size === 0) return;
    this.#logger.error(
      { partitions: [...this.#missing.keys()], logDirs: this.#logs.directories().map(({ path }) => path) },
      `${count(this.#missing.size, 'partition is', 'partitions are')} offline: ${MISSING.reason}. ${MISSING.advice} ` +
        'If the records are gone for good, samsa cluster shows how to continue without them',
    );
  }

  /** Removes the replicas of deleted topics, and returns them. */
  #removeTopics(deleted: readonly string[]): TopicPartition[] {
    if (deleted.length === 0) return [];
    const names = new Set(deleted);
    for (const [offline, { topicPartition }] of this.#offline) {
      if (!names.has(topicPartition.topic)) continue;
      this.#offline.delete(offline);
      this.#missing.delete(offline);
    }
    const removed: Partition[] = [];
    for (const topic of names) {
      const partitions = this.#byTopic.get(topic);
      if (partitions === undefined) continue;
      this.#byTopic.delete(topic);
      removed.push(...partitions.values());
      this.#logger.info({ topic, partitions: partitions.size }, 'topic deleted');
    }
    // Remove all of the partitions before marking any of them as deleted, so that a request that is waiting on several
    // of them reports all of them as deleted in one response.
    for (const partition of removed) partition.markDeleted();
    return removed.map(({ topicPartition }) => topicPartition);
  }
}
