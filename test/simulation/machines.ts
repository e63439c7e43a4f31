/**
 * Runs `samsa start --brokers N` on simulated machines. The nodes on a machine share one process, so they exit
 * together.
 */

import { clusterHealth } from '../../src/admin/health/cluster-health.ts';
import { quorumOf } from '../../src/admin/health/controllers.ts';
import { removeNode } from '../../src/admin/nodes/removal.ts';
import { loadBrokerConfig } from '../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../src/broker/node/broker.ts';
import { prepareNodes } from '../../src/cli/nodes/start-nodes.ts';
import { Cluster } from '../../src/client/cluster.ts';
import { clientConfig } from '../../src/client/connection/client-config.ts';
// Preload these lazily imported modules, because virtual time does not wait for imports.
import '../../src/broker/dispatch/sasl-listener.ts';
import '../../src/broker/metadata/auto-voters.ts';
import type { SimulatedMachine } from '../../src/common/platform/simulation/simulated-machine.ts';
import { InlineExecutor } from '../../src/common/platform/workers/executor.ts';
import * as api from '../support/apis.ts';
import { linesLogger } from '../support/lines-logger.ts';
import { World } from './world.ts';

const SOON_MS = 60_000;

export interface Command {
  readonly brokers: number;
  readonly host?: string;
  readonly join?: string;
  readonly set?: readonly string[];
}

export class Machines extends World {
  readonly lines: string[] = [];
  readonly #commands = new Map<string, Command>();
  /** Maps each machine to its node IDs once those nodes are serving, or to the error that its command failed with. */
  readonly #outcomes = new Map<string, number[] | Error>();

  override start(machine: SimulatedMachine): void {
    if (!machine.isRunning) this.#outcomes.delete(machine.name);
    super.start(machine);
  }

  /** Runs the command on a new or powered-off machine. Without a command, reruns the previous one. */
  launch(name: string, command = this.#commands.get(name)!): void {
    this.#commands.set(name, command);
    const known = this.machines.find((machine) => machine.name === name);
    if (known !== undefined) {
      this.start(known);
      return;
    }
    this.add(name, async (ports) => {
      const { set: more = [], ...options } = this.#commands.get(name)!;
      const set = ['log.dirs=/data', ...more];
      const logger = linesLogger(this.lines);
      const prepared = await prepareNodes({ ...options, sources: { set } }, { ...ports, logger }).catch(
        (failure: Error) => void this.#outcomes.set(name, failure),
      );
      if (prepared === undefined) return;
      const { nodes, defaults } = prepared;
      const onFatal = (failure: Error): void => this.fail(failure);
      await Promise.all(
        nodes.map(({ settings }) => {
          const { config } = loadBrokerConfig({ defaults, set: [...set, ...settings] });
          return Broker.start({ ...ports, config, executor: new InlineExecutor(ports), onFatal, logger });
        }),
      );
      this.#outcomes.set(
        name,
        nodes.map(({ nodeId }) => nodeId),
      );
    });
  }

  /** Resolves with the machine's node IDs once they are serving. Rejects if its command fails. */
  async nodesOf(name: string): Promise<number[]> {
    await this.until(`${name} serves`, () => this.#outcomes.has(name), SOON_MS);
    const outcome = this.#outcomes.get(name)!;
    if (!(outcome instanceof Error)) return outcome;
    this.machine(name).kill();
    throw outcome;
  }

  up(name: string, command?: Command): Promise<number[]> {
    this.launch(name, command);
    return this.nodesOf(name);
  }

  machine(name: string): SimulatedMachine {
    return this.machines.find((machine) => machine.name === name)!;
  }

  /** Returns the names of the machines that host the voters, in sorted order. */
  voters(at: string): Promise<string[]> {
    return this.ask(at, async (cluster) => {
      const { voterHosts } = await cluster.retrying(() => quorumOf(cluster));
      return [...voterHosts.values()].map((host) => this.#nameOf(host)).sort();
    });
  }

  /** The warnings and problems reported by `samsa cluster`. */
  async findings(at: string): Promise<string[]> {
    const { findings } = await this.ask(at, (cluster) => clusterHealth(cluster, 5000));
    return findings.flatMap(({ status, text }) => (status === 'ok' ? [] : [text]));
  }

  /**
   * Creates a topic with the default replication factor. Resolves with the sorted names of the machines that host each
   * partition.
   */
  create(at: string, name: string, configs: { name: string; value: string }[] = []): Promise<string[]> {
    return this.ask(at, async (cluster) => {
      const topics = [{ name, numPartitions: 4, replicationFactor: -1, configs }];
      await (await cluster.any()).send(api.createTopics, { topics, timeoutMs: 30_000 });
      const { brokers, topics: found } = await cluster.metadata([name]);
      const machineOf = (id: number) => this.#nameOf(brokers.find(({ nodeId }) => nodeId === id)?.host ?? '');
      return found[0]!.partitions.map(({ replicaNodes }) => replicaNodes.map(machineOf).sort().join(''));
    });
  }

  /** Runs `samsa cluster remove --no-wait`. */
  async remove(at: string, id: number): Promise<void> {
    const options = { bytesPerSecond: 1e6, signal: new AbortController().signal, onEvent() {}, wait: false };
    await this.ask(at, (cluster) => removeNode(cluster, id, options));
  }

  #nameOf(host: string): string {
    return this.network.find(host, this.network.host('client'))?.name ?? '?';
  }

  ask<T>(at: string, work: (cluster: Cluster) => Promise<T>): Promise<T> {
    const ports = { clock: this.time, random: this.random, network: this.network.host('client') };
    const cluster = new Cluster(
      clientConfig(new Map([['bootstrap.servers', `${at}:9092`]]), () => ''),
      ports,
    );
    return this.time.finish(
      work(cluster).finally(() => cluster.close()),
      SOON_MS,
    );
  }
}
