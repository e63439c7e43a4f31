/**
 * Hands partitions over that this broker should not lead: the disk of their log dir is nearly full, or damage has taken
 * records from their log. The controller is told that these replicas are offline (KIP-858), so another one leads. Then they
 * are taken back. A replica that had lost records copies them from its new leader. A partition without another replica in
 * sync stays here, where it can be read and deleted.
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
  /** Stores in the metadata where replicas are. */
  readonly assign: (assignments: readonly ReplicaAssignment[]) => Promise<unknown>;
  readonly logger: Logger;
}

/** Hands over what it can, and takes replicas back. */
export async function handReplicasOver({ assign, logger, ...options }: ReplicaHandoverOptions): Promise<void> {
  const assignments = changedAssignments(options);
  if (assignments.length === 0) return;
  await assign(assignments);
  const handedOver = assignments.filter(({ directoryId }) => directoryId === DirectoryId.LOST).length;
  const replicas = { handedOver, back: assignments.length - handedOver };
  logger.warn(replicas, 'handed replicas over because of full disks or damaged logs, or took them back');
}

/** The replicas whose dir in the metadata must change. */
function changedAssignments({
  nodeId,
  image,
  logs,
}: Pick<ReplicaHandoverOptions, 'nodeId' | 'image' | 'logs'>): ReplicaAssignment[] {
  const { features, topicsById } = image();
  if ((features.get(METADATA_VERSION) ?? 0) < MetadataVersion.DIRECTORY_ASSIGNMENT) return [];
  const assignments: ReplicaAssignment[] = [];
  for (const { topicId, topicPartition, room, damagedFrom } of logs.all()) {
    const { partition } = topicPartition;
    const registration = topicsById.get(topicId)?.partitions.get(partition);
    const assigned = registration?.directories[registration.replicas.indexOf(nodeId)];
    const own = logs.directoryId(topicPartition);
    if (registration === undefined || assigned === undefined || own === undefined) continue;
    const isUnfit = room?.isFull === true || (damagedFrom !== undefined && registration.leader === nodeId);
    const isElsewhere = registration.isr.some((replica) => replica !== nodeId);
    const directoryId = isUnfit && isElsewhere ? DirectoryId.LOST : own;
    if (assigned !== directoryId && (isUnfit || assigned === DirectoryId.LOST)) {
      assignments.push({ topicId, partition, directoryId });
    }
  }
  return assignments;
}
