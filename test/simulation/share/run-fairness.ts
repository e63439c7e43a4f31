/**
 * Simulates share group members that fall behind on several partitions of one broker. Every partition with a backlog
 * must be served, however the members interleave their fetches and acknowledgements.
 */
import { ErrorCode, errorName } from '../../../protocol/errors.ts';
import { ShareSessions } from '../../../src/broker/share/share-sessions.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import { Scene } from '../../broker/share/scene.ts';
import { ACCEPT, type Ack, partitionsOf, type RawShareMember, RENEW } from '../../support/share-member.ts';
import { type PlantedBugs, replace } from '../planted-bug.ts';
import type { World } from '../world.ts';

/**
 * How a member acknowledges what it has fetched. `commit` is the Java consumer's `commitSync`, and `empty fetch` is a
 * ShareFetch for no records, which it sends to the brokers that it is not reading from.
 */
const HABITS = ['next fetch', 'commit', 'commit each partition', 'renew and commit', 'empty fetch'] as const;
/** A member may pass over a backlog in this many fetches per partition. One would do if no partition were ever loading. */
const ROUNDS = 2;
const MAX_RECORDS = 4;

export async function runFairness(seed: number): Promise<{ readonly fetches: number }> {
  const numPartitions = 2 + (seed % 7);
  const patience = ROUNDS * numPartitions;
  const fetches = 3 * patience;

  await Scene.of({ seed, partitions: numPartitions }, async (scene) => {
    const { world } = scene;
    const numMembers = world.count(1, 3);
    const partitions = Array.from({ length: numPartitions }, (_, partition) => partition);
    const backlogged = partitions.filter(() => world.chance(0.8));

    // The backlogs outlast the run, even if one partition gets every fetch. The other partitions run dry.
    for (const partition of partitions) {
      const batches = backlogged.includes(partition) ? numMembers * fetches : world.count(0, 2);
      await scene.send(Array.from({ length: batches * MAX_RECORDS }, () => ({ partition, value: 'job' })));
    }

    const consume = async (): Promise<void> => {
      const passedOver = new Map(backlogged.map((partition) => [partition, 0]));
      for await (const served of fetchRepeatedly(world, await scene.member(), fetches)) {
        for (const [partition, count] of passedOver) {
          passedOver.set(partition, served.includes(partition) ? 0 : count + 1);
          if (passedOver.get(partition)! <= patience) continue;
          throw new Violation(`partition ${partition} of ${numPartitions} starves for ${count + 1} fetches`);
        }
      }
    };
    await Promise.all(Array.from({ length: numMembers }, consume));
  });
  return { fetches };
}

/** Yields the partitions from which each fetch acquired records. */
async function* fetchRepeatedly(world: World, member: RawShareMember, fetches: number): AsyncGenerator<number[]> {
  // Starvation needs a rhythm, so a member repeats a short cycle of habits.
  const cycle = Array.from({ length: world.count(1, 3) }, () => world.pick(HABITS)!);
  const limits = {
    maxWaitMs: 100,
    maxRecords: world.count(1, MAX_RECORDS),
    maxBytes: world.pick([1, 1 << 20])!,
    shareAcquireMode: 1,
  };
  let unsent = {};

  for (let at = 0; at < fetches; at++) {
    const acquired = partitionsOf(await accepted(member.fetch(limits, unsent))).filter(
      ({ acquiredRecords }) => acquiredRecords.length > 0,
    );
    yield acquired.map(({ partitionIndex }) => partitionIndex);

    const acks = (type: number, partitions = acquired) =>
      Object.fromEntries(
        partitions.map(({ partitionIndex, acquiredRecords }) => [
          partitionIndex,
          acquiredRecords.map(({ firstOffset, lastOffset }): Ack => [firstOffset, lastOffset, type]),
        ]),
      );
    const habit = cycle[at % cycle.length];
    unsent = habit === 'next fetch' ? acks(ACCEPT) : {};
    if (habit === 'renew and commit') await accepted(member.acknowledge(acks(RENEW)));
    if (habit === 'renew and commit' || habit === 'commit') await accepted(member.acknowledge(acks(ACCEPT)));
    if (habit === 'empty fetch') await accepted(member.fetch({ maxRecords: 0 }, acks(ACCEPT)));
    if (habit === 'commit each partition') {
      for (const each of acquired) await accepted(member.acknowledge(acks(ACCEPT, [each])));
    }
  }
}

async function accepted<T extends { readonly errorCode: number }>(request: Promise<T>): Promise<T> {
  const response = await request;
  if (response.errorCode !== ErrorCode.NONE) throw new Violation(`a member gets ${errorName(response.errorCode)}`);
  return response;
}

export const plantedFairnessBugs = {
  'the session epoch decides which partition is read first': {
    run: runFairness,
    violation: /starves/,
    plant: () =>
      replace(ShareSessions.prototype, 'readOrder', () => ({ partitions, epoch }) => {
        const all = [...partitions.values()];
        return all.map((_, at) => all[(at + epoch) % all.length]!);
      }),
  },
} satisfies PlantedBugs;
