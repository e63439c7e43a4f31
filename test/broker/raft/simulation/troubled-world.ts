import type { DiskLies } from './disk.ts';
import { World } from './world.ts';

/** Three or five voters that crash and lose messages. Every third seed also changes the voter set. */
export function troubledWorld(seed: number, lies: DiskLies = {}): World {
  return new World({ seed, voters: seed % 4 === 0 ? 5 : 3, changesVoters: seed % 3 === 0, troubleMs: 600, lies });
}
