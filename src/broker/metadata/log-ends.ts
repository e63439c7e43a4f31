/**
 * Encodes and decodes the end offsets of a broker's logs for partitions that have no leader. Brokers send them in a
 * tagged field of BrokerHeartbeat, which Apache Kafka ignores (ADR 0089).
 */

import { NO_LEADER } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { TAGS } from '../../../protocol/samsa/tags.ts';
import type { UnknownTaggedField } from '../../../protocol/schema/table.ts';
import { copyString } from '../../../protocol/wire/copy.ts';
import type { EpochEntry } from '../log/directories/checkpoint-file.ts';
import type { Log } from '../log/log.ts';
import type { MetadataImage } from './image/image.ts';

export interface LogEnd {
  readonly topicId: string;
  readonly partition: number;
  /**
   * The partition's current leader epoch. Because the partition has no leader, no more records can be committed in this
   * epoch.
   */
  readonly leaderEpoch: number;
  /** The leader epoch of the last record; −1 if the log is empty. */
  readonly lastEpoch: number;
  readonly endOffset: number;
  /** The most recent leader epochs in which records were written, in ascending order. */
  readonly epochs: readonly EpochEntry[];
  /** Whether records below the end offset were lost to corruption (ADR 0043). */
  readonly isDamaged: boolean;
  /** See `Log.hasAllAcknowledged`. */
  readonly isDurable: boolean;
}

/**
 * The encoded size of a `LogEnd` without its epochs: a UUID, three int32 values, an int64, and one byte each for
 * the log's condition and the number of epochs.
 */
const ENTRY_BYTES = 38;
/** The size of an epoch entry: an int32 and an int64. */
const EPOCH_BYTES = 12;
const MAX_EPOCHS = 8;
const Condition = { UNKNOWN: 0, DAMAGED: 1, DURABLE: 2 } as const;

export function leaderlessLogEnds({ topicsById }: MetadataImage, logs: Iterable<Log>): LogEnd[] {
  const ends: LogEnd[] = [];
  for (const log of logs) {
    const { topicId } = log;
    const registration = topicsById.get(topicId)?.partitions.get(log.topicPartition.partition);
    if (registration?.leader !== NO_LEADER || log.isOffline) continue;
    // An eligible sole replica is elected without a report.
    if (registration.replicas.length === 1 && registration.elr.length === 1) continue;
    const { partition, leaderEpoch } = registration;
    const endOffset = log.plausibleEndOffset(leaderEpoch);
    const lastEpoch = endOffset > log.logStartOffset ? log.epochForOffset(endOffset - 1) : undefined;
    const epochs = log.leaderEpochs.filter(({ startOffset }) => startOffset < endOffset).slice(-MAX_EPOCHS);
    const isDamaged = log.damagedFrom !== undefined;
    // After a graceful shutdown, the last leader is an eligible replica, unless it has started from an old copy.
    const mayBeOldCopy = log.wasCleanlyClosed && registration.isr.length === 0;
    const isDurable = log.hasAllAcknowledged && !mayBeOldCopy;
    ends.push({ topicId, partition, leaderEpoch, lastEpoch: lastEpoch ?? -1, endOffset, epochs, isDamaged, isDurable });
  }
  return ends;
}

export function encodeLogEnds(ends: readonly LogEnd[]): UnknownTaggedField[] {
  const entries = ends.map((end) => {
    const data = Buffer.alloc(ENTRY_BYTES + end.epochs.length * EPOCH_BYTES);
    copyString(data, end.topicId, 0, 'base64url');
    data.writeInt32BE(end.partition, 16);
    data.writeInt32BE(end.leaderEpoch, 20);
    data.writeInt32BE(end.lastEpoch, 24);
    data.writeBigInt64BE(BigInt(end.endOffset), 28);
    const undamaged = end.isDurable ? Condition.DURABLE : Condition.UNKNOWN;
    data.writeUInt8(end.isDamaged ? Condition.DAMAGED : undamaged, 36);
    let at = data.writeUInt8(end.epochs.length, 37);
    for (const { epoch, startOffset } of end.epochs) {
      at = data.writeBigInt64BE(BigInt(startOffset), data.writeInt32BE(epoch, at));
    }
    return data;
  });
  return [{ tag: TAGS.logEnds, data: Buffer.concat(entries) }];
}

/**
 * Decodes the log end offsets from a heartbeat's tagged fields. Returns undefined if the field is absent, as it is in a
 * heartbeat from an Apache Kafka broker.
 */
export function decodeLogEnds(fields: readonly UnknownTaggedField[] = []): LogEnd[] | undefined {
  let data = fields.find(({ tag }) => tag === TAGS.logEnds)?.data;
  if (data === undefined) return undefined;
  const ends: LogEnd[] = [];
  while (data.length > 0) {
    const size = ENTRY_BYTES + (data[37] ?? 0) * EPOCH_BYTES;
    if (data.length < size) {
      throw new KafkaError('INVALID_REQUEST', `tagged field ${TAGS.logEnds} is truncated in the middle of an entry`);
    }
    const epochs: EpochEntry[] = [];
    for (let at = ENTRY_BYTES; at < size; at += EPOCH_BYTES) {
      epochs.push({ epoch: data.readInt32BE(at), startOffset: Number(data.readBigInt64BE(at + 4)) });
    }
    ends.push({
      topicId: data.toString('base64url', 0, 16),
      partition: data.readInt32BE(16),
      leaderEpoch: data.readInt32BE(20),
      lastEpoch: data.readInt32BE(24),
      endOffset: Number(data.readBigInt64BE(28)),
      epochs,
      isDamaged: data[36] === Condition.DAMAGED,
      isDurable: data[36] === Condition.DURABLE,
    });
    data = data.subarray(size);
  }
  return ends;
}
