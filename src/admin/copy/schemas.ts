/** Copies a schema registry's records between clusters. Schemas keep their IDs, which messages refer to. */
import { isAscii } from 'node:buffer';
import { createHash } from 'node:crypto';
import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import type { Record } from '../../../protocol/records/batch.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { existing, listOffsets } from '../../client/offsets.ts';
import {
  appendAt,
  createSchemasTopic,
  excessOfRecord,
  MAX_REGISTRY_BYTES,
  readFrom,
  type SchemaRecord,
} from '../../client/schemas-topic.ts';
import { IntegerSet, MAX_KEY_LENGTH } from '../../common/collections/safe-keys.ts';
import { parseRecordJson } from '../../common/collections/untrusted-json.ts';
import { SCHEMAS_TOPIC } from '../../common/config/system-topics.ts';
import { ScanBudget } from '../../common/records/scan-budget.ts';
import { brokerLimits, mapInSlices, runInSlices } from './limits.ts';

/**
 * The character limit for one batch. It keeps the batch below the default `max.message.bytes`, even if every character
 * takes three bytes to encode.
 */
const BATCH_CHARS = 256 * 1024;
const MIB = 1024 ** 2;
/** The default of `http.consume.max.record.bytes`. */
const DEFAULT_READ_BYTES = 4 * MIB;
const RECORD_OVERHEAD_BYTES = 64;
/**
 * A mirror holds the records of both registries in a broker's memory, next to the registry's own state. These limits
 * apply to each.
 */
const MIRROR_LIMITS = {
  records: 15_000,
  /** Keys and values. Text that may not be ASCII counts twice, because one such character doubles a string's size. */
  textBytes: 10 * MIB,
  /** Keys, of which a copy holds several forms, and the name of each reference and alias. */
  nameBytes: 8 * MIB,
  /** A record is parsed in one step. */
  recordBytes: 2 * MIB,
  /** As a `ScanBudget` counts, which also limits JSON values and headers. Leaves room for this cluster's schemas. */
  parsedBytes: 40 * MIB,
  /** Ends the message of a refusal. */
  alternative: '. To move a larger registry, back up its topic with `samsa backup --topics`, and restore it here',
};
/** A backup or restore has its own process, so it has the registry's limit, though replaced records count too. */
export const COMMAND_LIMITS: typeof MIRROR_LIMITS = {
  records: Number.POSITIVE_INFINITY,
  textBytes: Number.POSITIVE_INFINITY,
  nameBytes: Number.POSITIVE_INFINITY,
  recordBytes: Number.POSITIVE_INFINITY,
  parsedBytes: MAX_REGISTRY_BYTES,
  alternative: '',
};
const ADVICE = 'Compact that topic, or skip it with --no-schemas';

const SUBJECT_TYPES: readonly unknown[] = ['SCHEMA', 'CONFIG', 'MODE', 'DELETE_SUBJECT', 'CLEAR_SUBJECT'];

/**
 * Collects a registry's records in Samsa's format, so that records about the same thing have the same key, whichever
 * registry wrote them. Throws MESSAGE_TOO_LARGE if they are too large to copy.
 */
export class SchemaCollector {
  readonly records: SchemaRecord[] = [];
  readonly #topic: string;
  readonly #limits: typeof MIRROR_LIMITS;
  readonly #budget: ScanBudget;
  readonly #spent = { records: 0, textBytes: 0, nameBytes: 0 };
  /** The offsets of the records whose `seq` is their offset. */
  readonly #sequenced = new IntegerSet();
  readonly #lastVersions = new Map<string, number>();

  constructor(topic: string, limits = MIRROR_LIMITS) {
    this.#limits = limits;
    this.#topic = topic;
    this.#budget = new ScanBudget(topic, limits.parsedBytes, ADVICE);
  }

