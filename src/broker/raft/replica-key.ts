/** Identifies a metadata log replica by node ID and, since KIP-853, by directory ID. */
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';

/** Kafka's zero UUID, which indicates that the directory ID is unknown. */
export const NO_DIRECTORY = ZERO_UUID;

export interface ReplicaKey {
  readonly id: number;
  /** The ID of the replica's log directory, or `NO_DIRECTORY` if it is unknown. */
  readonly directoryId: string;
}

export function describeReplica({ id, directoryId }: ReplicaKey): string {
  return `node ${id} (${directoryId === NO_DIRECTORY ? 'no directory ID' : `directory ${directoryId}`})`;
}
