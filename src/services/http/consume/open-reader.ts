import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../../protocol/constants.ts';
import { KafkaError } from '../../../../protocol/errors.ts';
import { parseTime } from '../../../client/consume/offset-spec.ts';
import { committedOffsets } from '../../../client/groups/committed-offsets.ts';
import type { LocalClient } from '../../../client/local/local-client.ts';
import type { Slices } from '../../../common/async/time-budget.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { FromSchema } from '../../records/json/from-schema.ts';
import type { consumeQuery } from '../open-api/consume.ts';
import type { Reservation } from '../server/admission.ts';
import { NewestReader } from './newest-reader.ts';
import { type TimeRange, TimeRangeReader } from './time-range-reader.ts';
import { type MessageReader, startingOffsets, TopicReader } from './topic-reader.ts';

export type ConsumeQuery = FromSchema<ReturnType<typeof consumeQuery>>;

export interface ReaderPorts {
  readonly client: LocalClient;
  readonly clock: Clock;
  readonly slices: Slices;
  readonly memory: Reservation;
}

/**
 * Opens a message reader for a consume query. Rejects with INVALID_REQUEST if the parameters conflict, or with
 * UNKNOWN_TOPIC_OR_PARTITION if the topic or partition does not exist.
 */
export async function openReader(wanted: ConsumeQuery, range: TimeRange, ports: ReaderPorts): Promise<MessageReader> {
  rejectConflictingParameters(wanted);
  const reader = await (wanted.order === 'newest' ? newestReader : oldestReader)(wanted, range.since, ports);
  return (range.since ?? range.until) === undefined ? reader : new TimeRangeReader(reader, range, ports);
}

/** Throws INVALID_REQUEST if `since` or `until` is not a time. */
export function timeRangeOf({ since, until }: ConsumeQuery, nowMs: number): TimeRange {
  return {
    since: since === undefined ? undefined : timestampOf('since', since, nowMs),
    until: until === undefined ? undefined : timestampOf('until', until, nowMs),
  };
}

function rejectConflictingParameters({ order, offset, since, group, wait, partition, partitions }: ConsumeQuery): void {
  const refuse = (sentence: string): never => {
    throw new KafkaError('INVALID_REQUEST', sentence);
  };
  if (partition !== undefined && partitions !== undefined) refuse('partition and partitions are mutually exclusive');
  if (order === 'newest') {
    const other = group !== undefined ? 'group' : wait > 0 ? 'wait' : undefined;
    if (other !== undefined) refuse(`${other} cannot be used with order=newest`);
    return;
  }
  if (since !== undefined && group !== undefined) refuse(`the group ${group} determines the offset; omit since`);
  if (group !== undefined && offset !== undefined && offset !== 'earliest' && offset !== 'latest') {
    refuse(`the group ${group} determines the offset; omit offset=${offset}`);
  }
}

function partitionsOf({ partition, partitions }: ConsumeQuery): number[] | undefined {
  if (partitions !== undefined) return [...new Set(partitions.split(',').map(Number))];
  return partition === undefined ? undefined : [partition];
}

async function newestReader(
  wanted: ConsumeQuery,
  since: number | undefined,
  ports: ReaderPorts,
): Promise<MessageReader> {
  const { client } = ports;
  const { topic, offset = 'latest', isolation } = wanted;
  const below = await startingOffsets(client, topic, offset, partitionsOf(wanted), isolation);
  const partitions = [...below.keys()];
  const [earliest, latest] = await Promise.all([
    client.listOffsets(topic, partitions, EARLIEST_TIMESTAMP),
    offset === 'latest' ? below : client.listOffsets(topic, partitions, LATEST_TIMESTAMP, isolation),
  ]);
  const starts = since === undefined ? undefined : await offsetsSince(client, wanted, partitions, since);
  const ranges = new Map(
    partitions.map((partition) => {
      const end = Math.min(below.get(partition)!, latest.get(partition)!);
      const start = Math.max(earliest.get(partition)!, Math.min(starts?.get(partition) ?? 0, end));
      return [partition, { start, end: Math.max(start, end) }];
    }),
  );
  return new NewestReader({ ...ports, topic, isolation, ranges });
}

async function oldestReader(
  wanted: ConsumeQuery,
  since: number | undefined,
  ports: ReaderPorts,
): Promise<MessageReader> {
  const { client, clock } = ports;
  const { topic, offset, group, isolation } = wanted;
  const startsAtTime = since !== undefined && offset === undefined;
  const start = startsAtTime ? 'latest' : (offset ?? 'earliest');
  let offsets: ReadonlyMap<number, number> = await startingOffsets(
    client,
    topic,
    start,
    partitionsOf(wanted),
    isolation,
  );
  if (startsAtTime) {
    const starts = await offsetsSince(client, wanted, [...offsets.keys()], since);
    offsets = new Map([...offsets].map(([partition, end]) => [partition, Math.min(starts.get(partition)!, end)]));
  }
  if (group !== undefined) offsets = await committedStarts(client, group, topic, offsets);
  return new TopicReader({ client, clock, topic, offsets, isolation });
}

function timestampOf(name: string, time: string, nowMs: number): number {
  const timestamp = /^\d{1,15}$/.test(time) ? Number(time) : parseTime(time, nowMs);
  if (timestamp !== undefined) return timestamp;
  const given = JSON.stringify(time);
  throw new KafkaError(
    'INVALID_REQUEST',
    `invalid ${name} value ${given}; use milliseconds since 1970, a date such as 2026-01-31T12:00:00Z, or 5m for five minutes ago`,
  );
}

/** For each partition, the offset of the first message at or after the given time, or infinity if there is none. */
async function offsetsSince(
  client: LocalClient,
  { topic, isolation }: ConsumeQuery,
  partitions: readonly number[],
  timestamp: number,
): Promise<ReadonlyMap<number, number>> {
  const found = await client.listOffsets(topic, partitions, timestamp, isolation);
  return new Map([...found].map(([partition, offset]) => [partition, offset < 0 ? Infinity : offset]));
}

/** Overrides the start offsets with the group's committed offsets, where they exist. */
async function committedStarts(
  client: LocalClient,
  group: string,
  topic: string,
  starts: ReadonlyMap<number, number>,
): Promise<ReadonlyMap<number, number>> {
  const places = [...starts.keys()].map((partition) => ({ topic, partition }));
  const committed = [...(await committedOffsets(client.cluster, group, places, { renewsOffsets: true })).values()];
  return groupOffsets(client, topic, new Map(committed.map((each) => [each.partition, each.offset])), starts);
}

/**
 * Returns the offset at which a group resumes in each partition of `starts`. This is the group's committed offset, or
 * the offset from `starts` if the committed offset is missing or out of range.
 */
export async function groupOffsets(
  client: LocalClient,
  topic: string,
  committed: ReadonlyMap<number, number>,
  starts: ReadonlyMap<number, number>,
): Promise<Map<number, number>> {
  if (starts.size === 0) return new Map();
  const [earliest, latest] = await Promise.all(
    [EARLIEST_TIMESTAMP, LATEST_TIMESTAMP].map((timestamp) => client.listOffsets(topic, [...starts.keys()], timestamp)),
  );
  return new Map(
    [...starts].map(([partition, start]) => {
      const offset = committed.get(partition) ?? -1;
      const isThere = offset >= earliest!.get(partition)! && offset <= latest!.get(partition)!;
      return [partition, isThere ? offset : start];
    }),
  );
}
