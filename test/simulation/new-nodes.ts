/** Nodes that start with empty disks on simulated machines. */
import { describeQuorumRequest, describeQuorumResponse } from '../../protocol/schema/55-describe-quorum.ts';
import { loadBrokerConfig } from '../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../src/broker/node/broker.ts';
import { Cluster } from '../../src/client/cluster.ts';
import { clientConfig } from '../../src/client/connection/client-config.ts';
import { MemoryFileSystem } from '../../src/common/platform/files/memory-file-system.ts';
import type { SimulatedMachine } from '../../src/common/platform/simulation/simulated-machine.ts';
import { InlineExecutor } from '../../src/common/platform/workers/executor.ts';
import * as api from '../support/apis.ts';
import { linesLogger } from '../support/lines-logger.ts';
import { type Program, World } from './world.ts';

const SOON_MS = 30_000;
const DESCRIBE_QUORUM = [describeQuorumRequest, describeQuorumResponse] as const;
const UPGRADE = 1;

export class NewNodes extends World {
  readonly brokers = new Map<number, Broker>();
  readonly lines: string[] = [];
  /** If set, this directory is deleted before the next node starts. */
  lostDirectory: string | undefined;
  /** The cluster IDs reported by all nodes that have known a quorum leader at some point. */
  readonly clusterIds = new Set<string>();

  /** Starts `node<id>` with a copy of `disk`, or with an empty one. */
  boot(id: number, settings: readonly string[], clusterId?: string, disk?: MemoryFileSystem): void {
    const listeners = `PLAINTEXT://node${id}:9092,CONTROLLER://node${id}:9093`;
    const { config } = loadBrokerConfig({
      set: [`node.id=${id}`, `listeners=${listeners}`, 'log.dirs=/data', ...settings],
      env: clusterId === undefined ? {} : { CLUSTER_ID: clusterId },
    });
    const program: Program = async (ports) => {
      this.brokers.delete(id);
      if (this.lostDirectory !== undefined) await ports.fs.remove(this.lostDirectory);
      const executor = new InlineExecutor(ports);
      const onFatal = (failure: Error): void => this.fail(failure);
      const broker = await Broker.start({ ...ports, config, executor, onFatal, logger: linesLogger(this.lines) });
      this.clusterIds.add(broker.clusterId);
      this.brokers.set(id, broker);
    };
    this.add(`node${id}`, program, disk);
  }

  /** Resolves when all the given nodes have started and know that the others are serving. */
  form(ids: readonly number[]): Promise<void> {
    const areLive = (id: number): boolean => {
      const brokers = this.brokers.get(id)?.credentials.image().brokers;
      return ids.every((other) => brokers?.get(other)?.fenced === false);
    };
    return this.until('the nodes are one cluster', () => ids.every(areLive), SOON_MS);
  }

  /** Waits until the quorum's voters are exactly `ids`, and returns their DescribeQuorum entries. */
  async voters(ids: readonly number[]) {
    for (;;) {
      const { topics } = await (await this.client).send(DESCRIBE_QUORUM, {
        topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
      });
      const { currentVoters } = topics[0]!.partitions[0]!;
      if (
        currentVoters
          .map(({ replicaId }) => replicaId)
          .sort()
          .join() === ids.join()
      ) {
        return currentVoters;
      }
      await this.sleep(100);
    }
  }

  async upgradeQuorum(): Promise<number> {
    const featureUpdates = [{ feature: 'kraft.version', maxVersionLevel: 1, upgradeType: UPGRADE }];
    return (await (await this.client).send(api.updateFeatures, { featureUpdates })).errorCode;
  }

  get client() {
    const ports = { clock: this.time, random: this.random, network: this.network.host('client') };
    return new Cluster(
      clientConfig(new Map(), () => ''),
      ports,
    ).at({ host: 'node1', port: 9092 });
  }

  /** Kills a node's process and wipes its data. The node restarts after a delay. */
  loseDisk(machine: SimulatedMachine | undefined): void {
    if (machine === undefined) return;
    this.tell(`${machine.name} loses its disk`);
    if (machine.isRunning) machine.kill();
    machine.disk.copyFrom(new MemoryFileSystem({ random: this.random }));
    this.startLater(machine);
  }

  restart(id: number): void {
    const machine = this.machines.find(({ name }) => name === `node${id}`)!;
    machine.kill();
    this.brokers.delete(id);
    this.start(machine);
  }
}
