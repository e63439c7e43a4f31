/** A cluster of brokers with simulated remote storage, along with helper methods for the tiered storage tests. */
import {
  AlterConfigOp,
  ConfigResourceType,
  EARLIEST_TIMESTAMP,
  LATEST_TIMESTAMP,
} from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { allBatches, records } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import type { Encodable } from '../../../protocol/schema/table.ts';
import type { Log } from '../../../src/broker/log/log.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { throwIfFailed } from '../../../src/client/errors.ts';
import { alterConfigs } from '../../../src/client/resources/configs.ts';
import * as api from '../../support/apis.ts';
import { BrokerCluster, imageOf, type Node, UNFLUSHED } from '../broker-cluster.ts';

export const TOPIC = 'orders';
export const MINUTE_MS = 60_000;
export const TIER_SETTINGS = {
  'samsa.remote.storage': 's3://simulated',
  'samsa.remote.storage.cache.bytes': String(4 * 1024 ** 2),
  'rlmm.config.remote.log.metadata.topic.num.partitions': '2',
  'log.segment.delete.delay.ms': '0',
};
/** Settings that make heartbeats and fetches infrequent, so that an hour of virtual time can be simulated quickly. */
const QUIET = {
  'broker.heartbeat.interval.ms': '10000',
  'broker.session.timeout.ms': '30000',
  'replica.fetch.wait.max.ms': '20000',
  'log.retention.check.interval.ms': '30000',
};
/**
 * Topic configs under which a segment holds four records from `write`, and only the active segment stays on the local
 * disk.
 */
const SMALL_SEGMENTS = { 'internal.segment.bytes': '1100', 'local.retention.bytes': '1' };

type Settings = Readonly<Record<string, string>>;
type Fetch = Encodable<(typeof api.fetch)[0]>;

export class TieredCluster extends BrokerCluster {
  #client: Cluster | undefined;
  /** The acknowledged values of each partition, by offset. */
  readonly written: Map<number, string>[] = [];
  #values = 0;

  /** Starts brokers with a store, and creates `TOPIC` with replicas on all of them. */
  static async start({
    seed = 1,
    brokers = 1,
    partitions = 1,
    settings = {} as Settings,
    configs = {} as Settings,
  } = {}) {
    const world = new TieredCluster(seed);
    const ids = Array.from({ length: brokers }, (_, at) => at + 1);
    // The tier must flush what it relies on, and no journal may undo the damage that a test does to a segment.
    await world.boot(ids, [1], { ...UNFLUSHED, ...TIER_SETTINGS, ...QUIET, ...settings });
    const all = { ...SMALL_SEGMENTS, ...configs };
    throwIfFailed(await world.finish(world.createTopic(world.nodes[0]!, TOPIC, brokers, all, partitions)));
    for (let at = 0; at < partitions; at++) world.written.push(new Map());
    return world;
  }

  get client(): Cluster {
    this.#client ??= this.newClient();
    return this.#client;
  }

  node(id: number): Node {
    return this.nodes.find((node) => node.id === id)!;
  }

  registration(partition = 0) {
    const [newest] = this.nodes.map(imageOf).sort((a, b) => b.offset - a.offset);
    return newest!.topicsByName.get(TOPIC)!.partitions.get(partition)!;
  }

  leader(partition = 0): Node {
    return this.node(this.registration(partition).leader);
  }

  log(node = this.leader(), partition = 0): Log {
    return node.broker.replicas.get({ topic: TOPIC, partition }).log;
  }

  /** Runs the simulation for up to five minutes until `work` settles, and returns its result. */
  within<T>(work: Promise<T>): Promise<T> {
    return this.time.finish(work, 5 * MINUTE_MS);
  }

  /** Appends a batch with acks=all, and returns its offset. */
  append(batch: () => Buffer, partition = 0): Promise<number> {
    const { client } = this;
    const place = { topic: TOPIC, partition };
    return this.within(
      client.retrying(async () => {
        const topicData = [{ name: TOPIC, partitionData: [{ index: partition, records: batch() }] }];
        const [leaderId] = await client.leadersOf([place]);
        const request = { acks: -1, timeoutMs: 30_000, topicData };
        const { responses } = await client.toLeader(leaderId!, [place], api.produce, request, { maxVersion: 12 });
        const response = responses[0]!.partitionResponses[0]!;
        if (response.errorCode !== ErrorCode.NONE) client.forgetLeader(TOPIC, partition);
        throwIfFailed(response);
        return response.baseOffset;
      }),
    );
  }

