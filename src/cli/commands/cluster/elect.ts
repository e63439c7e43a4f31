import { prepareElections } from '../../../admin/elections.ts';
import { ExitCode } from '../../exit-code.ts';
import { runChange } from '../change-command.ts';
import type { Session } from '../session.ts';
import type { ChoiceFlags } from './reassignments.ts';

export function elect(
  session: Session,
  topics: readonly string[],
  flags: ChoiceFlags & { readonly unclean?: boolean },
) {
  const { cluster, output, stderr } = session;
  const { partition, unclean = false } = flags;
  return runChange(session, flags, {
    prepare: () => prepareElections(cluster, unclean ? 'unclean' : 'preferred', { topics, partition }),
    confirms: unclean ? 'an unclean election' : undefined,
    report({ partitions }, isApplied) {
      output.json({ partitions, changed: flags.dryRun !== true });
      const errors = partitions.flatMap(({ error }) => error ?? []);
      if (isApplied) for (const error of errors) stderr.write(`samsa: ${error}\n`);
      return errors.length === 0 ? ExitCode.OK : ExitCode.FAILED;
    },
  });
}
