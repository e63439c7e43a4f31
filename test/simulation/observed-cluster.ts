/** A cluster with one partition, `orders-0`, that gives tests access to everything an operator can observe about it. */
import { clusterHealth } from '../../src/admin/health/cluster-health.ts';
import type { Log } from '../../src/broker/log/log.ts';
import type { Cluster } from '../../src/client/cluster.ts';
import { throwIfFailed } from '../../src/client/errors.ts';
import type { Logger } from '../../src/common/platform/logging/logger.ts';
import { batch } from '../broker/log/fixture.ts';
import * as api from '../support/apis.ts';
import { BrokerCluster, imageOf, type Node, SOON_MS } from './broker-cluster.ts';

export const ORDERS = { topic: 'orders', partition: 0 };

export class ObservedCluster extends BrokerCluster {
  /** The log lines of all nodes, as `LEVEL MESSAGE FIELDS`. */
  readonly #lines: string[] = [];
  protected override readonly logger: Logger = {
    debug() {},
    info: (fields, message) => this.#lines.push(`info ${message} ${JSON.stringify(fields)}`),
    warn: (fields, message) => this.#lines.push(`warn ${message} ${JSON.stringify(fields)}`),
    error: (fields, message) => this.#lines.push(`error ${message} ${JSON.stringify(fields)}`),
    child: () => this.logger,
  };
  #client: Cluster | undefined;

  /**
   * Starts a cluster in which node 1 is the only controller. The first broker in `replicas` becomes the partition
   * leader.
   */
  static async start(replicas: readonly number[], settings: Readonly<Record<string, string>> = {}, diskBytes?: number) {
    const world = new ObservedCluster(1);
    world.diskBytes = diskBytes;
    await world.boot([...new Set([1, ...replicas])].sort(), [1], settings);
    await world.createOrders(replicas);
    return world;
  }

  async createOrders(replicas: readonly number[], settings: Readonly<Record<string, string>> = {}): Promise<void> {
    const configs = Object.entries(settings).map(([name, value]) => ({ name, value }));
    const assignments = [{ partitionIndex: 0, brokerIds: replicas }];
    const topics = [{ name: 'orders', numPartitions: -1, replicationFactor: -1, assignments, configs }];
    const link = await this.finish(this.client.any());
    throwIfFailed((await this.finish(link.send(api.createTopics, { topics }))).topics[0]!);
    await this.run(100);
  }

  get client(): Cluster {
    this.#client ??= this.newClient({ 'bootstrap.servers': 'node1:9092' });
    return this.#client;
  }

  get registration() {
    return imageOf(this.node(1)).topicsByName.get('orders')!.partitions.get(0)!;
  }

  node(id: number): Node {
    return this.nodes.find((node) => node.id === id)!;
  }

  log(id: number): Log {
    return this.node(id).broker.replicas.get(ORDERS).log;
  }

  logged(pattern: RegExp): string[] {
    return this.#lines.filter((line) => pattern.test(line));
  }

  /** Produces one batch per value with acks=all. */
  async produce(...values: string[]): Promise<void> {
    for (const value of values) await this.produceWith(-1, value);
  }

  async produceWith(acks: number, value: string): Promise<void> {
    const link = await this.finish(this.client.at({ host: `node${this.registration.leader}`, port: 9092 }));
    const topicData = [{ name: 'orders', partitionData: [{ index: 0, records: batch([value]) }] }];
    const sent = link.send(api.produce, { acks, timeoutMs: SOON_MS, topicData }, { maxVersion: 12 });
    throwIfFailed((await this.finish(sent)).responses[0]!.partitionResponses[0]!);
  }

  /** Returns the warnings and problems that `samsa cluster`, `GET /cluster` and the console would show. */
  async findings(): Promise<string[]> {
    const client = this.newClient({ 'bootstrap.servers': 'node1:9092' });
    const { findings } = await this.finish(clusterHealth(client, 5000).finally(() => client.close()));
    return findings.flatMap(({ status, text }) => (status === 'ok' ? [] : [text]));
  }

  /** Kills a broker, and resolves once the controller has fenced it. */
  async kill(id: number): Promise<void> {
    this.node(id).machine.kill();
    await this.until(`broker ${id} is fenced`, () => imageOf(this.node(1)).brokers.get(id)!.fenced, SOON_MS);
  }

  untilIsr(size: number): Promise<void> {
    return this.until(`the ISR has ${size} replicas`, () => this.registration.isr.length === size, 2 * SOON_MS);
  }

  /**
   * Forces an unclean election. Broker 3 has only offset 0, whereas broker 2 also has the acknowledged offsets 1 and 2.
   * Broker 2 is then killed, and broker 3 is elected. The partition must have the replicas `[2, 3]`, and
   * `unclean.leader.election.enable` must be set.
   * @param beforeKillMs how long to wait before killing broker 2, during which it can checkpoint its high watermark
   */
  async electUncleanly(beforeKillMs: number): Promise<void> {
    const [, two, three] = this.machines;
    await this.produce('common');
    three!.kill();
    await this.untilIsr(1);
    await this.produce('paid 1', 'paid 2');
    await this.run(beforeKillMs);
    two!.kill();
    await this.run(20_000);
    this.start(three!);
    await this.until('broker 3 leads', () => this.registration.leader === 3, 2 * SOON_MS);
    await this.run(1000);
  }
}
