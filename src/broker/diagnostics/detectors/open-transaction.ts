import type { Advice } from '../../../../protocol/samsa/advice.ts';
import { partitionName } from '../../../../protocol/topic-partition.ts';
import { suggest } from '../../../common/text/advice.ts';
import { count, shellCommand } from '../../../common/text/wording.ts';
import type { Evidence, FetchHistory, GroupPartition, PartitionView } from '../evidence.ts';
import { nameOf, type Sender, termsOf } from '../libraries.ts';
import { type Detection, type Detector, found, ownerReads, seconds } from './detector.ts';

/** A consumer that is waiting for the transaction to end. */
type Reader = { readonly groupId: string | null; readonly client: Sender };

interface BlockedPartition {
  readonly log: PartitionView;
  readonly reader: Reader | undefined;
  readonly openMs: number;
  /** Whether the producer has disconnected without ending the transaction. */
  readonly isAbandoned: boolean;
}

/**
 * An open transaction hides records from `read_committed` consumers. Some producers, such as Flink, keep transactions
 * open for minutes, so it is a warning only if the producer is gone and a consumer is waiting.
 */
export const openTransaction: Detector = (evidence) => {
  const inGroups = evidence.groups.flatMap(({ groupId, partitions }) =>
    partitions.flatMap((partition) => ofGroup(groupId, partition, evidence)),
  );
  const withoutGroups = evidence.troubled.flatMap((log) => withoutGroup(log, evidence));
  return [...inGroups, ...withoutGroups];
};

function ofGroup(groupId: string, partition: GroupPartition, evidence: Evidence): Detection[] {
  const { log, owner, committed } = partition;
  if (log === undefined || owner === undefined) return [];

  const isPastTransactionStart = (committed ?? 0) > log.lastStableOffset;
  if (isPastTransactionStart) return [];

  const isOwnerWaiting = ownerReads(partition).some((read) => isWaiting(read, log));
  return isOwnerWaiting ? ofPartition(log, evidence, { groupId, client: owner.client }) : [];
}

/** This covers consumers that assign partitions manually. Where a group has the same finding, that one is kept. */
function withoutGroup(log: PartitionView, evidence: Evidence): Detection[] {
  const client = log.reads.find((read) => isWaiting(read, log))?.client;
  const reader = client === undefined ? undefined : { groupId: null, client };
  return ofPartition(log, evidence, reader);
}

function isWaiting({ isReadCommitted, offset, closedMs }: FetchHistory, { lastStableOffset }: PartitionView): boolean {
  return isReadCommitted && closedMs === null && offset >= lastStableOffset;
}

function ofPartition(log: PartitionView, { nowMs, settleMs, isFinal }: Evidence, reader?: Reader): Detection[] {
  const { transaction } = log;
  if (transaction === null) return [];

  const openMs = nowMs - transaction.sinceMs;
  if (openMs < settleMs) return [];

  const isAbandoned = transaction.producer?.isConnected === false;
  const status = isAbandoned && (isFinal || reader !== undefined) ? 'warning' : 'note';
  return [describe({ log, reader, openMs, isAbandoned }, status)];
}

function describe(blocked: BlockedPartition, status: Detection['status']): Detection {
  const { log, reader } = blocked;
  const producer = log.transaction?.producer;

  return found(reader?.client ?? producer?.client, {
    code: 'open-transaction',
    status,
    groupId: reader?.groupId ?? null,
    transactionalId: producer?.transactionalId ?? null,
    topic: log.topic,
    partition: log.partition,
    offset: log.lastStableOffset,
    text: textFor(blocked),
    ...adviceFor(blocked),
  });
}

function textFor({ log, reader, openMs, isAbandoned }: BlockedPartition): string {
  const inGroup = reader?.groupId ? ` in group ${reader.groupId}` : '';
  const who = reader === undefined ? 'read_committed consumers' : `${nameOf(reader.client)}${inGroup}`;
  const records = count(log.highWatermark - log.lastStableOffset, 'record');
  const producer = log.transaction?.producer;
  const whose = producer
    ? ` of ${nameOf(producer.client)} with ${termsOf(producer.client).transactionalId} ${producer.transactionalId}`
    : '';

  const text =
    `${who} cannot read the ${records} from offset ${log.lastStableOffset} of ${partitionName(log)}, ` +
    `because a transaction${whose} has been open for ${seconds(openMs)}.`;
  return isAbandoned ? `${text} Its producer has disconnected.` : text;
}

function adviceFor({ log, isAbandoned }: BlockedPartition): Advice {
  if (log.transaction?.isHanging === true) {
    return {
      advice: 'Its coordinator has lost the transaction, so it will never time out.',
      commands: [suggest('Abort it', shellCommand`samsa cluster abort-hanging ${log.topic}`)],
    };
  }

  const producer = log.transaction?.producer;
  const { endTransaction, transactionalId, transactionTimeout } = termsOf(producer?.client ?? { family: 'other' });
  if (!isAbandoned) return { advice: `End the transaction with ${endTransaction}.` };

  const advice =
    `Call ${endTransaction} before the producer exits. The transaction is aborted after ${transactionTimeout}, ` +
    `or when a producer with the same ${transactionalId} starts.`;
  return { advice };
}
