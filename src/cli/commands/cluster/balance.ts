/** Implements `samsa cluster balance`, and prints reassignment plans and progress. */

import { partitionName } from '../../../../protocol/topic-partition.ts';
import { balanceCluster, type Preview, previewBalance, type RunEvent } from '../../../admin/balance.ts';
import { REASONS } from '../../../admin/balancer/layout.ts';
import { bytesOf, sharesOf } from '../../../admin/balancer/shares.ts';
import { valueOnAnyBroker } from '../../../admin/excluded-brokers.ts';
import { cancelAllReassignments } from '../../../admin/reassignments.ts';
import { AUTO_BALANCE } from '../../../common/config/balance-keys.ts';
import { bytesPerSecondOf, withoutUnit } from '../../../common/config/units.ts';
import { count } from '../../../common/text/wording.ts';
import { ExitCode } from '../../exit-code.ts';
import { UsageError } from '../arguments.ts';
import type { Session } from '../session.ts';

export interface MoveFlags {
  readonly dryRun?: boolean;
  readonly throttle: string;
}

export async function balance(
  session: Session,
  flags: MoveFlags & { readonly stop?: boolean; readonly sample: string },
): Promise<number> {
  const { cluster, output } = session;
  const bytesPerSecond = rateOf(flags);
  if (flags.stop === true) {
    if (flags.dryRun === true) throw new UsageError('--stop does not support --dry-run');
    return stop(session);
  }
  const sample = withoutUnit(flags.sample, 'ms');
  if (!/^\d{1,9}$/.test(sample)) throw new UsageError(`--sample must be a duration such as 30s, not '${flags.sample}'`);
  return runInterruptible(session, async (signal) => {
    const options = { bytesPerSecond, signal, sampleMs: Number(sample) };
    const plans: Preview[] = [];
    const onEvent = (event: RunEvent): void => {
      if (event.type === 'plan') plans.push(event);
      showEvent(session)(event);
    };
    if (flags.dryRun === true) onEvent({ type: 'plan', ...(await previewBalance(cluster, options)) });
    else await balanceCluster(cluster, { ...options, onEvent });
    const { layout, moves, findings } = plans.at(-1)!;
    output.json({ moves, brokers: sharesOf(layout, moves), findings: output.runnable(findings) });
  });
}

async function stop({ cluster, output }: Session): Promise<number> {
  const { cancelled, spared } = await cancelAllReassignments(cluster, (text) => output.line(text));
  output.json({ cancelled, spared });
  output.line(`cancelled ${count(cancelled, 'move')}`);
  if (spared > 0) {
    const advice = 'Cancelling would remove a new replica that is already in sync.';
    output.finding({ status: 'warning', text: `not cancelled: ${count(spared, 'move')}`, advice });
  }
  if ((await valueOnAnyBroker(cluster, AUTO_BALANCE)) === 'true') {
    const advice = `To prevent this, set ${AUTO_BALANCE}=false.`;
    output.finding({ status: 'warning', text: 'automatic balancing will start new reassignments', advice });
  }
  return ExitCode.OK;
}

/** Parses the value of `--throttle` and returns the rate in bytes per second. */
export function rateOf({ throttle }: MoveFlags): number {
  const rate = bytesPerSecondOf(throttle);
  if (rate === undefined) throw new UsageError(`a throttle must be a size per second such as 50MB, not '${throttle}'`);
  return rate;
}

/**
 * Runs `work`, which the user can interrupt with a signal such as SIGINT. If that happens, the exit code is non-zero,
 * so that scripts do not treat the work as complete.
 */
export async function runInterruptible(
  session: Session,
  work: (signal: AbortSignal) => Promise<void>,
): Promise<number> {
  const signal = session.signal();
  try {
    await work(signal);
    return ExitCode.OK;
  } catch (failure) {
    if (!signal.aborted || failure !== signal.reason) throw failure;
    session.stderr.write('samsa: stopped. Completed reassignments are kept. Run the command again to resume.\n');
    return ExitCode.FAILED;
  }
}

/** Returns a listener that prints the progress events of a long-running operation. */
export function showEvent(session: Session): (event: RunEvent) => void {
  const { output } = session;
  return (event) => {
    if (event.type === 'step') output.line(event.text);
    else if (event.type === 'finding') output.finding(event.finding);
    else if (event.type === 'plan') showPlan(session, event);
    else output.line(`moved ${event.done} of ${event.moves}, ${event.copiedBytes} of ${count(event.bytes, 'byte')}`);
  };
}

export function showPlan({ output }: Session, { layout, moves, findings }: Preview): void {
  if (output.isJson) return;
  if (moves.length > 0) {
    const rows = moves.map((move) => ({
      partition: partitionName(move),
      from: move.from.join(),
      to: move.to.join(),
      bytes: move.bytes,
      why: REASONS[move.reason],
    }));
    output.table(rows, ['partition', 'from', 'to', 'bytes', 'why']);
    output.line();
    const shares = sharesOf(layout, moves).map(({ before, after, ...broker }) => ({
      ...broker,
      replicas: `${before.replicas} → ${after.replicas}`,
      leads: `${before.leads} → ${after.leads}`,
      bytes: `${before.bytes} → ${after.bytes}`,
      'bytes/s': `${before.traffic} → ${after.traffic}`,
    }));
    const traffic = layout.partitions.some((each) => each.traffic > 0) ? ['bytes/s'] : [];
    output.table(shares, ['broker', 'rack', 'state', 'replicas', 'leads', 'bytes', ...traffic]);
  }
  for (const finding of findings) output.finding(finding);
  output.line(
    moves.length === 0 ? 'nothing to move' : `${count(moves.length, 'move')}, ${count(bytesOf(moves), 'byte')} to copy`,
  );
}
