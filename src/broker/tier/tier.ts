import { setMaxListeners } from 'node:events';
import { ConfigResourceType } from '../../../protocol/constants.ts';
import { MAX_FAILING_TOPICS, type TierFailure, type TierReport } from '../../../protocol/samsa/broker-reports.ts';
import { partitionName, type TopicIdPartition } from '../../../protocol/topic-partition.ts';
import { Semaphore } from '../../common/async/semaphore.ts';
import { sleep } from '../../common/async/sleep.ts';
import { Throttle } from '../../common/async/throttle.ts';
import type { BufferPool } from '../../common/collections/buffer-pool.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { FileSystem } from '../../common/platform/files/file-system.ts';
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import { openStore } from '../../common/storage/open-store.ts';
import { type Store, StoreError } from '../../common/storage/store.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { FetchMemory } from '../replication/fetch-memory.ts';
import type { ParkedRequests } from '../replication/parked-requests.ts';
import type { Partition } from '../replication/partition.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import type { RemoteSegment } from './metadata/records.ts';
import { MetadataTopic, type MetadataTopicPorts } from './metadata-topic.ts';
import { SegmentStorage } from './objects/segment-storage.ts';
import { TieredPartition } from './partitions/tiered-partition.ts';
import type { TierPorts } from './ports.ts';
import { RemoteReads } from './remote-reads.ts';
import { Rounds } from './rounds.ts';
import { SegmentDeletion } from './segment-deletion.ts';
import { StorePresence } from './store-presence.ts';

export interface TierOptions
  extends MetadataTopicPorts,
    Pick<LeftoversPorts, 'catchUpWithController'>,
    Pick<TierPorts, 'expiryClock' | 'config' | 'random' | 'repair'> {
  readonly fs: FileSystem;
  readonly replicas: Pick<ReplicaManager, 'all' | 'onPartitionChange'>;
  readonly parked: Pick<ParkedRequests, 'checkAndComplete'>;
  readonly fetchMemory: FetchMemory;
  readonly buffers: BufferPool;
  /** Overrides the store configured by `samsa.remote.storage`, for simulations. */
  readonly store?: Store | undefined;
}

/** A failure is reported as a problem only after it has lasted this long. */
const PROBLEM_AFTER_MS = 60_000;

/**
 * Manages a broker's tiered storage (KIP-405, ADR 0058) by attaching a `RemotePart` to each tiered replica. Corresponds
 * to Kafka's `RemoteLogManager`.
 */
export class Tier {
  readonly #options: TierOptions;
  readonly #ports: TierPorts;
  readonly #closing: AbortController;
  readonly #partitions = new Map<Partition, TieredPartition>();
  readonly #leftovers: Rounds;
  #hasStarted = false;

  /**
   * Opens tiered storage without contacting the remote store. Rejects with a `StoreError` if the settings are invalid.
   */
  static async open(options: TierOptions): Promise<Tier> {
    const { config, fs, clock, logger, buffers, store } = options;
    const closing = new AbortController();
    setMaxListeners(0, closing.signal);
    const paceDownload = paced(clock, () => config().remoteLogManagerFetchMaxBytesPerSecond);
    const pace = (bytes: number): Promise<void> => paceDownload(bytes, closing.signal);
    const storage = new SegmentStorage({
      fs,
      logger,
      buffers,
      pace,
      store: store ?? (await openStore(config(), { fs, clock })),
      cacheDirectory: config().logDirs[0]!,
      cacheBytes: config().samsaRemoteStorageCacheBytes,
    });
    return new Tier(options, storage, closing);
  }

  private constructor(options: TierOptions, storage: SegmentStorage, closing: AbortController) {
    const { nodeId, clock, random, logger, config, replicas } = options;
    this.#options = options;
    this.#closing = closing;

    const metadata = new MetadataTopic(options);
    const warnings = new RepeatedWarnings(clock);
    const slots = new Semaphore({ total: () => config().remoteLogManagerExpirationThreadPoolSize });
    this.#ports = {
      nodeId,
      clock,
      expiryClock: options.expiryClock,
      random,
      logger,
      config,
      storage,
      metadata,
      presence: new StorePresence({ config, metadata, storage }),
      repair: options.repair,
      reads: new RemoteReads(options),
      deletion: new SegmentDeletion({ clock, logger, metadata, storage, slots }),
      uploads: new Semaphore({ total: () => config().remoteLogManagerCopierThreadPoolSize }),
      paceUpload: paced(clock, () => config().remoteLogManagerCopyMaxBytesPerSecond),
      warn: (kind, details, message) => {
        if (!closing.signal.aborted) warnings.warn(kind, (leftOut) => logger.warn({ ...details, leftOut }, message));
      },
    };

