import type { Logger } from '../../common/platform/logging/logger.ts';
import type { LogManager } from '../log/directories/log-manager.ts';
import type { ReplicaAssignment } from '../metadata/controller-requests.ts';
import { METADATA_VERSION, MetadataVersion } from '../metadata/features.ts';
import { DirectoryId, type MetadataImage } from '../metadata/image/image.ts';

interface ReplicaHandoverOptions {
  readonly nodeId: number;
  readonly image: () => MetadataImage;
  readonly logs: Pick<LogManager, 'all' | 'directoryId' | 'directories'>;
  /** Records the replicas' directory assignments in the metadata. */
  readonly assign: (assignments: readonly ReplicaAssignment[]) => Promise<unknown>;
  readonly logger: Logger;
}

/**
 * Hands the partitions of affected replicas over to other brokers where possible, and brings replicas that have
 * recovered back online.
 */
export async function handReplicasOver({ assign, logger, ...options }: ReplicaHandoverOptions): Promise<void> {
  const assignments = changedAssignments(options);
  if (assignments.length === 0) return;
  await assign(assignments);
  const handedOver = assignments.filter(({ directoryId }) => directoryId === DirectoryId.LOST).length;
  const replicas = { handedOver, back: assignments.length - handedOver };
  logger.warn(
    replicas,
    'took replicas offline because of full disks or damaged logs, or brought such replicas back online',
  );
}

/** Returns the new directory assignments for the replicas that must be taken offline or brought back online. */
function changedAssignments({
  nodeId,
  image,
  logs,
}: Pick<ReplicaHandoverOptions, 'nodeId' | 'image' | 'logs'>): ReplicaAssignment[] {
  const { features, topicsById } = image();
  if ((features.get(METADATA_VERSION) ?? 0) < MetadataVersion.DIRECTORY_ASSIGNMENT) return [];
  const assignments: ReplicaAssignment[] = [];
  const online = logs.directories().flatMap(({ id, isOffline }) => (isOffline ? [] : [id]));
  for (const { topicId, topicPartition, diskSpace, damagedFrom, isOffline } of logs.all()) {
    const { partition } = topicPartition;
    const registration = topicsById.get(topicId)?.partitions.get(partition);
    const assigned = registration?.directories[registration.replicas.indexOf(nodeId)];
    const own = logs.directoryId(topicPartition);
    if (registration === undefined || assigned === undefined || own === undefined) continue;
    const hasFailedAlone = isOffline && online.includes(own);
    const isUnfit =
      hasFailedAlone || diskSpace?.isFull === true || (damagedFrom !== undefined && registration.leader === nodeId);
    const isElsewhere = registration.isr.some((replica) => replica !== nodeId);
    const directoryId = isUnfit && isElsewhere ? DirectoryId.LOST : own;
    if (assigned !== directoryId && (isUnfit || assigned === DirectoryId.LOST)) {
      assignments.push({ topicId, partition, directoryId });
    }
  }
  return assignments;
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
