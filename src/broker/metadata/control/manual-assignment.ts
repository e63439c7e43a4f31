import { KafkaError } from '../../../../protocol/errors.ts';
import { someOf } from '../../../common/text/wording.ts';
import { hasOpenDirectory, type MetadataImage } from '../image/image.ts';

/** Validates a replica list that a client has supplied. Throws INVALID_REPLICA_ASSIGNMENT if it is invalid. */
export function checkAssignment(
  state: MetadataImage,
  partition: number,
  brokerIds: readonly number[],
  replicationFactor: number | undefined,
): void {
  const invalid = (problem: string): KafkaError =>
    invalidAssignment(
      `Cannot assign partition ${partition} to brokers [${someOf(brokerIds.map(String), 10)}]: ${problem}`,
    );

  if (brokerIds.length === 0) {
    throw invalid('a partition needs at least one replica.');
  }

  const sorted = [...brokerIds].sort((a, b) => a - b);
  sorted.forEach((id, i) => {
    const broker = state.brokers.get(id);
    if (broker === undefined) {
      throw invalid(`the cluster has no broker ${id}.`);
    }
    if (!hasOpenDirectory(broker)) {
      throw invalid(
        `broker ${id} takes no new replicas. Choose another, or remove a directory from its cordoned.log.dirs.`,
      );
    }
    if (id === sorted[i - 1]) {
      throw invalid(`broker ${id} is repeated. Put each replica on a different broker.`);
    }
  });

  if (replicationFactor !== undefined && replicationFactor !== brokerIds.length) {
    throw invalid(`the topic's replication factor is ${replicationFactor}. List that many brokers.`);
  }
}

export function invalidAssignment(message: string): KafkaError {
  return new KafkaError('INVALID_REPLICA_ASSIGNMENT', message);
}
