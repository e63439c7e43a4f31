import { describe, expect, it } from 'vitest';
import { ConfigResourceType } from '../../../../protocol/constants.ts';
import { followingChanges } from '../../../../src/broker/metadata/control/growing-topics.ts';
import { TestCluster } from './test-cluster.ts';

const STATE = '__transaction_state';
const OFFSETS = '__consumer_offsets';

/** A test cluster whose controller applies the follow-up changes from `followingChanges` after each operation. */
class GrowingCluster extends TestCluster {
  constructor(config: ConstructorParameters<typeof TestCluster>[0] = {}) {
    const growingTopics = [
      { name: OFFSETS, replicationFactor: 3, minInsyncReplicas: null },
      { name: STATE, replicationFactor: 3, minInsyncReplicas: 2 },
    ];
    super({ config: { growingTopics, ...config.config } });
  }

  override apply<T>(decision: Parameters<TestCluster['apply']>[0] & { readonly response: T }): T {
    super.apply(decision);
    super.apply({ records: followingChanges(this.state, this.delta, this.config), response: null });
    return decision.response;
  }

  createState(...assignments: (readonly number[])[]): void {
    this.createTopic(STATE, ...assignments);
  }

  minIsr(topic: string): string | undefined {
    return this.state.configs(ConfigResourceType.TOPIC, topic).get('min.insync.replicas');
  }

  /** Adds every replica of the topic to its partition's ISR, as if they had all caught up. */
  catchUp(topic: string): void {
    for (const { partition, replicas } of this.state.topicsByName.get(topic)!.partitions.values()) {
      expect(this.alterIsr(topic, partition, replicas)).toBe('NONE');
    }
  }
}

describe('an internal topic', () => {
  it('gains replicas as brokers join, up to a replication factor of three', () => {
    const test = new GrowingCluster();
    test.start(1);
    test.createTopic(OFFSETS, [1], [1], [1]);
    expect(test.partition(OFFSETS)).toMatchObject({ replicas: [1], addingReplicas: [], partitionEpoch: 0 });
    test.register(2);
    expect(test.partition(OFFSETS).replicas).toEqual([1]);
    test.unfence(2);
    expect(test.partition(OFFSETS)).toMatchObject({ addingReplicas: [2], leader: 1, isr: [1], leaderEpoch: 0 });
    test.start(3);
    expect(test.partition(OFFSETS)).toMatchObject({ addingReplicas: [2, 3], leader: 1, isr: [1], leaderEpoch: 0 });
    test.catchUp(OFFSETS);
    test.start(4);
    const partitions = [...test.state.topicsByName.get(OFFSETS)!.partitions.values()];
    expect(partitions.map(({ replicas }) => [...replicas].sort())).toEqual([
      [1, 2, 3],
      [1, 2, 3],
      [1, 2, 3],
    ]);
    expect(partitions.every(({ addingReplicas }) => addingReplicas.length === 0)).toBe(true);
  });

  it('spreads its replicas and preferred leaders across brokers and racks', () => {
    const test = new GrowingCluster();
    test.start(1);
    test.createTopic(OFFSETS, ...Array.from({ length: 12 }, () => [1]));
    for (const [id, rack] of [
      [2, 'b'],
      [3, 'b'],
      [4, 'c'],
      [5, 'c'],
    ] as const) {
      test.register(id, { rack });
      test.unfence(id);
    }
    const partitions = [...test.state.topicsByName.get(OFFSETS)!.partitions.values()];
    const racks = new Map([...test.state.brokers.values()].map(({ id, rack }) => [id, rack]));
    for (const { replicas } of partitions) expect(new Set(replicas.map((id) => racks.get(id))).size).toBe(3);
    const having = (id: number) => partitions.filter(({ replicas }) => replicas.includes(id)).length;
    expect([1, 2, 3, 4, 5].map(having)).toEqual([12, 6, 6, 6, 6]);
    const led = (id: number) => partitions.filter(({ replicas }) => replicas[0] === id).length;
    expect(Math.max(...[1, 2, 3, 4, 5].map(led))).toBeLessThanOrEqual(4);
  });

  it('gets a replacement replica if the broker of a newly added replica is lost before the replica catches up', () => {
    const test = new GrowingCluster();
    test.start(1);
    test.createTopic(OFFSETS, [1]);
    test.start(2, 3);
    test.fence(3);
    expect([...test.partition(OFFSETS).replicas].sort()).toEqual([1, 2, 3]);
    test.start(4);
    expect([...test.partition(OFFSETS).replicas].sort()).toEqual([1, 2, 4]);
    expect(test.partition(OFFSETS).addingReplicas).toEqual([2, 4]);
  });

  it('gains replicas immediately if it is created with fewer replicas than there are brokers', () => {
    const test = new GrowingCluster();
    test.start(1, 2, 3);
    test.createTopic(OFFSETS, [2]);
    expect(test.partition(OFFSETS)).toMatchObject({ addingReplicas: [1, 3], leader: 2 });
  });

  it('keeps its min.insync.replicas during a reassignment', () => {
    const test = new GrowingCluster();
    test.start(1, 2, 3, 4);
    test.createTopic(OFFSETS, [1, 2, 3]);
    test.alterConfig(OFFSETS, 'min.insync.replicas', '2');
    expect(test.reassign(OFFSETS, 0, [1, 2, 4])).toBeNull();
    test.catchUp(OFFSETS);
    expect(test.partition(OFFSETS).replicas).toEqual([1, 2, 4]);
    expect(test.minIsr(OFFSETS)).toBe('2');
  });

  it('gains no replicas during a user-initiated reassignment, or if its replication factor is configured explicitly', () => {
    const test = new GrowingCluster();
    test.start(1, 2);
    test.createTopic(OFFSETS, [1, 2]);
    test.start(3, 4);
    test.catchUp(OFFSETS);
    expect(test.reassign(OFFSETS, 0, [3, 4])).toBeNull();
    const moving = test.partition(OFFSETS);
    test.start(5);
    expect(test.partition(OFFSETS)).toEqual(moving);
    test.createTopic('orders', [1]);
    test.start(6);
    expect(test.partition('orders').replicas).toEqual([1]);
    const fixed = new GrowingCluster({ config: { growingTopics: [] } });
    fixed.start(1);
    fixed.createState([1]);
    fixed.start(2);
    expect(fixed.partition(STATE).replicas).toEqual([1]);
  });
});

