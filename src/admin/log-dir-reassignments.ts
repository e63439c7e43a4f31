/** Moves replicas between the log directories of a broker (KIP-113). */
import { ErrorCode, KafkaError } from '../../protocol/errors.ts';
import { ALTER_REPLICA_LOG_DIRS } from '../../protocol/schema/34-alter-replica-log-dirs.ts';
import { partitionName, type TopicPartition } from '../../protocol/topic-partition.ts';
import type { Cluster } from '../client/cluster.ts';
import { throwIfFailed } from '../client/errors.ts';
import { describeLogDirs, type LogDir } from '../client/log-dirs.ts';
import { sizesIn } from './health/cluster-health.ts';

export interface LogDirMove extends TopicPartition {
  readonly broker: number;
  readonly path: string;
}

type LogDirAssignment = TopicPartition & {
  readonly replicas: readonly number[];
  readonly log_dirs?: readonly string[] | undefined;
};

/** The replicas that are not yet in their target directories. Rejects with LOG_DIR_NOT_FOUND for an unknown path. */
export async function planLogDirReassignments(
  cluster: Cluster,
  assignments: readonly LogDirAssignment[],
): Promise<LogDirMove[]> {
  const known = new Map<number, { dir: LogDir; replicas: Map<string, number> }[]>();
  const moves: LogDirMove[] = [];
  for (const { topic, partition, replicas, log_dirs: paths = replicas.map(() => 'any') } of assignments) {
    const name = partitionName({ topic, partition });
    if (paths.length !== replicas.length) {
      throw new KafkaError('INVALID_REPLICA_ASSIGNMENT', `${name} needs as many log_dirs as replicas`);
    }
    for (const [at, path] of paths.entries()) {
      if (path === 'any') continue;
      const broker = replicas[at]!;
      if (!known.has(broker)) {
        const dirs = await describeLogDirs(await cluster.broker(broker));
        known.set(
          broker,
          dirs.map((dir) => ({ dir, replicas: sizesIn([dir]) })),
        );
      }
      const dirs = known.get(broker)!;
      const wanted = dirs.find(({ dir }) => dir.logDir === path);
      if (wanted === undefined) {
        const own = dirs.map(({ dir }) => dir.logDir).join(', ');
        throw new KafkaError('LOG_DIR_NOT_FOUND', `broker ${broker} has no log directory ${path}; it has ${own}`);
      }
      if (!wanted.replicas.has(name)) moves.push({ topic, partition, broker, path });
    }
  }
  return moves;
}

/**
 * Call this before and after the reassignment. Apache Kafka remembers the first request and creates the new replica in
 * the requested directory.
 */
export async function requestLogDirs(
  cluster: Cluster,
  moves: readonly LogDirMove[],
  replicas: 'may be missing' | 'exist',
): Promise<void> {
  for (const { topic, partition, broker, path } of moves) {
    await cluster.retrying(async () => {
      const dirs = [{ path, topics: [{ name: topic, partitions: [partition] }] }];
      const { results } = await (await cluster.broker(broker)).send(ALTER_REPLICA_LOG_DIRS, { dirs });
      for (const result of results.flatMap(({ partitions }) => partitions)) {
        if (result.errorCode === ErrorCode.REPLICA_NOT_AVAILABLE && replicas === 'may be missing') continue;
        throwIfFailed(result, `the move of ${partitionName({ topic, partition })} to ${path}`);
      }
    });
  }
}
