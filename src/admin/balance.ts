/** The logic behind `samsa cluster balance`, and the helpers it shares with node removal and replacement. */

import type { Finding } from '../../protocol/samsa/broker-reports.ts';
import { partitionName, type TopicPartition } from '../../protocol/topic-partition.ts';
import type { Cluster } from '../client/cluster.ts';
import { suggest } from '../common/text/advice.ts';
import { count } from '../common/text/wording.ts';
import type { Layout, Move } from './balancer/layout.ts';
import { planBalance } from './balancer/plan.ts';
import { bytesOf } from './balancer/shares.ts';
import { planned, sampleLayout } from './layout.ts';
import { awaitReassignments, DroppedReassignmentsError, executeReassignments, type Transfer } from './reassignments.ts';

/**
 * The maximum number of planning rounds. The operation fails if this many plans in a row each contained a move that was
 * skipped or cancelled.
 */
const MAX_PLANS = 3;

export interface Preview {
  readonly layout: Layout;
  readonly moves: readonly Move[];
  readonly findings: readonly Finding[];
}

/** Progress events of a long-running operation. */
export type RunEvent =
  | { readonly type: 'step'; readonly text: string }
  | { readonly type: 'finding'; readonly finding: Finding }
  | ({ readonly type: 'plan' } & Preview)
  | {
      readonly type: 'progress';
      readonly done: number;
      readonly moves: number;
      /** Total bytes copied, including those of reassignments still in progress. */
      readonly copiedBytes: number;
      readonly bytes: number;
    };

export interface RunOptions {
  /** The replication throttle: each broker's maximum send rate and maximum receive rate for reassignments. */
  readonly bytesPerSecond: number;
  /**
   * Aborting this signal cancels the ongoing reassignments. The operation then rejects with the signal's reason, and
   * can be resumed by calling it again.
   */
  readonly signal: AbortSignal;
  readonly onEvent: (event: RunEvent) => void;
}

/**
 * @param sampleMs how long to measure the partitions' write rates. If it is 0, the plan does not take traffic into
 * account.
 */
export async function previewBalance(
  cluster: Cluster,
  { sampleMs, bytesPerSecond, signal }: Omit<RunOptions, 'onEvent'> & { readonly sampleMs: number },
): Promise<Preview> {
  const layout = await sampleLayout(cluster, sampleMs, signal);
  const { moves } = await planned(cluster, planBalance(layout));

  const findings: Finding[] = [];
  const warn = (text: string, advice: string): void => void findings.push({ status: 'warning', text, advice });
  const waiting = layout.partitions.filter(
    ({ replicas, isr, leader, isMoving }) => isMoving || leader < 0 || replicas.some((id) => !isr.includes(id)),
  );
  if (waiting.length > 0) {
    const text = `skipped ${count(waiting.length, 'partition')} with a reassignment in progress or replicas out of sync`;
    const advice = 'Balance again once they have caught up.';
    findings.push({ status: 'warning', text, advice, commands: [suggest('See the details', 'samsa cluster')] });
  }

  for (const { id, state, isClosed, availableBytes } of layout.brokers) {
    if (state !== 'up') continue;
    if (isClosed === true) {
      warn(
        `broker ${id} and its partitions are skipped`,
        'Its log directories are cordoned, or it is in samsa.balance.excluded.brokers.',
      );
    } else if (availableBytes === 0) {
      warn(`broker ${id} receives no replicas because it is low on disk space`, 'Enlarge the disk, or delete records.');
    }
  }

  const copied = new Set(moves.filter(({ bytes }) => bytes > 0).map(partitionName));
  const busy = layout.partitions.find(
    (each) => copied.has(partitionName(each)) && each.traffic * each.replicas.length > bytesPerSecond,
  );
  if (busy !== undefined) {
    warn(
      `${partitionName(busy)} grows by ${count(busy.traffic, 'byte')} per second, so its reassignment may never complete`,
      'Raise the throttle.',
    );
  }

  return { layout, moves, findings };
}

/**
 * Resolves when the cluster is balanced. Rejects with the errors of `executeReassignments`.
 * @param options with `confirmed`, runs these reassignments and no others
 */
export async function balanceCluster(
  cluster: Cluster,
  options: RunOptions & { readonly sampleMs: number; readonly confirmed?: Preview | undefined },
): Promise<void> {
  if (options.confirmed === undefined) return planAndMove(cluster, () => previewBalance(cluster, options), options);
  await awaitEarlierReassignments(cluster, options);
  await runReassignments(cluster, options.confirmed.moves, options);
}

/**
 * Waits for earlier reassignments, then computes a plan and executes it. Replans if any move was skipped or cancelled.
 */
export async function planAndMove(cluster: Cluster, plan: () => Promise<Preview>, options: RunOptions): Promise<void> {
  const { onEvent } = options;
  for (let plans = 1; ; plans++) {
    await awaitEarlierReassignments(cluster, options);
    const preview = await plan();
    onEvent({ type: 'plan', ...preview });
    try {
      return await runReassignments(cluster, preview.moves, options);
    } catch (failure) {
      if (!(failure instanceof DroppedReassignmentsError) || plans === MAX_PLANS) throw failure;
      onEvent({ type: 'finding', finding: { status: 'warning', text: `${failure.message}; planning again` } });
    }
  }
}

/** Waits until none of the selected partitions is being reassigned. Returns whether it had to wait. */
export async function awaitEarlierReassignments(
  cluster: Cluster,
  { signal, onEvent }: RunOptions,
  isChosen?: (each: TopicPartition) => boolean,
): Promise<boolean> {
  let hasWaited = false;
  const onWait = (left: number): void => {
    hasWaited = true;
    onEvent({
      type: 'step',
      text: `waiting for ${count(left, 'earlier move')}; \`samsa cluster moves cancel\` cancels them`,
    });
  };
  await awaitReassignments(cluster, signal, onWait, isChosen);
  return hasWaited;
}

/** Runs `executeReassignments` and emits progress events. */
export function runReassignments(
  cluster: Cluster,
  moves: readonly Transfer[],
  { bytesPerSecond, signal, onEvent, mayResize = false }: RunOptions & { readonly mayResize?: boolean },
): Promise<void> {
  let done: readonly Transfer[] = [];
  const onCopying = (copied: number): void =>
    onEvent({
      type: 'progress',
      done: done.length,
      moves: moves.length,
      copiedBytes: bytesOf(done) + copied,
      bytes: bytesOf(moves),
    });
  const onProgress = (all: typeof done): void => {
    done = all;
    onCopying(0);
  };
  if (moves.length > 0) onCopying(0);
  const onStep = asSteps(onEvent);
  const listeners = { onProgress, onCopying, onRemoved: onStep, onOtherRate: onStep };
  return executeReassignments(cluster, moves, { bytesPerSecond, signal, mayResize, ...listeners });
}

/** Returns a function that emits each line as a step of the operation. */
export function asSteps(onEvent: RunOptions['onEvent']): (text: string) => void {
  return (text) => onEvent({ type: 'step', text });
}
