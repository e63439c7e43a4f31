/**
 * Runs three controllers on simulated machines, using the real log, file, wire protocol and connection code, and
 * subjects them to crashes, power failures and network faults. Use `npm run test:simulation -- quorum --seed 7` to
 * replay one seed and print its events, or `--seeds 10000` to run that many seeds.
 */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { QuorumMember } from '../../src/broker/raft/quorum-member.ts';
import { MemoryFileSystem } from '../../src/common/platform/files/memory-file-system.ts';
import { runQuorum } from './quorum.ts';
import { findViolation, forSeeds, overSeeds } from './seeds.ts';

const SEEDS = 100;
/** The simulation must detect each deliberately injected bug within this number of random seeds. */
const MUTATION_SEEDS = 20;

describe('three controllers on simulated machines', { tags: 'long' }, () => {
  it('uphold their guarantees with every random seed', forSeeds(SEEDS), async () => {
    const runs = await overSeeds(SEEDS, runQuorum);
    // Make sure that the runs included writes and leader changes, because the test would otherwise pass without
    // checking anything.
    for (const { acknowledged } of runs) expect(acknowledged).toBeGreaterThan(0);
    expect(Math.max(...runs.map(({ leaders }) => leaders))).toBeGreaterThan(1);
  });

  it('are deterministic for a given seed', async () => {
    const first = await runQuorum(7);
    expect(await runQuorum(7)).toEqual(first);
    expect((await runQuorum(8)).digest).not.toBe(first.digest);
  });
});

describe.skipIf(process.env.SEED !== undefined)('the simulation detects controllers that', { tags: 'long' }, () => {
  afterEach(() => vi.restoreAllMocks());

  it('vote twice in an epoch', forSeeds(MUTATION_SEEDS), async () => {
    vi.spyOn(QuorumMember.prototype, 'vote').mockImplementation(() => {});
    await findViolation(MUTATION_SEEDS, runQuorum, /both (lead|claim to be the leader of) epoch|committed at offset/);
  });

  it('acknowledge records before they are flushed', forSeeds(MUTATION_SEEDS), async () => {
    const { open } = MemoryFileSystem.prototype;
    vi.spyOn(MemoryFileSystem.prototype, 'open').mockImplementation(async function (this: MemoryFileSystem, ...args) {
      return { ...(await open.apply(this, args)), sync: async () => {} };
    });
    await findViolation(MUTATION_SEEDS, runQuorum, /committed at offset|something else is committed/);
  });
});
