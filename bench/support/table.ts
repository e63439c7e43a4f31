/**
 * Formats a scenario's result: one line per broker with medians and spread, then the ratios of Samsa to the other
 * brokers.
 */
import { type PathFigure, pathRowsOf } from '../interfaces/figures.ts';
import { median, ratiosOf, spread, type Values } from './stats.ts';

/** The name of Apache Kafka with Samsa's promise: it flushes each record before it acknowledges it. */
export const FLUSHING_KAFKA = 'kafka-flushing';

/** The table columns, in order. A scenario shows only the metrics that it reports. */
export const columns = {
  mbPerSecond: 'MB/s',
  messagesPerSecond: 'messages/s',
  requestsPerSecond: 'requests/s',
  brokerCpuPerGb: 'CPU s/GB',
  brokerCores: 'cores',
  brokerCpuSeconds: 'CPU s',
  residentMb: 'RSS MB',
  p50Ms: 'p50 ms',
  p95Ms: 'p95 ms',
  p99Ms: 'p99 ms',
  p999Ms: 'p99.9 ms',
  loaderCores: 'loader cores',
  consumeMbPerSecond: 'consume MB/s',
  consumeCpuPerGb: 'consume CPU s/GB',
  firstRecordMs: 'first record ms',
  fileSeconds: 'test file s',
  readyMs: 'ready ms',
  disconnectMs: 'disconnect ms',
  shortFetchFileSeconds: 'short fetch s',
  pytestFileSeconds: 'pytest s',
  junitFileSeconds: 'JUnit s',
  idleMb: 'idle MB',
  joinSeconds: 'all joined s',
  deliverSeconds: 'all read s',
  rebalanceHalfSeconds: 'half the groups rebalanced s',
  rebalanceSeconds: 'last group rebalanced s',
  cpuPerMillion: 'CPU s/million messages',
  batchBytes: 'batch bytes',
  brokerKilledMs: 'broker killed ms',
  controllerKilledMs: 'controller killed ms',
  nodeStoppedMs: 'node stopped ms',
  threeJoinMs: 'three join ms',
  thirdJoinsMs: 'a third joins ms',
  thousandJoinMs: '1,000 join ms',
  createSeconds: 'created s',
  restartSeconds: 'restarted s',
  noneP99Ms: 'none p99',
  nonePerSecond: 'none backfill/s',
  lz4P99Ms: 'lz4 p99',
  lz4PerSecond: 'lz4 backfill/s',
  zstdP99Ms: 'zstd p99',
  zstdPerSecond: 'zstd backfill/s',
  gzipP99Ms: 'gzip p99',
  gzipPerSecond: 'gzip backfill/s',
  backlogSeconds: 'backlog read s',
  afterBurstP50Ms: 'p50 ms after the burst',
  zstdCores: 'zstd cores',
  lz4Cores: 'lz4 cores',
  zstdBatch100PerSecond: 'zstd, 100 per batch',
  gzipBatch100PerSecond: 'gzip, 100 per batch',
  lz4Batch100PerSecond: 'lz4, 100 per batch',
  snappyBatch100PerSecond: 'snappy, 100 per batch',
  zstdBatch2500PerSecond: 'zstd, 2,500 per batch',
  gzipBatch2500PerSecond: 'gzip, 2,500 per batch',
  lz4Batch2500PerSecond: 'lz4, 2,500 per batch',
  snappyBatch2500PerSecond: 'snappy, 2,500 per batch',
  noneSeconds: 'none s',
  zstdSeconds: 'zstd s',
  gzipSeconds: 'gzip s',
  lz4Seconds: 'lz4 s',
  alonePerSecond: 'alone/s',
  besideFloodPerSecond: 'beside the flood/s',
  floodPerSecond: 'flood/s',
  withQuotaPercent: 'with a quota %',
  withoutQuotaPercent: 'without a quota %',
};

export type Figure = keyof typeof columns;
/** The result of one run. */
export type Figures = Partial<Record<Figure | PathFigure, number | null>>;

export const valuesOf = (runs: Figures[], figure: Figure): Values => runs.map((run) => run[figure]);

export function tableOf(result: { title: string; brokers: Record<string, Figures[]> }): string {
  const { samsa = [], ...others } = result.brokers;
  if (pathRowsOf(samsa).length > 0) {
    return [result.title, ...Object.entries(result.brokers).flatMap(pathTableOf)].join('\n');
  }
  const allRuns = Object.values(result.brokers).flat();
  const shown = (Object.keys(columns) as Figure[]).filter((figure) => median(valuesOf(allRuns, figure)) !== null);
  const header = ['', ...shown.map((figure) => columns[figure])];
  const medians = Object.entries(result.brokers).map(([name, runs]) => [
    `${name} (${runs.length})`,
    ...shown.map((figure) => valuesOf(runs, figure)).map((values) => `${number(median(values))}${spreadOf(values)}`),
  ]);
  const ratios = Object.entries(others).map(([name, runs]) => [
    `samsa / ${name}`,
    ...shown.map((figure) => ratio(valuesOf(samsa, figure), valuesOf(runs, figure))),
  ]);
  return `${result.title}\n${aligned([header, ...medians, ...ratios])}`;
}

function pathTableOf([name, runs]: [string, Figures[]]): string[] {
  const rows = pathRowsOf(runs).map(({ path, ms, cpuSeconds, brokerCpuSeconds, times, baseline }) => [
    path,
    ...[ms, cpuSeconds, brokerCpuSeconds, times].map(number),
    baseline,
  ]);
  return rows.length === 0
    ? []
    : [aligned([[`${name} (${runs.length})`, 'ms', 'CPU s', 'broker', 'times', 'baseline'], ...rows])];
}

/** Half the range across runs, as a percentage of the median. Empty for a single run. */
function spreadOf(values: Values): string {
  const known = values.filter((value) => typeof value === 'number');
  const width = known.length > 1 ? spread(known) : null;
  return width === null ? '' : ` ±${((width / 2) * 100).toFixed(0)}%`;
}

/** Formats a number with three significant digits and thousands separators. */
export function number(value: number | null | undefined): string {
  if (value === null || value === undefined) return '-';
  const digits = Math.max(0, 2 - Math.floor(Math.log10(Math.abs(value) || 1)));
  return value.toLocaleString('en', {
    minimumFractionDigits: Math.min(digits, 3),
    maximumFractionDigits: Math.min(digits, 3),
  });
}

function ratio(ours: Values, theirs: Values): string {
  const found = median(ratiosOf(ours, theirs));
  return found === null ? '-' : `${found.toFixed(2)}x`;
}

function aligned(rows: string[][]): string {
  const widths = rows[0]!.map((_, column) => Math.max(...rows.map((row) => row[column]!.length)));
  return rows
    .map((row) => row.map((cell, i) => (i === 0 ? cell.padEnd(widths[i]!) : cell.padStart(widths[i]!))).join('  '))
    .join('\n');
}
