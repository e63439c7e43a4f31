import { expect, test } from 'vitest';
import type { BrokerLayout, Layout, Move, PartitionLayout, Plan, Search } from '../../../src/admin/balancer/layout.ts';
import * as balancer from '../../../src/admin/balancer/plan.ts';
import { completedReassignment, reassignment } from '../../../src/broker/metadata/control/reassignment.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';

const MB = 1024 * 1024;
const MIN_ISR = 2;

const up = (id: number, rack: string | null = null): BrokerLayout => ({ id, rack, state: 'up' });
const placed = (partition: number, replicas: number[], more: Partial<PartitionLayout> = {}): PartitionLayout => ({
  topic: 't',
  partition,
  replicas,
  isr: replicas,
  leader: replicas[0]!,
  bytes: 0,
  traffic: 0,
  isMoving: false,
  ...more,
});

function finished(search: Search): Plan {
  for (;;) {
    const step = search.next();
    if (step.done === true) return step.value;
  }
}
const planBalance = (layout: Layout): Plan => finished(balancer.planBalance(layout));
const planRemoval = (layout: Layout): Plan => finished(balancer.planRemoval(layout));

test("a new broker receives its share of each topic's replicas, and no other replicas are moved", () => {
  const partitions = ['a', 'b'].flatMap((topic) => [0, 1, 2, 3].map((at) => placed(at, [1], { topic })));
  const { moves } = planBalance({ brokers: [up(1), up(2)], partitions });
  expect(moves.map(({ topic, to, reason }) => `${topic} ${to} ${reason}`)).toEqual(
    ['a', 'a', 'b', 'b'].map((topic) => `${topic} 2 replicas`),
  );
});

test('balances partition leadership without copying data, shifting leadership through a third broker if necessary', () => {
  const partitions = [placed(0, [1, 2]), placed(1, [1, 2]), placed(2, [2, 3]), placed(3, [3]), placed(4, [1, 3])];
  expect(planBalance({ brokers: [up(1), up(2), up(3)], partitions }).moves).toMatchObject([
    { bytes: 0, reason: 'leaders' },
  ]);
  const chain = [placed(0, [1, 2]), placed(1, [1]), placed(2, [2, 3])];
  const brokers = [up(1, 'a'), up(2, 'b'), up(3, 'c')];
  expect(planBalance({ brokers, partitions: chain }).moves.map(({ to }) => to.join())).toEqual(['2,1', '3,2']);
});

test('makes the preferred replica the leader if it is not the leader already', () => {
  const { moves } = planBalance({ brokers: [up(1), up(2)], partitions: [placed(0, [1, 2], { leader: 2 })] });
  expect(moves).toMatchObject([{ from: [1, 2], to: [1, 2], reason: 'leaders' }]);
});

test("moves a follower out of its leader's rack", () => {
  const brokers = [up(1, 'a'), up(2, 'a'), up(3, 'b')];
  const { moves } = planBalance({ brokers, partitions: [placed(0, [1, 2], { bytes: 5 })] });
  expect(moves).toMatchObject([{ to: [1, 3], bytes: 5, reason: 'racks' }]);
});

test('swaps a large partition with a small one, unless that would barely improve the disk balance', () => {
  const plan = (...sizes: number[]) =>
    planBalance({
      brokers: [up(1), up(2)],
      partitions: sizes.map((size, at) => placed(at, [at < 2 ? 1 : 2], { bytes: size * MB })),
    });
  expect(plan(100, 100, 1, 1).moves.map(({ bytes, reason }) => `${bytes / MB} ${reason}`)).toEqual([
    '100 bytes',
    '1 bytes',
  ]);
  expect(plan(1000, 2, 1, 1).moves).toEqual([]);
});

test('moves many small partitions to balance disk usage', () => {
  const partitions = Array.from({ length: 1000 }, (_, at) =>
    placed(at, [at < 500 ? 1 : 2], { bytes: at < 500 ? MB : 0 }),
  );
  // The balancer tolerates a difference of 25 MB in disk usage between the brokers.
  expect(planBalance({ brokers: [up(1), up(2)], partitions }).moves).toHaveLength(2 * 238);
});

test('swaps a busy partition for a quiet one, unless that would unbalance disk usage', () => {
  const plan = (...sizes: number[]) =>
    planBalance({
      brokers: [up(1), up(2)],
      partitions: sizes.map((size, at) => placed(at, [at < 2 ? 1 : 2], { bytes: size * MB, traffic: at < 2 ? MB : 0 })),
    }).moves;
  expect(plan(50, 50, 50, 50).map(({ to, reason }) => `${to} ${reason}`)).toEqual(['2 traffic', '1 traffic']);
  expect(plan(90, 10, 50, 50)).toEqual([]);
});

