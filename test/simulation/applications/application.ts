/** A consumer group with its topics, its producers and its operator. It acts in steps, and is judged between them. */
import { buildBatch } from '../../../protocol/records/builder.ts';
import { CREATE_PARTITIONS } from '../../../protocol/schema/37-create-partitions.ts';
import { byTopic } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { throwIfFailed } from '../../../src/client/errors.ts';
import { commitOffsets } from '../../../src/client/groups/committed-offsets.ts';
import * as api from '../../support/apis.ts';
import { type BrokerCluster, imageOf } from '../broker-cluster.ts';
import { TransactionalProducer } from '../transactions/transactional-producer.ts';
import { Member } from './member.ts';
import { PROTOCOLS } from './protocols.ts';
import { PartitionTruth } from './truth.ts';

export const STEP_MS = 5000;
const FAST = 1000;
const VALUE = Buffer.from('v');

export class Application {
  readonly world: BrokerCluster;
  readonly client: Cluster;
  readonly groupId = 'billing';
  readonly topics = new Map<string, PartitionTruth[]>();
  readonly members: Member[] = [];
  protocol: keyof typeof PROTOCOLS = 'classic';
  subscription: readonly string[] = [];
  /** The partitions that the members know of. A classic consumer learns of new ones when it refreshes its metadata. */
  known: readonly PartitionTruth[] = [];
  startsAtLatest = false;
  commitsPositions = false;
  commitEveryMs = STEP_MS;
  /** How old the producers' timestamps are, so that a short run can reach the threshold of the alert. */
  backdatedMs = 0;

  /** False once it has done something that deserves a warning. */
  isCorrect = true;
  /** When its members, its assignment, its traffic or its offsets were last changed. */
  disturbedMs = 0;
  /** When a broker last restarted, and so forgot what it had observed. */
  forgottenMs = Number.NEGATIVE_INFINITY;
  /** When members were removed for exceeding their poll interval. */
  readonly pollTimeoutsMs: number[] = [];

  #hasChanged = false;
  #steppedMs: number;

  constructor(world: BrokerCluster) {
    this.world = world;
    this.client = world.newClient({ 'client.id': 'operator' });
    this.#steppedMs = this.nowMs;
  }

  get nowMs(): number {
    return this.world.time.now();
  }

  get partitions(): PartitionTruth[] {
    return [...this.topics.values()].flat();
  }

  /** The partitions of the topics that it subscribes to, or last subscribed to. */
  get subscribed(): PartitionTruth[] {
    return this.subscription.flatMap((topic) => this.topics.get(topic) ?? []);
  }

  idOf(topic: string): string {
    return imageOf(this.world.nodes[0]!).topicsByName.get(topic)!.id;
  }

  leaderOf({ topic, partition }: PartitionTruth): number {
    return imageOf(this.world.nodes[0]!).topicsByName.get(topic)!.partitions.get(partition)!.leader;
  }

  disturb(event?: string): void {
    this.disturbedMs = this.nowMs;
    if (event !== undefined) this.world.tell(event);
  }

