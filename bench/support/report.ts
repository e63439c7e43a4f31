/** Generates the benchmark tables in docs/concepts/performance.md and the README. */

import type { Results, ScenarioResult } from './results.ts';
import { median } from './stats.ts';
import { type Figure, number } from './table.ts';

const LABELS = {
  mbPerSecond: 'MB/s',
  messagesPerSecond: 'messages/s',
  requestsPerSecond: 'requests/s',
  consumeMbPerSecond: 'MB/s consumed',
  brokerCpuPerGb: 'CPU seconds per GB',
  cpuPerMillion: 'CPU seconds per million messages',
  residentMb: 'memory, MB',
  idleMb: 'idle memory, MB',
  p50Ms: 'p50 latency, ms',
  p95Ms: 'p95 latency, ms',
  p99Ms: 'p99 latency, ms',
  p999Ms: 'p99.9 latency, ms',
  firstRecordMs: 'ms to the first record',
  joinSeconds: 'seconds to join',
  deliverSeconds: 'seconds to read everything',
  rebalanceSeconds: 'seconds to rebalance',
  brokerKilledMs: 'ms after a broker is killed',
  controllerKilledMs: 'ms after the active controller is killed',
  nodeStoppedMs: 'ms after a graceful shutdown',
  thirdJoinsMs: 'ms after a third member joins',
  thousandJoinMs: 'ms after 1,000 members join',
  restartSeconds: 'seconds to restart',
  noneP99Ms: 'p99 latency beside uncompressed batches, ms',
  lz4P99Ms: 'p99 latency beside lz4 batches, ms',
  zstdP99Ms: 'p99 latency beside zstd batches, ms',
  gzipP99Ms: 'p99 latency beside gzip batches, ms',
  brokerCores: 'CPU cores',
  afterBurstP50Ms: 'p50 latency after a burst, ms',
  zstdCores: 'CPU cores, zstd',
  lz4Cores: 'CPU cores, lz4',
  zstdBatch100PerSecond: 'messages/s, zstd, batches of 100',
  gzipBatch100PerSecond: 'messages/s, gzip, batches of 100',
  lz4Batch100PerSecond: 'messages/s, lz4, batches of 100',
  snappyBatch100PerSecond: 'messages/s, snappy, batches of 100',
  zstdBatch2500PerSecond: 'messages/s, zstd, batches of 2,500',
  gzipBatch2500PerSecond: 'messages/s, gzip, batches of 2,500',
  lz4Batch2500PerSecond: 'messages/s, lz4, batches of 2,500',
  snappyBatch2500PerSecond: 'messages/s, snappy, batches of 2,500',
  noneSeconds: 'seconds, uncompressed',
  zstdSeconds: 'seconds, zstd',
  gzipSeconds: 'seconds, gzip',
  lz4Seconds: 'seconds, lz4',
  alonePerSecond: 'requests/s alone',
  besideFloodPerSecond: 'requests/s beside the flood, without quotas',
  floodPerSecond: 'requests/s of the flood, without quotas',
  withQuotaPercent: '% of its usual rate, if the other has a quota',
  withoutQuotaPercent: '% of its usual rate, without quotas',
} satisfies Partial<Record<Figure, string>>;

