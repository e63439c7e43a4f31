import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { LogManager } from '../log/directories/log-manager.ts';
import { inParallel } from '../log/in-parallel.ts';
import type { Log } from '../log/log.ts';
import {
  DirectoryId,
  type MetadataImage,
  type PartitionRegistration,
  type TopicImage,
} from '../metadata/image/image.ts';
import { IsrChanges, type IsrChangesOptions } from './isr-changes.ts';
import type { IsrCounts, LeaderPorts } from './leader.ts';
import { logPartitions } from './log-partitions.ts';
import { Partition, type PartitionListener } from './partition.ts';
import { ReplicationThrottle, type ReplicationThrottleOptions } from './replication-throttle.ts';
import { type TotalTraffic, Traffic } from './traffic.ts';

export interface ReplicaManagerOptions {
  readonly localBrokerId: number;
  readonly brokerEpoch: () => number;
  readonly logs: LogManager;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The latest metadata. The replicas may not have applied it yet. */
  readonly image: () => MetadataImage;
  /** What the logs had followed before the start. Undefined if unknown. */
  readonly followedImage: MetadataImage | undefined;
  /** `replica.lag.time.max.ms` */
  readonly maxLagMs: number;
  /** The rates of throttled replicas. See `ReplicationThrottle`. */
  readonly throttle: Pick<ReplicationThrottleOptions, 'windows' | 'windowMs'> & {
    readonly bytesPerSecond: (role: ReplicationThrottleOptions['role']) => number;
  };
  /** Sends AlterPartition to the active controller. */
  readonly alterPartitions: IsrChangesOptions['alterPartitions'];
  /** `samsa.log.dirs.lost`. Replicas whose log was in one of these directories start again with an empty log. */
  readonly lostDirectoryIds?: readonly string[];
  /** Called if a log is in another directory than the metadata says. Contains the directory's id. */
  readonly onMisplaced?: (replica: {
    readonly topicId: string;
    readonly partition: number;
    readonly directoryId: string;
  }) => void;
}

/** Names of topics. */
interface ChangedTopics {
  readonly changed: readonly string[];
  readonly deleted: readonly string[];
}

/** Each log that is being created has an open file, and the thread pool does only four operations at a time. */
const LOGS_MADE_AT_A_TIME = 16;

