/** Implements `samsa cluster balance`. */

import { prepareBalance } from '../../../admin/balance.ts';
import { valueOnAnyBroker } from '../../../admin/excluded-brokers.ts';
import { prepareCancellation } from '../../../admin/manual-reassignments.ts';
import { AUTO_BALANCE } from '../../../common/config/balance-keys.ts';
import { bytesPerSecondOf, withoutUnit } from '../../../common/config/units.ts';
import { count } from '../../../common/text/wording.ts';
import { UsageError } from '../arguments.ts';
import { type ChangeFlags, runChange } from '../change-command.ts';
import type { Session } from '../session.ts';

export interface MoveFlags extends ChangeFlags {
  readonly throttle: string;
}

export async function balance(
  session: Session,
  flags: MoveFlags & { readonly stop?: boolean; readonly sample: string },
) {
  const { cluster, output } = session;
  const bytesPerSecond = rateOf(flags);
  if (flags.stop === true) return stop(session, flags);
  const sample = withoutUnit(flags.sample, 'ms');
  if (!/^\d{1,9}$/.test(sample)) throw new UsageError(`--sample must be a duration such as 30s, not '${flags.sample}'`);

  const request = { bytesPerSecond, sampleMs: Number(sample), signal: session.signal() };
  return runChange(session, flags, {
    prepare: (pins) => prepareBalance(cluster, request, pins),
    isHarmless: true,
    isLong: true,
    report: ({ moves, brokers, findings }) => output.json({ moves, brokers, findings: output.runnable(findings) }),
    done: ({ moves }) => (moves.length === 0 ? 'nothing to move' : 'done'),
  });
}

async function stop(session: Session, flags: ChangeFlags): Promise<void> {
  const { cluster, output } = session;
  await runChange(session, flags, {
    prepare: () => prepareCancellation(cluster, { topics: [] }),
    report: ({ moves, spared }) => output.json({ cancelled: moves.length, spared: spared.length }),
    done: ({ moves }) => `cancelled ${count(moves.length, 'move')}`,
  });
  if ((await valueOnAnyBroker(cluster, AUTO_BALANCE)) === 'true') {
    const advice = `To prevent this, set ${AUTO_BALANCE}=false.`;
    output.finding({ status: 'warning', text: 'automatic balancing will start new reassignments', advice });
  }
}

/** Parses the value of `--throttle` and returns the rate in bytes per second. */
export function rateOf({ throttle }: MoveFlags): number {
  const rate = bytesPerSecondOf(throttle);
  if (rate === undefined) throw new UsageError(`a throttle must be a size per second such as 50MB, not '${throttle}'`);
  return rate;
}
