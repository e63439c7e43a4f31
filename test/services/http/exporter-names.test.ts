/**
 * Tests the metrics that the Strimzi and Confluent dashboards query, including the labels that those dashboards filter
 * by.
 */
import { expect, test } from 'vitest';
import { parsePrometheus } from '../../support/prometheus.ts';
import { startHttp } from './support.ts';

const STRIMZI = [
  'kafka_cluster_partition_atminisr',
  'kafka_cluster_partition_replicascount{topic="t"}',
  'kafka_cluster_partition_underminisr',
  'kafka_controller_controllerstats_uncleanleaderelections_total',
  'kafka_controller_kafkacontroller_activecontrollercount',
  'kafka_controller_kafkacontroller_offlinepartitionscount',
  'kafka_log_log_size{topic="t",partition="0"}',
  'kafka_network_socketserver_networkprocessoravgidle_percent',
  'kafka_server_brokertopicmetrics_bytesin_total{topic="t"}',
  'kafka_server_brokertopicmetrics_messagesin_total{topic="t"}',
  'kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent',
  'kafka_server_raftmetrics_current_epoch',
  'kafka_server_raftmetrics_current_leader',
  'kafka_server_raftmetrics_current_vote',
  'kafka_server_raftmetrics_high_watermark',
  'kafka_server_raftmetrics_log_end_offset',
  'kafka_server_replicamanager_leadercount',
  'kafka_server_socket_server_metrics_connection_count{listener="PLAINTEXT"}',
  'jvm_memory_used_bytes{area="heap"}',
];
const CONFLUENT = [
  'kafka_controller_controllerstats_uncleanleaderelectionspersec',
  'kafka_coordinator_group_groupmetadatamanager_numgroups',
  'kafka_coordinator_group_groupmetadatamanager_numgroupsstable',
  'kafka_network_requestmetrics_localtimems{request="Produce",quantile="0.99"}',
  'kafka_network_requestmetrics_totaltimems{request="Produce",quantile="0.99"}',
  'kafka_network_socketserver_networkprocessoravgidlepercent',
  'kafka_server_brokertopicmetrics_bytesinpersec{topic="t"}',
  'kafka_server_brokertopicmetrics_messagesinpersec{topic="t"}',
  'kafka_server_brokertopicmetrics_totalproducerequestspersec{topic="t"}',
  'kafka_server_fetchsessioncache_numincrementalfetchsessions',
  'kafka_server_kafkarequesthandlerpool_requesthandleravgidlepercent_oneminuterate',
  'kafka_server_kafkaserver_brokerstate',
  'kafka_server_replicafetchermanager_maxlag{clientid="Replica"}',
  'kafka_server_replicamanager_isrshrinkspersec',
  'kafka_server_socketservermetrics_connection_count{listener="PLAINTEXT"}',
  'jvm_memory_bytes_max{area="heap"}',
];

test('metrics are also exported under the names that common JMX exporter rules produce', async () => {
  const { call, url } = await startHttp();
  await call('POST', '/topics', { name: 't', partitions: 2 });
  for (let count = 0; count < 3; count++) await call('POST', '/produce', { topic: 't', value: 'x', partition: 0 });
  const families = parsePrometheus(await (await fetch(`${url}/metrics`)).text());
  const samples = new Map([...families.values()].flatMap((family) => [...family.samples]));
  expect([...STRIMZI, ...CONFLUENT].filter((series) => !samples.has(series))).toEqual([]);
  expect(samples.get('kafka_server_brokertopicmetrics_messagesinpersec{topic="t"}')).toBe(3);
  // With a single replica, the partition's ISR size is exactly min.insync.replicas (1).
  expect(samples.get('kafka_cluster_partition_atminisr{topic="t",partition="1"}')).toBe(1);
  expect(samples.get('kafka_cluster_partition_underminisr')).toBe(0);
  expect(samples.get('kafka_cluster_partition_replicascount{topic="t"}')).toBe(2);
  expect(samples.get('kafka_server_kafkaserver_brokerstate')).toBe(3);
  const idle = samples.get('kafka_network_socketserver_networkprocessoravgidle_percent')!;
  expect(idle).toBeGreaterThanOrEqual(0);
  expect(idle).toBeLessThanOrEqual(1);
});
