/**
 * Simulates idempotent producers that write while nodes crash. Use `npm run test:simulation -- producers --seed 7` to
 * replay one seed and print its events.
 */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { ProducerState } from '../../src/broker/log/appends/producer-state.ts';
import { MemoryFileSystem } from '../../src/common/platform/files/memory-file-system.ts';
import { runIdempotentProducers } from './idempotent-producers.ts';
import { forSeeds, overSeeds } from './seeds.ts';

const SEEDS = 30;
/** The simulation must detect each deliberately injected bug within this number of random seeds. */
const MUTATION_SEEDS = 20;

describe('three brokers on simulated machines', { tags: 'long' }, () => {
  it(
    'store acknowledged records exactly once and in order, whichever random seed is used',
    forSeeds(SEEDS),
    async () => {
      for (const { acknowledged } of await overSeeds(SEEDS, runIdempotentProducers)) {
        expect(acknowledged).toBeGreaterThan(0);
      }
    },
  );

  it('are deterministic for a given seed', { ...forSeeds(SEEDS), tags: 'long' }, async () => {
    expect(await runIdempotentProducers(1)).toEqual(await runIdempotentProducers(1));
  });
});

describe.skipIf(process.env.SEED !== undefined)('the simulation detects brokers that', () => {
  afterEach(() => vi.restoreAllMocks());

  it('acknowledge records before they are flushed', { ...forSeeds(MUTATION_SEEDS), tags: 'long' }, async () => {
    const { open } = MemoryFileSystem.prototype;
    vi.spyOn(MemoryFileSystem.prototype, 'open').mockImplementation(async function (this: MemoryFileSystem, ...args) {
      const file = await open.apply(this, args);
      return file.path.includes('orders') ? { ...file, sync: async () => {} } : file;
    });
    await expect(overSeeds(MUTATION_SEEDS, runIdempotentProducers)).rejects.toThrow('was acknowledged at');
  });

  it('append a retried batch twice', { ...forSeeds(MUTATION_SEEDS), tags: 'long' }, async () => {
    vi.spyOn(ProducerState.prototype, 'check').mockReturnValue(undefined);
    await expect(overSeeds(MUTATION_SEEDS, runIdempotentProducers)).rejects.toThrow('is there twice');
  });
});
