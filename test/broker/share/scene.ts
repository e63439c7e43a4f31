/**
 * A test fixture: a broker that runs in virtual time, with the topic `jobs` and an initialized share group named
 * `workers`.
 */

import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { Fetcher } from '../../../src/client/consume/fetch.ts';
import { throwIfFailed } from '../../../src/client/errors.ts';
import type { Message } from '../../../src/client/messages.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { alterConfigs } from '../../../src/client/resources/configs.ts';
import { brokerConfig, OneBroker } from '../../simulation/one-broker.ts';
import * as api from '../../support/apis.ts';
import { INITIALIZE_STATE, RawShareMember, READ_SUMMARY } from '../../support/share-member.ts';

export const TOPIC = 'jobs';
export const GROUP = 'workers';
/** Kafka's default duration for a record lock. */
export const LOCK_MS = 30_000;

type Configs = Readonly<Record<string, string>>;

const SETTINGS = {
  'share.coordinator.state.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  // Use long intervals, because these tests span minutes of virtual time.
  'broker.heartbeat.interval.ms': '60000',
  'broker.session.timeout.ms': '600000',
  'metadata.max.idle.interval.ms': '0',
};
const usual = brokerConfig(SETTINGS);

export interface SceneOptions {
  readonly group?: Configs;
  readonly topic?: Configs;
  readonly broker?: Configs;
  readonly partitions?: number;
  readonly seed?: number;
}

export class Scene {
  readonly world: OneBroker;
  readonly client: Cluster;
  topicId = '';
  #partitions: number[] = [];
  #members = 0;

  constructor(seed = 1) {
    this.world = new OneBroker(seed);
    this.client = this.world.newClient();
  }

  /** Runs `play` in virtual time. The group starts at the earliest offset unless `options` specifies otherwise. */
  static async of(options: SceneOptions, play: (scene: Scene) => Promise<void>): Promise<void> {
    const scene = new Scene(options.seed);
    await scene.world.boot(options.broker === undefined ? usual : brokerConfig({ ...SETTINGS, ...options.broker }));
    const playing = async (): Promise<void> => {
      scene.#partitions = Array.from({ length: options.partitions ?? 1 }, (_, i) => i);
      scene.topicId = await scene.createTopic(TOPIC, options.topic, scene.#partitions.length);
      await scene.configure({ 'share.auto.offset.reset': 'earliest', ...options.group });
      await scene.initialize(1, -1);
      await play(scene);
    };
    await scene.world.time.finish(playing(), 3_600_000);
  }

  get nowMs(): number {
    return this.world.time.monotonic();
  }

  async createTopic(name: string, configs: Configs = {}, numPartitions = 1): Promise<string> {
    const entries = Object.entries(configs).map(([key, value]) => ({ name: key, value }));
    const topics = [{ name, numPartitions, replicationFactor: 1, configs: entries }];
    const created = (await (await this.client.any()).send(api.createTopics, { topics })).topics[0]!;
    throwIfFailed(created, name);
    return created.topicId;
  }

  async configure(configs: Configs, group = GROUP): Promise<void> {
    const changes = Object.entries(configs).map(([name, value]) => ({
      name,
      value,
      configOperation: AlterConfigOp.SET,
    }));
    await alterConfigs(this.client, { type: ConfigResourceType.GROUP, name: group }, changes);
  }

  /** Initializes share state, as the group coordinator does for a new group or when an administrator alters offsets. */
  async initialize(stateEpoch: number, startOffset: number, groupId = GROUP): Promise<void> {
    const link = await this.client.any();
    await link.send(api.findCoordinator, { keyType: 2, coordinatorKeys: [`${groupId}:${this.topicId}:0`] });
    const partitions = this.#partitions.map((partition) => ({ partition, stateEpoch, startOffset }));
    const { results } = await link.send(INITIALIZE_STATE, {
      groupId,
      topics: [{ topicId: this.topicId, partitions }],
    });
    for (const each of results[0]!.partitions) throwIfFailed(each, 'InitializeShareGroupState');
  }

  /**
   * Returns the number of records in partition 0 that the persisted share state marks as completed: the start offset
   * plus the completed records after it.
   */
  async completed(): Promise<number> {
    const topics = [{ topicId: this.topicId, partitions: [{ partition: 0, leaderEpoch: 0 }] }];
    const { results } = await (await this.client.any()).send(READ_SUMMARY, { groupId: GROUP, topics });
    const { startOffset, deliveryCompleteCount } = results[0]!.partitions[0]!;
    return startOffset + deliveryCompleteCount;
  }

  /** Creates a member with its own connection. */
  async member(memberId = `member-${++this.#members}`, host?: string): Promise<RawShareMember> {
    const client = this.world.newClient({ 'request.timeout.ms': '600000' }, host);
    return new RawShareMember(
      await client.retrying(() => client.any()),
      GROUP,
      memberId,
      this.topicId,
      this.#partitions,
    );
  }

  /** Creates another group that starts at offset 0, and returns a member that connects from `host`. */
  async otherGroup(group: string, configs: Configs, host: string): Promise<RawShareMember> {
    await this.configure(configs, group);
    await this.initialize(1, 0, group);
    const link = await this.world.newClient({}, host).any();
    return new RawShareMember(link, group, 'member', this.topicId, this.#partitions);
  }

  /** Appends a batch to partition 0 for each record count in `sizes`. */
  async produce(...sizes: number[]): Promise<void> {
    for (const size of sizes) await this.send(Array.from({ length: size }, () => ({ value: 'job' })));
  }

  async send(messages: readonly Message[]): Promise<void> {
    const placed = messages.map((each) => ({ partition: 0, ...each }));
    for (const { error } of await new Producer(this.client, { acks: -1 }).send(TOPIC, placed)) if (error) throw error;
  }

  async read(topic: string, partition = 0) {
    const [found] = await new Fetcher(this.client).fetch({ partitions: [{ topic, partition, offset: 0 }] });
    return found?.messages ?? [];
  }

  /** Kills the broker process and restarts it. */
  async crash(): Promise<void> {
    this.world.machine.kill();
    this.world.start(this.world.machine);
    await this.world.sleep(1000);
  }
}
