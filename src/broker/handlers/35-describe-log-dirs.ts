/**
 * DescribeLogDirs (KIP-113, KIP-827 disk space): returns the broker's log directories and the size in bytes of each
 * requested log.
 */
import { ErrorCode } from '../../../protocol/errors.ts';
import { DESCRIBE_LOG_DIRS } from '../../../protocol/schema/35-describe-log-dirs.ts';
import { groupByTopic } from '../../../protocol/topic-partition.ts';
import type { Log } from '../log/log.ts';
import { handler } from './handler.ts';

export const describeLogDirs = handler({
  api: DESCRIBE_LOG_DIRS,
  access: { cluster: 'DESCRIBE' },

  async handle({ topics }, _context, broker) {
    const requested = topics === null ? null : new Map<string, Set<number>>();
    for (const { topic, partitions } of topics ?? []) {
      const numbers = requested?.get(topic) ?? new Set<number>();
      requested?.set(topic, numbers);
      for (const partition of partitions) numbers.add(partition);
    }
    const isAsked = ({ topicPartition: { topic, partition } }: Log): boolean =>
      requested === null || requested.get(topic)?.has(partition) === true;
    const endOf = ({ topicPartition }: Log): number => broker.logs.get(topicPartition)?.logEndOffset ?? 0;
    const directories = await broker.logs.describeDirectories();
    return {
      errorCode: ErrorCode.NONE,
      results: directories.map(({ path, isCordoned, space, logs, futures }) => ({
        errorCode: space === null ? ErrorCode.KAFKA_STORAGE_ERROR : ErrorCode.NONE,
        logDir: path,
        topics: groupByTopic([
          ...logs.filter(isAsked).map((log) => described(log, false, log.highWatermark)),
          ...futures.filter(isAsked).map((copy) => described(copy, true, endOf(copy))),
        ]).map(([name, partitions]) => ({ name, partitions })),
        totalBytes: space?.totalBytes ?? -1,
        usableBytes: space?.usableBytes ?? -1,
        isCordoned,
      })),
    };
  },

  failed: (_request, { errorCode }) => ({ errorCode, results: [] }),
});

/**
 * Describes one replica's log. Its lag is measured against `wantedEnd`, the log end offset that a fully caught-up
 * replica would have.
 */
function described({ topicPartition, sizeInBytes, logEndOffset }: Log, isFutureKey: boolean, wantedEnd: number) {
  const { topic, partition: partitionIndex } = topicPartition;
  const offsetLag = Math.max(wantedEnd - logEndOffset, 0);
  return [topic, { partitionIndex, partitionSize: sizeInBytes, offsetLag, isFutureKey }] as const;
}
