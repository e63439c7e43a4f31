import { BackgroundTasks } from '../../common/async/background-tasks.ts';
import type { DiskSpace } from '../log/directories/disk-space.ts';
import type { LogManager } from '../log/directories/log-manager.ts';
import type { Log } from '../log/log.ts';
import type { ReplicaAssignment } from '../metadata/controller-requests.ts';
import { METADATA_VERSION, MetadataVersion } from '../metadata/features.ts';
import { DirectoryId, type MetadataImage, type PartitionRegistration } from '../metadata/image/image.ts';
import type { ImagePorts } from '../metadata/image-ports.ts';
import { effectiveMinIsr } from '../metadata/min-isr.ts';

/**
 * How often the broker checks whether to take replicas offline or bring them back online. These checks start the first
 * time that a log is damaged or a disk is full.
 */
const HANDOVER_CHECK_MS = 1000;
/** How long a replica that lacks its oldest segments waits for the others to notice that they lack them too. */
const MISSING_HEAD_WAIT_MS = 10_000;
/** How long it then stays offline. The next leader may lack them as well, and must not hand the partition back. */
const MISSING_HEAD_OFFLINE_MS = 3 * HANDOVER_CHECK_MS;

interface ReplicaHandoverOptions extends ImagePorts {
  readonly logs: Pick<LogManager, 'all' | 'directoryId' | 'directories' | 'cleanup'>;
  /** See `Partition.hasBetterFollower`. */
  readonly hasBetterFollower: (log: Log) => boolean;
  readonly diskSpaces: Iterable<DiskSpace>;
  /** Records the replicas' directory assignments in the metadata. */
  readonly assign: (assignments: readonly ReplicaAssignment[]) => Promise<unknown>;
}

/**
 * Hands the partitions of affected replicas over to other brokers where possible, and brings replicas that have
 * recovered back online.
 */
export class ReplicaHandovers {
  readonly #options: ReplicaHandoverOptions;
  readonly #tasks: BackgroundTasks;
  /** When each log was last found to have a better follower. */
  readonly #outdoneMs = new WeakMap<Log, number>();
  /** When each log was last taken offline to be refetched. */
  readonly #refetchMs = new WeakMap<Log, number>();
  #mayStartChecks = true;

