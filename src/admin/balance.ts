/** The logic behind `samsa cluster balance`, and the helpers it shares with node removal and replacement. */

import type { Finding } from '../../protocol/samsa/broker-reports.ts';
import { partitionName } from '../../protocol/topic-partition.ts';
import type { Cluster } from '../client/cluster.ts';
import { suggest } from '../common/text/advice.ts';
import { count } from '../common/text/wording.ts';
import type { Layout, Move } from './balancer/layout.ts';
import { planBalance } from './balancer/plan.ts';
import { sharesOf } from './balancer/shares.ts';
import { newPlan, type Pins, type Run } from './changes/change.ts';
import { layoutSteps, pinnedMoves, pinsOfMoves, targetsOf, warningsOf, withCleanup } from './changes/moves.ts';
import { planned, readLayout, sampleLayout } from './layout.ts';
import { awaitEarlierReassignments, DroppedReassignmentsError, executeReassignments } from './reassignments.ts';

/**
 * The maximum number of planning rounds. The operation fails if this many plans in a row each contained a move that was
 * skipped or cancelled.
 */
const MAX_PLANS = 3;

export interface PlannedMoves {
  readonly layout: Layout;
  readonly moves: readonly Move[];
  readonly findings: readonly Finding[];
}

export interface RunOptions extends Run {
  /** The replication throttle: each broker's maximum send rate and maximum receive rate for reassignments. */
  readonly bytesPerSecond: number;
}

interface BalanceRequest extends Omit<RunOptions, 'onEvent'> {
  /** How long to measure the partitions' write rates. If it is 0, the plan does not take traffic into account. */
  readonly sampleMs: number;
}

/** Applies the previewed reassignments and no others. Without a preview, it runs until the cluster is balanced. */
export function prepareBalance(cluster: Cluster, request: BalanceRequest, pins: Pins) {
  const detailsOf = ({ layout, moves, findings }: PlannedMoves) => ({
    moves,
    brokers: sharesOf(layout, moves),
    findings,
  });
  let previewed: PlannedMoves | undefined;
  return {
    async preview() {
      previewed = await (pins.size === 0 ? computeBalance(cluster, request) : pinnedBalance(cluster, pins));
      const { layout, moves, findings } = previewed;
      const steps = layoutSteps(layout, moves);
      const plan = newPlan({
        scope: targetsOf(moves),
        pins: pinsOfMoves(moves),
        steps,
        warnings: warningsOf(findings),
      });
      return { ...detailsOf(previewed), plan: await withCleanup(cluster, plan), changed: false };
    },
    async apply(cluster: Cluster, run: Run) {
      const options = { ...request, ...run };
      if (previewed === undefined) return detailsOf(await balanceCluster(cluster, options));

      await awaitEarlierReassignments(cluster, options);
      await executeReassignments(cluster, previewed.moves, options);
      return detailsOf(previewed);
    },
  };
}

async function pinnedBalance(cluster: Cluster, pins: Pins): Promise<PlannedMoves> {
  const layout = await readLayout(cluster);
  return { layout, moves: pinnedMoves(layout, pins, 'replicas'), findings: [] };
}

async function computeBalance(
  cluster: Cluster,
  { sampleMs, bytesPerSecond, signal }: BalanceRequest,
): Promise<PlannedMoves> {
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

/** Resolves when the cluster is balanced. Rejects with the errors of `executeReassignments`. */
export function balanceCluster(cluster: Cluster, options: BalanceRequest & Run): Promise<PlannedMoves> {
  return planAndMove(cluster, () => computeBalance(cluster, options), options);
}

/** Waits for earlier reassignments, then plans and executes. Replans if any move was skipped or cancelled. */
export async function planAndMove(
  cluster: Cluster,
  plan: () => Promise<PlannedMoves>,
  options: RunOptions,
): Promise<PlannedMoves> {
  const { onEvent } = options;
  for (let plans = 1; ; plans++) {
    await awaitEarlierReassignments(cluster, options);
    const next = await plan();
    onEvent({ type: 'plan', moves: next.moves });
    for (const finding of next.findings) onEvent({ type: 'finding', finding });
    try {
      await executeReassignments(cluster, next.moves, options);
      return next;
    } catch (failure) {
      if (!(failure instanceof DroppedReassignmentsError) || plans === MAX_PLANS) throw failure;
      onEvent({ type: 'finding', finding: { status: 'warning', text: `${failure.message}; planning again` } });
    }
  }
}
