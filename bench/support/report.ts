/** Generates the benchmark tables and the chart in docs/concepts/performance.md and the README. */

import { pathRowsOf } from '../interfaces/figures.ts';
import { chartOf, type Winner } from './chart.ts';
import type { Results, ScenarioResult } from './results.ts';
import { median, spread } from './stats.ts';
import { type Figure, FLUSHING_KAFKA, number } from './table.ts';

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

type Metric = keyof typeof LABELS;
type SummaryRow = [label: string, scenario: string, metric: Metric, unit: string];

/** Each scenario's label in the chart, its description in the tables, and the metrics to show. */
const WORKLOADS: Record<string, [label: string, workload: string, ...metrics: Metric[]]> = {
  start: ['Start a broker', 'Start a broker, without HTTP', 'firstRecordMs', 'idleMb'],
  'java-12p-1k': [
    'Java: produce and consume',
    'Java client: produce 1 KB records to 12 partitions, then consume them',
    'mbPerSecond',
    'p99Ms',
    'consumeMbPerSecond',
  ],
  'java-tls-disk': [
    'Java: TLS, on disk',
    'Java client: produce and consume 1 KB records over TLS, on disk',
    'mbPerSecond',
    'brokerCpuPerGb',
    'consumeMbPerSecond',
  ],
  'pace-100k': [
    'Java: 100,000 records per second',
    'Java client: produce 100,000 records per second to one partition',
    'messagesPerSecond',
    'p95Ms',
  ],
  'latency-1000': [
    'Latency at 1,000 records per second',
    'Java client: 1,000 records per second, end to end',
    'p50Ms',
    'p99Ms',
  ],
  'latency-10k-disk': [
    'Latency at 10 MB/s, on disk',
    'Java client: 10,000 records of 1 KB per second, end to end, on disk',
    'p50Ms',
    'p99Ms',
    'p999Ms',
  ],
  'json-100p-zstd': [
    'Keyed JSON to 100 partitions, zstd',
    'Java client: 5,000 keyed JSON records per second to 100 partitions, with zstd, end to end',
    'p50Ms',
    'p99Ms',
    'brokerCores',
    'afterBurstP50Ms',
  ],
  'json-30k': [
    'CPU for compressed JSON',
    'Java client: 30,000 compressed JSON records per second, end to end',
    'zstdCores',
    'lz4Cores',
  ],
  'transactions-100': [
    'Transactions',
    'Java client: transactions of 100 records',
    'messagesPerSecond',
    'p50Ms',
    'p99Ms',
  ],
  'queue-drain': [
    'Share consumers drain a queue',
    'Java client: 8 share consumers drain a queue',
    'messagesPerSecond',
    'cpuPerMillion',
  ],
  'produce-12p-1k': [
    'Produce 1 KB records',
    'Load generator: produce 1 KB records to 12 partitions',
    'mbPerSecond',
    'brokerCpuPerGb',
    'residentMb',
  ],
  'produce-small-16': [
    'Produce in small requests',
    'Load generator: produce 3 records per request',
    'requestsPerSecond',
    'p99Ms',
  ],
  'json-produce': [
    'Produce compressed JSON',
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
  'peak-rate': [
    'Peak rate',
    'Load generator: one producer and one consumer of 1 MB lz4 batches',
    'messagesPerSecond',
    'cpuPerMillion',
  ],
  'peak-rate-2x2': [
    'Peak rate, two producers and two consumers',
    'Load generator: two producers and two consumers of 1 MB lz4 batches',
    'messagesPerSecond',
    'cpuPerMillion',
  ],
  'consume-4-readers': [
    'Consume from the page cache',
    'Load generator: 4 consumers read 1 KB records from the page cache',
    'mbPerSecond',
    'brokerCpuPerGb',
  ],
  'consumers-1000': [
    '1,000 consumers',
    'Load generator: 1,000 consumers in 100 groups',
    'joinSeconds',
    'deliverSeconds',
    'rebalanceSeconds',
  ],
  'durable-100p': [
    'Durable mode, against Kafka without flushes',
    'Load generator: produce 1 KB records to disk, with Samsa in durable mode and Kafka not flushing',
    'mbPerSecond',
  ],
  'replicas-3': [
    'Three replicas',
    'Load generator: produce 1 KB records to three nodes, with three replicas',
    'mbPerSecond',
    'brokerCpuPerGb',
    'residentMb',
  ],
  failover: [
    'Failover',
    'The longest pause in writes to three nodes',
    'brokerKilledMs',
    'controllerKilledMs',
    'nodeStoppedMs',
  ],
  'group-settle': [
    'Rebalance (KIP-848)',
    'A consumer group (KIP-848) finishes rebalancing',
    'thirdJoinsMs',
    'thousandJoinMs',
  ],
  'partitions-10k': ['10,000 partitions', 'One broker with 10,000 partitions', 'restartSeconds', 'idleMb'],
  'json-compaction': [
    'Compaction',
    'Compact 40,000 batches of three JSON records',
    'noneSeconds',
    'zstdSeconds',
    'gzipSeconds',
    'lz4Seconds',
  ],
  'backfill-neighbour': [
    'Latency beside a backfill',
    'Java client: 1,000 records per second, while another producer backfills at full speed',
    'noneP99Ms',
    'lz4P99Ms',
    'zstdP99Ms',
    'gzipP99Ms',
  ],
  'quota-neighbour': [
    'Produce beside a flood',
    'One client produces while another floods the broker',
    'alonePerSecond',
    'besideFloodPerSecond',
    'floodPerSecond',
    'withQuotaPercent',
    'withoutQuotaPercent',
  ],
};

/** The README's table, which compares both brokers with their defaults, on disk. */
const SUMMARY: SummaryRow[] = [
  ['Start to first record, without HTTP', 'start', 'firstRecordMs', 'ms'],
  ['Idle memory, without HTTP', 'start', 'idleMb', 'MB'],
  ['Produce with the Java client', 'java-12p-1k', 'mbPerSecond', 'MB/s'],
  ['Consume with the Java client', 'java-12p-1k', 'consumeMbPerSecond', 'MB/s'],
  ['Produce in small requests', 'produce-small-16', 'requestsPerSecond', 'requests/s'],
  ['Produce in transactions of 100 records', 'transactions-100', 'messagesPerSecond', 'messages/s'],
  ['Latency of such a transaction', 'transactions-100', 'p50Ms', 'ms'],
  ['End-to-end latency at 1,000 records per second', 'latency-1000', 'p50Ms', 'ms'],
];

const WITH_FLUSHING = ['samsa', 'kafka', FLUSHING_KAFKA];
const FLUSHING_COLUMN = 'Kafka with the same promise';
const FLUSHING_NOTE =
  'In the last column, Kafka also flushes before each acknowledgement, with `log.flush.interval.messages=1`.';

const TEST_FILE: [label: string, metric: Figure, unit: string][] = [
  ['The whole file, with default kafkajs', 'fileSeconds', 's'],
  ['Starting the broker', 'readyMs', 'ms'],
  ['Disconnecting the clients, in each test', 'disconnectMs', 'ms'],
  ['The same file, with `maxWaitTimeInMs: 10`', 'shortFetchFileSeconds', 's'],
  ['With pytest and confluent-kafka, and the same short timers on each broker', 'pytestFileSeconds', 's'],
  ['With JUnit and the Java client, and the same short timers on each broker', 'junitFileSeconds', 's'],
];
const TEST_FILE_NOTE =
  'This is a file of 20 tests, with the start of its broker. By default, kafkajs waits for its last fetch when it disconnects. With kafkajs, Samsa runs in the test process.';

/** The scenarios that a published run with default settings must have: the README's, and two that show what flushing costs in bulk and in a cluster. */
export const DEFAULT_SCENARIOS = [
  ...new Set(SUMMARY.map(([, scenario]) => scenario)),
  'produce-12p-1k',
  'replicas-3',
  'interfaces',
];

/** With fewer rounds, a median and a range mean little. */
const MIN_ROUNDS = 3;

/** A faster flood is neither a win nor a loss, so it appears only in the full table. */
const NEUTRAL: Metric = 'floodPerSecond';

const SECTIONS = {
  summary,
  defaults: allResults,
  defaultLosses: losses,
  losses,
  results: allResults,
  peak,
  interfaces,
  testFile,
};
/** These sections show the run with default settings. `testFile` has its own run, and the others show the one in memory. */
const OF_DEFAULTS = ['summary', 'defaults', 'defaultLosses', 'interfaces'];

/** @throws if the results are not one complete run of one commit */
export function checkPublishable({ commit, startedAt, scenarios }: Results, names = Object.keys(WORKLOADS)): void {
  const problems = commit.endsWith('+') ? [`${commit} had uncommitted changes`] : [];
  for (const name of names) {
    const scenario = scenarios[name];
    if (scenario === undefined) {
      problems.push(`${name} is missing`);
      continue;
    }
    if (scenario.run !== startedAt) problems.push(`${name} is from another run`);
    const brokers = wasFlushingMeasured(scenarios) ? WITH_FLUSHING : ['samsa', 'kafka'];
    if (brokers.some((broker) => (scenario.brokers[broker]?.length ?? 0) < MIN_ROUNDS)) {
      problems.push(`${name} has fewer than ${MIN_ROUNDS} rounds on each broker`);
    }
  }
  if (problems.length > 0) {
    throw new Error(`cannot publish these results: ${problems.join('; ')}. Run all scenarios on a clean checkout.`);
  }
}

/** Fills in each section of the document that lies between `<!-- bench:NAME -->` and `<!-- /bench -->`. */
export function withResults(document: string, results: Results, defaults = results, ofTestFile = defaults): string {
  const runOf = (name: string): Results => {
    if (name === 'testFile') return ofTestFile;
    return OF_DEFAULTS.includes(name) ? defaults : results;
  };
  return document.replaceAll(
    /(<!-- bench:(\w+) -->).*?(<!-- \/bench -->)/gs,
    (_, begin, name: keyof typeof SECTIONS, end) => [begin, SECTIONS[name](runOf(name)), end].join('\n\n'),
  );
}

/** Returns an SVG image with every metric that can be won or lost. */
export function chart({ scenarios }: Results): string {
  const rows = workloadsOf(scenarios).map(({ label, scenario, compared }) => ({
    label,
    points: compared.map((metric) => ({ ratio: advantageOf(scenario, metric), winner: winnerOf(scenario, metric) })),
  }));
  return chartOf(rows.filter(({ points }) => points.length > 0));
}

/** The tables in the README, and a sentence on how much their rounds vary. */
function summary({ scenarios }: Results): string {
  const hasFlushing = wasFlushingMeasured(scenarios);
  const rows = SUMMARY.map(([label, name, metric, unit]) => {
    const [samsa = 0, kafka = 0, flushing = 0] = mediansOf(scenarios[name]!, metric, WITH_FLUSHING);
    const row = [label, `${twoDigits(samsa)} ${unit}`, `${twoDigits(kafka)} ${unit}`, twoDigits(samsa / kafka)];
    return hasFlushing ? [...row, `${twoDigits(flushing)} ${unit}`] : row;
  });
  const rounds = SUMMARY.flatMap(([, name, metric]) => valuesOf(scenarios[name]!, metric));
  return [
    table(['Median'], rows, ['Samsa / Kafka', ...(hasFlushing ? [FLUSHING_COLUMN] : [])]),
    ...(hasFlushing ? [FLUSHING_NOTE] : []),
    variation(rounds),
  ].join('\n\n');
}

function wasFlushingMeasured(scenarios: Results['scenarios']): boolean {
  return Object.values(scenarios).some(({ brokers }) => FLUSHING_KAFKA in brokers);
}

/** The paragraph and the table of the `test-file` scenario. */
function testFile(results: Results): string {
  const scenario = results.scenarios['test-file']!;
  const measured = TEST_FILE.filter(([, metric]) => valuesOf(scenario, metric).every((values) => values.length > 0));
  const rows = measured.map(([label, metric, unit]) => [
    label,
    ...mediansOf(scenario, metric, ['samsa', 'kafka', 'kfake']).map((value) => `${twoDigits(value)} ${unit}`),
  ]);
  return [TEST_FILE_NOTE, table(['Median'], rows, ['kfake']), conditionsOf(results)].join('\n\n');
}

function conditionsOf({ commit, startedAt, machine, node, java, kafka }: Results): string {
  const versions = `Measured in one run on ${startedAt.slice(0, 10)}, with Samsa \`${commit}\` on Node ${node}, and Apache Kafka ${kafka} on Java ${java}.`;
  return `${versions}\nMachine: ${machine}.`;
}

/** @param rounds the values of each figure's rounds */
function variation(rounds: number[][]): string {
  const percents = rounds.map((values) => 100 * spread(values)!);
  const typical = Math.round(median(percents)!);
  const largest = Math.round(Math.max(...percents));
  return `A figure's highest and lowest rounds typically differ by ${typical}% of its median, and by up to ${largest}%, so small differences may be noise.`;
}

/** Formats a value with two significant digits, such as 0.11, 4.0 or 5,100. */
function twoDigits(value: number): string {
  return value.toLocaleString('en-US', { minimumSignificantDigits: 2, maximumSignificantDigits: 2 });
}

/** How many times better Samsa's median is than Kafka's. Below 1, it is worse. */
function advantageOf(scenario: ScenarioResult, metric: Figure): number {
  const [samsa = 0, kafka = 0] = mediansOf(scenario, metric);
  return isHigherBetter(metric) ? samsa / kafka : kafka / samsa;
}

/** A broker wins only if its worst round is better than the other broker's best round. */
function winnerOf(scenario: ScenarioResult, metric: Figure): Winner {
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
  const rows = workloadsOf(scenarios).flatMap(({ scenario, workload, compared }) =>
    compared.flatMap((metric) => {
      const [samsa = 0, kafka = 0] = mediansOf(scenario, metric);
      const loses = isHigherBetter(metric) ? samsa < 0.9 * kafka : samsa > 1.1 * kafka;
      return loses ? [[workload, LABELS[metric], number(samsa), number(kafka)]] : [];
    }),
  );
  return table(['Workload', 'Median'], rows);
}

function allResults(results: Results): string {
  const { scenarios } = results;
  const hasFlushing = wasFlushingMeasured(scenarios);
  const rows = workloadsOf(scenarios).flatMap(({ name, scenario, workload, metrics }) =>
    metrics.map((metric, index) => [
      index === 0 ? `${workload} (\`${name}\`)` : '',
      LABELS[metric],
      ...valuesOf(scenario, metric, hasFlushing ? WITH_FLUSHING : undefined).map(withRange),
    ]),
  );
  return [
    table(['Workload', 'Metric'], rows, hasFlushing ? [FLUSHING_COLUMN] : []),
    ...(hasFlushing ? [FLUSHING_NOTE] : []),
    conditionsOf(results),
  ].join('\n\n');
}

/** The medians of the peak rate scenarios. */
function peak({ scenarios }: Results): string {
  const rows = workloadsOf(scenarios)
    .filter(({ name }) => name.startsWith('peak-rate'))
    .map(({ workload, scenario }) => [
      workload,
      ...mediansOf(scenario, 'messagesPerSecond').map((rate) => (rate / 1e6).toFixed(1)),
    ]);
  return table(['Million messages per second'], rows);
}

/** The medians of each path, with the worst gap first. */
function interfaces({ scenarios }: Results): string {
  const rows = pathRowsOf(scenarios.interfaces!.brokers.samsa!).map(({ path, ms, cpuSeconds, times, baseline }) => [
    path,
    number(ms),
    number(cpuSeconds),
    `${twoDigits(times!)} × ${baseline}`,
  ]);
  return markdown(['Path', 'ms for 10 records', 'CPU seconds per million', 'CPU relative to the baseline'], rows);
}

/** Returns each workload with its results. `compared` are the metrics that can be won or lost against Apache Kafka. */
function workloadsOf(scenarios: Results['scenarios']) {
  const measured = Object.entries(WORKLOADS).filter(([name]) => name in scenarios);
  return measured.map(([name, [label, workload, ...metrics]]) => {
    const scenario = scenarios[name]!;
    const compared = metrics.filter(
      (metric) => metric !== NEUTRAL && valuesOf(scenario, metric).every((values) => values.length > 0),
    );
    return { name, label, workload, scenario, metrics, compared };
  });
}

function mediansOf(scenario: ScenarioResult, metric: Figure, names?: string[]): number[] {
  return valuesOf(scenario, metric, names).map((values) => median(values)!);
}

/** The metric's value in each round, for each of the brokers. */
function valuesOf({ brokers }: ScenarioResult, metric: Figure, names = ['samsa', 'kafka']): number[][] {
  return names.map((name) => (brokers[name] ?? []).flatMap((run) => run[metric] ?? []));
}

function table(firstColumns: string[], rows: string[][], lastColumns: string[] = []): string {
  return markdown([...firstColumns, 'Samsa', 'Apache Kafka', ...lastColumns], rows);
}

function markdown(header: string[], rows: string[][]): string {
  return [header, header.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n');
}

function withRange(values: number[]): string {
  if (values.length === 0) return '';
  return `**${number(median(values))}** (${number(Math.min(...values))}–${number(Math.max(...values))})`;
}
