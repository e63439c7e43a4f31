import { describe, expect, it } from 'vitest';
import { KafkaError } from '../../../../protocol/errors.ts';
import { seededRandom } from '../../../../src/common/platform/random.ts';
import { seeds } from '../../../support/long.ts';
import { ConsumerFixture } from '../support/consumer-fixture.ts';
import { settled } from '../support/counters.ts';
import { SimulatedConsumer } from '../support/simulated-consumer.ts';
import {
  consumerProtocol,
  type Protocol,
  type Sender,
  streamsProtocol,
  type Topics,
} from '../support/simulated-protocols.ts';

const STEPS = 30;

/**
 * Simulates members that join, leave, restart, crash and lose responses, while topics and configs change and the
 * coordinator goes through write failures and failovers. Throws if a partition or task ever has two owners at once.
 */
async function run(protocol: Protocol, seed: number, { isPlanted = false } = {}): Promise<void> {
  const random = seededRandom(seed);
  const below = (limit: number): number => Math.floor(random.float() * limit);
  const orders = 1 + below(6);
  const topics: Topics = { orders, payments: 1 + below(4), store: orders };
  const fixture = await ConsumerFixture.start(topics, protocol.config);
  const { clock, coordinator, writer } = fixture;
  const troubles = { lostResponses: below(3) * 0.1, revocationMs: below(3000) };
  const consumers: SimulatedConsumer[] = [];
  const doubles: string[] = [];
  let leaderEpoch = 0;

  const checkOwners = (): void => {
    const owners = new Map<string, string>();
    for (const { sender, owned, isInSession } of consumers) {
      if (!isInSession) continue;
      for (const claim of new Set([...owned].flatMap((item) => protocol.claimsOf(sender, item)))) {
        const other = owners.get(claim);
        if (other !== undefined) doubles.push(`${claim} belongs to ${other} and ${sender.memberId}`);
        owners.set(claim, sender.memberId);
      }
    }
  };
  /**
   * Adds a member to the simulation.
   * @param before the existing member that the new member replaces, if any
   */
  const join = (before?: Sender): void => {
    const memberId = `c${consumers.length}`;
    const place = before ?? { instanceId: below(3) === 0 ? memberId : null, processId: `p${below(4)}` };
    const world = { fixture, protocol, random, troubles, onChange: checkOwners };
    const consumer = new SimulatedConsumer({ ...place, memberId }, world);
    consumer.keepsPartitions = isPlanted;
    consumers.push(consumer);
  };
  const some = (): SimulatedConsumer | undefined => {
    const alive = consumers.filter(({ isAlive }) => isAlive);
    return alive[below(alive.length)];
  };
  const moves: (() => unknown)[] = [
    join,
    join,
    () => some()?.leave(),
    () => some()?.die(),
    async () => {
      const consumer = some();
      await consumer?.leave(consumer.sender.instanceId === null ? -1 : -2);
      join(consumer?.sender);
    },
    () => protocol.reconfigure(below(3)),
    () => {
      topics.orders++;
      // A streams group is not ready until its changelog topic has as many partitions as its source.
      if (below(4) > 0) topics.store = topics.orders;
      return fixture.setTopics(topics);
    },
    () => {
      writer.nextFailure = new KafkaError('NOT_ENOUGH_REPLICAS', 'alone');
    },
    async () => {
      coordinator.resign(0, null);
      await settled();
      await coordinator.elect(0, ++leaderEpoch);
    },
    () => clock.advance(below(60_000)),
  ];

  join();
  for (let step = 0; step < STEPS; step++) {
    await moves[below(moves.length)]!();
    await clock.advance(below(3000));
    if (doubles.length > 0) throw new Error(`seed ${seed}: ${doubles[0]}`);
  }
  troubles.lostResponses = 0;
  await fixture.setTopics({ ...topics, store: topics.orders });
  if (some() === undefined) join();
  // Let the sessions of crashed members expire.
  await clock.advance(60_000);
  if (doubles.length > 0) throw new Error(`seed ${seed}: ${doubles[0]}`);

  const group = await protocol.describe(fixture);
  const alive = consumers.filter(({ isAlive }) => isAlive);
  const names = protocol.allItems(
    topics,
    alive.map(({ sender }) => sender),
  );
  expect({ seed, state: group.groupState, members: group.members.length }).toEqual({
    seed,
    state: 'Stable',
    members: alive.length,
  });
  expect(alive.flatMap(({ owned }) => [...owned]).sort()).toEqual(names.sort());

  const reader = new ConsumerFixture({}, writer);
  reader.image = fixture.image;
  await reader.coordinator.elect(0, ++leaderEpoch);
  expect(await protocol.describe(reader)).toEqual(group);
}

/** Set GROUP_SEEDS=3000 to run that many seeds per group type. */
const tried = (all: number): number[] =>
  process.env.GROUP_SEEDS === undefined
    ? seeds(10, all)
    : Array.from({ length: Number(process.env.GROUP_SEEDS) }, (_, index) => index + 1);

describe.each([
  ['consumer', consumerProtocol, 200],
  ['streams', streamsProtocol, 100],
])('simulated %s groups', (_type, protocol, numSeeds) => {
  it.each(tried(numSeeds))('converge, and never give a partition two owners: seed %i', { tags: 'both' }, (seed) =>
    run(protocol(), seed),
  );

  it('fail the ownership check if an injected bug makes members keep reading revoked partitions', async () => {
    await expect(run(protocol(), 4, { isPlanted: true })).rejects.toThrow(/belongs to c\d+ and c\d+/);
  });
});
