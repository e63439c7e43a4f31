/** Implements `samsa cluster remove` and `samsa cluster replace`. */

import type { RunEvent } from '../../../admin/balance.ts';
import { sharesOf } from '../../../admin/balancer/shares.ts';
import * as removal from '../../../admin/nodes/removal.ts';
import * as replacement from '../../../admin/nodes/replacement.ts';
import { count } from '../../../common/text/wording.ts';
import type { Session } from '../session.ts';
import { type MoveFlags, rateOf, runInterruptible, showEvent, showPlan } from './balance.ts';

export function removeNode(
  session: Session,
  id: number,
  flags: MoveFlags & { readonly wait: boolean },
): Promise<number> {
  const { cluster, output } = session;
  const bytesPerSecond = rateOf(flags);
  return runInterruptible(session, async (signal) => {
    if (flags.dryRun === true) return showRemoval(session, id);
    const onEvent = (event: RunEvent): void => {
      if (event.type !== 'plan' || event.moves.length > 0) showEvent(session)(event);
    };
    const state = await removal.removeNode(cluster, id, { bytesPerSecond, signal, onEvent, wait: flags.wait });
    output.json({ node: id, state });
    if (state === 'empty') output.line('Then run this command again to remove it from the cluster.');
  });
}

async function showRemoval(session: Session, id: number): Promise<void> {
  const { cluster, output } = session;
  const { isVoter, isBroker, ...plan } = await removal.planNodeRemoval(cluster, id);
  output.json({ moves: plan.moves, brokers: sharesOf(plan.layout, plan.moves), isVoter, isBroker });
  showPlan(session, plan);
  if (isVoter) output.line(`node ${id} would leave the quorum`);
  if (isVoter || isBroker) output.line(`node ${id} would be unregistered after it shuts down`);
}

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
  output.json({ ...plan, findings: output.runnable(findings) });
  for (const finding of findings) output.finding(finding);
  if (!isRunning) output.line(`node ${id} would have to be started with an empty disk`);
  if (needsVote) output.line(`it would rejoin the quorum with its new directory ID`);
  output.line(`it would copy ${count(replicas, 'replica')}, ${count(bytes, 'byte')} in total`);
}
