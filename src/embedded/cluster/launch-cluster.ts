import { CreatedTopics } from '../../broker/diagnostics/collectors/created-topics.ts';
import { FindingLog } from '../../broker/diagnostics/finding-log.ts';
import { TraceLog } from '../../broker/diagnostics/trace.ts';
import { controllerCount, replicationFactor } from '../../common/config/cluster-size.ts';
import type { BrokerConfigs } from '../../common/config/config-types.ts';
import { AdjustableClock } from '../../common/platform/adjustable-clock.ts';
import { SystemClock } from '../../common/platform/clock.ts';
import { type Logger, silentLogger } from '../../common/platform/logging/logger.ts';
import { PacedClock } from '../../common/platform/paced-clock.ts';
import { randomUuid, systemRandom } from '../../common/platform/random.ts';
import { SimulatedNetwork } from '../../common/platform/simulation/simulated-network.ts';
import type { InitState } from '../../services/init/init-state.ts';
import { ConnectedConsumers } from '../connected-consumers.ts';
import { type ConsoleLike, loggerOf } from '../console-logger.ts';
import { EarlierTopics } from '../earlier-topics.ts';
import { Faults } from '../faults/faults.ts';
import { Heartbeats } from '../heartbeats.ts';
import { type InternalOptions, type Settings, schemaRegistrySettings } from '../launch.ts';
import { loadInit } from '../load-init.ts';
import { loadRelease } from '../releases/load-release.ts';
import { newTopics, type StartTopics } from '../start-topics.ts';
import { ClusterNetwork } from './cluster-network.ts';
import { ClusterNode, type ClusterParts } from './cluster-node.ts';
import { EmbeddedCluster } from './embedded-cluster.ts';

/**
 * Options of `startCluster`.
 * @example await startCluster({ brokers: 5, losesWrites: true });
 */
export interface StartClusterOptions {
  /** The number of brokers. Default: 3. */
  readonly brokers?: number;
  /**
   * Topics to create at startup and after each `reset()`. `{ orders: 6 }` creates six partitions with replication
   * factor 3, capped at the broker count.
   */
  readonly topics?: StartTopics;
  /** State to create at startup and after each `reset()`: the path of a YAML or JSON file, or its content. */
  readonly init?: string | InitState | undefined;
  /**
   * Kafka configuration for all brokers, as in server.properties. Ports must be 0. To enable HTTP, set `http.listeners`
   * to `http://127.0.0.1:0`.
   */
  readonly configs?: BrokerConfigs;
  /**
   * Whether a killed broker loses a random part of its unflushed writes, as in a power failure. Uses more memory.
   * Default: false.
   */
  readonly losesWrites?: boolean;
  /**
   * The Apache Kafka release to act as, from `'3.6'` to `'4.4'`: clients get its APIs, features and config names.
   * Default: the newest.
   */
  readonly kafkaVersion?: string | undefined;
  /** Whether each broker serves the schema registry on a free port; see `schemaRegistryUrl`. */
  readonly schemaRegistry?: boolean;
  /** `console`, NestJS's `Logger`, or a pino-like logger. Default: no logs. */
  readonly logger?: Logger | ConsoleLike;
}

export async function launchCluster(options: StartClusterOptions & InternalOptions): Promise<EmbeddedCluster> {
  const { brokers = 3, configs = {}, losesWrites = false, logger = silentLogger } = options;
  if (!Number.isInteger(brokers) || brokers < 1) {
    throw new TypeError(`brokers must be a positive integer, not ${brokers}`);
  }

  const release = await loadRelease(options.kafkaVersion, configs, options.consumerClock);
  const topics = newTopics(options.topics ?? {}, release);
  const init = await loadInit(options.init, options.env);

  const clock = new SystemClock();
  const nodeClock = new PacedClock(clock);
  const testClock = new AdjustableClock(nodeClock);

  const ids = Array.from({ length: brokers }, (_, index) => index + 1);
  const watchers = new Set<() => void>();
  const parts: ClusterParts = {
    clusterId: randomUuid(systemRandom),
    controllers: ids.slice(0, controllerCount(brokers)),
    settings: { ...clusterConfigs(brokers), ...schemaRegistrySettings(options.schemaRegistry), ...configs },
    network: new ClusterNetwork(new SimulatedNetwork({ clock, random: systemRandom })),
    faults: new Faults({ clock: testClock, disk: () => null }),
    earlierTopics: new EarlierTopics(),
    consumers: new ConnectedConsumers(options.consumerClock ?? clock),
    heartbeats: new Heartbeats(options.consumerClock ?? nodeClock),
    clock,
    diagnostics: {
      trace: new TraceLog(),
      findings: new FindingLog(),
      created: new CreatedTopics(),
      needs: release?.needs,
    },
    release,
    nodeClock,
    testClock,
    defersHttp: options.defersHttp ?? false,
    losesWrites,
    logger: loggerOf(logger),
    changed: () => {
      for (const callback of watchers) callback();
    },
  };

  const nodes = ids.map((id) => new ClusterNode(id, parts));
  try {
    await Promise.all(nodes.map((node) => node.start()));
    return await EmbeddedCluster.of({ ...parts, nodes, topics, init, watchers });
  } catch (failure) {
    await Promise.all(nodes.map((node) => node.kill()));
    throw failure;
  }
}

function clusterConfigs(brokers: number): Settings {
  return {
    // Keep fetches short, because kafkajs and other clients wait for the in-flight fetch to return before they
    // disconnect a consumer.
    'samsa.fetch.max.wait.ms': 50,
    'samsa.clock.jump.grace.ms': 0,
    'offsets.topic.num.partitions': 1,
    'transaction.state.log.num.partitions': 1,
    'share.coordinator.state.topic.num.partitions': 1,
    'default.replication.factor': replicationFactor(brokers),
    // An isolated broker is detected only by missed heartbeats, and Kafka's 9 s default is too slow for tests.
    'broker.session.timeout.ms': 1_200,
    'broker.heartbeat.interval.ms': 150,
    'controller.quorum.fetch.timeout.ms': 750,
    'controller.quorum.election.timeout.ms': 500,
  };
}
