/**
 * Runs consumer groups in one process. `go` runs the scenario and returns the results: all members join and read all
 * records, one member leaves each group, and the remaining members read a second round of records.
 */
import { Raw } from '../../compat-tests/harness/raw/connection.ts';
import { until } from '../../compat-tests/harness/wait.ts';
import type { OnBatch } from './fetch-connection.ts';
import { batchOf } from './frames.ts';
import { GroupMember, type GroupTopic } from './group-member.ts';
import { serveLoad } from './load-process.ts';

export interface GroupsLoad {
  readonly address: string;
  readonly topic: GroupTopic;
  readonly groups: number;
  readonly members: number;
}

interface Group {
  readonly name: string;
  members: GroupMember[];
  read: number;
  settledAt?: number | undefined;
}

/** The number of batches produced to each partition in each of the two rounds. */
const BATCHES = 20;
const LIMIT_MS = 120_000;

serveLoad(async ({ address, topic, groups: count, members: size }: GroupsLoad) => {
  const groups = Array.from(
    { length: count },
    (_, number): Group => ({ name: `bench-${process.pid}-${number}`, members: [], read: 0 }),
  );
  const raw = await Raw.connect(address);
  const { batch, records } = batchOf({ recordBytes: 100, records: 10 });
  let failure: unknown;
  for (const group of groups) {
    const options = { address, group: group.name, topic, onAssigned: () => settled(group) };
    group.members = Array.from({ length: size }, () => new GroupMember(options));
    await Promise.all(group.members.map((member) => member.connect()));
  }

  async function join() {
    const startedAt = performance.now();
    for (const { members } of groups) {
      for (const member of members) {
        member.run().catch((error) => {
          failure ??= error;
        });
      }
    }
    return Math.max(...(await allSettled(startedAt))) / 1000;
  }

  /**
   * Makes one member leave each group, and returns the maximum and the median time that the groups take to rebalance.
   */
  async function rebalance() {
    const startedAt = performance.now();
    await Promise.all(
      groups.map((group) => {
        group.settledAt = undefined;
        return group.members.pop()!.leave();
      }),
    );
    const times = (await allSettled(startedAt)).sort((a, b) => a - b);
    return { last: times.at(-1)! / 1000, half: times[times.length >> 1]! / 1000 };
  }

  /** Resolves when all members are in the same generation and every partition is assigned. */
  function settled(group: Group): void {
    const { generationId } = group.members[0]!;
    if (group.members.some((member) => member.generationId !== generationId)) return;
    const assigned = group.members.flatMap((member) => member.assigned);
    if (assigned.length === topic.partitions && new Set(assigned).size === topic.partitions) {
      group.settledAt = performance.now();
    }
  }

  async function allSettled(startedAt: number): Promise<number[]> {
    await reached('all groups to have their assignments', () =>
      groups.every(({ settledAt }) => settledAt !== undefined),
    );
    return groups.map(({ settledAt }) => settledAt! - startedAt);
  }

  /** Produces to every partition, and has every group read from `offset`. Returns the elapsed seconds. */
  async function deliver(offset: number) {
    for (const group of groups) {
      group.read = 0;
      const onBatch: OnBatch = (_partition, baseOffset, nextOffset) => {
        group.read += nextOffset - baseOffset;
      };
      await Promise.all(group.members.map((member) => member.fetchFrom(offset, onBatch)));
    }
    const wanted = BATCHES * records * topic.partitions;
    const startedAt = performance.now();
    for (let i = 0; i < BATCHES; i++) await produceToAll();
    await reached(`${wanted} records in every group`, () => groups.every(({ read }) => read >= wanted));
    const wrong = groups.find(({ read }) => read !== wanted);
    if (wrong !== undefined) throw new Error(`${wrong.name} read ${wrong.read} records, not ${wanted}`);
    return (performance.now() - startedAt) / 1000;
  }

  async function produceToAll() {
    const partitionData = Array.from({ length: topic.partitions }, (_, index) => ({ index, records: batch }));
    const { responses } = await raw.request('Produce', 13, {
      transactionalId: null,
      acks: -1,
      timeoutMs: LIMIT_MS,
      topicData: [{ topicId: topic.topicId, partitionData }],
    });
    const failed = responses[0]!.partitionResponses.find(({ errorCode }) => errorCode !== 0);
    if (failed !== undefined) throw new Error(`a record was rejected: error ${failed.errorCode}`);
  }

  async function reached(what: string, condition: () => boolean) {
    await until(
      what,
      () => {
        if (failure !== undefined) throw failure;
        return condition();
      },
      LIMIT_MS,
    );
  }

  return {
    async go() {
      const joinSeconds = await join();
      const deliverSeconds = await deliver(0);
      const { last, half } = await rebalance();
      await deliver(BATCHES * records);
      return { joinSeconds, deliverSeconds, rebalanceSeconds: last, rebalanceHalfSeconds: half };
    },
    async stop() {
      await Promise.all(groups.flatMap(({ members }) => members.map((member) => member.leave())));
      raw.close();
      return { messages: 0 };
    },
  };
});
