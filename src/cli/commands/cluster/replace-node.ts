/** `samsa cluster replace`. */

import { count } from '../../../admin/health/finding.ts';
import * as replacement from '../../../admin/nodes/replacement.ts';
import type { Session } from '../session.ts';
import { type MoveFlags, rateOf, runInterruptible, showEvent } from './balance.ts';

export function replaceNode(session: Session, id: number, flags: MoveFlags): Promise<number> {
  const { cluster, output } = session;
  const bytesPerSecond = rateOf(flags);
  return runInterruptible(session, async (signal) => {
    if (flags.dryRun === true) return showReplacement(session, id);
    await replacement.replaceNode(cluster, id, { bytesPerSecond, signal, onEvent: showEvent(session) });
    output.json({ node: id, state: 'replaced' });
  });
}

async function showReplacement({ cluster, output }: Session, id: number): Promise<void> {
  const plan = await replacement.planReplacement(cluster, id);
  const { isRunning, needsVote, replicas, bytes, findings } = plan;
  output.json(plan);
  for (const finding of findings) output.finding(finding);
  if (!isRunning) output.line(`node ${id} would have to be started with an empty disk`);
  if (needsVote) output.line(`it would rejoin the quorum with its new directory ID`);
  output.line(`it would copy ${count(replicas, 'replica')} with ${count(bytes, 'byte')}`);
}
