/**
 * Detects a node that seems to belong to a multi-node cluster but has no controllers configured. Apache Kafka 4 always
 * rejects such a configuration. Samsa accepts it for a standalone broker, but several such brokers would each bootstrap
 * their own cluster.
 */
import type { BrokerConfig } from './broker-config.ts';

const REPLICATION_FACTORS = [
  'offsets.topic.replication.factor',
  'transaction.state.log.replication.factor',
  'share.coordinator.state.topic.replication.factor',
  'default.replication.factor',
];
/**
 * The IDs typically given to the first node of a cluster. Example configurations number their nodes from 0, 1 or 101,
 * and ZooKeeper-based Kafka generated IDs from 1001.
 */
const FIRST_IDS: ReadonlySet<number> = new Set([0, 1, 101, 1001]);
/** Matches numbered hostnames such as kafka1 or kafka-0.example.com, but not the ID of a Docker container. */
const NUMBERED = /^(?![0-9a-f]{12}$)[a-z][^.]*\d(?:\.|$)/i;
const THIS_MACHINE = /^(?:localhost|127\..*|::1)$/;

const MULTI_NODE_HINT =
  'In a multi-node cluster, each node needs its own node.id, a controller listener, and the same controller.quorum.voters: ' +
  'node.id=1, listeners=PLAINTEXT://:9092,CONTROLLER://:9093 and controller.quorum.voters=1@host1:9093,2@host2:9093,3@host3:9093';

/**
 * If the node must not bootstrap a standalone cluster, returns a message with the reason and the fix. Otherwise returns
 * undefined.
 */
export function standaloneBootstrapError(
  config: Pick<
    BrokerConfig,
    'nodeId' | 'original' | 'advertisedListeners' | 'controllerEndpoints' | 'quorumBootstrapServers' | 'quorumVoters'
  >,
): string | undefined {
  const { nodeId, original, advertisedListeners, controllerEndpoints, quorumBootstrapServers, quorumVoters } = config;
  // The caller has already established that there are no other controllers. If any controller is configured, it must
  // therefore be this node, which is allowed to bootstrap the cluster.
  if (quorumBootstrapServers.length + quorumVoters.length > 0) return undefined;

  // An offsets topic replication factor of 1 suggests a single-broker setup, because Compose files for a single broker
  // have to override the Kafka images' default of 3.
  const isSingle = original('offsets.topic.replication.factor') === '1';
  const factor = isSingle ? undefined : REPLICATION_FACTORS.find((key) => Number(original(key)) > 1);
  if (factor !== undefined && controllerEndpoints.length === 0) {
    return (
      `${factor}=${original(factor)} needs several brokers, but no others can join because this broker has no listener for ` +
      `controllers. If it is the only broker, remove ${factor}. ${MULTI_NODE_HINT}`
    );
  }

  const zooKeeper = original('zookeeper.connect');
  const isMultiNode = zooKeeper?.includes(',') || advertisedListeners.some(({ host }) => NUMBERED.test(host));
  if (zooKeeper && isMultiNode && !isSingle) {
    return (
      'zookeeper.connect is set, but brokers no longer discover each other through ZooKeeper. If this is the ' +
      `only broker, remove that setting (KAFKA_ZOOKEEPER_CONNECT in containers). ${MULTI_NODE_HINT}`
    );
  }

  if (!FIRST_IDS.has(nodeId) && advertisedListeners.some(({ host }) => !THIS_MACHINE.test(host))) {
    return (
      `node.id (or broker.id) is ${nodeId}, and the configuration names no controllers, so this broker would be a cluster of ` +
      `its own. If it is the only broker, remove the ID. ${MULTI_NODE_HINT}`
    );
  }

  return undefined;
}

/**
 * Returns the warning to log when a node bootstraps a standalone cluster although it may have been meant to join other
 * nodes.
 */
export function standaloneBootstrapWarning({ original }: Pick<BrokerConfig, 'original'>): string | undefined {
  if (!original('zookeeper.connect')) return undefined;
  return `this broker is bootstrapping its own cluster, because ZooKeeper is no longer supported. ${MULTI_NODE_HINT}`;
}
