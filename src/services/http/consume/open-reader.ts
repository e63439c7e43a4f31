import { KafkaError } from '../../../../protocol/errors.ts';
import type { OversizedRecord } from '../../../client/consume/fetch.ts';
import type { MessageReader } from '../../../client/consume/message-reader.ts';
import { parseTime } from '../../../client/consume/offset-spec.ts';
import type { Isolation } from '../../../client/consume/offsets.ts';
import type { PartitionReader } from '../../../client/consume/partition-reader.ts';
import type { Start, TopicPosition } from '../../../client/consume/start.ts';
import { TimeOrder } from '../../../client/consume/time-order.ts';
import { committedOffsets } from '../../../client/groups/committed-offsets.ts';
import type { LocalClient } from '../../../client/local/local-client.ts';
import type { Slices } from '../../../common/async/time-budget.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { FromSchema } from '../../records/json/from-schema.ts';
import type { consumeQuery } from '../open-api/consume.ts';
import type { Reservation } from '../server/admission.ts';
import { parseOffsets, topicIdIn } from './offset-vector.ts';
import { type TimeRange, TimeRangeReader } from './time-range-reader.ts';

export type ConsumeQuery = FromSchema<ReturnType<typeof consumeQuery>>;

export interface ReaderPorts {
  readonly client: LocalClient;
  readonly clock: Clock;
  readonly slices: Slices;
  readonly memory: Reservation;
  /** Used if the request has `oversized=skip`. */
  readonly onOversized?: (record: OversizedRecord) => void;
}

/** The parameters that pages, event streams and WebSockets have in common. */
interface StartQuery {
  readonly offset: string;
  readonly topicId?: string | undefined;
  /** A comma-separated list. Default: all partitions, including any that are added later. */
  readonly partition?: string | undefined;
  readonly isolation: Isolation;
  readonly oversized?: 'fail' | 'skip';
}

/** Opens a reader at `start`, or else at the `offset` of the query. See `PartitionReader.open`. */
export async function openTopic(
  topic: string,
  query: StartQuery,
  ports: Pick<ReaderPorts, 'client' | 'clock' | 'onOversized'>,
  start = startOf(query.offset),
): Promise<{ readonly reader: PartitionReader; readonly position: TopicPosition }> {
  const { offset, isolation, topicId = topicIdIn(offset) } = query;
  const onOversized = query.oversized === 'skip' ? ports.onOversized : undefined;
  const reader = ports.client.reader({ isolation, clock: ports.clock, onOversized });
  const position = await reader.open(topic, start, { partitions: query.partition?.split(',').map(Number), topicId });
  const { size } = position.offsets;
  if (start.kind === 'exact' && size > 1) {
    throw new KafkaError('INVALID_REQUEST', `offset ${offset} needs a partition: ${topic} has ${size} partitions`);
  }
  return { reader, position };
}

/** Parses `earliest`, `latest`, a number, or an offset vector. */
export function startOf(offset: string): Start {
  if (offset === 'earliest' || offset === 'latest') return { kind: offset };
  const isNumber = /^\d{1,16}$/.test(offset) && Number.isSafeInteger(Number(offset));
  return isNumber ? { kind: 'exact', offset: Number(offset) } : { kind: 'resume', offsets: parseOffsets(offset) };
}

/**
 * Opens a message reader for a consume query. Rejects with INVALID_REQUEST if the parameters conflict, or with
 * UNKNOWN_TOPIC_OR_PARTITION if the topic or partition does not exist.
 */
export async function openReader(
  wanted: ConsumeQuery,
  range: TimeRange,
  ports: ReaderPorts,
): Promise<{ readonly reader: MessageReader; readonly topicId: string }> {
  rejectConflictingParameters(wanted);
  const { topic, order, isolation, oversized } = wanted;
  const offset = wanted.offset ?? (order === 'newest' ? 'latest' : 'earliest');
  const query = { ...wanted, offset, partition: wanted.partitions ?? wanted.partition?.toString() };
  const opened = await openTopic(topic, query, ports, await pageStart(wanted, startOf(offset), range, ports));

  let reader: MessageReader = opened.reader;
  if (order !== undefined) {
    const ranges = await (order === 'newest' ? rangesBelow(opened.reader, wanted, range) : rangesFrom(opened.reader));
    const onOversized = oversized === 'skip' ? ports.onOversized : undefined;
    reader = new TimeOrder({ ...ports, topic, order, isolation, ranges, onOversized });
  }
  if ((range.since ?? range.until) !== undefined) reader = new TimeRangeReader(reader, range, ports);
  return { reader, topicId: opened.position.topicId };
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

async function pageStart(
  wanted: ConsumeQuery,
  start: Start,
  { since }: TimeRange,
  { client }: ReaderPorts,
): Promise<Start> {
  const { topic, order, offset, group } = wanted;
  if (order !== 'newest' && since !== undefined && offset === undefined) return { kind: 'time', timestamp: since };
  if (group === undefined) return start;

  const { partitions } = await client.topicMetadata(topic, { allowAutoTopicCreation: false });
  const selected = (wanted.partitions ?? wanted.partition?.toString())?.split(',').map(Number);
  const places = partitions
    .map(({ partitionIndex }) => ({ topic, partition: partitionIndex }))
    .filter(({ partition }) => selected?.includes(partition) ?? true);
  const committed = await committedOffsets(client.cluster, group, places, { renewsOffsets: true });
  const offsets = new Map([...committed.values()].map((each) => [each.partition, each.offset]));
  return { kind: 'committed', offsets, otherwise: start };
}

function rangesFrom({ offsets }: PartitionReader) {
  return new Map([...offsets].map(([partition, start]) => [partition, { start, end: Number.POSITIVE_INFINITY }]));
}

/** The readable offsets before the reader's position. */
async function rangesBelow(reader: PartitionReader, { topic, offset = 'latest' }: ConsumeQuery, { since }: TimeRange) {
  const [earliest, latest, starts] = await Promise.all([
    reader.offsetsAt(topic, { kind: 'earliest' }),
    offset === 'latest' ? reader.offsets : reader.offsetsAt(topic, { kind: 'latest' }),
    since === undefined ? undefined : reader.offsetsAt(topic, { kind: 'time', timestamp: since }),
  ]);
  return new Map(
    [...reader.offsets].map(([partition, below]) => {
      const end = Math.min(below, latest.get(partition)!);
      const start = Math.max(earliest.get(partition)!, Math.min(starts?.get(partition) ?? 0, end));
      return [partition, { start, end: Math.max(start, end) }];
    }),
  );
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
