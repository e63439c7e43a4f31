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
        ? describe(log, evidence, { groupId, client: owner.client })
        : [];
    }),
  ),
  // This covers consumers that assign partitions manually. Where a group has the same finding, that one is kept.
  ...evidence.troubled.flatMap((log) => {
    const client = log.reads.find((read) => isWaiting(read, log))?.client;
    return describe(log, evidence, client && { groupId: null, client });
  }),
];

function isWaiting({ isReadCommitted, offset, closedMs }: Read, { lastStableOffset }: PartitionView): boolean {
  return isReadCommitted && closedMs === null && offset >= lastStableOffset;
}

function describe(
  log: PartitionView,
  { nowMs, settleMs, isFinal }: Evidence,
  reader?: { readonly groupId: string | null; readonly client: Sender },
): Found[] {
  const { topic, partition, transaction, lastStableOffset: offset, highWatermark } = log;
  if (transaction === null || nowMs - transaction.sinceMs < settleMs) return [];
  const { producer } = transaction;
  const inGroup = reader?.groupId ? ` in group ${reader.groupId}` : '';
  const who = reader === undefined ? 'read_committed consumers' : `${nameOf(reader.client)}${inGroup}`;
  const { endTransaction, transactionalId, transactionTimeout } = termsOf(producer?.client ?? { family: 'other' });
  const whose =
    producer === null
      ? 'a transaction'
      : `a transaction of ${nameOf(producer.client)} with ${transactionalId} ${producer.transactionalId}`;
  const isAbandoned = producer?.isConnected === false;
  return [
    found(reader?.client ?? producer?.client, {
      code: 'open-transaction',
      status: isAbandoned && (isFinal || reader !== undefined) ? 'warning' : 'note',
      groupId: reader?.groupId ?? null,
      transactionalId: producer?.transactionalId ?? null,
      topic,
      partition,
      offset,
      text: `${who} cannot read the ${count(highWatermark - offset, 'record')} from offset ${offset} of ${partitionName(log)}, because ${whose} has been open for ${seconds(nowMs - transaction.sinceMs)}.${isAbandoned ? ' Its producer has disconnected.' : ''}`,
      advice: isAbandoned
        ? `Call ${endTransaction} before the producer exits. The transaction is aborted after ${transactionTimeout}, or when a producer with the same ${transactionalId} starts.`
        : `End the transaction with ${endTransaction}.`,
    }),
  ];
}
