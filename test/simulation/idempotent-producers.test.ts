/** Producers write while nodes crash. `npm run test:simulation -- producers --seed 7` repeats one seed, and tells its story. */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { ProducerState } from '../../src/broker/log/appends/producer-state.ts';
import { MemoryFileSystem } from '../../src/common/platform/files/memory-file-system.ts';
import { runIdempotentProducers } from './idempotent-producers.ts';
import { forSeeds, overSeeds } from './seeds.ts';

const SEEDS = 30;
/** In so many a mistake has to show. */
const MUTATION_SEEDS = 20;

describe('three brokers on simulated machines', { tags: 'long' }, () => {
  it('keep acknowledged records, once and in order, with every seed', forSeeds(SEEDS), async () => {
    for (const { acknowledged } of await overSeeds(SEEDS, runIdempotentProducers))
      expect(acknowledged).toBeGreaterThan(0);
  });

  it('do the same again for the same seed', { ...forSeeds(SEEDS), tags: 'long' }, async () => {
    expect(await runIdempotentProducers(1)).toEqual(await runIdempotentProducers(1));
  });
});

describe.skipIf(process.env.SEED !== undefined)('the simulation finds brokers that', () => {
  afterEach(() => vi.restoreAllMocks());

  it('acknowledge records before they are flushed', { ...forSeeds(MUTATION_SEEDS), tags: 'long' }, async () => {
    const { open } = MemoryFileSystem.prototype;
    vi.spyOn(MemoryFileSystem.prototype, 'open').mockImplementation(async function (this: MemoryFileSystem, ...args) {
      const file = await open.apply(this, args);
      return file.path.includes('orders') ? { ...file, sync: async () => {} } : file;
    });
    await expect(overSeeds(MUTATION_SEEDS, runIdempotentProducers)).rejects.toThrow('was acknowledged at');
  });

  it('write a batch again that a producer sends again', { ...forSeeds(MUTATION_SEEDS), tags: 'long' }, async () => {
    vi.spyOn(ProducerState.prototype, 'check').mockReturnValue(undefined);
    await expect(overSeeds(MUTATION_SEEDS, runIdempotentProducers)).rejects.toThrow('is there twice');
  });
});
