/** A broker on one simulated machine, with clients on another. */

import type { BrokerConfig } from '../../src/broker/config/broker-config.ts';
import { loadBrokerConfig } from '../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../src/broker/node/broker.ts';
import { Cluster } from '../../src/client/cluster.ts';
import { clientConfig } from '../../src/client/connection/client-config.ts';
import { silentLogger } from '../../src/common/platform/logging/logger.ts';
import type { SimulatedMachine } from '../../src/common/platform/simulation/simulated-machine.ts';
import { InlineExecutor } from '../../src/common/platform/workers/executor.ts';
import * as api from '../support/apis.ts';
import { World } from './world.ts';

const NODE = 'node1';
const SOON_MS = 10_000;

/** Loads a broker config. Share the result between simulations, since loading takes longer than starting a broker. */
export function brokerConfig(settings: Readonly<Record<string, string>> = {}): BrokerConfig {
  const all = { listeners: `PLAINTEXT://${NODE}:9092`, 'log.dirs': '/data', ...settings };
  return loadBrokerConfig({ set: Object.entries(all).map(([key, value]) => `${key}=${value}`) }).config;
}

export class OneBroker extends World {
  #machine: SimulatedMachine | undefined;
  #broker: Broker | undefined;

  /** Resolves when the broker is serving. */
  async boot(config: BrokerConfig): Promise<void> {
    let isStarted = false;
    this.#machine = this.add(NODE, async (ports) => {
      this.#broker = undefined;
      const executor = new InlineExecutor(ports);
      this.#broker = await Broker.start({ ...ports, config, logger: silentLogger, executor });
      isStarted = true;
      this.tell(`${NODE} serves`);
    });
    await this.until('the broker has started', () => isStarted, SOON_MS);
  }

  /** Shuts the broker down gracefully and restarts it. */
  restart(): void {
    const broker = this.#broker;
    if (broker === undefined || !this.machine.isRunning) return;
    this.tell(`${NODE} stops`);
    broker.stop().then(
      () => {
        // The broker may have crashed while it was shutting down.
        if (this.#broker !== broker) return;
        this.machine.kill();
        this.start(this.machine);
      },
      (failure) => this.fail(failure),
    );
  }

  get broker(): Broker {
    return this.#broker!;
  }

  get machine(): SimulatedMachine {
    return this.#machine!;
  }

  /** @param properties client properties, as in the Java client */
  newClient(properties: Readonly<Record<string, string>> = {}, host = 'client'): Cluster {
    const all = new Map(Object.entries({ 'bootstrap.servers': `${NODE}:9092`, ...properties }));
    const ports = { clock: this.time, random: this.random, network: this.network.host(host) };
    return new Cluster(
      clientConfig(all, () => ''),
      ports,
    );
  }

  async createTopics(topics: readonly { readonly name: string; readonly numPartitions: number }[]): Promise<void> {
    const broker = await this.finish(this.newClient().any());
    const wanted = topics.map((topic) => ({ ...topic, replicationFactor: 1 }));
    const response = await this.finish(broker.send(api.createTopics, { topics: wanted }));
    for (const { errorCode, errorMessage } of response.topics) if (errorCode !== 0) throw new Error(`${errorMessage}`);
  }

  finish<T>(work: Promise<T>): Promise<T> {
    return this.time.finish(work, SOON_MS);
  }
}
