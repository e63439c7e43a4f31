/** Identifies a replica of the metadata log by its node and, since KIP-853, by the directory of its log. */
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';

/** Kafka's zero uuid: an unknown directory id. */
export const NO_DIRECTORY = ZERO_UUID;

export interface ReplicaKey {
  readonly id: number;
  /** `NO_DIRECTORY` if unknown. */
  readonly directoryId: string;
}

/** Formats the key as in Kafka's messages. */
export function describeReplica({ id, directoryId }: ReplicaKey): string {
  return `ReplicaKey(id=${id}, directoryId=${directoryId === NO_DIRECTORY ? '<undefined>' : directoryId})`;
}
