/**
 * Provides a metadata node for tests that can be stopped, killed and restarted. It uses a temporary directory and an
 * in-memory log.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { KafkaError } from '../../../protocol/errors.ts';
import { BrokerLifecycle, type BrokerLifecycleOptions } from '../../../src/broker/metadata/broker-lifecycle.ts';
import type { ControllerConfig } from '../../../src/broker/metadata/controller-config.ts';
import { MetadataNode, type MetadataNodeOptions } from '../../../src/broker/metadata/metadata-node.ts';
import { NodeFileSystem } from '../../../src/common/platform/files/node-file-system.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { seededRandom } from '../../../src/common/platform/random.ts';
import { type FakeDisk, FakeRaftLog } from '../../support/fake-raft-log.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

export const config: ControllerConfig = {
  nodeId: 1,
  brokerSessionTimeoutMs: 9000,
  metadataMaxIdleIntervalMs: 0,
  delegationTokenSecretKey: 'secret',
  delegationTokenMaxLifetimeMs: 604_800_000,
  delegationTokenExpiryTimeMs: 86_400_000,
  delegationTokenExpiryCheckIntervalMs: 3_600_000,
  numPartitions: 1,
  defaultReplicationFactor: 1,
  minInsyncReplicas: 1,
  uncleanLeaderElectionEnable: false,
  leaderImbalanceCheckIntervalMs: 300_000,
  uncleanLeaderElectionIntervalMs: 300_000,
  keepsLastCopies: true,
  growingTopics: [],
  validateConfigs(_type, _name, configs) {
    for (const [key, value] of configs) {
      if (key.startsWith('no.')) throw new KafkaError('INVALID_CONFIG', `Unknown topic config name: ${key}`);
      if (value === 'bad') throw new KafkaError('INVALID_CONFIG', `Invalid value ${value} for configuration ${key}`);
    }
  },
  isListConfig: (_type, key) => key === 'cleanup.policy' || key === 'leader.replication.throttled.replicas',
  defaultConfig: (_type, key) => (key === 'cleanup.policy' ? 'delete' : undefined),
};

const endpoints = [{ name: 'PLAINTEXT', host: 'localhost', port: 19192, securityProtocol: 0 }];

/** Starts a node and waits for its metadata to load. Closes the node if startup fails. */
export async function startNode(options: MetadataNodeOptions): Promise<MetadataNode> {
  const node = await MetadataNode.open(options);
  try {
    await node.ready();
    return node;
  } catch (failure) {
    await node.close();
    throw failure;
  }
}

/** Registers and unfences the node's broker with the node's own controller. */
export async function startLife(metadata: MetadataNode, options: MetadataNodeOptions): Promise<BrokerLifecycle> {
  const { clock, random, logger, logDirs } = options;
  const controller: BrokerLifecycleOptions['controller'] = {
    registerBroker: (request) => metadata.controller.registerBroker(request),
    brokerHeartbeat: (request) => metadata.controller.brokerHeartbeat(request()),
    heartbeatTo: (_voter, request) => metadata.controller.brokerHeartbeat(request),
  };
  const times = { heartbeatIntervalMs: 2000, sessionTimeoutMs: 9000, registrationTimeoutMs: 60_000 };
  const life = new BrokerLifecycle({ metadata, controller, isCordoned: () => false, ...times, clock, random, logger });
  await life.register({ endpoints, rack: null, logDirs });
  await life.unfence();
  return life;
}

export class TestNode {
  readonly directory = mkdtempSync(join(tmpdir(), 'samsa-metadata-'));
  readonly logDir = join(this.directory, 'data');
  readonly disk: FakeDisk = { bytes: Buffer.alloc(0) };
  readonly fs = new NodeFileSystem();
  readonly clock = new SimulatedClock();
  readonly failures: Error[] = [];
  #random = seededRandom(1);
  log!: FakeRaftLog;
  node!: MetadataNode;
  /** The lifecycle of the node's broker. */
  life!: BrokerLifecycle;

  options(overrides: Partial<MetadataNodeOptions> = {}): MetadataNodeOptions {
    return {
      nodeId: 1,
      logDirs: [this.logDir],
      metadataLogDir: this.logDir,
      controllerEndpoints: [{ name: 'CONTROLLER', host: 'localhost', port: 19193, securityProtocol: 0 }],
      config,
      fs: this.fs,
      clock: this.clock,
      random: this.#random,
      logger: silentLogger,
      openLog: async () => {
        this.log = new FakeRaftLog(this.disk);
        return this.log;
      },
      onFatal: (failure) => this.failures.push(failure),
      ...overrides,
    };
  }

  async start(overrides: Partial<MetadataNodeOptions> = {}): Promise<MetadataNode> {
    this.node = await startNode(this.options(overrides));
    return this.node;
  }

  /** Runs a broker's startup sequence. */
  async startBroker(overrides: Partial<MetadataNodeOptions> = {}): Promise<MetadataNode> {
    const node = await this.start(overrides);
    await this.fs.remove(join(this.logDir, '.kafka_cleanshutdown'));
    this.life = await startLife(node, this.options(overrides));
    return node;
  }

  /** Shuts down gracefully as a broker does, which includes writing the log manager's clean shutdown file. */
  async stopBroker(): Promise<void> {
    await this.life.shutDown();
    const brokerEpoch = this.life.epoch;
    await this.fs.writeFile(join(this.logDir, '.kafka_cleanshutdown'), JSON.stringify({ version: 0, brokerEpoch }));
    await this.node.close();
  }

  remove(): void {
    rmSync(this.directory, { recursive: true });
  }
}
