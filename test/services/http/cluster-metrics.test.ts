/** `/metrics/cluster`, the one scrape target that kafka_exporter's dashboards expect. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { isExporterMetric } from '../../../src/common/metrics/exporter-names.ts';
import { startCluster } from '../../../src/index.ts';
import { eventually } from '../../support/eventually.ts';
import { parsePrometheus } from '../../support/prometheus.ts';
import { callOn } from './support.ts';

const scrape = async (url: string, path: string) => (await fetch(`${url}${path}`)).text();

/** The sum of each metric over the series of the topic `orders`, without the prefix `kafka_`. */
async function sumsAt(url: string): Promise<Record<string, number>> {
  const text = await scrape(url, '/metrics/cluster');
  const sums: Record<string, number> = {};
  for (const [, name = '', value] of text.matchAll(/^(?:kafka_)?(\w+)(?:\{.*topic="orders".*\})? (\S+)$/gm)) {
    sums[name] = (sums[name] ?? 0) + Number(value);
  }
  return sums;
}

test('every broker describes the whole cluster, also while one is down', async () => {
  await using cluster = await startCluster({
    brokers: 3,
    configs: { 'http.listeners': 'http://127.0.0.1:0' },
    topics: { orders: { numPartitions: 3, replicationFactor: 3, configs: { 'min.insync.replicas': '2' } } },
  });
  const urls = cluster.brokers.map(({ httpUrl }) => httpUrl);
  await cluster.produce(
    'orders',
    Array.from({ length: 30 }, (_, at) => ({ partition: at % 3, value: 'tea' })),
  );
  for (const group of ['billing', 'shipping', 'audit']) {
    await callOn(urls[0]!, 'POST', `/groups/${group}/offsets`, { topic: 'orders', to: 4 });
  }

  const offsets = {
    samsa_scrape_missing_brokers: 0,
    topic_partitions: 3,
    topic_partition_replicas: 9,
    topic_partition_current_offset: 30,
    topic_partition_oldest_offset: 0,
    consumergroup_current_offset: 36,
    consumergroup_current_offset_sum: 36,
    consumergroup_lag: 54,
    consumergroup_lag_sum: 54,
    cluster_partition_underminisr: 0,
  };
  const healthy = {
    brokers: 3,
    topic_partition_in_sync_replica: 9,
    topic_partition_under_replicated_partition: 0,
    topic_partition_leader_is_preferred: 3,
    cluster_partition_atminisr: 0,
  };
  for (const url of urls) {
    await eventually(async () => expect(await sumsAt(url)).toMatchObject({ ...offsets, ...healthy }));
  }

  const ofCluster = parsePrometheus(await scrape(urls[0]!, '/metrics/cluster'));
  const ofNode = parsePrometheus(await scrape(urls[0]!, '/metrics/node'));
  const ofBoth = parsePrometheus(await scrape(urls[0]!, '/metrics'));
  expect(ofCluster.has('kafka_consumergroup_members')).toBe(true);
  expect([...ofNode.keys()].filter((name) => ofCluster.has(name))).toEqual([]);
  expect([...ofBoth.keys()].filter((name) => !ofNode.has(name) && !ofCluster.has(name))).toEqual([]);

  await cluster.stop(cluster.brokers[2]!);
  const degraded = {
    brokers: 2,
    topic_partition_in_sync_replica: 6,
    topic_partition_under_replicated_partition: 3,
    topic_partition_leader_is_preferred: 2,
    cluster_partition_atminisr: 3,
  };
  await eventually(async () => expect(await sumsAt(urls[0]!)).toMatchObject({ ...offsets, ...degraded }));
});

test("the alerts need only the nodes' own metrics", () => {
  const alerts = readFileSync(new URL('../../../deploy/chart/alerts.yaml', import.meta.url), 'utf8');
  const names = alerts.match(/\bkafka_\w+/g) ?? [];
  expect(names).not.toEqual([]);
  expect(names.filter(isExporterMetric)).toEqual([]);
});