  async step(): Promise<void> {
    await this.world.sleep(this.#steppedMs + STEP_MS - this.nowMs);
    const seconds = Math.round((this.nowMs - this.#steppedMs) / 1000);
    this.#steppedMs = this.nowMs;

    await PROTOCOLS[this.protocol].coordinate(this, this.#hasChanged);
    this.#hasChanged = false;
    await this.produce(this.partitions, ({ rate }) => Math.round(rate * seconds));
    for (const member of this.members) {
      await member.fetch();
      member.work(seconds);
      await member.commitIfDue();
    }
    for (const truth of this.partitions) truth.remember(this.#steppedMs);
  }

  // The producers

  async produce(partitions: readonly PartitionTruth[], countOf: (truth: PartitionTruth) => number): Promise<void> {
    const timestamp = this.nowMs - this.backdatedMs;
    const written = partitions.filter((truth) => countOf(truth) > 0);
    for (const [leader, led] of Map.groupBy(written, (truth) => this.leaderOf(truth))) {
      const topicData = byTopic(led).map(([name, indexes]) => ({
        name,
        partitionData: indexes.map((index) => {
          const truth = this.topics.get(name)![index]!;
          const records = Array.from({ length: countOf(truth) }, () => ({ timestamp, key: null, value: VALUE }));
          truth.log.push(...records.map(() => timestamp));
          return { index, records: buildBatch(records) };
        }),
      }));
      const link = await this.client.retrying(() => this.client.broker(leader));
      const { responses } = await link.send(api.produce, { acks: -1, timeoutMs: 5000, topicData }, { maxVersion: 12 });
      for (const each of responses.flatMap(({ partitionResponses }) => partitionResponses)) throwIfFailed(each);
    }
  }

  async transact(truth: PartitionTruth, batchCount: number, outcome: 'commit' | 'abort'): Promise<void> {
    this.disturb(`a transaction of ${batchCount} batches in ${truth.name}: ${outcome}`);
    const options = { transactionalId: 'shop', transactionTimeoutMs: 60_000, retryTimeoutMs: 30_000 };
    const producer = new TransactionalProducer(this.client, { ...options, transactionVersion: 2 });
    await producer.init();
    for (let sent = 0; sent < batchCount; sent++) {
      truth.log.push(outcome === 'commit' ? this.nowMs : null);
      await producer.send(truth, ['v']);
    }
    await (outcome === 'commit' ? producer.commitOrThrow() : producer.abort());
    truth.log.push(null);
    // The marker follows the response.
    await this.world.sleep(200);
  }

  // The members

  start(speed = FAST): Member {
    // A restarted process keeps its client ID.
    let number = 1;
    while (this.members.some(({ clientId }) => clientId === `shipper-${number}`)) number++;
    const member = new Member(this, `shipper-${number}`, speed);
    this.disturb(`${member.clientId} starts, with ${speed} records per second`);
    this.members.push(member);
    this.refresh();
    return member;
  }

  async stop(member: Member, how: 'shuts down' | 'exits without a commit' | 'crashes'): Promise<void> {
    this.disturb(`${member.clientId} ${how}`);
    if (how === 'shuts down') await member.commit();
    if (how !== 'crashes') await PROTOCOLS[this.protocol].leave(this, member, null);
    member.release();
    member.cluster.close();
    this.members.splice(this.members.indexOf(member), 1);
    this.#hasChanged = true;
  }

  async stopAll(how: Parameters<Application['stop']>[1] = 'shuts down'): Promise<void> {
    for (const member of [...this.members]) await this.stop(member, how);
  }

  /** Its client leaves the group in the background, and rejoins at the next poll. */
  async exceedPollInterval(member: Member): Promise<void> {
    this.disturb(`${member.clientId} exceeds its poll interval`);
    this.isCorrect = false;
    await PROTOCOLS[this.protocol].leave(this, member, 'consumer poll timeout has expired.');
    this.pollTimeoutsMs.push(this.nowMs);
    member.memberId = '';
    member.epoch = -1;
    member.release();
    this.#hasChanged = true;
  }

  subscribe(...topics: string[]): void {
    this.disturb(`the group subscribes to ${topics.join()}`);
    this.subscription = topics;
    this.refresh();
  }

  refresh(): void {
    this.known = this.subscribed;
    this.#hasChanged = true;
  }

  // The operator

  async createTopic(topic: string, count: number, rate: number): Promise<PartitionTruth[]> {
    const { nodes } = this.world;
    throwIfFailed(await this.world.createTopic(nodes[0]!, topic, nodes.length, {}, count));
    this.topics.set(topic, []);
    return this.#grow(topic, count, rate);
  }

  async addPartition(topic: string, rate: number): Promise<void> {
    const count = this.topics.get(topic)!.length + 1;
    const body = { topics: [{ name: topic, count, assignments: null }], timeoutMs: 5000 };
    throwIfFailed((await (await this.client.any()).send(CREATE_PARTITIONS, body)).results[0]!);
    await this.#grow(topic, count, rate);
  }

  async #grow(topic: string, count: number, rate: number): Promise<PartitionTruth[]> {
    this.disturb(`${topic} has ${count} partitions`);
    const partitions = this.topics.get(topic)!;
    while (partitions.length < count) {
      const truth = new PartitionTruth(topic, partitions.length);
      truth.rate = rate;
      truth.remember(this.nowMs);
      partitions.push(truth);
    }
    await this.world.sleep(1000);
    return partitions;
  }

  /** As retention does. */
  async deleteBefore(truth: PartitionTruth, offset: number): Promise<void> {
    this.disturb(`${truth.name} now starts at ${offset}`);
    const topics = [{ name: truth.topic, partitions: [{ partitionIndex: truth.partition, offset }] }];
    const link = await this.client.broker(this.leaderOf(truth));
    throwIfFailed((await link.send(api.deleteRecords, { topics, timeoutMs: 5000 })).topics[0]!.partitions[0]!);
    truth.logStart = Math.max(offset, truth.logStart);
  }

  /** The group must be stopped. */
  async resetTo(truth: PartitionTruth, offset: number): Promise<void> {
    this.disturb(`the group is reset to ${offset} of ${truth.name}`);
    await commitOffsets(this.client, this.groupId, [{ topic: truth.topic, partition: truth.partition, offset }]);
    truth.commit(offset);
    truth.stops = [];
    truth.resetMs = this.nowMs;
  }

  async restartBroker(): Promise<void> {
    const { world } = this;
    const ids = world.nodes.map(({ id }) => id);
    world.restart(world.pick(world.nodes)!);
    while (world.nodes.length < ids.length || !world.allKnow(ids)) await world.sleep(200);
    await world.sleep(2000);
    this.forgottenMs = this.nowMs;
    this.disturb();
  }
}
