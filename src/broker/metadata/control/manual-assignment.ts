import { KafkaError } from '../../../../protocol/errors.ts';
import { hasOpenDirectory, type MetadataImage } from '../image/image.ts';

/** Validates a replica list that a client has supplied. Throws INVALID_REPLICA_ASSIGNMENT if it is invalid. */
export function checkAssignment(
  state: MetadataImage,
  brokerIds: readonly number[],
  replicationFactor: number | undefined,
): void {
  if (brokerIds.length === 0) {
    throw invalidAssignment('The manual partition assignment includes an empty replica list.');
  }

  const sorted = [...brokerIds].sort((a, b) => a - b);
  sorted.forEach((id, i) => {
    const broker = state.brokers.get(id);
    if (broker === undefined) {
      throw invalidAssignment(
        `The manual partition assignment includes broker ${id}, but no such broker is registered.`,
      );
    }
    if (!hasOpenDirectory(broker)) {
      throw invalidAssignment(
        `The manual partition assignment includes broker ${id}, but all its log directories are cordoned.`,
      );
    }
    if (id === sorted[i - 1]) {
      throw invalidAssignment(`The manual partition assignment includes the broker ${id} more than once.`);
    }
  });

  if (replicationFactor !== undefined && replicationFactor !== brokerIds.length) {
    throw invalidAssignment(
      `The manual partition assignment includes a partition with ${brokerIds.length} replica(s), but this is not ` +
        `consistent with previous partitions, which have ${replicationFactor} replica(s).`,
    );
  }
}

export function invalidAssignment(message: string): KafkaError {
  return new KafkaError('INVALID_REPLICA_ASSIGNMENT', message);
}
