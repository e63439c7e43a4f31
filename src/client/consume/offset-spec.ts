/** Parses and resolves the partition positions that users specify, such as `earliest`, an offset or a time. */

import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { withoutUnit } from '../../common/config/units.ts';
import type { Cluster } from '../cluster.ts';
import { parseDate } from './iso-time.ts';
import { type Isolation, listOffsets } from './offsets.ts';

export type OffsetSpec =
  | { readonly kind: 'earliest' | 'latest' }
  | { readonly kind: 'offset'; readonly offset: number }
  /** The position that is `count` records before the end of the partition. */
  | { readonly kind: 'fromEnd'; readonly count: number }
  /** The first record at or after this timestamp (milliseconds since the epoch). */
  | { readonly kind: 'time'; readonly timestamp: number };

/** Describes the formats that `parseOffsetSpec` accepts. Used in error messages. */
export const OFFSET_SPECS =
  'use earliest, latest, an offset, -N for the last N, ' +
  's@MILLISECONDS, a date such as 2026-01-31T12:00:00Z, or 5m for five minutes ago';

/**
 * Parses `earliest`, `beginning`, `latest`, `end`, an offset, `-N`, kcat's `s@1700000000000`, or a time that
 * `parseTime` accepts. Returns undefined otherwise.
 */
export function parseOffsetSpec(text: string, nowMs: number): OffsetSpec | undefined {
  if (text === 'earliest' || text === 'beginning') return { kind: 'earliest' };
  if (text === 'latest' || text === 'end') return { kind: 'latest' };
  if (/^\d{1,15}$/.test(text)) return { kind: 'offset', offset: Number(text) };
  if (/^-\d{1,15}$/.test(text)) return { kind: 'fromEnd', count: -Number(text) };
  const stamp = /^s@(\d{1,15})$/.exec(text);
  const timestamp = stamp === null ? parseTime(text, nowMs) : Number(stamp[1]);
  return timestamp === undefined ? undefined : { kind: 'time', timestamp };
}

/**
 * Parses an ISO date, or a relative time such as `5m` for five minutes ago (with the unit `s`, `m`, `h` or `d`), into
 * milliseconds since the epoch. The result is never negative, because negative timestamps have special meanings in
 * Kafka requests.
 */
export function parseTime(text: string, nowMs: number): number | undefined {
  if (/^\d{1,9}[smhd]$/.test(text)) {
    const agoMs = Number(withoutUnit(text, 'ms'));
    return agoMs < nowMs ? nowMs - agoMs : 0;
  }
  const timestamp = parseDate(text.slice(0, 10)) === undefined ? Number.NaN : Date.parse(text);
  return Number.isNaN(timestamp) ? undefined : Math.max(0, timestamp);
}

/**
 * The offset for each `topic-partition`, clamped to the partition's start and end offsets. `isolation` applies only to
 * positions that are relative to the end, because an offset or a time may lie behind an open transaction.
 */
export async function resolveOffsets(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  spec: OffsetSpec,
  isolation?: Isolation,
): Promise<Map<string, number>> {
  if (spec.kind === 'earliest') return listOffsets(cluster, partitions, EARLIEST_TIMESTAMP);
  if (spec.kind === 'latest') return listOffsets(cluster, partitions, LATEST_TIMESTAMP, isolation);

  const starts = await listOffsets(cluster, partitions, EARLIEST_TIMESTAMP);
  const ends = await listOffsets(
    cluster,
    partitions,
    LATEST_TIMESTAMP,
    spec.kind === 'fromEnd' ? isolation : undefined,
  );
  const times = spec.kind === 'time' ? await listOffsets(cluster, partitions, spec.timestamp) : undefined;
  return new Map(
    partitions.map((each) => {
      const name = partitionName(each);
      const start = starts.get(name) ?? 0;
      const end = ends.get(name) ?? start;
      const atTime = times?.get(name) ?? -1;
      if (spec.kind === 'fromEnd') return [name, Math.max(end - spec.count, start)];
      if (spec.kind === 'offset') return [name, Math.max(Math.min(spec.offset, end), start)];
      return [name, Math.max(atTime < 0 ? end : atTime, start)];
    }),
  );
}