/** Each scenario's description, followed by the metrics to show. */
const WORKLOADS: Record<string, [workload: string, ...metrics: (keyof typeof LABELS)[]]> = {
  start: ['Start a broker, without HTTP', 'firstRecordMs', 'idleMb'],
  'java-12p-1k': [
    'Java client: produce 1 KB records to 12 partitions, then consume them',
    'mbPerSecond',
    'p99Ms',
    'consumeMbPerSecond',
  ],
  'java-tls-disk': [
    'Java client: produce and consume 1 KB records over TLS, on disk',
    'mbPerSecond',
    'brokerCpuPerGb',
    'consumeMbPerSecond',
  ],
  'pace-100k': ['Java client: produce 100,000 records per second to one partition', 'messagesPerSecond', 'p95Ms'],
  'latency-1000': ['Java client: 1,000 records per second, end to end', 'p50Ms', 'p99Ms'],
  'latency-10k-disk': [
    'Java client: 10,000 records of 1 KB per second, end to end, on disk',
    'p50Ms',
    'p99Ms',
    'p999Ms',
  ],
  'json-100p-zstd': [
    'Java client: 5,000 keyed JSON records per second to 100 partitions, with zstd, end to end',
    'p50Ms',
    'p99Ms',
    'brokerCores',
    'afterBurstP50Ms',
  ],
  'json-30k': ['Java client: 30,000 compressed JSON records per second, end to end', 'zstdCores', 'lz4Cores'],
  'transactions-100': ['Java client: transactions of 100 records', 'p50Ms', 'p99Ms'],
  'queue-drain': ['Java client: 8 share consumers drain a queue', 'messagesPerSecond', 'cpuPerMillion'],
  'produce-12p-1k': [
    'Load generator: produce 1 KB records to 12 partitions',
    'mbPerSecond',
    'brokerCpuPerGb',
    'residentMb',
  ],
  'produce-small-16': ['Load generator: produce 3 records per request', 'requestsPerSecond', 'p99Ms'],
  'json-produce': [
    'Load generator: produce compressed JSON records of 270 bytes',
    'zstdBatch100PerSecond',
    'gzipBatch100PerSecond',
    'lz4Batch100PerSecond',
    'snappyBatch100PerSecond',
    'zstdBatch2500PerSecond',
    'gzipBatch2500PerSecond',
    'lz4Batch2500PerSecond',
    'snappyBatch2500PerSecond',
  ],
  'peak-rate': ['Load generator: produce and consume 1 MB lz4 batches', 'messagesPerSecond', 'cpuPerMillion'],
  'consume-4-readers': [
    'Load generator: 4 consumers read 1 KB records from the page cache',
    'mbPerSecond',
    'brokerCpuPerGb',
  ],
  'consumers-1000': [
    'Load generator: 1,000 consumers in 100 groups',
    'joinSeconds',
    'deliverSeconds',
    'rebalanceSeconds',
  ],
  'durable-100p': [
    'Load generator: produce 1 KB records to disk, with Samsa in durable mode and Kafka not flushing',
    'mbPerSecond',
  ],
  'replicas-3': [
    'Load generator: produce 1 KB records to three nodes, with three replicas',
    'mbPerSecond',
    'brokerCpuPerGb',
    'residentMb',
  ],
  failover: ['The longest pause in writes to three nodes', 'brokerKilledMs', 'controllerKilledMs', 'nodeStoppedMs'],
  'group-settle': ['A consumer group (KIP-848) finishes rebalancing', 'thirdJoinsMs', 'thousandJoinMs'],
  'partitions-10k': ['One broker with 10,000 partitions', 'restartSeconds', 'idleMb'],
  'json-compaction': [
    'Compact 40,000 batches of three JSON records',
    'noneSeconds',
    'zstdSeconds',
    'gzipSeconds',
    'lz4Seconds',
  ],
  'backfill-neighbour': [
    'Java client: 1,000 records per second, while another producer backfills at full speed',
    'noneP99Ms',
    'lz4P99Ms',
    'zstdP99Ms',
    'gzipP99Ms',
  ],
  'quota-neighbour': [
    'One client produces while another floods the broker',
    'alonePerSecond',
    'besideFloodPerSecond',
    'floodPerSecond',
    'withQuotaPercent',
    'withoutQuotaPercent',
  ],
};

/** The rows of the README. */
const SUMMARY: [label: string, scenario: string, metric: Figure, unit: string][] = [
  ['Start to first record, without HTTP', 'start', 'firstRecordMs', 'ms'],
  ['Idle memory, without HTTP', 'start', 'idleMb', 'MB'],
  ['Produce with the Java client', 'java-12p-1k', 'mbPerSecond', 'MB/s'],
  ['Produce with a load generator', 'produce-12p-1k', 'mbPerSecond', 'MB/s'],
  ['Produce JSON with zstd, in batches of 100', 'json-produce', 'zstdBatch100PerSecond', 'messages/s'],
  ['Produce JSON with lz4, in batches of 100', 'json-produce', 'lz4Batch100PerSecond', 'messages/s'],
  ['Consume with the Java client', 'java-12p-1k', 'consumeMbPerSecond', 'MB/s'],
  ['Consume with a load generator', 'consume-4-readers', 'mbPerSecond', 'MB/s'],
  ['End-to-end p99 latency at 10 MB/s, on disk', 'latency-10k-disk', 'p99Ms', 'ms'],
  [
    'Produce while another client floods the broker, without quotas',
    'quota-neighbour',
    'besideFloodPerSecond',
    'requests/s',
  ],
];