/** The partitions on this broker. Follows the metadata image. Corresponds to Kafka's `ReplicaManager`. */
export class ReplicaManager {
  readonly isrCounts: IsrCounts = { shrinks: 0, expands: 0, refused: 0 };
  readonly totalTraffic: TotalTraffic = new Traffic();
  readonly throttles: Readonly<Record<ReplicationThrottleOptions['role'], ReplicationThrottle>>;
  readonly #localBrokerId: number;
  readonly #image: () => MetadataImage;
  /** Before this broker registered, which begins a leader epoch. Until the replicas have been created. */
  #imageAtStart: MetadataImage | undefined;
  /** Also until then. */
  #followedImage: MetadataImage | undefined;
  readonly #leaders: LeaderPorts;
  readonly #isrChanges: IsrChanges;
  readonly #logs: LogManager;
  readonly #logger: Logger;
  readonly #lostDirectoryIds: readonly string[];
  readonly #onMisplaced: NonNullable<ReplicaManagerOptions['onMisplaced']>;
  readonly #byTopic = new Map<string, Map<number, Partition>>();
  /** The names of partitions that belong here but whose log could not be created. */
  readonly #offline = new Set<string>();
  /** Those among them whose log was not found at the start, with the directory that had it. */
  readonly #missing = new Map<string, { readonly topicId: string; readonly directoryId: string }>();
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
    this.#followedImage = options.followedImage;
    this.#isrChanges = new IsrChanges({ brokerId: localBrokerId, brokerEpoch, clock, logger, alterPartitions });
    const alterIsr: LeaderPorts['alterIsr'] = (change) => this.#isrChanges.alter(change);
    this.#leaders = {
      localBrokerId,
      clock,
      logger,
      brokers: () => image().brokers,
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
    this.#logger = logger;
    this.#lostDirectoryIds = options.lostDirectoryIds ?? [];
    this.#onMisplaced = options.onMisplaced ?? (() => {});
    this.#isrCheck = clock.after(maxLagMs / 2, () => this.#shrinkIsrs(), 'upkeep');
  }

  /** Followers that are behind leave the ISR at the latest after one and a half times `replica.lag.time.max.ms`. */
  #shrinkIsrs(): void {
    for (const partition of this.all()) partition.shrinkIsr();
    const { clock, maxLagMs } = this.#leaders;
    this.#isrCheck = clock.after(maxLagMs / 2, () => this.#shrinkIsrs(), 'upkeep');
  }

  /** Stops proposing changes of the ISR, and following the metadata. To be called before the logs are closed. */
  stop(): void {
    this.#isStopped = true;
    this.#isrCheck.cancel();
    this.#isrChanges.stop();
  }

  /** Calls `listener` on appends, deletion, and changes of the high watermark, log start or epoch. */
  onPartitionChange(listener: PartitionListener): void {
    this.#listeners.push(listener);
  }

  /** Calls `listener` when a partition's leader, epoch or ISR may have changed, and when its replica is gone. */
  onAssignment(listener: PartitionListener): void {
    this.#onAssignment = listener;
  }

  find(topic: string, partition: number): Partition | undefined {
    return this.#byTopic.get(topic)?.get(partition);
  }

  /** @throws NOT_LEADER_OR_FOLLOWER for a partition of other brokers, KAFKA_STORAGE_ERROR without a log, UNKNOWN_TOPIC_OR_PARTITION */
  get({ topic, partition }: TopicPartition): Partition {
    const found = this.find(topic, partition);
    if (found !== undefined) return found;
    const name = partitionName({ topic, partition });
    if (this.#offline.has(name)) throw new KafkaError('KAFKA_STORAGE_ERROR', `the log of ${name} is offline`);
    if (this.#image().topicsByName.get(topic)?.partitions.has(partition) === true) {
      throw new KafkaError('NOT_LEADER_OR_FOLLOWER', `this broker has no replica of ${name}`);
    }
    throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `there is no ${name}`);
  }

  *all(): Generator<Partition> {
    for (const partitions of this.#byTopic.values()) yield* partitions.values();
  }

  /** Wakes the requests that wait for partitions whose log has just gone offline. */
  onDirectoryFailure(): void {
    for (const partition of this.all()) if (partition.log.isOffline) partition.markOffline();
  }

  /**
   * Creates, updates and deletes replicas of the given topics, so that they match `image`. Resolves when the new ones can
   * be used. Logs are deleted in the background.
   */
  async apply(image: MetadataImage, { changed, deleted }: ChangedTopics): Promise<void> {
    if (this.#isStopped) return;
    const topics = changed.flatMap((name) => image.topicsByName.get(name) ?? []);
    const reassigned = topics.flatMap((topic) => this.#leaveReassigned(topic));
    this.#log(reassigned, 'moved to other brokers');
    const removed = [...this.#removeTopics(deleted), ...reassigned];
    if (!this.#hasStarted) removed.push(...(await this.#leftovers(image)));
    // New logs with the same names wait for this.
    if (removed.length > 0) void this.#logs.delete(removed);
    await inParallel(this.#updateExisting(topics), LOGS_MADE_AT_A_TIME, ([topic, registration]) =>
      this.#create(topic, registration),
    );
    if (!this.#hasStarted) this.#logMissing();
    this.#hasStarted = true;
    this.#imageAtStart = undefined;
    this.#followedImage = undefined;
    if (changed.length + deleted.length > 0) this.#logs.followedMetadata(image.offset);
  }

  /**
   * The logs of partitions that were deleted or reassigned while this broker did not run. The image has everything that
   * was committed before the start, so other brokers have all their records.
   */
  async #leftovers({ topicsById, topicsByName }: MetadataImage): Promise<TopicPartition[]> {
    const leftovers: TopicPartition[] = [];
    for (const { topicPartition, topicId, directory } of [...this.#logs.all()]) {
      // After a power failure a new log may have no id.
      const topic = topicId === ZERO_UUID ? topicsByName.get(topicPartition.topic) : topicsById.get(topicId);
      const replicas = topic?.partitions.get(topicPartition.partition)?.replicas;
      if (replicas?.includes(this.#localBrokerId) === true) continue;
      // A log without a topic id may be of any topic.
      if (topicId === ZERO_UUID) await this.#logs.setAside(topicPartition);
      else leftovers.push(topicPartition);
      this.#logger.debug({ log: directory, replicas }, 'a log does not belong to this broker any more');
    }
    this.#log(leftovers, 'deleted or moved to other brokers while this one did not run');
    return leftovers;
  }

  #log(removed: readonly TopicPartition[], what: string): void {
    const names = removed.map(partitionName);
    logPartitions(this.#logger, names, (where) => `removes the replicas here of ${where}: ${what}`);
  }

  /** Updates the replicas that exist, and returns the partitions of which this broker needs a new one. */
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
    const partition = new Partition({
      log,
      topicId: topic.id,
      registration,
      ports: this.#leaders,
      onChange: (changed) => {
        for (const listener of this.#listeners) listener(changed);
      },
      onAssignment: (changed) => this.#onAssignment(changed),
    });
    const partitions = this.#byTopic.get(topic.name) ?? new Map<number, Partition>();
    this.#byTopic.set(topic.name, partitions.set(registration.partition, partition));
  }

  /** Removes replicas that were reassigned, and returns them. The brokers that took over have all their records. */
  #leaveReassigned(topic: TopicImage): TopicPartition[] {
    const removed: TopicPartition[] = [];
    const partitions = this.#byTopic.get(topic.name);
    for (const [index, partition] of [...(partitions ?? [])]) {
      const registration = topic.partitions.get(index);
      if (registration === undefined || registration.replicas.includes(this.#localBrokerId)) continue;
      partitions?.delete(index);
      // Ends all requests that wait here.
      partition.update(registration);
      removed.push(partition.topicPartition);
    }
    return removed;
  }

  /**
   * Returns undefined if the log is missing or no disk accepts one. The partition is then offline here, and the rest of
   * the metadata is applied.
   */
  async #logFor(
    { name: topic, id: topicId }: TopicImage,
    registration: PartitionRegistration,
  ): Promise<Log | undefined> {
    const { partition, replicas, directories } = registration;
    const name = partitionName({ topic, partition });
    const assigned = directories[replicas.indexOf(this.#localBrokerId)] ?? DirectoryId.UNASSIGNED;
    const isLost = this.#lostDirectoryIds.includes(assigned);
    const hasLog = this.#logs.get({ topic, partition }) !== undefined || this.#logs.isUnreadable({ topic, partition });
    if (!this.#hasStarted && !isLost && !hasLog) {
      if (this.#hadLog(topicId, registration, assigned)) this.#missing.set(name, { topicId, directoryId: assigned });
    }
    if (this.#missing.get(name)?.topicId === topicId) {
      // An unclean election may have given the partition to a replica with records, which can be copied.
      if (registration.isr.length === 0 || registration.isr.includes(this.#localBrokerId)) {
        this.#offline.add(name);
        return undefined;
      }
      this.#missing.delete(name);
    }
    try {
      const wanted = isLost || assigned === DirectoryId.UNASSIGNED ? undefined : assigned;
      const log = await this.#logs.getOrCreate({ topic, partition }, topicId, wanted);
      this.#offline.delete(name);
      const directoryId = this.#logs.directoryId({ topic, partition });
      if (directoryId !== undefined && directoryId !== assigned) this.#onMisplaced({ topicId, partition, directoryId });
      return log;
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error;
      this.#offline.add(name);
      this.#logger.error(
        { err: error, partition: name },
        'the log of a partition could not be created; the partition is offline on this broker',
      );
      return undefined;
    }
  }

  /**
   * Whether a replica without a log had one before the start. A new empty log would then hide the loss. If other replicas are
   * in sync or may lead, this one copies their records, so a new log is harmless.
   */
  #hadLog(topicId: string, registration: PartitionRegistration, assigned: string): boolean {
    const atStart = this.#imageAtStart?.topicsById.get(topicId)?.partitions.get(registration.partition);
    const { isr, elr, lastKnownElr, leaderEpoch } = atStart ?? registration;
    if ([...isr, ...elr, ...lastKnownElr].some((replica) => replica !== this.#localBrokerId)) return false;
    if (this.#followedImage !== undefined) {
      const followed = this.#followedImage.topicsById.get(topicId)?.partitions.get(registration.partition);
      return followed?.replicas.includes(this.#localBrokerId) === true;
    }
    // The leader epoch is still 0 if a crash came between the creation of the topic and that of its logs.
    if (leaderEpoch > 0) return true;
    const isAnywhere = assigned === DirectoryId.UNASSIGNED || assigned === DirectoryId.MIGRATING;
    const places = this.#logs.directories().filter(({ id }) => isAnywhere || id === assigned);
    return places.every(({ wasCleanlyClosed }) => wasCleanlyClosed);
  }

  #logMissing(): void {
    const directories = this.#logs.directories();
    if (this.#lostDirectoryIds.length > 0) {
      this.#logger.warn(
        { directoryIds: this.#lostDirectoryIds },
        'samsa.log.dirs.lost is set: remove it now, or partitions start empty whenever the log dir is not mounted in time',
      );
    }
    for (const directoryId of new Set([...this.#missing.values()].map((each) => each.directoryId))) {
      const partitions = [...this.#missing].flatMap(([name, each]) => (each.directoryId === directoryId ? [name] : []));
      const path = directories.find(({ id }) => id === directoryId)?.path;
      const reason = path === undefined ? 'their log dir is not in log.dirs' : `their logs are missing in ${path}`;
      this.#logger.error(
        { directoryId, logDirs: directories.map((each) => each.path), partitions },
        `${partitions.length} partitions are offline, because ${reason}: mount or restore its disk, see that log.dirs names it, and ` +
          'start the broker again. If it is lost for good, let replicas on other brokers lead: stop this broker, and run ' +
          `samsa cluster elect --unclean. Without such replicas, samsa.log.dirs.lost=${directoryId} creates the partitions again, empty`,
      );
    }
  }

  /** Removes the replicas of deleted topics, and returns them. */
  #removeTopics(deleted: readonly string[]): TopicPartition[] {
    if (deleted.length === 0) return [];
    const names = new Set(deleted);
    for (const offline of this.#offline) {
      if (!names.has(offline.slice(0, offline.lastIndexOf('-')))) continue;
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
    // All are removed before the first is marked, so that a request that waits for several is answered once, with all errors.
    for (const partition of removed) partition.markDeleted();
    return removed.map(({ topicPartition }) => topicPartition);
  }
}
