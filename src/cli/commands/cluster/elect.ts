import { partitionName } from '../../../../protocol/topic-partition.ts';
import { holdElections, planElections } from '../../../admin/elections.ts';
import { count } from '../../../common/text/wording.ts';
import { ExitCode } from '../../exit-code.ts';
import { isConfirmed } from '../confirm.ts';
import type { Session } from '../session.ts';
import type { ChoiceFlags } from './reassignments.ts';

const WARNING =
  'An unclean election loses the acknowledged messages that the new leader lacks, even if the old leader returns.\n' +
  'If the in-sync brokers can be restarted, restart them instead.\n';

export async function elect(
  session: Session,
  topics: readonly string[],
  flags: ChoiceFlags & { readonly unclean?: boolean; readonly yes?: boolean },
): Promise<number> {
  const { cluster, output, stderr } = session;
  const { partition, dryRun = false, unclean = false } = flags;
  const kind = unclean ? 'unclean' : 'preferred';
  const planned = await planElections(cluster, kind, { topics, partition });
  const possible = planned.filter(({ error }) => error === null);
  if (unclean && possible.length > 0) {
    stderr.write(WARNING);
    const action = `an unclean election for ${possible.map(partitionName).join(', ')}`;
    if (!dryRun && flags.yes !== true && !(await isConfirmed(session, action))) return ExitCode.FAILED;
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
