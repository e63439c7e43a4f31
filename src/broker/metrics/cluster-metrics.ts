import { NO_LEADER } from '../../../protocol/constants.ts';
import { counter, gauge, type MetricFamily, type Sample } from '../../common/metrics/metric-family.ts';
import { enforcedMinIsr } from '../metadata/control/topic-configs.ts';
import { isReplicaOffline, type MetadataImage } from '../metadata/image/image.ts';
import { MIN_ISR } from '../metadata/min-isr.ts';
import type { ObservedNode } from './observed-parts.ts';

/** The numeric value of RUNNING in Kafka's `BrokerState` enum. */
const RUNNING = 3;

/**
 * Returns the cluster-wide metrics, computed from this node's metadata image. If the node is a broker, its own replica
 * counts are included too.
 */
export async function clusterMetrics({ config, metadata, slices }: ObservedNode): Promise<MetricFamily[]> {
  const image = metadata.image();
  const counts = zeroCounts();
  const underMinIsr: Sample[] = [{ value: 0 }];
  const atMinIsr: Sample[] = [{ value: 0 }];
  const replicaCounts: Sample[] = [];

  for (const { name, partitions } of image.topicsByName.values()) {
    let replicasOfTopic = 0;
    for (const partition of partitions.values()) {
      if (slices.isOver) await slices.pause();

      const { leader, replicas, isr, addingReplicas, removingReplicas } = partition;
      counts.partitions++;
      if (leader === NO_LEADER) counts.offline++;
      if (leader !== replicas[0]) counts.imbalanced++;
      if (replicas.includes(config.nodeId)) {
        counts.replicas++;
        if (isReplicaOffline(image, partition, config.nodeId)) counts.offlineReplicas++;
      }

      if (leader !== config.nodeId) continue;
      counts.leaders++;
      if (isr.length < replicas.length - addingReplicas.length) counts.underReplicated++;
      replicasOfTopic += replicas.length;

      const aboveMinIsr = isr.length - enforcedMinIsr(image, config, name, partition, [leader]);
      if (aboveMinIsr < 0) counts.underMinIsr++;
      if (aboveMinIsr <= 0) {
        const labels = { topic: name, partition: partition.partition };
        (aboveMinIsr < 0 ? underMinIsr : atMinIsr).push({ labels, value: 1 });
      }
      if (addingReplicas.length + removingReplicas.length > 0) counts.reassigning++;
    }
    if (replicasOfTopic > 0) replicaCounts.push({ labels: { topic: name }, value: replicasOfTopic });
  }

  const ofCluster = controllerMetrics(metadata, image, counts);
  if (!config.roles.broker) return ofCluster;

  return [
    ...replicaManagerMetrics(counts),
    // Kafka emits a series for every partition, and nearly all of them are 0. Samsa omits the zero-valued series, which
    // does not affect sums.
    gauge(
      'kafka_cluster_partition_underminisr',
      `1 for each partition led by this broker with fewer in-sync replicas than ${MIN_ISR}`,
      underMinIsr,
    ),
    gauge(
      'kafka_cluster_partition_atminisr',
      `1 for each partition led by this broker with exactly as many in-sync replicas as ${MIN_ISR}`,
      atMinIsr,
    ),
    gauge(
      'kafka_cluster_partition_replicascount',
      'Replicas of partitions led by this broker, by topic',
      replicaCounts,
    ),
    // Always RUNNING, because metrics can only be read from a running broker.
    gauge('kafka_server_kafkaserver_brokerstate', "The broker's state: 3 is running", RUNNING),
    ...ofCluster,
  ];
}

type PartitionCounts = ReturnType<typeof zeroCounts>;

/** `partitions`, `offline` and `imbalanced` cover the whole cluster. The other counts cover only this broker. */
function zeroCounts() {
  return {
    replicas: 0,
    leaders: 0,
    underReplicated: 0,
    underMinIsr: 0,
    offlineReplicas: 0,
    reassigning: 0,
    partitions: 0,
    offline: 0,
    imbalanced: 0,
  };
}

