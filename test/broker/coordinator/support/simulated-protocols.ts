/** Adapters for the group protocols that `SimulatedConsumer` supports. */
import type { GroupCoordinatorConfig } from '../../../../src/broker/coordinator/group/config.ts';
import { type ConsumerFixture, textOf, topicId } from './consumer-fixture.ts';
import { GROUP } from './group-fixture.ts';
import { parsePartition, type Sender, type SimulatedTopics } from './simulated-world.ts';
import { internal, reportOf, StreamsMembers, tasksOf, topologyOf, withGroupConfigs } from './streams-fixture.ts';

export interface HandlerResponse {
  readonly memberEpoch: number;
  readonly heartbeatIntervalMs: number;
  /** The partitions or tasks assigned to the member, or null if the assignment has not changed. */
  readonly assigned: readonly string[] | null;
}

/** An adapter for one group protocol. An "item" is whatever the protocol assigns to members: a partition or a task. */
export interface Protocol {
  readonly type: 'consumer' | 'streams';
  readonly config: Partial<GroupCoordinatorConfig>;
  /**
   * Sends a heartbeat.
   * @param owned the items that the member reports as owned, or null to omit that report
   */
  beat(
    fixture: ConsumerFixture,
    sender: Sender,
    epoch: number,
    owned: Iterable<string> | null,
  ): Promise<HandlerResponse>;
  describe(fixture: ConsumerFixture): Promise<{ readonly groupState: string; readonly members: readonly unknown[] }>;
  /**
   * Returns the resources that this member holds exclusively while it owns the item. No other member may hold them at
   * the same time.
   */
  claimsOf(sender: Sender, item: string): string[];
  /** Returns all partitions or tasks that must have an owner once the group is stable. */
  allItems(topics: SimulatedTopics, members: readonly Sender[]): string[];
  /** Changes one of the group's configs. `choice` selects the change. */
  reconfigure(choice: number): void;
}

const numbered = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, i) => `${prefix}${i}`);

/** The consumer protocol. Its items are partitions such as "orders-0". */
export function consumerProtocol(): Protocol {
  const configs = { 'consumer.assignment.interval.ms': 0 };
  return {
    type: 'consumer',
    config: withGroupConfigs(configs),
    async beat(fixture, { memberId, instanceId, subscription }, epoch, owned) {
      const byLabel = Map.groupBy(owned ?? [], (item) => item.split('-')[0]!);
      const topicPartitions = Array.from(byLabel, ([label, items]) => ({
        topicId: topicId(label),
        partitions: items.map((item) => parsePartition(item).partition),
      }));
      const isPattern = typeof subscription === 'string';
      // When it joins, the Java consumer omits the pattern that it does not have.
      const noPattern = epoch === 0 ? null : '';
      const report = owned && {
        rebalanceTimeoutMs: 60_000,
        subscribedTopicNames: isPattern ? [] : [...subscription],
        subscribedTopicRegex: isPattern ? subscription : noPattern,
        topicPartitions,
      };
      const response = await fixture.beat(memberId, epoch, { instanceId, ...report });
      const assigned = response.assignment?.topicPartitions.flatMap(({ topicId, partitions }) =>
        partitions.map((partition) => `${textOf([{ topicId, partitions: [] }])}-${partition}`),
      );
      return { ...response, assigned: assigned ?? null };
    },
    describe: ({ coordinator }) => coordinator.describeConsumerGroup(GROUP).catch(() => coordinator.describe(GROUP)),
    claimsOf: (_sender, item) => [item],
    allItems(topics, members) {
      const names = new Set(members.flatMap(({ subscription }) => topics.resolve(subscription)));
      return [...names].flatMap((name) => topics.partitionsOf(name));
    },
    reconfigure(choice) {
      configs['consumer.assignment.interval.ms'] = choice * 1000;
    },
  };
}

const TOPOLOGY = topologyOf(
  { sourceTopics: ['orders'], stateChangelogTopics: [internal('store')] },
  { sourceTopics: ['payments'] },
);

/** The adapter for the streams protocol. Its items are task names such as "a0_1" (see `reportOf`). */
export function streamsProtocol(): Protocol {
  const configs = { 'streams.num.standby.replicas': 1, 'streams.initial.rebalance.delay.ms': 0 };
  return {
    type: 'streams',
    config: withGroupConfigs(configs),
    async beat(fixture, { memberId, instanceId, processId }, epoch, owned) {
      const first = epoch === 0 ? { rebalanceTimeoutMs: 60_000, topology: TOPOLOGY, processId } : null;
      const request = { instanceId, ...first, ...(owned && reportOf(owned)) };
      const response = await new StreamsMembers(fixture).beat(memberId, epoch, request);
      return { ...response, assigned: tasksOf(response) };
    },
    describe: ({ coordinator }) => coordinator.describeStreamsGroup(GROUP),
    claimsOf({ processId }, item) {
      const directory = `the state of task ${item.slice(1)} in ${processId}`;
      return item.startsWith('a') ? [item, directory] : [directory];
    },
    allItems({ counts: { orders = 0, payments = 0 } }, members) {
      const numProcesses = new Set(members.map(({ processId }) => processId)).size;
      const length = Math.min(configs['streams.num.standby.replicas'], numProcesses - 1);
      const standbys = Array.from({ length }, () => numbered('s0_', orders));
      return [...numbered('a0_', orders), ...numbered('a1_', payments), ...standbys.flat()];
    },
    reconfigure(choice) {
      configs['streams.num.standby.replicas'] = choice;
      configs['streams.initial.rebalance.delay.ms'] = choice * 1000;
    },
  };
}