describe('min.insync.replicas of an internal topic', () => {
  it('never exceeds the largest possible ISR size, and reaches its final value once the topic has three replicas', () => {
    const test = new GrowingCluster();
    test.start(1);
    test.createState([1], [1]);
    expect(test.minIsr(STATE)).toBe('1');
    test.start(2);
    expect(test.minIsr(STATE)).toBe('1');
    test.catchUp(STATE);
    // The topic tolerates the loss of one of the two brokers.
    expect(test.minIsr(STATE)).toBe('1');
    test.start(3);
    expect(test.alterIsr(STATE, 0, [1, 2, 3])).toBe('NONE');
    expect(test.minIsr(STATE)).toBe('1');
    expect(test.alterIsr(STATE, 1, [1, 2, 3])).toBe('NONE');
    expect(test.minIsr(STATE)).toBe('2');
  });

  it('is corrected on the next broker start if an earlier Samsa version stored a value above the replica count', () => {
    const test = new GrowingCluster();
    test.start(1);
    test.createState([1]);
    test.alterConfig(STATE, 'min.insync.replicas', '2');
    expect(test.minIsr(STATE)).toBe('2');
    test.start(1);
    expect(test.minIsr(STATE)).toBe('1');
  });

  it('reverts to the cluster default if the topic has no value of its own', () => {
    const test = new GrowingCluster({ config: { minInsyncReplicas: 2 } });
    test.start(1);
    test.createTopic(OFFSETS, [1]);
    expect(test.minIsr(OFFSETS)).toBe('1');
    test.start(2, 3);
    expect(test.minIsr(OFFSETS)).toBe('1');
    test.catchUp(OFFSETS);
    expect(test.minIsr(OFFSETS)).toBeUndefined();
  });

  it('is not set as a topic override if the topic has enough replicas to meet the default', () => {
    const test = new GrowingCluster();
    test.start(1);
    test.createTopic(OFFSETS, [1]);
    test.start(2, 3);
    expect(test.minIsr(OFFSETS)).toBeUndefined();
  });
});
