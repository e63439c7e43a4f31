/** A real Prometheus scrapes three brokers as the monitoring guide says, and runs the dashboards' queries as they are. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { startCluster } from '../../src/index.ts';
import { temporaryDirectory } from '../harness/cleanup.ts';
import { fetchJson, post } from '../harness/http.ts';
import { unpackDebian } from '../harness/install.ts';
import { freePort } from '../harness/ports.ts';
import { until } from '../harness/wait.ts';

/** The values that a query must return, one for each series. A rate need only be positive. */
type Panel = readonly [query: string, values: readonly (number | 'positive')[]];

const LAGS = [240, 240, 240];
const RATES = ['positive', 'positive', 'positive'] as const;

/** The panels of kafka_exporter's dashboard, number 7589 on grafana.com. */
const EXPORTER: readonly Panel[] = [
  [
    'sum(rate(kafka_topic_partition_current_offset{instance="$instance", topic=~"$topic"}[1m])) by (topic)',
    ['positive'],
  ],
  ['sum(kafka_consumergroup_lag{instance="$instance",topic=~"$topic"}) by (consumergroup, topic) ', LAGS],
  [
    `sum(delta(kafka_topic_partition_current_offset{instance=~'$instance', topic=~"$topic"}[5m])/5) by (topic)`,
    ['positive'],
  ],
  [
    `sum(delta(kafka_consumergroup_current_offset{instance=~'$instance',topic=~"$topic"}[5m])/5) by (consumergroup, topic)`,
    RATES,
  ],
  ['sum by(topic) (kafka_topic_partitions{instance="$instance",topic=~"$topic"})', [3]],
];

/** The panels of Strimzi's "Kafka Exporter" dashboard that select no instance, and so add up all targets. */
const STRIMZI: readonly Panel[] = [
  ['count(kafka_topic_partitions{topic=~"$topic"})', [1]],
  ['sum(kafka_topic_partitions{topic=~"$topic"})', [3]],
  ['sum(kafka_topic_partition_replicas{topic=~"$topic"})', [9]],
  [
    'sum(delta(kafka_consumergroup_current_offset{consumergroup=~"$consumergroup",topic=~"$topic"}[1m])/60) by (consumergroup, topic)',
    RATES,
  ],
  ['sum(kafka_consumergroup_lag{consumergroup=~"$consumergroup",topic=~"$topic"}) by (consumergroup, topic) ', LAGS],
  [
    'sum(kafka_consumergroup_current_offset{consumergroup=~"$consumergroup",topic=~"$topic"}) by (consumergroup,partition,topic)',
    Array(9).fill(20),
  ],
  [
    'sum(kafka_consumergroup_lag{consumergroup=~"$consumergroup",topic=~"$topic"}) by (consumergroup,partition,topic)',
    Array(9).fill(80),
  ],
  ['sum(kafka_topic_partitions{topic=~"$topic"}) by (topic)', [3]],
  ['sum(kafka_topic_partition_current_offset{topic=~"$topic"}) by (partition,topic)', [100, 100, 100]],
  ['sum(kafka_topic_partition_oldest_offset{topic=~"$topic"}) by (partition,topic)', [0, 0, 0]],
];

/** Strimzi's panels about replication, with `down` of the three brokers stopped. */
function replication(down: 0 | 1): Panel[] {
  return [
    ['sum(kafka_topic_partition_in_sync_replica{topic=~"$topic"})', [9 - 3 * down]],
    ['sum(kafka_topic_partition_under_replicated_partition{topic=~"$topic"})', [3 * down]],
    ['sum(kafka_cluster_partition_atminisr{topic=~"$topic"})', [3 * down]],
    ['sum(kafka_cluster_partition_underminisr{topic=~"$topic"})', [0]],
    ['count(kafka_topic_partition_leader_is_preferred{topic=~"$topic"}<1)', down === 0 ? [] : [1]],
  ];
}