  constructor(options: ReplicaHandoverOptions) {
    const { logs, clock, diskSpaces, logger } = options;
    this.#options = options;
    this.#tasks = new BackgroundTasks(clock, logger);
    for (const diskSpace of diskSpaces) {
      diskSpace.react = async () => {
        this.startChecks();
        // Run the handover and the log cleanup concurrently. Producers with acks=all are blocked until the handover
        // completes, so it must not be delayed.
        await Promise.all([this.#handOver(), logs.cleanup()]);
      };
    }
    if ([...logs.all()].some(({ damagedFrom }) => damagedFrom !== undefined)) this.startChecks();
  }

  /**
   * Once started, the checks keep running even after the problem is gone, because a replica may be marked offline in
   * the metadata only after its disk has free space again.
   */
  startChecks(): void {
    if (this.#mayStartChecks) this.#tasks.every(HANDOVER_CHECK_MS, 'the handover of replicas', () => this.#handOver());
    this.#mayStartChecks = false;
  }

  stop(): void {
    this.#mayStartChecks = false;
    this.#tasks.stop();
  }

  #isOutdone(log: Log): boolean {
    const { clock, hasBetterFollower } = this.#options;
    const { missingHead } = log;
    if (missingHead === undefined) return false;
    const nowMs = clock.monotonic();
    if (nowMs - missingHead.sinceMs >= MISSING_HEAD_WAIT_MS && hasBetterFollower(log)) this.#outdoneMs.set(log, nowMs);
    return nowMs - (this.#outdoneMs.get(log) ?? Number.NEGATIVE_INFINITY) < MISSING_HEAD_OFFLINE_MS;
  }

  /**
   * Whether a follower should leave the ISR, because only then may it refetch its missing oldest segments (ADR 0161).
   * The other replicas must be able to commit records without it.
   */
  #mustRefetch(log: Log, registration: PartitionRegistration): boolean {
    const { leader, isr, replicas } = registration;
    const { clock, nodeId } = this.#options;
    const { missingHead } = log;
    if (missingHead === undefined || leader === nodeId) return false;
    if (isr.length < replicas.length || isr.length <= effectiveMinIsr(log.config, registration)) return false;
    const nowMs = clock.monotonic();
    const { sinceMs } = missingHead;
    // Each follower waits a little longer than the one before it, so that two of them do not leave together.
    const waitMs =
      MISSING_HEAD_WAIT_MS + replicas.filter((id) => id !== leader).indexOf(nodeId) * MISSING_HEAD_OFFLINE_MS;
    // The wait doubles with each attempt. Under an Apache Kafka controller, none of them succeeds.
    const dueMs = sinceMs + Math.max(waitMs, 2 * ((this.#refetchMs.get(log) ?? sinceMs) - sinceMs));
    if (nowMs < dueMs || !log.hasSpaceToRefetch(isr.length === 2 ? log.sizeInBytes : 0)) return false;
    this.#refetchMs.set(log, nowMs);
    return true;
  }

  async #handOver(): Promise<void> {
    const { assign, logger } = this.#options;
    const assignments = changedAssignments(
      this.#options,
      (log, registration) => this.#isOutdone(log) || this.#mustRefetch(log, registration),
    );
    if (assignments.length === 0) return;
    await assign(assignments);
    const handedOver = assignments.filter(({ directoryId }) => directoryId === DirectoryId.LOST).length;
    const replicas = { handedOver, back: assignments.length - handedOver };
    logger.warn(
      replicas,
      'took replicas offline because of full disks or damaged logs, or brought such replicas back online',
    );
  }
}

/** Returns the new directory assignments for the replicas that must be taken offline or brought back online. */
function changedAssignments(
  { nodeId, image, logs }: ReplicaHandoverOptions,
  leavesForMissingHead: (log: Log, registration: PartitionRegistration) => boolean,
): ReplicaAssignment[] {
  const { features, topicsById } = image();
  if ((features.get(METADATA_VERSION) ?? 0) < MetadataVersion.DIRECTORY_ASSIGNMENT) return [];
  const assignments: ReplicaAssignment[] = [];
  const online = logs.directories().flatMap(({ id, isOffline }) => (isOffline ? [] : [id]));
  for (const log of logs.all()) {
    const { topicId, topicPartition, diskSpace, holeFrom, isOffline } = log;
    const { partition } = topicPartition;
    const registration = topicsById.get(topicId)?.partitions.get(partition);
    const assigned = registration?.directories[registration.replicas.indexOf(nodeId)];
    const own = logs.directoryId(topicPartition);
    if (registration === undefined || assigned === undefined || own === undefined) continue;
    const hasFailedAlone = isOffline && online.includes(own);
    const leadsWithHole = registration.leader === nodeId && holeFrom !== undefined;
    const isTooFull = diskSpace?.isFull === true && !isNeededToCommit(log, registration, nodeId);
    const isUnfit = hasFailedAlone || isTooFull || leadsWithHole || leavesForMissingHead(log, registration);
    const isElsewhere = registration.isr.some((replica) => replica !== nodeId);
    const directoryId = isUnfit && isElsewhere ? DirectoryId.LOST : own;
    if (assigned !== directoryId && (isUnfit || assigned === DirectoryId.LOST)) {
      assignments.push({ topicId, partition, directoryId });
    }
  }
  return assignments;
}

/**
 * Whether this replica's last records can be committed only if it is in the ISR. Retention deletes only committed
 * segments, so if the disks of all replicas are full, none of them could free space otherwise.
 */
function isNeededToCommit(log: Log, registration: PartitionRegistration, nodeId: number): boolean {
  const others = registration.isr.filter((replica) => replica !== nodeId);
  return others.length < effectiveMinIsr(log.config, registration) && log.highWatermark < log.logEndOffset;
}

/**
 * Whether this broker is missing the log of a partition for which the controller believes it has all committed records.
 * A log that ends in a corrupt leader epoch also counts, because it cannot be repaired while the replica is eligible.
 */
export function lacksEligibleLog(
  { topicsByName }: MetadataImage,
  nodeId: number,
  logs: Pick<LogManager, 'get'>,
): boolean {
  return [...topicsByName.values()].some(({ name: topic, partitions }) =>
    [...partitions.values()].some(({ partition, isr, elr, leaderEpoch }) => {
      if (!isr.includes(nodeId) && !elr.includes(nodeId)) return false;
      const log = logs.get({ topic, partition });
      return log === undefined || log.plausibleEndOffset(leaderEpoch) < log.logEndOffset;
    }),
  );
}
