/**
 * One damaged byte at random places of a directory, after a clean stop and after a kill: every valid record is served, or
 * at least kept, and only what is damaged is offline. `PLACES=1000 SEED=2` tries more.
 */
import { expect, it } from 'vitest';
import { type Random, seededRandom } from '../../../src/common/platform/random.ts';
import { type Damage, judge, usedDisks } from '../../support/damaged-disk.ts';
import type { Disk } from '../../support/disks.ts';
import { isLong } from '../../support/long.ts';
import { TEST_TIMEOUT_MS } from '../../support/timeouts.ts';

/** `npm test` tries so many, `npm run test:long` those after them. */
const FEW = 16;
const PLACES = Number(process.env.PLACES ?? (isLong ? 80 : FEW));
const SEED = Number(process.env.SEED ?? 1);

/** Small files are hit as often as large ones in every second case. */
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

it('a damaged byte loses only records of its own batch', {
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
