import type { DiskLies } from './disk.ts';
import { World } from './world.ts';

/**
 * Creates a simulated quorum of three or five voters in which nodes crash and messages are lost. For every third seed,
 * the voter set also changes during the run.
 */
export function troubledWorld(seed: number, lies: DiskLies = {}): World {
  return new World({ seed, voters: seed % 4 === 0 ? 5 : 3, changesVoters: seed % 3 === 0, troubleMs: 600, lies });
}

/** @public Only the manifest names it. */
export function runRaft(seed: number): Promise<unknown> {
  return troubledWorld(seed).run();
}
