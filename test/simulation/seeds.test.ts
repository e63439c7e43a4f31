import { describe, expect, it } from 'vitest';
import { findViolation } from './seeds.ts';

describe.skipIf(process.env.SEED ?? process.env.SEEDS ?? process.env.FIRST_SEED)('findViolation()', () => {
  const run = async (seed: number): Promise<void> => {
    if (seed === 2) throw new Error('all writers end: not within 100 ms');
    if (seed === 3) throw new Error('lost write: a');
  };

  it('skips seeds whose failure is not the expected violation', async () => {
    expect(await findViolation(3, run, /lost write/)).toBe('SEED=3: lost write: a');
  });

  it('rejects if the only failures are timeouts', async () => {
    await expect(findViolation(2, run, /lost write/)).rejects.toThrow(
      'no seed violates /lost write/\nSEED=2: all writers end: not within 100 ms',
    );
  });
});