test('swaps the leaders of a busy and a quiet partition between two brokers that host both', () => {
  const partitions = [0, 1, 2, 3].map((at) =>
    placed(at, at < 2 ? [1, 2] : [2, 1], { bytes: MB, traffic: at < 2 ? MB : 0 }),
  );
  expect(planBalance({ brokers: [up(1), up(2)], partitions }).moves).toMatchObject([
    { to: [2, 1], bytes: 0, reason: 'traffic' },
    { to: [1, 2], bytes: 0, reason: 'traffic' },
  ]);
});

test('never assigns a broker more data than its free disk space', () => {
  const partitions = [0, 1, 2, 3, 4, 5].map((at) => placed(at, [1], { bytes: 10 }));
  const small = { ...up(2), availableBytes: 25 };
  expect(planBalance({ brokers: [up(1), small], partitions }).moves).toHaveLength(2);
  const { stuck } = planRemoval({ brokers: [{ ...up(1), state: 'leaving' }, small], partitions });
  expect(stuck.map(({ why }) => why)).toEqual(Array(4).fill('no room'));
});

test('never moves a replica to a broker that is ineligible for new replicas, because the controller would reject the reassignment', () => {
  const closed = { ...up(2), isClosed: true };
  const partitions = [0, 1, 2, 3].map((at) => placed(at, [1, 2]));
  expect(planBalance({ brokers: [up(1), closed, up(3), up(4)], partitions }).moves).toEqual([]);
  const { moves } = planRemoval({ brokers: [{ ...up(1), state: 'leaving' }, closed, up(3), up(4)], partitions });
  expect(moves.map(({ to }) => to.toSorted().join())).toEqual(Array(4).fill('3,4'));
});

test('replaces only one of two lost replicas if there is only one spare broker', () => {
  const brokers = [1, 2, 3, 4].map((id): BrokerLayout => ({ ...up(id), state: id < 3 ? 'leaving' : 'up' }));
  const plan = planRemoval({ brokers, partitions: [placed(0, [3, 1, 2], { isr: [3] })] });
  expect(plan).toMatchObject({ moves: [{ to: [3, 4, 2] }], stuck: [{ why: 'too few brokers' }] });
});

test('does not move unhealthy partitions or replicas on a broker that is down', () => {
  const brokers = [up(1), up(2), up(3), { ...up(4), state: 'down' as const }];
  const partitions = [
    placed(0, [1, 2], { isr: [1] }),
    placed(1, [1, 2], { isMoving: true }),
    placed(2, [1, 2], { leader: -1 }),
    placed(3, [1, 4], { isr: [1] }),
    placed(4, [1, 2], { isResting: true }),
  ];
  expect(planBalance({ brokers, partitions }).moves).toEqual([]);
});

test("removing a broker moves only that broker's replicas, and reports partitions that cannot be moved", () => {
  const brokers = [up(1), up(2), { ...up(3), state: 'leaving' as const }];
  const partitions = [
    placed(0, [1, 3], { isr: [1] }),
    placed(1, [1, 2, 3]),
    placed(2, [3], { leader: -1 }),
    placed(3, [3], { isMoving: true }),
    ...[4, 5, 6, 7].map((at) => placed(at, [1])),
  ];
  const { moves, stuck } = planRemoval({ brokers, partitions });
  expect(moves).toMatchObject([{ partition: 0, to: [2, 1], reason: 'leaving' }]);
  expect(stuck.map(({ why }) => why)).toEqual(['too few brokers', 'no leader', 'moving']);
});

/**
 * Simulates a reassignment with the controller's rules: new replicas catch up one by one, then the old replicas are
 * removed.
 */
function carriedOut(partition: PartitionLayout, { to }: Move): PartitionLayout {
  const moving = reassignment(partition.replicas, to);
  let isr = [...partition.isr];
  for (const id of moving.addingReplicas) {
    isr.push(id);
    isr = [...(completedReassignment(moving, isr)?.isr ?? isr)];
    if (isr.length < MIN_ISR) throw new Error(`${partition.topic}-${partition.partition} has only ${isr} in sync`);
  }
  return { ...partition, replicas: to, isr, leader: to[0]! };
}

function expectEven({ brokers, partitions }: Layout): void {
  const rackOf = new Map(brokers.map(({ id, rack }) => [id, rack]));
  const racksOf = ({ replicas }: PartitionLayout) => new Set(replicas.map((id) => rackOf.get(id)));
  expect(partitions.filter((each) => racksOf(each).size !== 3 || racksOf(each).has(undefined))).toEqual([]);
  const shares = brokers.map(({ id }) => {
    const own = partitions.filter(({ replicas }) => replicas.includes(id));
    const leaders = own.filter(({ leader }) => leader === id).length;
    const sum = (key: 'bytes' | 'traffic'): number => own.reduce((all, each) => all + each[key], 0);
    return { replicas: own.length, leaders, bytes: sum('bytes'), traffic: sum('traffic') };
  });
  for (const key of ['replicas', 'leaders', 'bytes', 'traffic'] as const) {
    const mean = shares.reduce((sum, share) => sum + share[key], 0) / shares.length;
    expect(Math.max(...shares.map((share) => Math.abs(share[key] - mean))) / mean, key).toBeLessThanOrEqual(
      key === 'traffic' ? 0.2 : 0.1,
    );
  }
}

