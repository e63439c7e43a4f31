/**
 * Three controllers on simulated machines: their own log, files, wire protocol and connections, through crashes, power cuts and
 * a bad network. `npm run test:simulation -- quorum --seed 7` repeats one seed and tells its story, `--seeds 10000` runs so many.
 */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { QuorumMember } from '../../src/broker/raft/quorum-member.ts';
import { MemoryFileSystem } from '../../src/common/platform/files/memory-file-system.ts';
import { runQuorum } from './quorum.ts';
import { findViolation, forSeeds, overSeeds } from './seeds.ts';

const SEEDS = 100;
/** In so many a mistake has to show. */
const MUTATION_SEEDS = 20;

describe('three controllers on simulated machines', { tags: 'long' }, () => {
  it('keep their guarantees with every seed', forSeeds(SEEDS), async () => {
    const runs = await overSeeds(SEEDS, runQuorum);
    // Nothing that is not tried is shown to hold.
    for (const { acknowledged } of runs) expect(acknowledged).toBeGreaterThan(0);
    expect(Math.max(...runs.map(({ leaders }) => leaders))).toBeGreaterThan(1);
  });

  it('do the same again for the same seed', async () => {
    const first = await runQuorum(7);
    expect(await runQuorum(7)).toEqual(first);
    expect((await runQuorum(8)).digest).not.toBe(first.digest);
  });
});

describe.skipIf(process.env.SEED !== undefined)('the simulation finds controllers that', { tags: 'long' }, () => {
  afterEach(() => vi.restoreAllMocks());

  it('vote twice in an epoch', forSeeds(MUTATION_SEEDS), async () => {
    vi.spyOn(QuorumMember.prototype, 'vote').mockImplementation(() => {});
    await findViolation(MUTATION_SEEDS, runQuorum, /lead epoch|committed at offset/);
  });

  it('acknowledge records before they are flushed', forSeeds(MUTATION_SEEDS), async () => {
    const { open } = MemoryFileSystem.prototype;
    vi.spyOn(MemoryFileSystem.prototype, 'open').mockImplementation(async function (this: MemoryFileSystem, ...args) {
      return { ...(await open.apply(this, args)), sync: async () => {} };
    });
    await findViolation(MUTATION_SEEDS, runQuorum, /committed at offset|something else is committed/);
  });
});