  add(record: Pick<Record, 'offset' | 'key' | 'value' | 'headers'>): void {
    const fields = this.#spend(record, `${this.#topic} has`, ADVICE);
    const text = record.key?.toString();
    if (text === undefined) return;
    const { keytype, subject, version, seq } = fields;
    let value = record.value?.toString() ?? null;
    // Redpanda writes the expected offset in `seq`, and ignores a record that lost the race for it. A different offset
    // alone does not prove that, because the record may have been copied from another topic.
    if (value && typeof seq === 'number') {
      if (seq === record.offset) this.#sequenced.add(seq);
      else if (this.#sequenced.has(seq)) return;
    }
    const key = canonicalKey(fields) ?? text;
    if (Math.max(key.length, text.length) > MAX_KEY_LENGTH) {
      // The registry ignores such keys, because they collide in a map. Without a version, a copy reports the schema.
      const shortened = {
        keytype,
        subject: shortName(subject),
        digest: createHash('sha256').update(key).digest('base64'),
      };
      if (keytype === 'SCHEMA') this.records.push({ key: JSON.stringify(shortened), value });
      return;
    }
    if (value && typeof subject === 'string') {
      const last = this.#lastVersions.get(subject) ?? 0;
      if (keytype === 'SCHEMA' && typeof version === 'number') this.#lastVersions.set(subject, Math.max(last, version));
      // Redpanda deletes all versions of a subject without naming the last one.
      if (keytype === 'DELETE_SUBJECT' && seq !== undefined) value = JSON.stringify({ subject, version: last });
    }
    this.records.push({ key, value });
  }

  /**
   * Counts records as they will be appended, which can be three times their size at the source if they are not UTF-8.
   */
  *reserve(records: readonly SchemaRecord[]): Generator<undefined, void> {
    for (const { key, value } of records) {
      const record = { key: Buffer.from(key), value: value === null ? null : Buffer.from(value), headers: [] };
      this.#spend(record, `the copy would give this cluster's ${this.#topic}`, 'Skip the schemas with --no-schemas');
      yield;
    }
  }

  /** Checks the limits, and returns the fields of the key. */
  #spend(record: Pick<Record, 'key' | 'value' | 'headers'>, lead: string, advice: string) {
    const { key, value } = record;
    const [spent, limits] = [this.#spent, this.#limits];
    const refusal = (excess: string) =>
      new KafkaError('MESSAGE_TOO_LARGE', `${lead} ${excess}. ${advice}${limits.alternative}`);
    if ((key?.length ?? 0) + (value?.length ?? 0) > limits.recordBytes)
      throw refusal(`a record of more than ${limits.recordBytes / MIB} MiB`);
    if (++spent.records > limits.records) throw refusal(`more than ${limits.records} records`);
    spent.textBytes += textBytes(key) + textBytes(value);
    if (spent.textBytes > limits.textBytes) throw refusal(`more than ${limits.textBytes / MIB} MiB of text`);
    try {
      this.#budget.spendOnJson(record);
    } catch {
      throw refusal(`more than ${limits.parsedBytes / MIB} MiB of records after parsing`);
    }
    const fields = key?.length ? fieldsOf(key.toString()) : {};
    const subject = typeof fields.subject === 'string' ? fields.subject : '';
    const contextBytes = textBytes(Buffer.from(/^:\.[^:]*/.exec(subject)?.[0] ?? ''));
    const { references, alias } = value?.length ? fieldsOf(value.toString()) : { references: [], alias: undefined };
    const kept = Array.isArray(references) && !excessOfRecord(subject, { references }) ? references : [];
    spent.nameBytes += textBytes(key) + nameBytes(alias);
    // A reference without a context repeats that of the subject.
    for (const each of kept) spent.nameBytes += Math.max(contextBytes, nameBytes(Object(each).subject));
    if (spent.nameBytes > limits.nameBytes) throw refusal(`more than ${limits.nameBytes / MIB} MiB of keys and names`);
    return fields;
  }
}

/** A JSON escape is ASCII, but the character that it stands for may not be. */
function textBytes(text: Buffer | null): number {
  return text ? text.length * (isAscii(text) && !text.includes('\\u') ? 1 : 2) : 0;
}

function nameBytes(name: unknown): number {
  return typeof name === 'string' ? textBytes(Buffer.from(name)) : 0;
}

/** The fields of a JSON key or value. Malformed and oversized ones have none. */
export function fieldsOf(text: string): { readonly [field: string]: unknown } {
  try {
    return Object(parseRecordJson(text));
  } catch {
    return {};
  }
}

/** Names a subject in a message. */
export function shortName(subject: unknown): string {
  return typeof subject === 'string' ? subject.slice(0, 255) : '(no subject)';
}

/** Registries differ in field order and `magic`, and add fields of their own. Undefined for other record types. */
function canonicalKey({ keytype, subject, version, context }: ReturnType<typeof fieldsOf>): string | undefined {
  if (keytype === 'CONTEXT' && typeof context === 'string')
    return JSON.stringify({ keytype, tenant: 'default', context, magic: 0 });
  if (!SUBJECT_TYPES.includes(keytype)) return undefined;
  const rest =
    keytype === 'SCHEMA' ? { version: typeof version === 'number' ? version : null, magic: 1 } : { magic: 0 };
  return JSON.stringify({ keytype, subject: (typeof subject === 'string' && subject) || undefined, ...rest });
}

/** The registry's records, oldest first. Empty if the topic does not exist or the user may not describe it. */
export async function readSchemas(cluster: Cluster, topic = SCHEMAS_TOPIC): Promise<SchemaRecord[]> {
  return (await cluster.retrying(() => collect(cluster, topic))).collector.records;
}

/**
 * Appends the records from `select` to this cluster's registry, and returns their number. Rejects with
 * MESSAGE_TOO_LARGE if they do not fit.
 * @param select chooses the records, given this cluster's. It is called again if those change.
 * @param options `beforeAppend` is called after each selection that has records and is within the limits
 */
export function addSchemas(
  cluster: Cluster,
  select: (local: readonly SchemaRecord[]) => readonly SchemaRecord[] | Promise<readonly SchemaRecord[]>,
  topic = SCHEMAS_TOPIC,
  { validateOnly = false, limits = MIRROR_LIMITS, beforeAppend = async (): Promise<void> => {} } = {},
): Promise<number> {
  let added = 0;
  return cluster.retrying(async () => {
    const { collector, endOffset } = await collect(cluster, topic, limits).catch((failure: unknown) => {
      throw isTooLarge(failure) ? new KafkaError(failure.error, `this cluster's ${failure.message}`) : failure;
    });
    const changes = await select(collector.records);
    await runInSlices(cluster, collector.reserve(changes));
    if (changes.length === 0 || validateOnly) return added + changes.length;
    if (endOffset === undefined) await createSchemasTopic(cluster, topic, roomFor(changes));
    await beforeAppend();
    let offset = endOffset ?? 0;
    for (const batch of inBatches(changes)) {
      await appendSchemas(cluster, topic, offset, batch);
      offset += batch.length;
      added += batch.length;
    }
    return added;
  });
}

/** Rejects with a retriable error if the topic no longer ends at the offset. */
export async function appendSchemas(cluster: Cluster, topic: string, offset: number, batch: readonly SchemaRecord[]) {
  const isAppended = await appendAt(cluster, { topic, partition: 0 }, offset, batch).catch((failure: unknown) => {
    if (!isTooLarge(failure)) throw failure;
    throw new KafkaError(failure.error, `${failure.message}. Raise max.message.bytes of this cluster's ${topic}`);
  });
  if (!isAppended) throw new KafkaError('REQUEST_TIMED_OUT', `another client keeps writing to ${topic}; try again`);
}

export function isTooLarge(failure: unknown): failure is KafkaError {
  return failure instanceof KafkaError && failure.error === 'MESSAGE_TOO_LARGE';
}

/** The largest key and value that this cluster's registry reads. One larger record would fail all its requests. */
export async function readableRecordBytes(cluster: Cluster): Promise<number> {
  const limit = Math.min(...(await brokerLimits(cluster, 'http.consume.max.record.bytes')));
  return (Number.isFinite(limit) ? limit : DEFAULT_READ_BYTES) - RECORD_OVERHEAD_BYTES;
}

/** The configs that a new topic needs if a record is close to the default batch limit, or above it. */
function roomFor(records: readonly SchemaRecord[]) {
  const largest = records.reduce(
    (most, { key, value }) => Math.max(most, Buffer.byteLength(key) + Buffer.byteLength(value ?? '')),
    0,
  );
  return largest > MIB - 1024 ? { 'max.message.bytes': String(largest + 1024) } : {};
}

async function collect(cluster: Cluster, topic: string, limits = MIRROR_LIMITS) {
  const collector = new SchemaCollector(topic, limits);
  return { collector, endOffset: await scanSchemas(cluster, topic, (record) => collector.add(record)) };
}

/** Undefined if the topic does not exist. */
export async function offsetRangeOf(cluster: Cluster, topic: string) {
  const place = { topic, partition: 0 };
  if ((await existing(cluster, [place])).length === 0) return undefined;
  const offsetAt = async (timestamp: number) =>
    (await listOffsets(cluster, [place], timestamp)).get(partitionName(place))!;
  return { start: await offsetAt(EARLIEST_TIMESTAMP), end: await offsetAt(LATEST_TIMESTAMP) };
}

export type RecordVisitor = (record: Pick<Record, 'offset' | 'key' | 'value' | 'headers'>) => void;

/** Visits a registry's records, and returns the offset after them, or undefined if the topic does not exist. */
export async function scanSchemas(cluster: Cluster, topic: string, visit: RecordVisitor): Promise<number | undefined> {
  const place = { topic, partition: 0 };
  const range = await offsetRangeOf(cluster, topic);
  if (range === undefined) return undefined;
  let offset = range.start;
  while (offset < range.end) {
    const { messages, nextOffset } = await readFrom(cluster, place, offset).catch((failure: unknown) => {
      if (!isTooLarge(failure)) throw failure;
      throw new KafkaError(failure.error, `${topic} has a record or batch that is too large to read. ${ADVICE}`);
    });
    if (nextOffset === offset) throw new KafkaError('OFFSET_NOT_AVAILABLE', `the leader of ${topic} is catching up`);
    await mapInSlices(cluster, messages, visit);
    offset = nextOffset;
  }
  return offset;
}

function* inBatches(records: readonly SchemaRecord[]): Generator<SchemaRecord[]> {
  let batch: SchemaRecord[] = [];
  let chars = 0;
  for (const record of records) {
    const size = record.key.length + (record.value?.length ?? 0);
    if (batch.length > 0 && chars + size > BATCH_CHARS) {
      yield batch;
      [batch, chars] = [[], 0];
    }
    batch.push(record);
    chars += size;
  }
  yield batch;
}