/** Returns the URL of its API. */
async function startPrometheus(hosts: readonly string[]): Promise<string> {
  const guide = readFileSync(new URL('../../docs/guides/operating/monitoring.md', import.meta.url), 'utf8');
  const example = /^scrape_configs:[^`]+/m.exec(guide)![0];
  const config = parse(example.replaceAll(/node(\d):8082/g, (_, node) => hosts[Number(node) - 1]!));
  const home = temporaryDirectory('prometheus');
  writeFileSync(join(home, 'prometheus.yml'), JSON.stringify({ ...config, global: { scrape_interval: '3s' } }));

  const address = `127.0.0.1:${await freePort()}`;
  const flags = ['--config.file=prometheus.yml', '--storage.tsdb.path=data', `--web.listen-address=${address}`];
  const child = spawn(join(unpackDebian('prometheus'), 'usr/bin/prometheus'), flags, { cwd: home, stdio: 'ignore' });
  const exited = once(child, 'exit');
  onTestFinished(async () => {
    child.kill();
    await exited;
  });
  await until('Prometheus is ready', () =>
    fetch(`http://${address}/-/ready`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  return `http://${address}/api/v1`;
}

test("kafka_exporter's and Strimzi's dashboards show the whole cluster, and show it once", async () => {
  const cluster = await startCluster({
    brokers: 3,
    topics: { orders: { numPartitions: 3, replicationFactor: 3, configs: { 'min.insync.replicas': '2' } } },
    configs: { 'http.listeners': 'http://127.0.0.1:0' },
  });
  onTestFinished(() => cluster.close());
  const groups = ['audit', 'billing', 'shipping'];
  const advance = async (committed: number): Promise<void> => {
    await cluster.produce(
      'orders',
      Array.from({ length: 150 }, (_, at) => ({ partition: at % 3, value: 'tea' })),
    );
    for (const group of groups) {
      await post(`${cluster.brokers[0]!.httpUrl}/groups/${group}/offsets`, { topic: 'orders', to: committed });
    }
  };
  await advance(10);

  const api = await startPrometheus(cluster.brokers.map(({ httpUrl }) => new URL(httpUrl).host));
  const labelValues = async (selector: string, label: string): Promise<string[]> =>
    (
      await fetchJson<{ data: string[] }>(
        `${api}/label/${label}/values?${new URLSearchParams({ 'match[]': selector })}`,
      )
    ).data;
  const variables: Record<string, string> = { topic: 'orders', consumergroup: groups.join('|') };
  const shows = async ([expression, expected]: Panel): Promise<boolean> => {
    const query = expression.replaceAll(/\$(\w+)/g, (_, name: string) => variables[name]!);
    const { data } = await fetchJson<{ data: { result: { value: [number, string] }[] } }>(
      `${api}/query?${new URLSearchParams({ query })}`,
    );
    const values = data.result.map(({ value }) => Number(value[1]));
    return isDeepStrictEqual(
      values.map((value, at) => (expected[at] === 'positive' && value > 0 ? 'positive' : value)),
      expected,
    );
  };
  const untilShown = async (panels: readonly Panel[]): Promise<void> => {
    for (const panel of panels) await until(`${panel[0]} is ${panel[1].join(', ')}`, () => shows(panel));
  };
  await untilShown([
    ['up', [1, 1, 1, 1]],
    ['sum(kafka_consumergroup_lag{topic="orders"})', [360]],
  ]);

  // Each variable offers the one target that has the whole cluster.
  assert.deepEqual(await labelValues('kafka_consumergroup_current_offset', 'job'), ['samsa-cluster']);
  const instances = await labelValues('kafka_consumergroup_current_offset{job=~"samsa-cluster"}', 'instance');
  assert.equal(instances.length, 1);
  variables.instance = instances[0]!;
  const ofStrimzi = 'kafka_consumergroup_current_offset{namespace="shop",strimzi_io_cluster="samsa"}';
  assert.deepEqual(await labelValues(ofStrimzi, 'consumergroup'), groups);

  await advance(20);
  await untilShown([...EXPORTER, ...STRIMZI, ...replication(0)]);
  await cluster.stop(cluster.brokers[2]!);
  await untilShown([...replication(1), EXPORTER[1]!]);
});
