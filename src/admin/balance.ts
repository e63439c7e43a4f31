/** `samsa cluster balance` without its output, and what it shares with the removal and the replacement of nodes. */

import { partitionName, type TopicPartition } from '../../protocol/topic-partition.ts';
import type { Cluster } from '../client/cluster.ts';
import type { Layout, Move } from './balancer/layout.ts';
import { planBalance } from './balancer/plan.ts';
import { bytesOf } from './balancer/shares.ts';
import { count, type Finding } from './health/finding.ts';
import { planned, sampleLayout } from './layout.ts';
import { awaitReassignments, DroppedReassignmentsError, executeReassignments, type Transfer } from './reassignments.ts';

/** Plans in a row that may lose moves, before the work fails. */
const MAX_PLANS = 3;

export interface Preview {
  readonly layout: Layout;
  readonly moves: readonly Move[];
  /** Warnings about the plan. */
  readonly findings: readonly Finding[];
}

/** What long work tells while it runs. */
export type RunEvent =
  | { readonly type: 'step'; readonly text: string }
  | { readonly type: 'finding'; readonly finding: Finding }
  | ({ readonly type: 'plan' } & Preview)
  | {
      readonly type: 'progress';
      readonly done: number;
      readonly moves: number;
      /** Includes what the moves in progress have copied. */
      readonly copiedBytes: number;
      readonly bytes: number;
    };

export interface RunOptions {
  /** The throttle: what each broker sends at most for moves, and what it receives at most. */
  readonly bytesPerSecond: number;
  /** Cancels the moves in progress. The work then rejects with the signal's reason, and can be continued by another call. */
  readonly signal: AbortSignal;
  readonly onEvent: (event: RunEvent) => void;
}

/** @param sampleMs how long to measure the traffic. With 0 it does not count */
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
    const text = `left out, because they are moving or not in sync: ${count(waiting.length, 'partition')}`;
    warn(text, '`samsa cluster` says what is wrong.');
  }
  for (const { id, state, isClosed, roomBytes } of layout.brokers) {
    if (state !== 'up') continue;
    if (isClosed === true) {
      warn(
        `broker ${id} and its partitions are left out`,
        'Its log directories are cordoned, or it is in samsa.balance.excluded.brokers.',
      );
    } else if (roomBytes === 0)
      warn(
        `broker ${id} gets no replicas, because its disk has too little room`,
        'Enlarge the disk, or delete records.',
      );
  }
  const copied = new Set(moves.filter(({ bytes }) => bytes > 0).map(partitionName));
  const busy = layout.partitions.find(
    (each) => copied.has(partitionName(each)) && each.traffic * each.replicas.length > bytesPerSecond,
  );
  if (busy !== undefined) {
    warn(
      `${partitionName(busy)} grows by ${count(busy.traffic, 'byte')} a second, so its move may never end`,
      'Raise the throttle.',
    );
  }
  return { layout, moves, findings };
}

/** Resolves when the cluster is even. Rejects as `executeReassignments` does. */
export function balanceCluster(cluster: Cluster, options: RunOptions & { readonly sampleMs: number }): Promise<void> {
  return planAndMove(cluster, () => previewBalance(cluster, options), options);
}

/** Waits for earlier moves, plans, and carries the plan out. It plans again if moves were dropped. */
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

/** Waits until none of the chosen partitions moves. Returns whether one did. */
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

/** `executeReassignments` with events for its progress. */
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
  return executeReassignments(cluster, moves, { bytesPerSecond, signal, mayResize, onProgress, onCopying });
}