  /** Writes records of equal size, one per batch. */
  async write(count: number, { partition = 0, timestamp = (_at: number) => this.time.now() } = {}): Promise<void> {
    for (let at = 0; at < count; at++) {
      const value = `value ${this.#values++}`.padEnd(200, '.');
      const record = { key: null, value: Buffer.from(value), timestamp: Math.floor(timestamp(at)) };
      this.written[partition]!.set(await this.append(() => buildBatch([record]), partition), value);
    }
  }

  /** Runs the simulation until only the active segment is left on the leader's disk. */
  tiered(partition = 0): Promise<void> {
    const isTiered = (): boolean => {
      const node = this.nodes.length === 0 ? undefined : this.leader(partition);
      return node !== undefined && this.log(node, partition).segmentCount === 1;
    };
    return this.until('the sealed segments have left the disk', isTiered, 10 * MINUTE_MS);
  }

  /** Sends one consumer fetch to a broker. `offsets` is indexed by partition. */
  async fetch(offsets: readonly number[], more: Partial<Fetch> = {}, node = this.leader()) {
    const partitions = offsets.map((fetchOffset, partition) => ({
      partition,
      fetchOffset,
      partitionMaxBytes: 1 << 20,
    }));
    const request = { maxWaitMs: 0, minBytes: 1, topics: [{ topic: TOPIC, partitions }], ...more };
    const broker = await this.within(this.client.at({ host: node.machine.name, port: 9092 }));
    const { responses } = await this.within(broker.send(api.fetch, request, { maxVersion: 12 }));
    return responses[0]!.partitions.map(({ errorCode, abortedTransactions, records: bytes }) => ({
      errorCode,
      abortedTransactions,
      values: allBatches(bytes ?? Buffer.alloc(0))
        .filter(({ isControl }) => !isControl)
        .flatMap((batch) => Array.from(records(batch), ({ offset, value }) => [offset, String(value)] as const)),
    }));
  }

  /** Reads all values in partition 0, starting at the log start offset, and returns them keyed by offset. */
  async readAll(node = this.leader()): Promise<Map<number, string>> {
    const found = new Map<number, string>();
    const end = await this.offset(LATEST_TIMESTAMP);
    let offset = await this.offset(EARLIEST_TIMESTAMP);
    for (let tries = 0; offset < end && tries < 1000; tries++) {
      const { values } = (await this.fetch([offset], {}, node))[0]!;
      for (const [at, value] of values) found.set(at, value);
      if (values.length === 0) await this.run(100);
      offset = (values.at(-1)?.[0] ?? offset - 1) + 1;
    }
    return found;
  }

  /** Looks up an offset in partition 0 with a ListOffsets request. */
  async offset(timestamp: number): Promise<number> {
    const { client } = this;
    const place = { topic: TOPIC, partition: 0 };
    const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: BigInt(timestamp) }] }];
    return this.within(
      client.retrying(async () => {
        client.forgetLeader(TOPIC, 0);
        const [leaderId] = await client.leadersOf([place]);
        const response = await client.toLeader(leaderId!, [place], api.listOffsets, { replicaId: -1, topics });
        const result = response.topics[0]!.partitions[0]!;
        throwIfFailed(result);
        return result.offset;
      }),
    );
  }

  alter(configs: Settings, name = TOPIC): Promise<unknown> {
    const changes = Object.entries(configs).map(([key, value]) => ({
      name: key,
      value,
      configOperation: AlterConfigOp.SET,
    }));
    return this.within(alterConfigs(this.client, { type: ConfigResourceType.TOPIC, name }, changes));
  }

  /** Returns the start offsets of the stored objects whose keys end with `suffix`, in order. */
  stored(suffix = '.log'): number[] {
    const keys = [...this.store.objects.keys()].filter((key) => key.endsWith(suffix));
    return keys.map((key) => Number(/\/(\d{20})-/.exec(key)![1])).sort((a, b) => a - b);
  }
}
