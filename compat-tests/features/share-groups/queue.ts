/**
 * Helpers for administering a topic and its share group, and for producing to the topic. They use raw requests, so they
 * work with any broker or cluster.
 */

import assert from 'node:assert/strict';
import { type BatchOptions, batches, buildBatch, records } from 'samsa-kafka/protocol';
import { fresh } from '../../harness/random.ts';
import { Raw, type Requester, type ResponseOf, requesterOf } from '../../harness/raw/connection.ts';
import { until } from '../../harness/wait.ts';

const KeyType = { GROUP: 0, TRANSACTION: 1, SHARE: 2 };
const GROUP_RESOURCE = 32;

/** Makes Apache Kafka assign partitions immediately, and allows short lock durations. */
export const quickSettings = [
  'group.share.min.heartbeat.interval.ms=100',
  'group.share.heartbeat.interval.ms=100',
  'group.share.assignment.interval.ms=0',
  'group.share.min.record.lock.duration.ms=1000',
  'offsets.topic.num.partitions=2',
  'share.coordinator.state.topic.num.partitions=2',
  'transaction.state.log.num.partitions=1',
];

export type Configs = Record<string, string | number | boolean>;

export interface TopicOptions {
  readonly partitions?: number;
  /** The broker that leads all partitions. Default: any. */
  readonly leader?: number | undefined;
  readonly configs?: Configs;
}

interface SendOptions extends BatchOptions {
  readonly partition?: number;
  readonly timestamp?: number;
  readonly transactionalId?: string | null;
}

export class Queue {
  readonly address: string;
  readonly topic: string;
  /** Sends a request to the broker at `address`. */
  readonly ask: Requester;
  group: string;
  topicId = '';

  /** @param address the address of a broker that keeps running for as long as the queue is in use */
  constructor(address: string, topic = fresh('queue'), group = topic) {
    this.address = address;
    this.topic = topic;
    this.group = group;
    this.ask = requesterOf(address, { responseTimeoutMs: 30_000 });
  }

  readonly #succeed: Requester = retrying(async () => this);
  readonly #ofGroup: Requester = retrying(() => this.groupCoordinator());
  readonly #ofLeader = (partition: number) => retrying(() => this.leader(partition));

  async create({ partitions = 1, leader, configs = {} }: TopicOptions = {}) {
    const assignments = Array.from({ length: partitions }, (_, partitionIndex) => ({
      partitionIndex,
      brokerIds: [leader!],
    }));
    const shape = leader === undefined ? { numPartitions: partitions } : { numPartitions: -1, assignments };
    const topics = [{ name: this.topic, replicationFactor: -1, configs: entries(configs), ...shape }];
    this.topicId = (await this.#succeed('CreateTopics', 7, { topics, timeoutMs: 30_000 })).topics[0]!.topicId;
    await this.leader();
    return this;
  }

  /** The node ID and address of a partition's leader. */
  leader(partition = 0) {
    return until(`a leader of ${this.topic}`, async () => {
      const { topics, brokers } = await this.ask('Metadata', 12, {
        topics: [{ name: this.topic }],
        allowAutoTopicCreation: false,
      });
      const leaderId = topics[0]!.partitions.find(({ partitionIndex }) => partitionIndex === partition)?.leaderId;
      const broker = brokers.find(({ nodeId }) => nodeId === leaderId);
      return broker && node(broker);
    });
  }

  async #coordinator(keyType: number, key: string) {
    return node((await this.#succeed('FindCoordinator', 6, { keyType, coordinatorKeys: [key] })).coordinators[0]!);
  }

  groupCoordinator() {
    return this.#coordinator(KeyType.GROUP, this.group);
  }

  shareCoordinator(partition = 0) {
    return this.#coordinator(KeyType.SHARE, `${this.group}:${this.topicId}:${partition}`);
  }

  /** Sets group configs, and resolves once the leader of the topic's first partition has applied them. */
  async configure(configs: Configs) {
    const resource = { resourceType: GROUP_RESOURCE, resourceName: this.group };
    await this.#succeed('IncrementalAlterConfigs', 1, { resources: [{ ...resource, configs: entries(configs) }] });
    await until('the configs', async () => {
      const { results } = await this.#ofLeader(0)('DescribeConfigs', 4, {
        resources: [{ ...resource, configurationKeys: null }],
      });
      return entries(configs).every(({ name, value }) =>
        results[0]!.configs.some((each) => each.name === name && each.value === value),
      );
    });
  }

  /** Produces the given values to a partition as a single batch. */
  async send(
    values: string[],
    { partition = 0, timestamp = Date.now(), transactionalId = null, ...options }: SendOptions = {},
  ) {
    const batch = buildBatch(
      values.map((value) => ({ timestamp, key: null, value: Buffer.from(value) })),
      options,
    );
    const topicData = [{ name: this.topic, partitionData: [{ index: partition, records: batch }] }];
    await this.#ofLeader(partition)('Produce', 9, { acks: -1, timeoutMs: 30_000, transactionalId, topicData });
  }

