/**
 * Simulates clients that create topics while nodes crash. Use `npm run test:simulation -- topics --seed 7` to replay
 * one seed and print its events.
 */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { BrokerSessions } from '../../src/broker/metadata/broker-sessions.ts';
import { LeaderProgress } from '../../src/broker/raft/leader-progress.ts';
import { seeds } from '../support/long.ts';
import { runCreatedTopics } from './created-topics.ts';
import { findViolation, forSeeds, overSeeds } from './seeds.ts';

const SEEDS = seeds(1, 25);
/** The simulation must detect each deliberately injected bug within this number of random seeds. */
const MUTATION_SEEDS = 20;

describe('a three-node cluster on simulated machines', () => {
  it('elects controllers, registers and unfences brokers, and survives controller failures, whichever random seed is used', {
    ...forSeeds(SEEDS),
    tags: 'both',
  }, async () => {
    for (const { created } of await overSeeds(SEEDS, runCreatedTopics)) expect(created).toBeGreaterThan(0);
  });

  it('is deterministic for a given seed', { ...forSeeds(SEEDS), tags: 'long' }, async () => {
    expect(await runCreatedTopics(1)).toEqual(await runCreatedTopics(1));
  });
});

describe.skipIf(process.env.SEED !== undefined)('the simulation detects a cluster whose', () => {
  afterEach(() => vi.restoreAllMocks());

  it('controllers acknowledge unreplicated records', { ...forSeeds(MUTATION_SEEDS), tags: 'long' }, async () => {
    vi.spyOn(LeaderProgress.prototype, 'flushed').mockImplementation(function (this: LeaderProgress, endOffset) {
      this.commitAll(endOffset);
      return true;
    });
    await findViolation(MUTATION_SEEDS, runCreatedTopics, /was created, and is gone/);
  });

  it('controllers never fence an unresponsive broker', { ...forSeeds(MUTATION_SEEDS), tags: 'long' }, async () => {
    vi.spyOn(BrokerSessions.prototype, 'isValid').mockReturnValue(true);
    await findViolation(MUTATION_SEEDS, runCreatedTopics, /is never fenced/);
  });
});
