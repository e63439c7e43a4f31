import { partitionName } from '../../../../protocol/topic-partition.ts';
import type { GroupPartition, GroupView, Membership } from '../evidence.ts';
import { nameOf } from '../libraries.ts';
import { type Detector, type Found, found, withMemberReads } from './detector.ts';

/** kafkajs has left its group at the first batch that needs a codec plugin, without processing or retrying it. */
export const missingCodec: Detector = ({ groups, isFinal }) =>
  groups.flatMap((group) => {
    const received = withMemberReads(group).flatMap(([partition, reads]) =>
      reads.flatMap(({ compressed, ...read }) => (compressed === null ? [] : [{ partition, read, ...compressed }])),
    );
    const hasDecoded = received.some(
      ({ partition, read, offset }) =>
        read.rewind !== null || Math.max(read.furthestOffset, partition.committed ?? 0) > offset,
    );
    const [first] = received;
    const member = first?.partition.start?.member;
    if (first === undefined || hasDecoded || member?.client.family !== 'kafkajs' || member.end !== 'left') return [];
    const about = { groupId: group.groupId, topic: first.partition.topic };
    const status = isFinal ? 'warning' : 'note';
    return found(member.client, { code: 'missing-codec', status, ...about, ...wording(group, member, first) });
  });

type Batch = { readonly partition: GroupPartition; readonly offset: number; readonly codec: string };

function wording(group: GroupView, member: Membership, first: Batch): Pick<Found, 'text' | 'advice'> {
  const text = `${nameOf(member.client)} has left group ${group.groupId} on receiving offset ${first.offset} of ${partitionName(first.partition)}, which is compressed with ${first.codec}. kafkajs supports only gzip by itself, and otherwise crashes with KafkaJSNotImplemented.`;
  const advice = `Unless it has one already, register a ${first.codec} codec in CompressionCodecs, and restart the consumer.`;
  return { text, advice };
}
