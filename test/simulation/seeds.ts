/**
 * Runs a simulation once per seed. `SEED` selects a single seed; `SEEDS` sets the count, starting at `FIRST_SEED`
 * (default 1).
 */
import { TEST_TIMEOUT_MS } from '../support/timeouts.ts';

const { SEED, SEEDS, FIRST_SEED } = process.env;
/** The timeout per seed. A run with one seed takes up to two seconds, and several times as long on a busy machine. */
const SEED_MS = 15_000;

/** The seeds that a test runs unless the environment overrides them. A number N means seeds 1 to N. */
type Usual = number | readonly number[];

function chosen(usual: Usual): readonly number[] {
  if (SEED !== undefined) return [Number(SEED)];
  if (SEEDS === undefined && FIRST_SEED === undefined && typeof usual !== 'number') return usual;
  const count = Number(SEEDS ?? (typeof usual === 'number' ? usual : usual.length));
  return Array.from({ length: count }, (_, index) => Number(FIRST_SEED ?? 1) + index);
}

/** Returns the Vitest options for a test that runs a simulation with the given seeds. */
export function forSeeds(usual: Usual, seedMs = SEED_MS) {
  return { timeout: TEST_TIMEOUT_MS + chosen(usual).length * seedMs };
}

/** Runs `run` for each seed. Rejects on the first failure, naming its seed. */
export async function overSeeds<T>(usual: Usual, run: (seed: number) => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  for (const seed of chosen(usual)) {
    try {
      results.push(await run(seed));
    } catch (cause) {
      throw new Error(`SEED=${seed}: ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
    }
  }
  return results;
}

/**
 * Searches for a seed that exposes a deliberately injected bug. Resolves with the first seed that violates the
 * invariant, and the violation message. Other failures, such as timeouts, do not count.
 */
export async function findViolation(
  usual: Usual,
  run: (seed: number) => Promise<unknown>,
  invariant: RegExp,
): Promise<string> {
  const others: string[] = [];
  for (const seed of chosen(usual)) {
    try {
      await run(seed);
    } catch (failure) {
      const found = `SEED=${seed}: ${failure instanceof Error ? failure.message : failure}`;
      if (invariant.test(found)) return found;
      others.push(found);
    }
  }
  throw new Error([`no seed violates ${invariant}`, ...others].join('\n'));
}