test.for([1, 2])(
  '12 brokers and 1,000 partitions are balanced after each of 100 changes, and no partition moves twice in a row (seed %i)',
  { tags: ['long'] },
  (seed) => {
    const random = seededRandom(seed);
    const below = (limit: number): number => Math.floor(random.float() * limit);
    const size = (): number => Math.floor(random.float() ** 4 * 1000 * MB);
    const traffic = (): number => Math.floor(random.float() ** 12 * 10 * MB);
    let brokers = Array.from({ length: 12 }, (_, id) => up(id, `rack${id % 6}`));
    let nextName = brokers.length;
    /** Places replicas on three adjacent brokers, ignoring racks and load. */
    const newTopic = (): PartitionLayout[] => {
      const topic = `topic${nextName++}`;
      const first = below(brokers.length);
      const replicas = [0, 1, 2].map((at) => brokers[(first + at) % brokers.length]!.id);
      return Array.from({ length: 25 }, (_, at) => placed(at, replicas, { topic, bytes: size(), traffic: traffic() }));
    };
    let partitions = Array.from({ length: 40 }, newTopic).flat();
    const anyTopic = (): string => partitions[below(partitions.length)]!.topic;
    const leave = (isLost: boolean): void => {
      if (brokers.length <= 10) return;
      const { id } = brokers[below(brokers.length)]!;
      brokers = brokers.map((each) => (each.id === id ? { ...each, state: 'leaving' } : each));
      if (!isLost) return;
      partitions = partitions.map((each) => {
        const isr = each.isr.filter((other) => other !== id);
        return { ...each, isr, leader: each.leader === id ? isr[0]! : each.leader };
      });
    };
    const join = (): void => {
      // Use six racks, so that no rack has more than a third of the brokers. A larger rack could not receive its share
      // of the replicas.
      const rack = `rack${below(6)}`;
      const isFull = brokers.length >= 14 || brokers.filter((each) => each.rack === rack).length >= 3;
      if (!isFull) brokers.push(up(nextName++, rack));
    };
    const replaceTopic = (): void => {
      const gone = anyTopic();
      partitions = [...partitions.filter(({ topic }) => topic !== gone), ...newTopic()];
    };
    const grow = (): void => {
      const grown = anyTopic();
      partitions = partitions.map((each) => (each.topic === grown ? { ...each, bytes: 3 * size() } : each));
    };
    const heat = (): void => {
      const busy = anyTopic();
      partitions = partitions.map((each) => (each.topic === busy ? { ...each, traffic: 5 * traffic() } : each));
    };
    const changes = [join, join, join, () => leave(false), () => leave(true), replaceTopic, grow, heat];
    const reasons = new Set<string>();
    let last = new Map<string, Move>();
    const nameOf = ({ topic, partition }: Move | PartitionLayout): string => `${topic}-${partition}`;
    /**
     * Partitions that the previous plan moved are in a cooldown period, during which they may be moved only if a broker
     * is lost.
     */
    const planAndMove = (): number => {
      const resting = partitions.map((each) => ({ ...each, isResting: last.has(nameOf(each)) }));
      const { moves, stuck } = planBalance({ brokers, partitions: resting });
      expect(stuck).toEqual([]);
      expect(moves.filter((move) => last.has(nameOf(move)) && move.reason !== 'leaving')).toEqual([]);
      last = new Map(moves.map((move) => [nameOf(move), move]));
      expect(last.size).toBe(moves.length);
      for (const { reason } of moves) reasons.add(reason);
      partitions = partitions.map((each) =>
        last.has(nameOf(each)) ? carriedOut(each, last.get(nameOf(each))!) : each,
      );
      brokers = brokers.filter(({ state }) => state === 'up');
      return moves.length;
    };

    for (let round = 0; round <= 100; round++) {
      if (round > 0) changes[below(changes.length)]!();
      planAndMove();
      for (let plans = 1; planBalance({ brokers, partitions }).moves.length > 0; plans++) {
        expect(plans, 'plans until nothing moves').toBeLessThan(5);
        planAndMove();
      }
      expectEven({ brokers, partitions });
    }
    expect([...reasons].sort()).toEqual(['bytes', 'leaders', 'leaving', 'racks', 'replicas', 'traffic']);
  },
);
