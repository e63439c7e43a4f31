/** `samsa cluster abort-hanging`: aborts the open transactions that no coordinator knows. */
import { KafkaError } from '../../../../protocol/errors.ts';
import { partitionName } from '../../../../protocol/topic-partition.ts';
import { abortHangingTransaction, checkTransactions, uncheckableTopics } from '../../../admin/hanging-transactions.ts';
import { matchPartitions } from '../../../admin/topic-patterns.ts';
import type { CheckedTransaction } from '../../../client/transactions/open-transactions.ts';
import { count, someOf } from '../../../common/text/wording.ts';
import { ExitCode } from '../../exit-code.ts';
import { isConfirmed } from '../confirm.ts';
import type { Session } from '../session.ts';
import type { ChoiceFlags } from './reassignments.ts';

const WARNING =
  'This cannot be undone. read_committed consumers will skip the records, even if the producer had committed them.\n';

const NOTHING_CHECKED =
  'nothing was checked, because there is no topic that this user may read. With ACLs, it needs Read on the topics';

export async function abortHanging(
  session: Session,
  topics: readonly string[],
  { partition, dryRun = false, yes = false }: ChoiceFlags,
): Promise<number> {
  const { cluster, output, stderr } = session;
  const matched = await matchPartitions(cluster, { topics, partition });
  // A topic that the user has named is never skipped: the check fails if the user may not read it.
  const unchecked = topics.length === 0 ? await uncheckableTopics(cluster) : new Set<string>();
  if (unchecked.size > 0) {
    stderr.write(`samsa: skipping the topics that this user may not read: ${someOf(unchecked)}\n`);
  }

  const partitions = matched.filter(({ topic }) => !unchecked.has(topic));
  if (partitions.length === 0) throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', NOTHING_CHECKED);

  const open = await checkTransactions(cluster, partitions);
  const hanging = open.filter(({ transactionalId }) => transactionalId === null);
  const known = open.filter(({ transactionalId }) => transactionalId !== null);
  for (const each of known) stderr.write(`samsa: ${refusal(each)}\n`);

  const rows = hanging.map((each) => ({
    partition: partitionName(each),
    offset: each.startOffset,
    producer: each.producerId,
    epoch: each.producerEpoch,
  }));
  if (!output.isJson && rows.length > 0) output.table(rows, ['partition', 'offset', 'producer', 'epoch']);

  const what = count(hanging.length, 'hanging transaction');
  if (hanging.length > 0) stderr.write(WARNING);
  if (hanging.length > 0 && !dryRun) {
    if (!yes && !(await isConfirmed(session, `aborting ${what}`))) return ExitCode.FAILED;
    for (const each of hanging) await abortHangingTransaction(cluster, each);
  }

  output.json({ hanging, known, unchecked: [...unchecked], changed: !dryRun && hanging.length > 0 });
  if (hanging.length > 0) {
    output.line(`${dryRun ? 'would abort' : 'aborted'} ${what}`);
    return ExitCode.OK;
  }

  output.line(`found no hanging transaction in ${count(partitions.length, 'partition')}`);
  return known.length > 0 && !dryRun ? ExitCode.FAILED : ExitCode.OK;
}

function refusal(transaction: CheckedTransaction): string {
  const { startOffset, transactionalId } = transaction;
  return (
    `not aborting the transaction at offset ${startOffset} of ${partitionName(transaction)}, because its coordinator ` +
    `knows it as ${transactionalId}. It ends when its producer commits, aborts or restarts, or when it times out`
  );
}
