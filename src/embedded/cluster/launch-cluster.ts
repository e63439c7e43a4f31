import { refuseUnknownKeys } from '../../broker/config/warnings.ts';
import { refuseUnknown } from '../../common/collections/refuse-unknown.ts';
import { controllerCount, replicationFactor } from '../../common/config/cluster-size.ts';
import { SystemClock } from '../../common/platform/clock.ts';
import { type Logger, silentLogger } from '../../common/platform/logging/logger.ts';
import { PacedClock } from '../../common/platform/paced-clock.ts';
import { randomUuid, systemRandom } from '../../common/platform/random.ts';
import { SimulatedNetwork } from '../../common/platform/simulation/simulated-network.ts';
import { type ConsoleLike, loggerOf } from '../console-logger.ts';
import { EarlierTopics } from '../earlier-topics.ts';
import { Faults } from '../faults.ts';
import { type Settings, schemaRegistrySettings } from '../launch.ts';
import { newTopics, type StartTopics } from '../start-topics.ts';
import { ClusterNetwork } from './cluster-network.ts';
import { ClusterNode, type ClusterParts, OWN_CLIENT_ID } from './cluster-node.ts';
import { EmbeddedCluster } from './embedded-cluster.ts';

/**
 * Options of `startCluster`.
 * @example await startCluster({ brokers: 5, losesWrites: true });
 */
export interface StartClusterOptions {
  /** Default: 3. */
  readonly brokers?: number;
  /**
   * Topics that exist from the start and after each `reset()`. `{ orders: 6 }` has six partitions, each with three
   * replicas, or with as many as there are brokers.
   */
  readonly topics?: StartTopics;
  /**
   * Kafka's keys, as in server.properties, for all brokers. Ports must be 0. For HTTP set `http.listeners` to
   * `http://127.0.0.1:0`.
   */
  readonly configs?: Settings;
  /**
   * Whether a killed broker loses a random part of what it had not flushed, as when its machine loses power. Takes more
   * memory. Default: false.
   */
  readonly losesWrites?: boolean;
  /** Whether each broker serves the schema registry on a free port: its `schemaRegistryUrl`. */
  readonly schemaRegistry?: boolean;
  /** `console`, NestJS's `Logger`, or a pino-like logger. Default: no logs. */
  readonly logger?: Logger | ConsoleLike;
}

const OPTIONS = ['brokers', 'topics', 'configs', 'losesWrites', 'logger', 'schemaRegistry'];

/** See `startCluster`. */
export async function launchCluster(options: StartClusterOptions): Promise<EmbeddedCluster> {
  refuseUnknown('startCluster', options, OPTIONS);
  const { brokers = 3, configs = {}, losesWrites = false, logger = silentLogger } = options;
  if (!Number.isInteger(brokers) || brokers < 1) throw new TypeError(`brokers is a number, as in 3, not ${brokers}`);
  refuseUnknownKeys(Object.keys(configs));
  const topics = newTopics(options.topics ?? {});
  const clock = new SystemClock();
  const ids = Array.from({ length: brokers }, (_, index) => index + 1);
  const watchers = new Set<() => void>();
  const parts: ClusterParts = {
    clusterId: randomUuid(systemRandom),
    controllers: ids.slice(0, controllerCount(brokers)),
    settings: { ...clusterConfigs(brokers), ...schemaRegistrySettings(options.schemaRegistry), ...configs },
    network: new ClusterNetwork(new SimulatedNetwork({ clock, random: systemRandom })),
    faults: new Faults({ clock, disk: () => null, ownClientId: OWN_CLIENT_ID }),
    earlierTopics: new EarlierTopics(),
    clock,
    nodeClock: new PacedClock(clock),
    losesWrites,
    logger: loggerOf(logger),
    changed: () => {
      for (const callback of watchers) callback();
    },
  };
  const nodes = ids.map((id) => new ClusterNode(id, parts));
  try {
    await Promise.all(nodes.map((node) => node.start()));
    return await EmbeddedCluster.of({ ...parts, nodes, topics, watchers });
  } catch (failure) {
    await Promise.all(nodes.map((node) => node.kill()));
    throw failure;
  }
}

/** Defaults for tests. */
function clusterConfigs(brokers: number): Settings {
  return {
    // Before kafkajs and other clients disconnect a consumer, they wait for its open fetch.
    'samsa.fetch.max.wait.ms': 50,
    'offsets.topic.num.partitions': 1,
    'transaction.state.log.num.partitions': 1,
    'share.coordinator.state.topic.num.partitions': 1,
    'default.replication.factor': replicationFactor(brokers),
    // An isolated broker is noticed only by its silence. Tests cannot wait for Kafka's 9 s.
    'broker.session.timeout.ms': 1_200,
    'broker.heartbeat.interval.ms': 150,
    'controller.quorum.fetch.timeout.ms': 750,
    'controller.quorum.election.timeout.ms': 500,
  };
}
