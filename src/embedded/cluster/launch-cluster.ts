import { controllerCount, replicationFactor } from '../../common/config/cluster-size.ts';
import { SystemClock } from '../../common/platform/clock.ts';
import { PacedClock } from '../../common/platform/paced-clock.ts';
import { randomUuid, systemRandom } from '../../common/platform/random.ts';
import { SimulatedNetwork } from '../../common/platform/simulation/simulated-network.ts';
import { codedError } from '../../common/text/coded-errors.ts';
import { createSharedParts } from '../shared-parts.ts';
import { DEFAULTS, type InternalOptions, type Settings, type StartOptions } from '../start-options.ts';
import { ClusterNetwork } from './cluster-network.ts';
import { ClusterNode, type ClusterParts } from './cluster-node.ts';
import { EmbeddedCluster } from './embedded-cluster.ts';

/**
 * Options of `startCluster`.
 * @example await startCluster({ brokers: 5, losesWrites: true });
 */
export interface StartClusterOptions extends StartOptions {
  /** The number of brokers. Default: 3. */
  readonly brokers?: number;
  /**
   * Whether a killed broker loses a random part of its unflushed writes, as in a power failure. Uses more memory.
   * Default: false.
   */
  readonly losesWrites?: boolean;
}

export async function launchCluster(options: StartClusterOptions & InternalOptions): Promise<EmbeddedCluster> {
  const { brokers = 3, losesWrites = false } = options;
  if (!Number.isInteger(brokers) || brokers < 1) {
    throw codedError('INVALID_ARGUMENT', `brokers must be a positive integer, not ${brokers}`);
  }

  const clock = new SystemClock();
  // This clock pauses while the event loop is blocked, so that a slow machine causes no failover and no timeout.
  const wallClock = new PacedClock(clock);
  const ids = Array.from({ length: brokers }, (_, index) => index + 1);
  const parts: ClusterParts = {
    ...(await createSharedParts(options, { wallClock, defaults: clusterDefaults(brokers), disk: () => null })),
    clusterId: randomUuid(systemRandom),
    controllers: ids.slice(0, controllerCount(brokers)),
    network: new ClusterNetwork(new SimulatedNetwork({ clock, random: systemRandom })),
    losesWrites,
  };

  const nodes = ids.map((id) => new ClusterNode(id, parts));
  try {
    await Promise.all(nodes.map((node) => node.start()));
  } catch (failure) {
    await Promise.all(nodes.map((node) => node.kill()));
    throw failure;
  }
  return new EmbeddedCluster(parts, nodes).open();
}

function clusterDefaults(brokers: number): Settings {
  return {
    ...DEFAULTS.memory,
    'default.replication.factor': replicationFactor(brokers),
    // An isolated broker is detected only by missed heartbeats, and Kafka's 9 s default is too slow for tests.
    'broker.session.timeout.ms': 1_200,
    'broker.heartbeat.interval.ms': 150,
    'controller.quorum.fetch.timeout.ms': 750,
    'controller.quorum.election.timeout.ms': 500,
  };
}
