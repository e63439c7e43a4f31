/** A bug that is deliberately injected to verify that a simulation detects it. */
import { findViolation } from './seeds.ts';

export interface PlantedBug {
  /** Injects the bug, and returns a function that removes it again. */
  plant(): () => void;
  run(seed: number): Promise<unknown>;
  /** Matches the `Violation` message that the bug must cause. */
  readonly violation: RegExp;
}

export type PlantedBugs = Readonly<Record<string, PlantedBug>>;

/**
 * Resolves with the first seed for which the simulation detects the bug, together with the violation message. Rejects
 * if the bug is not detected with any seed.
 */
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
