import { partitionName } from '../../../../protocol/topic-partition.ts';
import type { FetchHistory, GroupPartition, GroupView } from '../evidence.ts';
import { nameOf, type Sender } from '../libraries.ts';
import { type Detection, type Detector, found, withMemberReads } from './detector.ts';

/** kafkajs has left its group at the first batch that needs a codec plugin, without processing or retrying it. */
export const missingCodec: Detector = ({ groups, isFinal }) =>
  groups.flatMap((group) => {
    const batches = compressedBatches(group);
    const [first] = batches;
    if (first === undefined || batches.some(wasDecoded)) return [];

    const member = first.partition.start?.member;
    if (member?.client.family !== 'kafkajs' || member.end !== 'left') return [];

    return describe(group.groupId, member.client, first, isFinal ? 'warning' : 'note');
  });

/** The first batch that needs a codec plugin, of those that one connection has received from a partition. */
interface Batch {
  readonly partition: GroupPartition;
  readonly read: FetchHistory;
  readonly offset: number;
  readonly codec: string;
}

function compressedBatches(group: GroupView): Batch[] {
  return withMemberReads(group).flatMap(([partition, reads]) =>
    reads.flatMap((read) => (read.compressed === null ? [] : [{ partition, read, ...read.compressed }])),
  );
}

function wasDecoded({ partition, read, offset }: Batch): boolean {
  const hasRetried = read.rewind !== null;
  const isPastBatch = Math.max(read.furthestOffset, partition.committed ?? 0) > offset;
  return hasRetried || isPastBatch;
}

function describe(
  groupId: string,
  client: Sender,
  { partition, offset, codec }: Batch,
  status: Detection['status'],
): Detection {
  const text =
    `${nameOf(client)} has left group ${groupId} on receiving offset ${offset} of ${partitionName(partition)}, ` +
    `which is compressed with ${codec}. ` +
    'kafkajs supports only gzip by itself, and otherwise crashes with KafkaJSNotImplemented.';
  const register = `register a ${codec} codec in CompressionCodecs`;
  const advice = `Unless it has one already, ${register}, and restart the consumer.`;
  return found(client, { code: 'missing-codec', status, groupId, topic: partition.topic, text, advice });
}
