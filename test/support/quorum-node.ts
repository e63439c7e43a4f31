import { join } from 'node:path';
import { Dispatcher, servedApis } from '../../src/broker/dispatch/dispatcher.ts';
import { RequestStats } from '../../src/broker/dispatch/request-stats.ts';
import type { ControllerContext } from '../../src/broker/handlers/context.ts';
import { controllerHandlers } from '../../src/broker/handlers/table.ts';
import { supportedFeatures } from '../../src/broker/metadata/features.ts';
import { emptyImage } from '../../src/broker/metadata/image/image.ts';
import { SocketServer } from '../../src/broker/network/server.ts';
import { NodeClient } from '../../src/broker/peers/node-client.ts';
import { QuorumNetwork } from '../../src/broker/peers/quorum-network.ts';
import { buildCheckpoint, checkpointName } from '../../src/broker/raft/checkpoint.ts';
import { KRaftNode, type KRaftNodeOptions } from '../../src/broker/raft/kraft-node.ts';
import type { Voters } from '../../src/broker/raft/logged-batch.ts';
import { openRaftLog } from '../../src/broker/raft/open-raft-log.ts';
import { quorumStateFile } from '../../src/broker/raft/quorum-state.ts';
import { defaultRaftConfig, type RaftConfig } from '../../src/broker/raft/raft-config.ts';
import { SnapshotFiles } from '../../src/broker/raft/snapshot-store.ts';
import { BrokerConnection } from '../../src/client/connection/broker-connection.ts';
import { TimeBudget } from '../../src/common/async/time-budget.ts';
import { defaultNetLimits } from '../../src/common/net/limits.ts';
import { silentLogger } from '../../src/common/platform/logging/logger.ts';
import type { ProcessPorts } from '../../src/common/platform/simulation/simulated-machine.ts';
import { ANONYMOUS } from '../../src/common/security/principal.ts';

export const CLUSTER_ID = 'Ud1ZQnOWQqWkzNKFbyNYmA';
export const LISTENER = 'CONTROLLER';
/** The Raft timeouts are a tenth of Kafka's defaults. */
const config = {
  ...defaultRaftConfig,
  electionTimeoutMs: 100,
  electionBackoffMaxMs: 100,
  fetchTimeoutMs: 300,
  fetchSnapshotMaxBytes: 1000,
};

export interface QuorumNodeOptions {
  readonly id: number;
  readonly directory: string;
  /** The address to listen on. Port 0 selects a free port. */
  readonly host: string;
  readonly port: number;
  readonly ports: ProcessPorts;
  /** The Raft configuration. By default, the timeouts are one tenth of Kafka's defaults. */
  readonly config?: RaftConfig;
  readonly listener: KRaftNodeOptions['listener'];
  readonly onFailure: (failure: Error) => void;
}

/** A standalone replica of the metadata log, with a disk and a listener but no controller or broker. */
export class QuorumNode {
  readonly id: number;
  port = 0;
  raft!: KRaftNode;
  snapshots!: SnapshotFiles;
  readonly #options: QuorumNodeOptions;
  readonly #server: SocketServer;
  #network: QuorumNetwork | undefined;
  #isRunning = false;

