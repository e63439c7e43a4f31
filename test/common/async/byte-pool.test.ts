import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { BytePool, type Lease } from '../../../src/common/async/byte-pool.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';

/** Counts how often the pool computes a share during one release, while `clients` clients wait. */
function checksPerRelease(clients: number): number {
  const pool = new BytePool(1000);
  const leases = Array.from({ length: clients }, (_, at) => pool.lease(`c${at}`, 2000));
  for (let at = 0; at < clients; at++) void pool.acquire(`c${at}`, 2000);
  const available = vi.spyOn(pool, 'available');
  leases.at(-1)!.release();
  expect(pool.heldBy(`c${clients - 1}`)).toBe(2000);
  return available.mock.calls.length;
}

test('a release costs the same however many clients wait', () => {
  expect(checksPerRelease(500)).toBe(checksPerRelease(50));
});

test('no client keeps waiting while it is below its share', async () => {
  const random = seededRandom(1);
  const pick = (count: number): number => Math.floor(random.float() * count);
  const pool = new BytePool(100_000);
  const leases: Lease[] = [];
  const waiting: string[] = [];
  let mostWaiting = 0;

  for (let step = 0; step < 2000 || leases.length > 0; step++) {
    if (step < 2000 && random.float() < 0.55) {
      const client = `c${pick(20)}`;
      waiting.push(client);
      void pool.acquire(client, 1000 * (1 + pick(10))).then((lease) => {
        waiting.splice(waiting.indexOf(client), 1);
        leases.push(lease);
      });
    } else leases.splice(pick(leases.length), 1)[0]?.release();
    await setImmediate();

    mostWaiting = Math.max(mostWaiting, new Set(waiting).size);
    // Shares are rounded to whole bytes.
    expect(waiting.filter((client) => pool.heldBy(client) === 0 || pool.available(client) > 2)).toEqual([]);
  }
  expect(mostWaiting).toBeGreaterThan(10);
  expect([waiting, pool.heldBytes]).toEqual([[], 0]);
});
