import { partitionName } from '../../../../protocol/topic-partition.ts';
import { holdElections, planElections } from '../../../admin/elections.ts';
import { planOfElections } from '../../../admin/plans/cluster-plans.ts';
import { count } from '../../../common/text/wording.ts';
import { ExitCode } from '../../exit-code.ts';
import { isPlanConfirmed, showConsequences } from '../confirm.ts';
import type { Session } from '../session.ts';
import type { ChoiceFlags } from './reassignments.ts';

export async function elect(
  session: Session,
  topics: readonly string[],
  flags: ChoiceFlags & { readonly unclean?: boolean; readonly yes?: boolean },
): Promise<number> {
  const { cluster, output, stderr } = session;
  const { partition, dryRun = false, unclean = false } = flags;
  const kind = unclean ? 'unclean' : 'preferred';
  let planned = await planElections(cluster, kind, { topics, partition });
  const possible = planned.filter(({ error }) => error === null);
  if (unclean && possible.length > 0) {
    // Elections that are impossible are reported at the end.
    const planner = async () => {
      planned = await planElections(cluster, kind, { topics, partition });
      return { ...planOfElections(kind, planned), warnings: [] };
    };
    if (dryRun || flags.yes === true) showConsequences(session, await planner());
    else if (!(await isPlanConfirmed(session, 'an unclean election', planner))) return ExitCode.FAILED;
  }
  const partitions = dryRun ? planned : await holdElections(cluster, kind, planned);
  const won = partitions.filter(({ error }) => error === null);
  output.json({ partitions, changed: !dryRun });
  const rows = won.map((each) => ({ partition: partitionName(each), from: each.from, to: each.to }));
  if (!output.isJson && rows.length > 0) output.table(rows, ['partition', 'from', 'to']);
  if (partitions.length === 0) output.line('no partition needs an election');
  else output.line(`${dryRun ? 'would elect' : 'elected'} ${count(won.length, 'leader')}`);
  for (const { error } of partitions) if (error !== null) stderr.write(`samsa: ${error}\n`);
  return won.length === partitions.length ? ExitCode.OK : ExitCode.FAILED;
}
