/**
 * Corrupts one random byte in a log directory, both after a clean shutdown and after the broker is killed. Every intact
 * record must still be served, or at least be preserved on disk, and only corrupt data may be taken offline. Set
 * `PLACES=1000 SEED=2` to run more cases.
 */
import { expect, it } from 'vitest';
import { type Random, seededRandom } from '../../../src/common/platform/random.ts';
import { type Damage, judge, usedDisks } from '../../support/damaged-disk.ts';
import type { Disk } from '../../support/disks.ts';
import { isLong } from '../../support/long.ts';
import { TEST_TIMEOUT_MS } from '../../support/timeouts.ts';

/** Number of cases that `npm test` runs; `npm test -- --long` runs the rest. */
const FEW = 16;
const PLACES = Number(process.env.PLACES ?? (isLong ? 80 : FEW));
const SEED = Number(process.env.SEED ?? 1);

/**
 * Picks the byte to corrupt. In half of the cases, every file is equally likely to be chosen regardless of its size, so
 * that small files are covered too.
 */
function place(disk: Disk, random: Random, index: number): Damage {
  const files = [...disk].filter(([path, { length }]) => length > 0 && path !== '.lock');
  const total = files.reduce((sum, [, { length }]) => sum + length, 0);
  let left = Math.floor(random.float() * total);
  const bySize = files.find(([, { length }]) => {
    left -= length;
    return left < 0;
  })!;
  const [path, bytes] = index % 2 === 0 ? bySize : files[Math.floor(random.float() * files.length)]!;
  return { path, at: Math.floor(random.float() * bytes.length), mask: 1 + Math.floor(random.float() * 255) };
}

it('a corrupt byte causes the loss of only the records in its batch', {
  timeout: TEST_TIMEOUT_MS + PLACES * 2000,
  tags: 'both',
}, async () => {
  const disks = await usedDisks();
  const random = seededRandom(SEED);
  const outcomes = new Map<string, number>();
  const faults: string[] = [];
  for (let index = 0; index < PLACES; index++) {
    const after = index % 4 < 2 ? 'killed' : 'stopped';
    const damage = place(disks[after], random, index);
    if (isLong && index < FEW) continue;
    const result = await judge(disks[after], damage);
    outcomes.set(result.outcome, (outcomes.get(result.outcome) ?? 0) + 1);
    if (process.env.PLACES !== undefined && result.faults.length > 0) console.log(after, damage, result.faults);
    if (result.faults.length > 0) faults.push(`${after}, ${JSON.stringify(damage)}: ${result.faults.join('; ')}`);
  }
  if (process.env.PLACES !== undefined) console.log(Object.fromEntries(outcomes));
  expect(faults).toEqual([]);
});
