/**
 * Simulates three replicas whose brokers learn of leader elections late or not at all. Each seed produces a different
 * order of events.
 */
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { batch, readAll } from '../log/fixture.ts';
import { MAX_LAG_MS, Replicas } from './replicas.ts';

const SEEDS = 100;
const STEPS = 150;
const BROKERS = [1, 2, 3];

/** Runs many leader changes and returns the values that were acknowledged to producers. */
async function live(replicas: Replicas, seed: number): Promise<Set<string>> {
  const random = seededRandom(seed);
  const pick = <T>(items: readonly T[]): T => items[Math.floor(random.float() * items.length)]!;
  const acknowledged = new Set<string>();
  const produce = async (id: number, value: string): Promise<void> => {
    const partition = replicas.get(id);
    const { leader } = partition;
    const { lastOffset } = await partition.append(batch([value]), 'client');
    leader.whenCommitted({
      endOffset: lastOffset + 1,
      committed: () => void acknowledged.add(value),
      refused: () => {},
    });
  };
  for (let step = 0; step < STEPS; step++) {
    const id = pick(BROKERS);
    const isFollower = replicas.get(id).follower !== undefined;
    const event = random.float();
    if (event < 0.6) await (isFollower ? replicas.follow(id) : produce(id, `${step}`));
    else if (event < 0.68) replicas.elect(pick(replicas.registration.isr), {}, [id]);
    else if (event < 0.78) replicas.get(id).update(replicas.registration);
    else if (event < 0.82) await replicas.clock.advance(MAX_LAG_MS + 1);
    else if (event < 0.9) replicas.get(id).shrinkIsr();
    else if (replicas.proposals.length > 0) await replicas.decideIsr(random.float() < 0.5);
  }
  return acknowledged;
}

describe('leader changes', () => {
  it('lose no records acknowledged with acks=all, and leave identical logs', { tags: 'long' }, async () => {
    let acknowledgements = 0;
    for (let seed = 1; seed <= SEEDS; seed++) {
      const replicas = await Replicas.open(BROKERS.length);
      const acknowledged = await live(replicas, seed);
      acknowledgements += acknowledged.size;
      replicas.elect(replicas.registration.isr[0]!);
      const { leader } = replicas;
      for (let round = 0; round < STEPS; round++) {
        for (const id of BROKERS) if (replicas.get(id) !== leader) await replicas.follow(id);
      }
      const records = await readAll(leader.log);
      const values = new Set(records.map(([, value]) => value));
      const lost = [...acknowledged].filter((value) => !values.has(value));
      expect({ seed, lost }).toEqual({ seed, lost: [] });
      for (const id of BROKERS) {
        expect({ seed, id, records: await readAll(replicas.get(id).log) }).toEqual({ seed, id, records });
      }
    }
    // Make sure that some writes were acknowledged; otherwise the test would prove nothing.
    expect(acknowledgements).toBeGreaterThan(SEEDS);
  });
});
