/** Identifies a metadata log replica by node ID and, since KIP-853, by directory ID. */
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';

/** Kafka's zero UUID, which indicates that the directory ID is unknown. */
export const NO_DIRECTORY = ZERO_UUID;

export interface ReplicaKey {
  readonly id: number;
  /** The ID of the replica's log directory, or `NO_DIRECTORY` if it is unknown. */
  readonly directoryId: string;
}

/** Whether `key` stands for `replica`. A key without a directory ID stands for any directory of its node. */
export function matchesReplica(key: ReplicaKey, replica: ReplicaKey): boolean {
  return key.id === replica.id && (key.directoryId === NO_DIRECTORY || key.directoryId === replica.directoryId);
}

export function describeReplica({ id, directoryId }: ReplicaKey): string {
  return `node ${id} (${directoryId === NO_DIRECTORY ? 'no directory ID' : `directory ${directoryId}`})`;
}
