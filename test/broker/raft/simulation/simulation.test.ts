/**
 * Runs quorums of 3 and 5 voters through crashes, partitions and an unreliable network, for many seeds. `npm run
 * test:simulation -- raft` runs any number of seeds, or repeats one.
 */
import { afterEach, describe, expect, it } from 'vitest';
import { LeaderProgress } from '../../../../src/broker/raft/leader-progress.ts';
import { QuorumMember } from '../../../../src/broker/raft/quorum-member.ts';
import { RaftCore } from '../../../../src/broker/raft/raft-core.ts';
import { findViolation, forSeeds, overSeeds } from '../../../simulation/seeds.ts';
import { seeds } from '../../../support/long.ts';
import type { DiskLies } from './disk.ts';
import { troubledWorld as world } from './troubled-world.ts';

const SEEDS = seeds(25, 1025);
/** The test timeout is this value times the number of seeds. Most seeds finish in a few milliseconds. */
const SEED_MS = 100;
/** An injected bug must be detected within this many seeds. */
const MUTATION_SEEDS = 5000;
const TWO_LEADERS = /both lead epoch/;

describe('the quorum simulation', () => {
  it('finds no invariant violation for any seed', { ...forSeeds(SEEDS, SEED_MS), tags: 'both' }, async () => {
    const seen = { acknowledged: 0, snapshots: 0, voterChanges: 0, crashes: 0, leaders: 0 };
    const { length } = await overSeeds(SEEDS, async (seed) => {
      const quorum = world(seed);
      await quorum.run();
      seen.acknowledged += quorum.acknowledged;
      seen.snapshots += quorum.snapshots;
      seen.voterChanges += quorum.voterChanges;
      seen.crashes += quorum.crashes;
      seen.leaders += quorum.safety.leaders;
    });
    if (length < 1000) return;
    // The result is meaningful only if the scenarios were actually exercised.
    expect(seen.acknowledged).toBeGreaterThan(length * 5);
    expect(seen.leaders).toBeGreaterThan(length);
    expect(seen.crashes).toBeGreaterThan(length);
    expect(seen.snapshots).toBeGreaterThan(length / 10);
    expect(seen.voterChanges).toBeGreaterThan(length / 50);
  });

  it.each([599041160, 599058939])(
    'keeps what a leader flushes while it deletes old segments, in seed %i',
    async (seed) => {
      await expect(world(seed).run()).resolves.toBeUndefined();
    },
  );

  it('is deterministic for the same seed', async () => {
    const outcome = async () => {
      const quorum = world(7);
      await quorum.run();
      return [quorum.simulation.time.events, quorum.acknowledged, quorum.safety.committedEnd, quorum.safety.leaders];
    };
    expect(await outcome()).toEqual(await outcome());
  });
});

describe.skipIf(process.env.SEED !== undefined)('detects a faulty implementation that', { tags: 'long' }, () => {
  let mend = () => {};
  afterEach(() => mend());

  const find = (invariant: RegExp, lies: DiskLies = {}): Promise<string> =>
    findViolation(MUTATION_SEEDS, (seed) => world(seed, lies).run(), invariant);

  /** Replaces a method for the duration of the test. */
  function mutate<T extends object, K extends keyof T>(prototype: T, name: K, change: (original: T[K]) => T[K]): void {
    const original = prototype[name];
    prototype[name] = change(original);
    mend = () => {
      prototype[name] = original;
    };
  }

  it('votes twice in an epoch', forSeeds(MUTATION_SEEDS, SEED_MS), async () => {
    mutate(QuorumMember.prototype, 'vote', () => () => {});
    await find(TWO_LEADERS);
  });

  it(
    'responds to a request before its quorum state has been persisted',
    forSeeds(MUTATION_SEEDS, SEED_MS),
    async () => {
      await find(TWO_LEADERS, { quorumState: true });
    },
  );

  it('acknowledges records before they are flushed to disk', forSeeds(MUTATION_SEEDS, SEED_MS), async () => {
    await find(/without the committed batch/, { flushes: true });
  });

  it(
    'commits records from an earlier epoch merely because a majority of the replicas has them',
    forSeeds(MUTATION_SEEDS, SEED_MS),
    async () => {
      mutate(
        LeaderProgress.prototype,
        'fetched',
        (original) =>
          function (this: LeaderProgress, ...args) {
            Object.assign(this, { epochStartOffset: -1 });
            return original.apply(this, args);
          },
      );
      await find(/commits up to a record of epoch/);
    },
  );

  it('never detects log divergence', forSeeds(MUTATION_SEEDS, SEED_MS), async () => {
    mutate(RaftCore.prototype, 'endOffsetForEpoch', () => (epoch) => ({ endOffset: Number.MAX_SAFE_INTEGER, epoch }));
    await find(/committed at offset|two logs agree/);
  });
});
