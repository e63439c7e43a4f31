/**
 * Hands over partitions that this broker should not lead, because their disk is nearly full or their log has lost
 * records to corruption. These replicas are reported to the controller as offline (KIP-858), so that another replica
 * becomes leader, and are brought back online afterwards. A replica that lost records fetches them from the new leader.
 * A partition with no other in-sync replica stays here, where it can still be read and deleted.
 */

import type { Logger } from '../../common/platform/logging/logger.ts';
import type { LogManager } from '../log/directories/log-manager.ts';
import type { ReplicaAssignment } from '../metadata/controller-requests.ts';
import { METADATA_VERSION, MetadataVersion } from '../metadata/features.ts';
import { DirectoryId, type MetadataImage } from '../metadata/image/image.ts';

export interface ReplicaHandoverOptions {
  readonly nodeId: number;
  readonly image: () => MetadataImage;
  readonly logs: Pick<LogManager, 'all' | 'directoryId'>;
  /** Records the replicas' directory assignments in the metadata. */
  readonly assign: (assignments: readonly ReplicaAssignment[]) => Promise<unknown>;
  readonly logger: Logger;
}

/** Hands over the replicas that it can, and brings recovered replicas back online. */
export async function handReplicasOver({ assign, logger, ...options }: ReplicaHandoverOptions): Promise<void> {
  const assignments = changedAssignments(options);
  if (assignments.length === 0) return;
  await assign(assignments);
  const handedOver = assignments.filter(({ directoryId }) => directoryId === DirectoryId.LOST).length;
  const replicas = { handedOver, back: assignments.length - handedOver };
  logger.warn(replicas, 'handed over replicas because of full disks or damaged logs, or brought them back online');
}

/** The replicas whose directory assignment must change. */
function changedAssignments({
  nodeId,
  image,
  logs,
}: Pick<ReplicaHandoverOptions, 'nodeId' | 'image' | 'logs'>): ReplicaAssignment[] {
  const { features, topicsById } = image();
  if ((features.get(METADATA_VERSION) ?? 0) < MetadataVersion.DIRECTORY_ASSIGNMENT) return [];
  const assignments: ReplicaAssignment[] = [];
  for (const { topicId, topicPartition, diskSpace, damagedFrom } of logs.all()) {
    const { partition } = topicPartition;
    const registration = topicsById.get(topicId)?.partitions.get(partition);
    const assigned = registration?.directories[registration.replicas.indexOf(nodeId)];
    const own = logs.directoryId(topicPartition);
    if (registration === undefined || assigned === undefined || own === undefined) continue;
    const isUnfit = diskSpace?.isFull === true || (damagedFrom !== undefined && registration.leader === nodeId);
    const isElsewhere = registration.isr.some((replica) => replica !== nodeId);
    const directoryId = isUnfit && isElsewhere ? DirectoryId.LOST : own;
    if (assigned !== directoryId && (isUnfit || assigned === DirectoryId.LOST)) {
      assignments.push({ topicId, partition, directoryId });
    }
  }
  return assignments;
}