const SECTIONS = { summary, losses, results: allResults };

/** Fills in each section of the document that lies between `<!-- bench:NAME -->` and `<!-- /bench -->`. */
export function withResults(document: string, results: Results): string {
  return document.replaceAll(
    /(<!-- bench:(\w+) -->).*?(<!-- \/bench -->)/gs,
    (_, begin, name: keyof typeof SECTIONS, end) => [begin, SECTIONS[name](results), end].join('\n\n'),
  );
}

function summary({ scenarios }: Results): string {
  const measured = SUMMARY.filter(([, name]) => name in scenarios);
  const rows = measured.map(([label, name, metric, unit]) => [
    label,
    ...valuesOf(scenarios[name]!, metric).map((values) => `${number(median(values))} ${unit}`),
    winnerOf(scenarios[name]!, metric),
  ]);
  return table(['Median'], rows, ['Better']);
}

/** A broker wins only if its worst round is better than the other broker's best round. */
function winnerOf(scenario: ScenarioResult, metric: Figure): string {
  const [samsa = [], kafka = []] = valuesOf(scenario, metric);
  const isHigher = Math.min(...samsa) > Math.max(...kafka);
  const isLower = Math.max(...samsa) < Math.min(...kafka);
  if (!isHigher && !isLower) return 'Tie';
  return isHigher === isHigherBetter(metric) ? 'Samsa' : 'Apache Kafka';
}

function isHigherBetter(metric: Figure): boolean {
  return /(PerSecond|Percent)$/.test(metric);
}

/** Lists the results in which Samsa's median is more than 10% worse than Kafka's. */
function losses({ scenarios }: Results): string {
  const rows = measuredWorkloads(scenarios).flatMap(({ name, workload, metrics }) =>
    metrics.flatMap((metric) => {
      const [samsa = 0, kafka = 0] = valuesOf(scenarios[name]!, metric).map((values) => median(values)!);
      const loses = isHigherBetter(metric) ? samsa < 0.9 * kafka : samsa > 1.1 * kafka;
      return loses ? [[workload, LABELS[metric], number(samsa), number(kafka)]] : [];
    }),
  );
  return table(['Workload', 'Median'], rows);
}

function allResults({ commit, machine, node, java, kafka, scenarios }: Results): string {
  const rows = measuredWorkloads(scenarios).flatMap(({ name, workload, metrics }) =>
    metrics.map((metric, index) => [
      index === 0 ? `${workload} (\`${name}\`)` : '',
      LABELS[metric],
      ...valuesOf(scenarios[name]!, metric).map(withRange),
    ]),
  );
  const versions = `Measured with Samsa \`${commit}\` on Node ${node}, and Apache Kafka ${kafka} on Java ${java}.`;
  return `${table(['Workload', 'Metric'], rows)}\n\n${versions}\nMachine: ${machine}.`;
}

/** The workloads and metrics that a run has measured. It may be older than some of them. */
function measuredWorkloads(scenarios: Results['scenarios']) {
  return Object.entries(WORKLOADS)
    .filter(([name]) => name in scenarios)
    .map(([name, [workload, ...metrics]]) => ({
      name,
      workload,
      metrics: metrics.filter((metric) => valuesOf(scenarios[name]!, metric).flat().length > 0),
    }));
}

/** The metric's value in each round, for Samsa and for Kafka. */
function valuesOf({ brokers }: ScenarioResult, metric: Figure): number[][] {
  return [brokers.samsa, brokers.kafka].map((runs = []) => runs.flatMap((run) => run[metric] ?? []));
}

function table(firstColumns: string[], rows: string[][], lastColumns: string[] = []): string {
  const header = [...firstColumns, 'Samsa', 'Apache Kafka', ...lastColumns];
  return [header, header.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

function withRange(values: number[]): string {
  return `**${number(median(values))}** (${number(Math.min(...values))}–${number(Math.max(...values))})`;
}