  /** Writes one batch in a new transaction. Resolves with a function that commits or aborts it. */
  async sendInTransaction(values: string[]) {
    const transactionalId = fresh('transaction');
    const ask = retrying(() => this.#coordinator(KeyType.TRANSACTION, transactionalId));
    const init = { transactionalId, transactionTimeoutMs: 60_000, producerId: -1, producerEpoch: -1 };
    const { producerId, producerEpoch } = await ask('InitProducerId', 4, init);
    await ask('AddPartitionsToTxn', 3, {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producerId,
      v3AndBelowProducerEpoch: producerEpoch,
      v3AndBelowTopics: [{ name: this.topic, partitions: [0] }],
    });
    await this.send(values, { transactionalId, producerId, producerEpoch, baseSequence: 0, isTransactional: true });
    return (committed: boolean) => ask('EndTxn', 3, { transactionalId, producerId, producerEpoch, committed });
  }

  /** Waits until the first partition contains records, and returns their values and headers. */
  stored() {
    const request = { sessionEpoch: -1, topics: [{ topic: this.topic, partitions: [{ partitionMaxBytes: 1 << 20 }] }] };
    return until(`records in ${this.topic}`, async () => {
      const bytes = (await this.#ofLeader(0)('Fetch', 12, request)).responses[0]!.partitions[0]!.records;
      const all = [...batches(bytes!)].flatMap((batch) => [...records(batch)]);
      const texts = (headers: (typeof all)[number]['headers']) =>
        Object.fromEntries(headers.map(({ key, value }) => [key, String(value)]));
      return all.length > 0 && all.map(({ value, headers }) => ({ value: value?.toString(), headers: texts(headers) }));
    });
  }

  deleteRecords(offset: number) {
    const topics = [{ name: this.topic, partitions: [{ partitionIndex: 0, offset }] }];
    return this.#ofLeader(0)('DeleteRecords', 2, { topics, timeoutMs: 30_000 });
  }

  addPartitions(count: number, leader?: number) {
    const assignments = leader === undefined ? null : [{ brokerIds: [leader] }];
    return this.#succeed('CreatePartitions', 3, {
      topics: [{ name: this.topic, count, assignments }],
      timeoutMs: 30_000,
    });
  }

  /** Returns a "startOffset+lag" string for each partition that has share group state. */
  async positions() {
    const { groups } = await this.#ofGroup('DescribeShareGroupOffsets', 1, {
      groups: [{ groupId: this.group, topics: null }],
    });
    const partitions = groups[0]!.topics.find(({ topicName }) => topicName === this.topic)?.partitions ?? [];
    return partitions
      .toSorted((a, b) => a.partitionIndex - b.partitionIndex)
      .map(({ startOffset, lag }) => `${startOffset}+${lag}`);
  }

  /**
   * Waits until the result of `positions()` matches the pattern. Apache Kafka does not persist a new start offset until
   * the next state change.
   */
  async reaches(pattern: RegExp) {
    const isThere = async () => pattern.test(String(await this.positions()));
    await until('positions', isThere).catch(async () => assert.match(String(await this.positions()), pattern));
  }

  /** Waits until the share group's lag is 0 on every partition. */
  drained() {
    return this.reaches(/^(\d+\+0,?)+$/);
  }

  async describe() {
    return (await this.#ofGroup('ShareGroupDescribe', 1, { groupIds: [this.group] })).groups[0]!;
  }

  /**
   * Reads the first partition's state from the share coordinator. With the current leader epoch, that has no side
   * effects.
   */
  async state() {
    const ask = retrying(() => this.shareCoordinator());
    const at = (leaderEpoch: number) => ({
      groupId: this.group,
      topics: [{ topicId: this.topicId, partitions: [{ partition: 0, leaderEpoch }] }],
    });
    const summary = (await ask('ReadShareGroupStateSummary', 1, at(0))).results[0]!.partitions[0]!;
    const stored = (await ask('ReadShareGroupState', 0, at(summary.leaderEpoch))).results[0]!.partitions[0]!;
    return { summary, stored };
  }

  alterOffset(startOffset: number) {
    const topics = [{ topicName: this.topic, partitions: [{ partitionIndex: 0, startOffset }] }];
    return this.#ofGroup('AlterShareGroupOffsets', 0, { groupId: this.group, topics });
  }

  deleteOffsets() {
    return this.#ofGroup('DeleteShareGroupOffsets', 0, { groupId: this.group, topics: [{ topicName: this.topic }] });
  }

  deleteGroup() {
    return this.#ofGroup('DeleteGroups', 2, { groupsNames: [this.group] });
  }
}

/** Retries each request until it succeeds. Leaders and coordinators take a moment to be elected and loaded. */
function retrying(findBroker: () => Promise<{ address: string }>): Requester {
  return (api, version, body) => {
    let text = '';
    const attempt = async () => {
      const raw = await Raw.connect((await findBroker()).address, { responseTimeoutMs: 30_000 });
      const response = await raw.requestOrClosed(api, version, body).finally(() => raw.close());
      text = JSON.stringify(response, (_, value) => (typeof value === 'bigint' ? 0 : value));
      return response !== 'closed' && !/"errorCode":(?!0)/.test(text) && response;
    };
    return until<ResponseOf<typeof api>>(`${api} to succeed`, attempt).catch((cause) => {
      throw new Error(`${api} fails: ${text}`, { cause });
    });
  };
}

function entries(configs: Configs) {
  return Object.entries(configs).map(([name, value]) => ({ name, value: String(value) }));
}

function node(broker: { nodeId: number; host: string; port: number }) {
  return { id: broker.nodeId, address: `${broker.host}:${broker.port}` };
}

/** Returns `count` numbered values: "r0", "r1" and so on. */
export function numbered(count: number, from = 0) {
  return Array.from({ length: count }, (_, at) => `r${from + at}`);
}

/** Appends `#1` to each value, which is how `Worker.take` reports a record that was delivered for the first time. */
export function once(values: string[]) {
  return values.map((value) => `${value}#1`);
}
