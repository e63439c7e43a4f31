import { partitionName } from '../../../../protocol/topic-partition.ts';
import { count } from '../../../common/collections/wording.ts';
import type { Evidence, PartitionView, Read } from '../evidence.ts';
import { nameOf, type Sender, termsOf } from '../libraries.ts';
import { type Detector, type Found, found, ownerReads, seconds } from './detector.ts';

/**
 * An open transaction hides records from `read_committed` consumers. Some producers, such as Flink, keep transactions
 * open for minutes, so it is a warning only if the producer is gone and a consumer is waiting.
 */
export const openTransaction: Detector = (evidence) => [
  ...evidence.groups.flatMap(({ groupId, partitions }) =>
    partitions.flatMap((partition) => {
      const { log, owner, committed } = partition;
      if (log === undefined || owner === undefined || (committed ?? 0) > log.lastStableOffset) return [];
      return ownerReads(partition).some((read) => isWaiting(read, log))
        ? ofPartition(log, evidence, { groupId, client: owner.client })
        : [];
    }),
  ),
  // This covers consumers that assign partitions manually. Where a group has the same finding, that one is kept.
  ...evidence.troubled.flatMap((log) => {
    const client = log.reads.find((read) => isWaiting(read, log))?.client;
    return ofPartition(log, evidence, client && { groupId: null, client });
  }),
];

function isWaiting({ isReadCommitted, offset, closedMs }: Read, { lastStableOffset }: PartitionView): boolean {
  return isReadCommitted && closedMs === null && offset >= lastStableOffset;
}

type Reader = { readonly groupId: string | null; readonly client: Sender };

function ofPartition(log: PartitionView, { nowMs, settleMs, isFinal }: Evidence, reader?: Reader): Found[] {
  const { topic, partition, transaction, lastStableOffset: offset } = log;
  if (transaction === null || nowMs - transaction.sinceMs < settleMs) return [];
  const { producer, sinceMs } = transaction;
  const isAbandoned = producer?.isConnected === false;
  const status = isAbandoned && (isFinal || reader !== undefined) ? 'warning' : 'note';
  const owners = { groupId: reader?.groupId ?? null, transactionalId: producer?.transactionalId ?? null };
  const fields = { ...owners, topic, partition, offset, ...wording(log, nowMs - sinceMs, isAbandoned, reader) };
  return [found(reader?.client ?? producer?.client, { code: 'open-transaction', status, ...fields })];
}

function wording(log: PartitionView, openMs: number, isAbandoned: boolean, reader: Reader | undefined) {
  const { transaction, lastStableOffset: offset, highWatermark } = log;
  const producer = transaction?.producer;
  const inGroup = reader?.groupId ? ` in group ${reader.groupId}` : '';
  const who = reader === undefined ? 'read_committed consumers' : `${nameOf(reader.client)}${inGroup}`;
  const { endTransaction, transactionalId, transactionTimeout } = termsOf(producer?.client ?? { family: 'other' });
  const whose = producer ? ` of ${nameOf(producer.client)} with ${transactionalId} ${producer.transactionalId}` : '';
  const text = `${who} cannot read the ${count(highWatermark - offset, 'record')} from offset ${offset} of ${partitionName(log)}, because a transaction${whose} has been open for ${seconds(openMs)}.`;
  if (!isAbandoned) return { text, advice: `End the transaction with ${endTransaction}.` };
  const advice = `Call ${endTransaction} before the producer exits. The transaction is aborted after ${transactionTimeout}, or when a producer with the same ${transactionalId} starts.`;
  return { text: `${text} Its producer has disconnected.`, advice };
}
