/**
 * Recognizes the configuration of one of several nodes that names no controllers. Apache Kafka 4 refuses every such
 * configuration. Samsa starts a single broker without controllers in its configuration, but each of several would become
 * a cluster of its own.
 */
import type { BrokerConfig } from './broker-config.ts';

const REPLICATION_FACTORS = [
  'offsets.topic.replication.factor',
  'transaction.state.log.replication.factor',
  'share.coordinator.state.topic.replication.factor',
  'default.replication.factor',
];
/** The ids of a first node, in examples that count from 0 and from 1. */
const FIRST_IDS: ReadonlySet<number> = new Set([0, 1]);
/** kafka1, kafka-0.example.com */
const NUMBERED = /^[a-z][^.]*\d(?:\.|$)/i;
const THIS_MACHINE = /^(?:localhost|127\..*|::1)$/;

const OF_SEVERAL =
  'If there are several, each needs its own node.id, a listener for controllers, and the same controller.quorum.voters: ' +
  'node.id=1, listeners=PLAINTEXT://:9092,CONTROLLER://:9093 and controller.quorum.voters=1@host1:9093,2@host2:9093,3@host3:9093';

/** Why the node must not found a cluster alone, and what to change. Undefined if it may. */
export function whyNotAlone(
  config: Pick<
    BrokerConfig,
    'nodeId' | 'original' | 'advertisedListeners' | 'controllerEndpoints' | 'quorumBootstrapServers' | 'quorumVoters'
  >,
): string | undefined {
  const { nodeId, original, advertisedListeners, controllerEndpoints, quorumBootstrapServers, quorumVoters } = config;
  // They name this node, and no other.
  if (quorumBootstrapServers.length + quorumVoters.length > 0) return undefined;
  // Compose files of single brokers have this setting, because images of Kafka have 3.
  const isSingle = original('offsets.topic.replication.factor') === '1';
  const factor = isSingle ? undefined : REPLICATION_FACTORS.find((key) => Number(original(key)) > 1);
  if (factor !== undefined && controllerEndpoints.length === 0) {
    return (
      `${factor}=${original(factor)} needs several brokers, and no other can join this one, which has no listener for ` +
      `controllers. If it is the only broker, remove ${factor}. ${OF_SEVERAL}`
    );
  }
  const zooKeeper = original('zookeeper.connect');
  const isOfSeveral = zooKeeper?.includes(',') || advertisedListeners.some(({ host }) => NUMBERED.test(host));
  if (zooKeeper && isOfSeveral && !isSingle) {
    return (
      'zookeeper.connect is set, and there is no ZooKeeper any more through which brokers find each other. If this is the ' +
      `only broker, remove it (in containers KAFKA_ZOOKEEPER_CONNECT). ${OF_SEVERAL}`
    );
  }
  if (!FIRST_IDS.has(nodeId) && advertisedListeners.some(({ host }) => !THIS_MACHINE.test(host))) {
    return (
      `node.id (or broker.id) is ${nodeId}, and the configuration names no controllers, so this broker would be a cluster of ` +
      `its own. If it is the only one, remove the id. ${OF_SEVERAL}`
    );
  }
  return undefined;
}

/** What to log if the node founds a cluster alone, and may still be one of several. */
export function doubtAboutAlone({ original }: Pick<BrokerConfig, 'original'>): string | undefined {
  if (!original('zookeeper.connect')) return undefined;
  return `this broker begins a cluster of its own, because there is no ZooKeeper any more. ${OF_SEVERAL}`;
}
