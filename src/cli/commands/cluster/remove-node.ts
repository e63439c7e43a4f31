/** Implements `samsa cluster remove` and `samsa cluster replace`. */

import { prepareNodeRemoval } from '../../../admin/nodes/removal.ts';
import { prepareReplacement } from '../../../admin/nodes/replacement.ts';
import { runChange } from '../change-command.ts';
import type { Session } from '../session.ts';
import { type MoveFlags, rateOf } from './balance.ts';

export function removeNode(session: Session, id: number, flags: MoveFlags & { readonly wait: boolean }) {
  const { cluster, output } = session;
  return runChange(session, flags, {
    prepare: (pins) => prepareNodeRemoval(cluster, id, { bytesPerSecond: rateOf(flags), wait: flags.wait }, pins),
    isLong: true,
    report(outcome) {
      if (outcome === 'empty') output.line('Then run this command again to remove it from the cluster.');
      if (typeof outcome === 'string') return output.json({ node: id, state: outcome });
      const { moves, brokers, isVoter, isBroker } = outcome;
      output.json({ moves, brokers, isVoter, isBroker });
    },
    done: null,
  });
}

export function replaceNode(session: Session, id: number, flags: MoveFlags): Promise<number> {
  const { cluster, output } = session;
  return runChange(session, flags, {
    prepare: () => prepareReplacement(cluster, id, { bytesPerSecond: rateOf(flags) }),
    isLong: true,
    done: null,
    report(outcome) {
      if (outcome === undefined) return output.json({ node: id, state: 'replaced' });
      const { steps: _, findings, ...details } = outcome;
      output.json({ ...details, findings: output.runnable(findings) });
    },
  });
}
