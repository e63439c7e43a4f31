/** Returns a seeded generator of random numbers between 0 and 1 (the mulberry32 algorithm). */
export function randomFrom(seed: number): () => number {
  let state = Math.imul(seed, 0x9e3779b1);
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let x = Math.imul(state ^ (state >>> 15), state | 1);
    x ^= x + Math.imul(x ^ (x >>> 7), x | 61);
    return ((x ^ (x >>> 14)) >>> 0) / 2 ** 32;
  };
}

let names = 0;
/** Generates a name that is unique across runs, so that several runs can use the same broker. */
export const fresh = (what: string): string => `${what}-${process.pid}-${Date.now().toString(36)}-${names++}`;
