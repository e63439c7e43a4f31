/** AlterReplicaLogDirs (KIP-113): moves replicas between this broker's log directories in the background. */

import { ErrorCode, toKafkaError } from '../../../protocol/errors.ts';
import {
  ALTER_REPLICA_LOG_DIRS,
  type alterReplicaLogDirsRequest,
} from '../../../protocol/schema/34-alter-replica-log-dirs.ts';
import type { Decoded } from '../../../protocol/schema/table.ts';
import type { BrokerContext } from './context.ts';
import { handler } from './handler.ts';

export const alterReplicaLogDirs = handler({
  api: ALTER_REPLICA_LOG_DIRS,
  access: { cluster: 'ALTER' },
  isAdministrative: true,
  pieces: [{ entries: ['dirs', 'topics', 'partitions'], responses: ['results'] }],

  async handle(request, _context, broker) {
    const moves = new Map<string, Map<number, string>>();
    for (const { path, topics } of request.dirs) {
      for (const { name, partitions } of topics) {
        const byPartition = moves.get(name) ?? new Map<number, string>();
        moves.set(name, byPartition);
        for (const partition of partitions) byPartition.set(partition, path);
      }
    }
    const results = Array.from(moves, async ([topicName, byPartition]) => ({
      topicName,
      partitions: await Promise.all(
        Array.from(byPartition, async ([partitionIndex, path]) => ({
          partitionIndex,
          errorCode: await move(broker, topicName, partitionIndex, path),
        })),
      ),
    }));
    return { results: await Promise.all(results) };
  },

  failed: (request, { errorCode }) => ({ results: failedResults(request, errorCode) }),
});

async function move(broker: BrokerContext, topic: string, partition: number, path: string): Promise<number> {
  try {
    await broker.moves.begin({ topic, partition }, path);
    return ErrorCode.NONE;
  } catch (thrown) {
    const error = toKafkaError(thrown);
    // Return the same error as Kafka, because `kafka-reassign-partitions` retries only on REPLICA_NOT_AVAILABLE while
    // it waits for the replica to be created.
    if (error.error === 'NOT_LEADER_OR_FOLLOWER') return ErrorCode.REPLICA_NOT_AVAILABLE;
    if (error.error === 'UNKNOWN_SERVER_ERROR') {
      broker.logger.error({ err: thrown, topic, partition, path }, 'failed to alter the log directory of a replica');
    }
    return error.errorCode;
  }
}

function failedResults({ dirs }: Decoded<typeof alterReplicaLogDirsRequest>, errorCode: number) {
  return dirs.flatMap(({ topics }) =>
    topics.map(({ name, partitions }) => ({
      topicName: name,
      partitions: partitions.map((partitionIndex) => ({ partitionIndex, errorCode })),
    })),
  );
}
