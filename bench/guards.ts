/**
 * The limits for `npm run bench -- --check`. They catch regressions and are not goals: each ratio has a margin of about
 * 2x or more, far above the run-to-run variation (ADR 0065).
 *
 * `ratio` bounds the median of Samsa / Apache Kafka over the rounds of one run; `value` bounds Samsa's own median.
 */
import type { Figure } from './support/table.ts';

type Limit = { min: number } | { max: number };
type Guard = { scenario: string; figure: Figure } & ({ ratio: Limit; value?: never } | { value: Limit; ratio?: never });

export const guards: Guard[] = [
  { scenario: 'pace-100k', figure: 'messagesPerSecond', value: { min: 95_000 } },
  { scenario: 'pace-100k', figure: 'p95Ms', value: { max: 9 } },
  { scenario: 'consumers-1000', figure: 'deliverSeconds', ratio: { max: 3 } },
  { scenario: 'consumers-1000', figure: 'rebalanceSeconds', ratio: { max: 2 } },
  { scenario: 'peak-rate', figure: 'messagesPerSecond', ratio: { min: 0.6 } },
  { scenario: 'peak-rate-2x2', figure: 'messagesPerSecond', ratio: { min: 0.5 } },
  { scenario: 'produce-12p-1k', figure: 'mbPerSecond', ratio: { min: 0.9 } },
  { scenario: 'produce-12p-1k', figure: 'brokerCpuPerGb', ratio: { max: 0.8 } },
  { scenario: 'produce-12p-1k', figure: 'residentMb', ratio: { max: 0.35 } },
  { scenario: 'produce-small-16', figure: 'requestsPerSecond', ratio: { min: 3 } },
  { scenario: 'durable-100p', figure: 'mbPerSecond', ratio: { min: 0.5 } },
  { scenario: 'consume-4-readers', figure: 'mbPerSecond', ratio: { min: 0.4 } },
  { scenario: 'consume-4-readers', figure: 'brokerCpuPerGb', ratio: { max: 2 } },
  { scenario: 'java-12p-1k', figure: 'mbPerSecond', ratio: { min: 0.5 } },
  { scenario: 'java-12p-1k', figure: 'consumeMbPerSecond', ratio: { min: 0.5 } },
  { scenario: 'java-tls-disk', figure: 'mbPerSecond', ratio: { min: 0.5 } },
  { scenario: 'java-tls-disk', figure: 'consumeMbPerSecond', ratio: { min: 0.5 } },
  { scenario: 'latency-1000', figure: 'p50Ms', ratio: { max: 1.5 } },
  { scenario: 'latency-10k-disk', figure: 'p99Ms', ratio: { max: 2 } },
  { scenario: 'json-100p-zstd', figure: 'p50Ms', ratio: { max: 2 } },
  { scenario: 'json-100p-zstd', figure: 'brokerCores', ratio: { max: 2 } },
  { scenario: 'json-100p-zstd', figure: 'afterBurstP50Ms', ratio: { max: 2 } },
  { scenario: 'json-produce', figure: 'zstdBatch100PerSecond', ratio: { min: 0.5 } },
  { scenario: 'json-produce', figure: 'gzipBatch100PerSecond', ratio: { min: 0.5 } },
  { scenario: 'json-produce', figure: 'lz4Batch100PerSecond', ratio: { min: 0.5 } },
  { scenario: 'json-produce', figure: 'snappyBatch100PerSecond', ratio: { min: 0.5 } },
  { scenario: 'json-produce', figure: 'zstdBatch2500PerSecond', ratio: { min: 0.45 } },
  { scenario: 'json-produce', figure: 'gzipBatch2500PerSecond', ratio: { min: 0.45 } },
  { scenario: 'json-produce', figure: 'lz4Batch2500PerSecond', ratio: { min: 0.45 } },
  { scenario: 'json-produce', figure: 'snappyBatch2500PerSecond', ratio: { min: 0.45 } },
  { scenario: 'json-30k', figure: 'messagesPerSecond', ratio: { min: 0.9 } },
  { scenario: 'json-30k', figure: 'zstdCores', ratio: { max: 2.4 } },
  { scenario: 'json-30k', figure: 'lz4Cores', ratio: { max: 2.4 } },
  { scenario: 'json-compaction', figure: 'noneSeconds', ratio: { max: 5 } },
  { scenario: 'json-compaction', figure: 'zstdSeconds', ratio: { max: 5 } },
  { scenario: 'json-compaction', figure: 'gzipSeconds', ratio: { max: 5 } },
  { scenario: 'json-compaction', figure: 'lz4Seconds', ratio: { max: 5 } },
  { scenario: 'transactions-100', figure: 'p50Ms', ratio: { max: 1 } },
  { scenario: 'queue-drain', figure: 'messagesPerSecond', ratio: { min: 1.5 } },
  { scenario: 'replicas-3', figure: 'mbPerSecond', ratio: { min: 1.2 } },
  { scenario: 'start', figure: 'firstRecordMs', ratio: { max: 0.25 } },
  { scenario: 'start', figure: 'idleMb', ratio: { max: 0.35 } },
  { scenario: 'start', figure: 'idleMb', value: { max: 180 } },
  { scenario: 'failover', figure: 'brokerKilledMs', value: { max: 500 } },
  { scenario: 'failover', figure: 'controllerKilledMs', value: { max: 1000 } },
  { scenario: 'failover', figure: 'nodeStoppedMs', value: { max: 300 } },
  { scenario: 'group-settle', figure: 'thirdJoinsMs', ratio: { max: 1 } },
  { scenario: 'group-settle', figure: 'thousandJoinMs', ratio: { max: 1 } },
  { scenario: 'partitions-10k', figure: 'restartSeconds', ratio: { max: 1 } },
  { scenario: 'quota-neighbour', figure: 'withQuotaPercent', value: { min: 40 } },
];
