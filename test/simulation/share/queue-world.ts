/** A cluster in which weeks can pass at once, with clients for `queue()` and for the HTTP routes. */
import { request } from 'node:http';
import type { Socket } from 'node:net';
import { duplexPair } from 'node:stream';
import { json } from 'node:stream/consumers';
import { takeBackup } from '../../../src/admin/backup/backup.ts';
import { restore } from '../../../src/admin/backup/restore.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { createFacade } from '../../../src/broker/node/create-facade.ts';
import { Cluster } from '../../../src/client/cluster.ts';
import { clientConfig } from '../../../src/client/connection/client-config.ts';
import { Queue } from '../../../src/client/queue/queue.ts';
import { sleep } from '../../../src/common/async/sleep.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { ProcessClock } from '../../../src/common/platform/simulation/simulated-machine.ts';
import type { Store } from '../../../src/common/storage/store.ts';
import { HttpServer } from '../../../src/services/http/server/http-server.ts';
import { SimulatedStore } from '../../support/simulated-store.ts';
import { BrokerCluster, CLIENT, type Node } from '../broker-cluster.ts';
import { SECURE } from '../secure-settings.ts';

export const QUEUE = 'jobs';
export const DAY_MS = 86_400_000;
const { signal } = new AbortController();
const RETENTION_CHECK_MS = 1000;
const LONG_MS = 300_000;
/** Simulated nodes have one-digit IDs. */
const MAX_NODES = 9;
/** Apart from these, which only save time, brokers have their defaults. */
const SETTINGS = {
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'log.retention.check.interval.ms': String(RETENTION_CHECK_MS),
  'samsa.clock.jump.grace.ms': '0',
};

export class QueueWorld extends BrokerCluster {
  #ids: readonly number[] = [];
  #isSecure = false;
  #settings: Readonly<Record<string, string>> = {};
  #skippedMs = 0;
  #http: { readonly node: Node; readonly server: HttpServer } | undefined;

  async open({ brokers = 1, isSecure = false, settings = {} }): Promise<void> {
    this.#isSecure = isSecure;
    this.#settings = { ...SETTINGS, ...(isSecure && SECURE), ...settings };
    await this.#bootCluster(brokers);
  }

  async #bootCluster(brokers: number): Promise<void> {
    this.#ids = Array.from({ length: brokers }, (_, at) => this.machines.length + at + 1);
    await this.boot(this.#ids, this.#ids, this.#settings);
    this.skip(0);
  }

  get canRebuild(): boolean {
    return this.machines.length + this.#ids.length <= MAX_NODES;
  }

  /** @param maxPauseMs the client pauses for up to this long before each request to a leader, as on a slow link */
  async backUp(maxPauseMs = 0): Promise<Store> {
    const bucket = new SimulatedStore(this.random).connect(this.time);
    const client = this.clientOf();
    if (maxPauseMs > 0) {
      const toLeader = client.toLeader.bind(client);
      client.toLeader = async (...request) => {
        await sleep(this.time, this.between([0, maxPauseMs]));
        return toLeader(...request);
      };
    }
    await this.finish(takeBackup(client, bucket, { signal }));
    client.close();
    return bucket;
  }

  /** Destroys the cluster, and restores a backup into a new one, which needs new clients. */
  async rebuild(bucket: Store): Promise<void> {
    this.closeHttp();
    for (const { machine } of this.nodes) machine.kill();

    await this.#bootCluster(this.#ids.length);
    const fresh = this.clientOf();
    await this.finish(restore(fresh, bucket, { signal, allAcls: true }));
    fresh.close();
  }

  override finish<T>(work: Promise<T>): Promise<T> {
    return this.time.finish(work, LONG_MS);
  }

  /** @param user `node` may do everything, and `alice` what her ACLs allow */
  clientOf(user: 'node' | 'alice' = 'node'): Cluster {
    const servers = this.#ids.map((id) => `node${id}:9092`).join();
    const config = clientConfig(new Map([['bootstrap.servers', servers]]), () => '');
    const sasl = { mechanism: 'PLAIN', username: user, password: `${user}'s` } as const;
    const clock = new ProcessClock(this.time, () => this.#skippedMs);
    return new Cluster(
      { ...config, ...(this.#isSecure && { sasl }) },
      { clock, random: this.random, network: this.network.host(CLIENT) },
    );
  }

  /** What `queue('jobs')` returns. */
  queueOf(user?: 'node' | 'alice'): Queue {
    return new Queue(QUEUE, {}, { cluster: this.clientOf(user), ownOptions: [] });
  }

  /** Moves all wall clocks forward. Firing weeks of timers would take hours. */
  skip(ms: number): void {
    this.#skippedMs += ms;
    for (const machine of this.machines) machine.clockSkewMs = this.#skippedMs;
  }

  /** Like `skip`, but also waits for retention. */
  async passDays(days: number): Promise<void> {
    this.tell(`${days} days pass`);
    this.skip(days * DAY_MS);
    await this.run(2 * RETENTION_CHECK_MS);
  }

  async untilWhole(): Promise<void> {
    const isWhole = () => this.nodes.length === this.#ids.length && this.allKnow(this.#ids);
    await this.until('all brokers serve', isWhole, LONG_MS);
  }

  /** Sends a request to the first broker's routes. It travels in memory, so that virtual time can wait for it. */
  async http<T>(method: string, path: string, body?: object): Promise<T> {
    const server = await this.#httpServer();
    const [near, far] = duplexPair();
    const address = { remoteAddress: '127.0.0.1', remotePort: 1, setTimeout: () => {}, setKeepAlive: () => {} };
    server.accept(Object.assign(far, address) as unknown as Socket);

    const headers = { host: 'localhost', ...(body && { 'content-type': 'application/json' }) };
    const response = new Promise<T>((resolve, reject) => {
      request({ method, path, headers, createConnection: () => near }, (incoming) => {
        const settle = (parsed: unknown) =>
          incoming.statusCode === 200 ? resolve(parsed as T) : reject(new Error(`${path}: ${JSON.stringify(parsed)}`));
        json(incoming).then(settle, reject);
      })
        .on('error', reject)
        .end(body && JSON.stringify(body));
    });
    return this.finish(response).finally(() => far.destroy());
  }

  /** Closes the share consumers that serve HTTP requests. */
  async closeHttpWorkers(): Promise<void> {
    if (this.#http !== undefined) await this.finish(this.#http.server.reset());
  }

  closeHttp(): void {
    void this.#http?.server.abandon();
    this.#http = undefined;
  }

  async #httpServer(): Promise<HttpServer> {
    const node = this.nodes[0]!;
    if (this.#http?.node === node) return this.#http.server;
    this.closeHttp();
    const { config } = loadBrokerConfig({ set: ['http.listeners=http://127.0.0.1:0'] });
    const broker = createFacade(node.broker, config);
    const server = await HttpServer.start({ config, broker, logger: silentLogger, clock: this.time });
    this.#http = { node, server };
    return server;
  }
}