    this.#leftovers = new Rounds(this.#ports, () =>
      deleteLeftovers({ ...options, ...this.#ports }, closing.signal).catch((err) => {
        this.#ports.warn('leftovers', { err }, 'deleting the remote segments of a deleted topic failed; retrying');
        throw err;
      }),
    );

    replicas.onPartitionChange((partition) => this.#partitions.get(partition)?.changed());
  }

  /** The tiered replicas on this broker. */
  get partitions(): Iterable<TieredPartition> {
    return this.#partitions.values();
  }

  get runningReads(): number {
    return this.#ports.reads.running;
  }

  get cacheStats(): SegmentStorage['stats'] {
    return this.#ports.storage.stats;
  }

  /**
   * Call this once the broker is unfenced, which guarantees that its metadata image is at least as recent as before the
   * restart.
   */
  start(): void {
    this.#hasStarted = true;
    this.update();
    this.#leftovers.wake();
  }

  /** Call this when replicas or topic configs have changed. */
  update(): void {
    if (!this.#hasStarted || this.#closing.signal.aborted) return;
    const { replicas, parked } = this.#options;
    const tiered = new Set([...replicas.all()].filter(({ log }) => log.config.tiering !== null));
    for (const [partition, each] of this.#partitions) {
      if (tiered.has(partition)) continue;
      each.close();
      this.#partitions.delete(partition);
    }
    for (const partition of tiered) {
      const each =
        this.#partitions.get(partition) ??
        new TieredPartition(partition, this.#ports, () => parked.checkAndComplete(partition.name));
      this.#partitions.set(partition, each);
      each.changed();
    }
  }

  /** Returns the partitions whose background work has been failing for at least `PROBLEM_AFTER_MS`. */
  failing(): TieredPartition[] {
    const sinceMs = this.#ports.clock.monotonic() - PROBLEM_AFTER_MS;
    return [...this.partitions].filter(({ failure }) => failure !== undefined && failure.sinceMs <= sinceMs);
  }

  report(): TierReport {
    return tierReport(this.partitions, this.failing(), this.#ports.clock.monotonic());
  }

  /** Aborts all work without waiting for it. The next leader resumes from the recorded segment states. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#leftovers.stop();
    for (const each of this.partitions) each.close();
    this.#partitions.clear();
    this.#ports.reads.close();
    await this.#ports.storage.close();
  }
}

/** Returns a function that waits until more bytes may be transferred. The limit may change at any time. */
function paced(clock: Clock, maxBytesPerSecond: () => number) {
  const throttle = new Throttle(clock);
  return async (bytes: number, signal: AbortSignal): Promise<void> => {
    // Request at most one second's quota of bytes at a time, so that an increase in the rate limit takes effect
    // quickly.
    for (let left = bytes; left > 0;) {
      const rate = maxBytesPerSecond();
      const some = Math.min(left, rate);
      left -= some;
      const waitMs = throttle.spend(some, rate);
      if (waitMs > 0) await sleep(clock, waitMs, signal);
    }
  };
}

// The following code reports the state of a broker's tiered partitions to `samsa doctor`, `samsa topic describe` and
// the web console.

const MAX_REASON_CHARS = 1000;

/**
 * @param lasting the partitions that have been failing for a long time. Failures of other partitions are reported only
 * if remote storage caused them, because brief failures are normal during leader elections.
 * @param nowMs the current monotonic time
 */
function tierReport(all: Iterable<TieredPartition>, lasting: readonly TieredPartition[], nowMs: number): TierReport {
  const sizes = new Map<string, number>();
  const failing = new Set(lasting);
  for (const each of all) {
    const { id, partition } = each.remote;
    if (partition.isLeader) sizes.set(id.topic, (sizes.get(id.topic) ?? 0) + each.status().remoteBytes);
    if (each.failure?.error instanceof StoreError || each.remote.failure !== undefined) failing.add(each);
  }
  return { remoteBytes: [...sizes], failure: failureOf([...failing], nowMs) };
}

function failureOf(failing: readonly TieredPartition[], nowMs: number): TierFailure | null {
  const [oldest] = failing
    .flatMap(({ failure, remote }) => failure ?? remote.failure ?? [])
    .sort((a, b) => a.sinceMs - b.sinceMs);
  if (oldest === undefined) return null;
  const { error, sinceMs } = oldest;
  return {
    partitions: failing.length,
    topics: [...new Set(failing.map(({ remote }) => remote.id.topic))].slice(0, MAX_FAILING_TOPICS),
    sinceMs: Math.round(nowMs - sinceMs),
    reason: (error instanceof Error ? error.message : String(error)).slice(0, MAX_REASON_CHARS),
    waitingBytes: failing.reduce((sum, each) => sum + each.status().copyLagBytes, 0),
  };
}

interface LeftoversPorts
  extends Pick<TierPorts, 'clock' | 'expiryClock' | 'logger' | 'config' | 'metadata' | 'deletion'> {
  readonly image: () => MetadataImage;
  /**
   * Resolves when this broker's metadata image includes everything that the active controller had committed at the time
   * of the call.
   */
  readonly catchUpWithController: () => Promise<void>;
}

/**
 * Deletes the remote segments of topics that have been deleted or are no longer tiered. For each partition, this is
 * done by the broker that leads the corresponding `__remote_log_metadata` partition. The segments of a deleted topic
 * are kept for a grace period first (ADR 0059).
 */
async function deleteLeftovers(ports: LeftoversPorts, signal: AbortSignal): Promise<void> {
  const { clock, expiryClock, logger, config, metadata, deletion, image } = ports;
  const graceMs = (): number => config().samsaRemoteStorageDeleteGraceMs;
  const isProtected = (partition: TopicIdPartition): boolean => {
    if (graceMs() === 0 || image().topicsById.has(partition.topicId)) return false;
    const markedMs = metadata.markedForDeletionMs(partition);
    return markedMs === undefined || expiryClock.now() - markedMs < graceMs();
  };

  const partitions = (await metadata.catchUpWithOwn()).filter((partition) => isLeftOver(partition, image()));
  const unmarked = partitions.filter((each) => isProtected(each) && metadata.markedForDeletionMs(each) === undefined);
  const segments: RemoteSegment[] = partitions
    .filter((partition) => !isProtected(partition))
    .flatMap((partition) => metadata.segmentsOf(partition))
    .filter((segment) => !deletion.isWaiting(segment));
  if (segments.length === 0 && unmarked.length === 0) return;

  // If this broker's metadata were stale, a newly created topic would appear to have been deleted. Wait long enough for
  // a deposed controller to step down, and then catch up with the active controller.
  await sleep(clock, 2 * config().controllerQuorumFetchTimeoutMs, signal);
  await ports.catchUpWithController();

  for (const partition of unmarked.filter(isProtected)) {
    await metadata.markForDeletion(partition);
    const fields = { partition: partitionName(partition), topicId: partition.topicId, graceMs: graceMs() };
    logger.info(fields, 'keeping the remote segments of a deleted topic for the grace period; see samsa restore');
  }

  const results = await Promise.allSettled(
    Array.from({ length: MAX_CONCURRENT_DELETIONS }, async () => {
      for (let next = segments.shift(); next !== undefined; next = segments.shift()) {
        if (isLeftOver(next, image()) && !isProtected(next)) await deletion.delete(next, signal);
      }
    }),
  );
  for (const result of results) if (result.status === 'rejected') throw result.reason;
}

/**
 * The maximum number of concurrent deletions for topics that are deleted or no longer tiered. It is low, so that most
 * deletion slots remain available for enforcing retention on other topics.
 */
const MAX_CONCURRENT_DELETIONS = 4;

function isLeftOver({ topicId }: TopicIdPartition, image: MetadataImage): boolean {
  const topic = image.topicsById.get(topicId);
  if (topic === undefined) return true;
  const configs = image.configs(ConfigResourceType.TOPIC, topic.name);
  const isSet = (key: string): boolean => configs.get(key)?.trim().toLowerCase() === 'true';
  return !isSet('remote.storage.enable') && isSet('remote.log.delete.on.disable');
}