  constructor(options: QuorumNodeOptions) {
    const { id, host, port, ports } = options;
    this.id = id;
    this.#options = options;
    // A partial request context that contains only what the quorum request handlers need.
    const context = {
      authorizer: null,
      clock: ports.clock,
      timeBudget: new TimeBudget(ports.clock),
      listenerType: 'controller',
      logger: silentLogger,
      clientMetrics: { isConfigured: false },
      servedApis: servedApis(controllerHandlers),
      image: () => emptyImage(CLUSTER_ID),
      supportedFeatures: () =>
        supportedFeatures.map(({ name, minSupportedVersion, maxSupportedVersion }) => ({
          name,
          minVersion: minSupportedVersion,
          maxVersion: maxSupportedVersion,
        })),
    };
    const served = Object.defineProperty(context, 'quorum', { get: () => this.raft }) as unknown as ControllerContext;
    const dispatcher = new Dispatcher(controllerHandlers, served, new RequestStats(ports.clock), () => ANONYMOUS);
    this.#server = new SocketServer({
      listeners: [{ name: LISTENER, host, port, securityProtocol: 'PLAINTEXT' }],
      handler: (frame, connection, slot) => {
        if (!this.#isRunning) throw new Error('this controller is down');
        return dispatcher.dispatch(frame, connection, slot);
      },
      limits: defaultNetLimits,
      clock: ports.clock,
      network: ports.network,
      logger: silentLogger,
    });
  }

  async listen(): Promise<void> {
    this.port = (await this.#server.start())[0]!.port;
  }

  /** Starts the node. If its directory is empty, first formats it for a quorum of `voters`. */
  async start(voters: Voters): Promise<void> {
    const { id, directory, ports, listener, onFailure } = this.#options;
    const { fs, clock, random } = ports;
    await fs.makeDirectory(directory);
    const first = join(directory, checkpointName(0, 0));
    if (!(await fs.exists(first))) await fs.replaceFile(first, checkpoint(voters, []));
    const logger = silentLogger;
    this.snapshots = await SnapshotFiles.open(fs, directory, random);
    this.#network = quorumNetwork(`raft-client-${id}`, ports);
    this.raft = await KRaftNode.open({
      local: { id, directoryId: directoryId(id) },
      clusterId: CLUSTER_ID,
      config: this.#options.config ?? config,
      log: await openRaftLog({ directory, fs, clock, random, logger }),
      snapshots: this.snapshots,
      store: quorumStateFile(fs, directory),
      staticVoters: [],
      bootstrap: voters.map(({ endpoints }, i) => ({ id: -2 - i, endpoints })),
      clock,
      random,
      logger,
      network: this.#network,
      listenerName: LISTENER,
      listener,
      onFailure,
    });
    this.#isRunning = true;
    this.raft.start();
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  get isLeader(): boolean {
    return this.#isRunning && this.raft.isLeader;
  }

  /** Makes the node stop sending and responding to requests, but leaves its listener open. */
  kill(): void {
    this.#isRunning = false;
    this.raft.kill();
    this.#network!.close();
  }

  async close(): Promise<void> {
    if (this.#isRunning) {
      await this.raft.close();
      this.#network!.close();
    }
    await this.#server.stop(0);
  }

  /**
   * Writes a snapshot that contains `records` as the committed state, and deletes the part of the log that the snapshot
   * covers.
   */
  async snapshot(records: readonly string[]): Promise<void> {
    const id = { endOffset: this.raft.highWatermark!, epoch: this.raft.epoch };
    const partial = await this.snapshots.create(id);
    await partial.append(checkpoint(this.raft.voters, records));
    await partial.freeze();
    await this.raft.alone(async () => {
      await this.raft.trimBefore(id);
      for (const old of this.snapshots.ids) if (old.endOffset < id.endOffset) await this.snapshots.remove(old);
    });
  }
}

export function quorumNetwork(
  clientId: string,
  ports: Pick<ProcessPorts, 'clock' | 'random' | 'network'>,
): QuorumNetwork {
  const { requestTimeoutMs } = config;
  const connection = {
    clientId,
    requestTimeoutMs,
    connectTimeoutMs: requestTimeoutMs,
    tls: undefined,
    sasl: undefined,
  };
  const nodes = new NodeClient({
    listenerName: LISTENER,
    connect: (address) => BrokerConnection.open(address, connection, ports),
  });
  return new QuorumNetwork(nodes, LISTENER);
}

export function voter(id: number, host: string, port: number): Voters[number] {
  return {
    voterId: id,
    voterDirectoryId: directoryId(id),
    endpoints: [{ name: LISTENER, host, port }],
    kRaftVersionFeature: { minSupportedVersion: 0, maxSupportedVersion: 1 },
  };
}

function directoryId(id: number): string {
  return `AAAAAAAAAAAAAAAAAAAA${id}A`;
}

function checkpoint(voters: Voters, records: readonly string[]): Buffer {
  return buildCheckpoint({
    controls: [
      { type: 'kraftVersion', value: { version: 0, kRaftVersion: 1 } },
      { type: 'kraftVoters', value: { version: 0, voters } },
    ],
    records: records.map((record) => Buffer.from(record)),
    lastContainedLogTimestamp: 0,
    now: 0,
  });
}
