/** `samsa cluster accept-loss`: gives up the records that brokers report as lost, so that their partitions work again. */
import { NO_PARTITION } from '../../../../protocol/samsa/broker-reports.ts';
import { ACCEPT_LOSS } from '../../../../protocol/samsa/schema/accept-loss.ts';
import { partitionName } from '../../../../protocol/topic-partition.ts';
import { matchPartitions } from '../../../admin/topic-patterns.ts';
import { throwIfFailed } from '../../../client/errors.ts';
import { readReport } from '../../../client/samsa/reports.ts';
import { count } from '../../../common/text/wording.ts';
import { ExitCode } from '../../exit-code.ts';
import { isConfirmed } from '../confirm.ts';
import type { Session } from '../session.ts';
import type { ChoiceFlags } from './reassignments.ts';

const WARNING =
  'This cannot be undone. If a stopped broker, an unmounted disk or a backup has the records, use that instead.\n';

export async function acceptLoss(
  session: Session,
  topics: readonly string[],
  { partition, dryRun = false, yes = false }: ChoiceFlags,
): Promise<number> {
  const { cluster, output, stderr } = session;
  const chosen = new Set((await matchPartitions(cluster, { topics, partition })).map(partitionName));
  const losses = [];
  for (const { nodeId: broker } of (await cluster.metadata([])).brokers) {
    for (const loss of (await readReport(cluster, broker, 'losses')) ?? []) {
      if (topics.length === 0 || chosen.has(partitionName(loss))) losses.push({ broker, ...loss });
    }
  }

  const rows = losses.map((loss) => ({
    ...loss,
    partition: loss.topic === NO_PARTITION.topic ? null : partitionName(loss),
  }));
  if (!output.isJson && rows.length > 0) output.table(rows, ['broker', 'partition', 'effect']);

  const what = count(losses.length, 'loss', 'losses');
  if (losses.length > 0) stderr.write(WARNING);
  if (losses.length > 0 && !dryRun) {
    if (!yes && !(await isConfirmed(session, what))) return ExitCode.FAILED;
    for (const loss of losses) {
      const response = await (await cluster.broker(loss.broker)).send(ACCEPT_LOSS, loss);
      throwIfFailed(response, `${partitionName(loss)} on broker ${loss.broker}`);
    }
  }

  output.json({ losses, changed: !dryRun });
  output.line(losses.length === 0 ? 'there is no loss to accept' : `${dryRun ? 'would accept' : 'accepted'} ${what}`);
  return ExitCode.OK;
}