function controllerMetrics(
  metadata: ObservedNode['metadata'],
  image: MetadataImage,
  counts: PartitionCounts,
): MetricFamily[] {
  const brokers = [...image.brokers.values()];
  const ofController = (name: string, help: string, value: number): MetricFamily =>
    gauge(`kafka_controller_kafkacontroller_${name}`, help, value);

  return [
    ofController(
      'activecontrollercount',
      'Whether this node is the active controller',
      Number(metadata.quorum.isLeader),
    ),
    ofController('activebrokercount', 'Active (unfenced) brokers', brokers.filter(({ fenced }) => !fenced).length),
    ofController('fencedbrokercount', 'Brokers that are fenced', brokers.filter(({ fenced }) => fenced).length),
    ofController('globaltopiccount', 'Topics in the cluster', image.topicsByName.size),
    ofController('globalpartitioncount', 'Partitions in the cluster', counts.partitions),
    ofController('offlinepartitionscount', 'Partitions in the cluster without a leader', counts.offline),
    counter(
      'kafka_controller_controllerstats_uncleanleaderelections_total',
      'Unclean leader elections while this node was the active controller; records may be lost',
      metadata.controller.uncleanElections,
    ),
    ofController('preferredreplicaimbalancecount', 'Partitions not led by their preferred replica', counts.imbalanced),
  ];
}

function replicaManagerMetrics(counts: PartitionCounts): MetricFamily[] {
  const ofReplicas = (name: string, help: string, value: number): MetricFamily =>
    gauge(`kafka_server_replicamanager_${name}`, help, value);

  return [
    ofReplicas('partitioncount', 'Partitions with a replica on this broker', counts.replicas),
    ofReplicas('leadercount', 'Partitions that this broker leads', counts.leaders),
    ofReplicas(
      'underreplicatedpartitions',
      'Partitions led by this broker with replicas that are not in sync',
      counts.underReplicated,
    ),
    ofReplicas(
      'underminisrpartitioncount',
      `Partitions led by this broker with fewer in-sync replicas than ${MIN_ISR}`,
      counts.underMinIsr,
    ),
    ofReplicas('offlinereplicacount', 'Replicas of this broker on failed disks', counts.offlineReplicas),
    ofReplicas('reassigningpartitions', 'Partitions led by this broker that are being reassigned', counts.reassigning),
  ];
}

export function quorumMetrics({ config, metadata }: ObservedNode): MetricFamily[] {
  const { quorum } = metadata;
  const ofRaft = (name: string, help: string, value: number): MetricFamily =>
    gauge(`kafka_server_raft_metrics_${name}`, help, value);
  const image = metadata.image();

  return [
    gauge('kafka_server_raft_metrics_current_state', 'The state of this node in the quorum', [
      { labels: { state: quorum.state }, value: 1 },
    ]),
    gauge(
      'kafka_server_raftmetrics_current_state',
      'The state of this node in the quorum, under the metric name that the Strimzi dashboard expects',
      [{ labels: { current_state: quorum.state }, value: 1 }],
    ),
    ofRaft('current_leader', 'The leader of the quorum, −1 if unknown', quorum.leaderId),
    ofRaft(
      'current_vote',
      'The ID of the candidate that this node voted for in the current epoch, or −1 if it has not voted',
      quorum.votedId,
    ),
    ofRaft('current_epoch', 'The epoch of the quorum', quorum.epoch),
    ofRaft('high_watermark', 'The high watermark of the metadata log, −1 if unknown', quorum.highWatermark ?? -1),
    ofRaft('log_end_offset', 'The log end offset of the metadata log', quorum.nextOffset),
    ofRaft('number_of_voters', 'Number of voters in the metadata quorum', quorum.voters.length),
    gauge(
      config.roles.broker
        ? 'kafka_server_broker_metadata_metrics_last_applied_record_offset'
        : 'kafka_controller_kafkacontroller_lastappliedrecordoffset',
      'The offset of the last metadata record that this node has applied',
      image.offset,
    ),
  ];
}
