/**
 * Runs simulations one after another in a child process of `scripts/simulation.mjs`. The arguments are the name of the
 * simulation, the first seed, and the number of seeds. Exits with code 1 if any run failed, or if no run detected a
 * planted bug. The last message to the parent process contains the result counts.
 */

import { inspect } from 'node:util';
import { plantedGroupBugs } from '../broker/coordinator/support/planted-group-bugs.ts';
import { plantedApplicationBugs } from './applications/run-applications.ts';
import { describeLoss, type Loss } from './cluster/loss-watch.ts';
import { plantedBugs } from './cluster/planted-bugs.ts';
import { plantedBalancingBugs } from './cluster/run-balancing.ts';
import { plantedCopyBugs } from './copies/run-queue-copies.ts';
import { plantedMirrorBugs } from './mirror/run-mirror.ts';
import { catchBug, type PlantedBugs } from './planted-bug.ts';
import { plantedPositionBugs } from './positions.ts';
import { plantedSchedulerBugs } from './scheduler/run-scheduler.ts';
import { plantedJobBugs, plantedShareBugs } from './share/planted-bugs.ts';
import { plantedFairnessBugs } from './share/run-fairness.ts';
import type { FaultCounts } from './storage/crash-points.ts';
import { plantedTierBugs } from './tier/run-tiered-cluster.ts';
import type { LostRecord } from './transactions/history.ts';
import { plantedFencingBugs } from './transactions/planted-bugs.ts';
import { holdWaitersWeakly } from './weak-waits.ts';

/** Runs one simulation with the given seed. Throws a `Violation` if an invariant is broken. */
type Simulation = (seed: number) => Promise<unknown>;

const [kind = 'cluster', first = '1', count = '1'] = process.argv.slice(2);
const seeds = Array.from({ length: Number(count) }, (_, i) => Number(first) + i);
const counts = { histories: 0, failed: 0, withLosses: 0, losses: 0, lostRecords: 0, withStallHandovers: 0 };
const faults: FaultCounts[] = [];

/** @param simulations the `run` functions of the manifest's simulations, by name */
export async function main(simulations: Readonly<Record<string, Simulation>>): Promise<void> {
  holdWaitersWeakly();
  if (kind === 'planted') {
    await catchBugs({
      ...plantedBugs,
      ...plantedShareBugs,
      ...plantedJobBugs,
      ...plantedFairnessBugs,
      ...plantedFencingBugs,
      ...plantedSchedulerBugs,
      ...plantedTierBugs,
      ...plantedGroupBugs,
      ...plantedPositionBugs,
      ...plantedApplicationBugs,
      ...plantedMirrorBugs,
      ...plantedCopyBugs,
      ...plantedBalancingBugs,
    });
  } else await simulate(simulations[kind]!);
  await new Promise((resolve) => process.send?.({ counts, faults }, resolve) ?? resolve(null));
  // Exit explicitly, because killed brokers may still have pending work that would keep the process alive.
  process.exit();
}

async function simulate(run: Simulation): Promise<void> {
  for (const seed of seeds) {
    counts.histories++;
    try {
      const result = await run(seed);
      const losses = hasLosses(result) ? result.excusedLosses : [];
      if (losses.length > 0) counts.withLosses++;
      if (hasStallHandovers(result)) counts.withStallHandovers++;
      for (const loss of losses) {
        counts.losses++;
        counts.lostRecords += loss.to - loss.from;
        console.log(`seed ${seed}: excused: ${describeLoss(loss)}`);
      }
      for (const { partition, offset } of (hasLosses(result) && result.deduplicated) || []) {
        counts.lostRecords++;
        console.log(`seed ${seed}: excused: the write at ${partition}:${offset} was deduplicated under a reused epoch`);
      }
      if (hasFaults(result)) {
        faults.push(result);
        for (const [fault, count] of Object.entries(result.faults)) console.log(`seed ${seed}: ${count} ${fault}`);
      } else if (seeds.length === 1) console.log(`seed ${seed}:`, inspect(result, { depth: 1 }));
    } catch (failure) {
      counts.failed++;
      process.exitCode = 1;
      console.log(`seed ${seed}: FAILED: ${seeds.length === 1 ? inspect(failure) : failure}`);
    }
  }
}

function hasFaults(result: unknown): result is FaultCounts {
  return typeof result === 'object' && result !== null && 'faults' in result;
}

function hasStallHandovers(result: unknown): boolean {
  return typeof result === 'object' && result !== null && 'stallHandovers' in result && result.stallHandovers !== 0;
}

function hasLosses(
  result: unknown,
): result is { readonly excusedLosses: readonly Loss[]; readonly deduplicated?: readonly LostRecord[] } {
  return typeof result === 'object' && result !== null && 'excusedLosses' in result;
}

async function catchBugs(bugs: PlantedBugs): Promise<void> {
  for (const [name, bug] of Object.entries(bugs)) {
    try {
      console.log(`${name}: ${await catchBug(bug, seeds)}`);
    } catch (failure) {
      process.exitCode = 1;
      console.log(`${name}: NOT FOUND: ${failure}`);
    }
  }
}
