/**
 * Where a broker's logs end, for partitions without a leader. Brokers send this in a tagged field of BrokerHeartbeat,
 * which Apache Kafka ignores (ADR 0089).
 */
import { NO_LEADER } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import type { UnknownTaggedField } from '../../../protocol/schema/table.ts';
import type { Log } from '../log/log.ts';
import type { MetadataImage } from './image/image.ts';

export interface LogEnd {
  readonly topicId: string;
  readonly partition: number;
  /** The current leader epoch. The partition is leaderless, so no more records can be committed. */
  readonly leaderEpoch: number;
  /** The leader epoch of the last record; −1 if the log is empty. */
  readonly lastEpoch: number;
  readonly endOffset: number;
}

/** Far above Kafka's tags, which are numbered from 0. Tag 10000 holds the unreachable brokers. */
const TAG = 10_001;
/** The fields of `LogEnd` in order: a UUID, three int32 and an int64. */
const ENTRY_BYTES = 36;

export function leaderlessLogEnds({ topicsById }: MetadataImage, logs: Iterable<Log>): LogEnd[] {
  const ends: LogEnd[] = [];
  for (const log of logs) {
    const { topicId, logEndOffset: endOffset } = log;
    const registration = topicsById.get(topicId)?.partitions.get(log.topicPartition.partition);
    if (registration?.leader !== NO_LEADER || registration.replicas.length === 1 || log.isOffline) continue;
    const { partition, leaderEpoch } = registration;
    const lastEpoch = endOffset > log.logStartOffset ? log.epochForOffset(endOffset - 1) : undefined;
    ends.push({ topicId, partition, leaderEpoch, lastEpoch: lastEpoch ?? -1, endOffset });
  }
  return ends;
}

export function encodeLogEnds(ends: readonly LogEnd[]): UnknownTaggedField {
  const data = Buffer.alloc(ends.length * ENTRY_BYTES);
  for (const [index, end] of ends.entries()) {
    const at = index * ENTRY_BYTES;
    data.write(end.topicId, at, 16, 'base64url');
    data.writeInt32BE(end.partition, at + 16);
    data.writeInt32BE(end.leaderEpoch, at + 20);
    data.writeInt32BE(end.lastEpoch, at + 24);
    data.writeBigInt64BE(BigInt(end.endOffset), at + 28);
  }
  return { tag: TAG, data };
}

/** Undefined if the field is absent, as in a heartbeat from Apache Kafka. */
export function decodeLogEnds(fields: readonly UnknownTaggedField[] = []): LogEnd[] | undefined {
  const data = fields.find(({ tag }) => tag === TAG)?.data;
  if (data === undefined) return undefined;
  if (data.length % ENTRY_BYTES !== 0) {
    throw new KafkaError(
      'INVALID_REQUEST',
      `tagged field ${TAG} has ${data.length} bytes, not a multiple of ${ENTRY_BYTES}`,
    );
  }
  return Array.from({ length: data.length / ENTRY_BYTES }, (_, index) => {
    const at = index * ENTRY_BYTES;
    return {
      topicId: data.toString('base64url', at, at + 16),
      partition: data.readInt32BE(at + 16),
      leaderEpoch: data.readInt32BE(at + 20),
      lastEpoch: data.readInt32BE(at + 24),
      endOffset: Number(data.readBigInt64BE(at + 28)),
    };
  });
}
