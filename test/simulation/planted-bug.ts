/** A deliberately planted bug, used to verify that a simulation detects it. */
import { findViolation } from './seeds.ts';

export interface PlantedBug {
  /** Returns a function that removes the bug. */
  plant(): () => void;
  run(seed: number): Promise<unknown>;
  /** Matches the `Violation` message that the bug must cause. */
  readonly violation: RegExp;
}

export type PlantedBugs = Readonly<Record<string, PlantedBug>>;

/** Resolves with the first seed that catches the bug and the violation message. Rejects if no seed does. */
export async function catchBug(
  { plant, run, violation }: PlantedBug,
  seeds: number | readonly number[],
): Promise<string> {
  const remove = plant();
  try {
    return await findViolation(seeds, run, violation);
  } finally {
    remove();
  }
}

/** Replaces a method, and returns a function that restores it. */
export function replace<T extends object, K extends keyof T>(
  type: T,
  name: K,
  by: (original: T[K]) => T[K],
): () => void {
  const original = type[name];
  type[name] = by(original);
  return () => {
    type[name] = original;
  };
}
