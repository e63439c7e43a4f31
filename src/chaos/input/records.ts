/** Turns the records of the init file into a sequence that can be released in parts. */
import { isDeepStrictEqual } from 'node:util';
import type { Json } from '../../../protocol/json.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { InitState, InitTopic } from '../../services/init/init-state.ts';
import type { Setup } from '../options.ts';
import { route, type TestBroker } from '../test-broker.ts';

/** An input with this many records is large. Ordinary runs then use only the first few of each topic. */
export const BACKLOG_RECORDS = 100;
export const FEW_RECORDS = 8;

export interface InputRecord extends TopicPartition {
  readonly key: { readonly base64: string } | null;
  readonly value: Json;
  readonly headers: Readonly<Record<string, Json>>;
  /** Undefined unless the file declares timestamps for the topic. */
  readonly timestamp: number | undefined;
}

export interface Workload {
  /** What exists before the application starts. */
  readonly init: InitState;
  /** Topic by topic, as declared. The partitions of a topic alternate. */
  readonly records: readonly InputRecord[];
  /** The whole input if it is large, and otherwise empty. */
  readonly backlog: readonly InputRecord[];
}

/** Lets a broker validate, encode and partition the records. */
export async function loadWorkload({ init, flags, launchBroker }: Setup): Promise<Workload> {
  const { topics = [] } = init;
  const filled = topics.filter(({ records = [] }) => records.length > 0);
  // If there is other input, treat compacted topics as lookup tables and fill them up front, because an application may
  // load them only at startup.
  const events = filled.filter(({ configs }) => !String(configs?.['cleanup.policy']).includes('compact'));
  const inputs = events.length > 0 || flags.drive !== undefined ? events : filled;
  const broker = await launchBroker({ ...flags, port: 0 }, init);
  try {
    const records = await Promise.all(inputs.map((topic) => readBack(broker, topic)));
    const emptied = topics.map((topic) => (inputs.includes(topic) ? withoutRecords(topic) : topic));
    const isLarge = records.flat().length >= BACKLOG_RECORDS;
    return {
      init: { ...init, topics: emptied },
      records: records.flatMap((all) => (isLarge ? all.slice(0, FEW_RECORDS) : all)),
      backlog: isLarge ? records.flat() : [],
    };
  } finally {
    await broker.stop();
  }
}

/** A run sends the records later, with their declared timestamps, so the default retention must not delete old ones. */
function withoutRecords(topic: InitTopic): InitTopic {
  const hasTimes = topic.records?.some(({ timestamp }) => timestamp !== undefined);
  return { ...topic, records: [], ...(hasTimes && { configs: { 'retention.ms': -1, ...topic.configs } }) };
}

async function readBack(broker: TestBroker, { name, records: declared = [] }: InitTopic): Promise<InputRecord[]> {
  type Stored = { records: (InputRecord & { offset: number })[] };
  const { records } = await broker.call<Stored>('GET', route`/topics/${name}/records?format=base64`);
  const hasTimes = declared.some(({ timestamp }) => timestamp !== undefined);
  return records
    .sort((a, b) => a.offset - b.offset)
    .map(({ topic, partition, key, value, headers, timestamp }) => {
      return { topic, partition, key, value, headers, timestamp: hasTimes ? timestamp : undefined };
    });
}

/** Splits input into the parts for before, during and after a fault. The first gets half, so that it forms a batch. */
export function inWaves<T>(operations: readonly T[]): T[][] {
  const { length } = operations;
  const quarter = Math.max(1, Math.floor((length + 1) / 4));
  const first = Math.max(1, length - 2 * quarter);
  return [operations.slice(0, first), operations.slice(first, first + quarter), operations.slice(first + quarter)];
}

/**
 * Creates one bad record per topic, and returns a map from an existing record to the bad one to insert before it. A bad
 * record has an unused key and only the headers that all records share, so it neither deletes nor duplicates a good
 * one.
 */
export function badRecords(records: readonly InputRecord[], value: Json): Map<InputRecord, InputRecord> {
  const entries = byTopic(records).map((all) => {
    const [largest = []] = [...Map.groupBy(all, partitionName).values()].sort((a, b) => b.length - a.length);
    const next = largest[1] ?? largest[0]!;
    const shared = Object.entries(next.headers).filter(([name, each]) =>
      all.every(({ headers }) => isDeepStrictEqual(headers[name], each)),
    );
    return [next, { ...next, key: unusedKey(next, records), value, headers: Object.fromEntries(shared) }] as const;
  });
  return new Map(entries);
}

/** The topics for which a tombstone is a bad record, because their declared input has none. */
export function topicsWithoutTombstones(records: readonly InputRecord[]): string[] {
  return byTopic(records).flatMap((all) => (all.some(({ value }) => value === null) ? [] : all[0]!.topic));
}

/** Changing the last letter or digit to another digit keeps most key formats valid. */
function unusedKey({ key }: InputRecord, records: readonly InputRecord[]): InputRecord['key'] {
  if (key === null) return null;
  const text = Buffer.from(key.base64, 'base64').toString('latin1');
  for (let number = 9; ; number++) {
    const base64 = Buffer.from(text.replace(/[^"}]?(?=["}]*$)/, String(number)), 'latin1').toString('base64');
    if (records.every((other) => other.key?.base64 !== base64)) return { base64 };
  }
}

/** Duplicates the first record of each topic, in the form that `Input.insert` takes. */
export function copiesOfFirst(records: readonly InputRecord[]): Map<InputRecord, InputRecord> {
  return new Map(byTopic(records).map(([first]) => [first!, first!]));
}

export function byTopic(records: readonly InputRecord[]): InputRecord[][] {
  return [...Map.groupBy(records, ({ topic }) => topic).values()];
}

export function isJsonObject({ value }: InputRecord): boolean {
  return textOf(value).startsWith('{');
}

export function describeRecord({ key, value }: InputRecord): string {
  return `${textOf(key)} = ${textOf(value)}`;
}

function textOf(part: Json): string {
  return String(typeof part === 'object' && part !== null ? Buffer.from(Object(part).base64, 'base64') : part);
}
