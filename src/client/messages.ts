/** Converts between user-facing messages and records in batches. */

import {
  type BatchView,
  batches,
  type NewRecord,
  type Record,
  type RecordHeader,
} from '../../protocol/records/batch.ts';
import { controlType } from '../../protocol/records/control.ts';
import { DELAY_HEADER, DELIVER_AT_HEADER, MAX_SCHEDULE_MS } from '../../protocol/samsa/scheduling.ts';
import { getOrInsert } from '../common/collections/get-or-insert.ts';
import { IntegerSet } from '../common/collections/safe-keys.ts';
import { stringifyExactly } from '../common/json/exact-integers.ts';
import { unpackedRecords } from '../common/records/inline.ts';
import { fromBase64 } from '../common/text/base64.ts';
import { codedError } from '../common/text/coded-errors.ts';

/** Text, bytes, or one of the wrappers that `samsa consume --json` prints. */
export type MessageBytes = string | Uint8Array | { readonly base64: string } | { readonly json: unknown };

/** Headers as an ordered list, or as an object in which a repeated key maps to an array. */
export type HeadersOf<V> =
  readonly { readonly key: string; readonly value?: V | undefined }[] | Readonly<{ [key: string]: V | readonly V[] }>;

export type MessageHeaders = HeadersOf<MessageBytes | null | undefined>;

/**
 * A message to produce. Strings are encoded as UTF-8.
 * @example const message: Message = { key: 'ada', value: 'tea', headers: { source: 'shop' } };
 */
export interface Message {
  /** The message key. Unless `partition` is set, the key determines the partition. */
  readonly key?: MessageBytes | null | undefined;
  /** A null value is a tombstone: compaction deletes the key. */
  readonly value?: MessageBytes | null | undefined;
  readonly headers?: MessageHeaders | undefined;
  readonly partition?: number | undefined;
  /** Milliseconds since the epoch. Default: now. */
  readonly timestamp?: number | bigint | Date | undefined;
  /** Delivers the message to its topic after this many milliseconds. Requires Samsa. */
  readonly delayMs?: number | bigint | undefined;
  /** Delivers the message to its topic at this time, or at once if it has passed. Requires Samsa. */
  readonly at?: number | bigint | Date | undefined;
}

/** A consumed message. */
export interface ConsumedMessage {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** Milliseconds since the epoch. */
  readonly timestamp: number;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  // The type is written out instead of using `RecordHeader`, which would pull all the record types into the published
  // type declarations.
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[];
}

/** Converts a message to a record. Throws a descriptive `TypeError` for invalid input. */
export function toRecord(message: Message, nowMs: number): NewRecord {
  if (typeof message !== 'object' || message === null) {
    throw codedError('INVALID_MESSAGE', `a message must be an object, { value: … }, not ${kindOf(message)}`);
  }
  const { key, value, partition = null, timestamp } = message;
  if (partition !== null && !Number.isInteger(partition)) {
    throw codedError(
      'INVALID_MESSAGE',
      `a message's partition must be an integer, not ${typeof partition === 'number' ? partition : kindOf(partition)}`,
    );
  }
  const timestampMs = timestamp === undefined ? nowMs : Number(timestamp);
  if (!Number.isSafeInteger(timestampMs)) {
    throw codedError(
      'INVALID_MESSAGE',
      `a message's timestamp must be a Date or an integer number of milliseconds, not ${timestamp}`,
    );
  }
  return {
    timestamp: timestampMs,
    key: toBytes('key', key),
    value: toBytes('value', value),
    headers: headersOf(message),
  };
}

function headersOf(message: Message): RecordHeader[] {
  const headers: RecordHeader[] = [];
  const add = (name: string, value: MessageBytes | null | undefined): void => {
    headers.push({ key: headerName(name), value: toBytes(`header ${name}`, value) });
  };
  const given = message.headers ?? [];
  const schedule = scheduleHeaders(message);
  if (isList(given)) for (const { key, value } of given) add(key, value);
  else for (const [key, value] of headerEntries(given)) add(key, value);
  for (const [key, value] of schedule) add(key, value);
  return headers;
}

function scheduleHeaders({ delayMs, at }: Message): (readonly [key: string, value: string])[] {
  if (delayMs === undefined && at === undefined) return [];
  if (delayMs !== undefined && at !== undefined) {
    throw codedError('INVALID_MESSAGE', 'set either delayMs or at, not both');
  }
  if (at === undefined) {
    return [[DELAY_HEADER, String(checkedDelayMs(typeof delayMs === 'bigint' ? Number(delayMs) : delayMs))]];
  }
  // Do not use `instanceof Date`, which is false for a `Date` from another realm, such as Jest's sandbox.
  const atMs = ['number', 'bigint', 'object'].includes(typeof at) && at !== null ? Number(at) : Number.NaN;
  if (atMs >= 0 && atMs <= MAX_SCHEDULE_MS) return [[DELIVER_AT_HEADER, String(Math.ceil(atMs))]];
  throw codedError('INVALID_MESSAGE', `at must be a Date or a number of milliseconds since 1970, not ${at}`);
}

/** Rounds a delay up to whole milliseconds. Throws a `TypeError` if it is invalid. */
export function checkedDelayMs(delayMs: unknown): number {
  if (typeof delayMs === 'number' && delayMs >= 0 && delayMs <= MAX_SCHEDULE_MS) return Math.ceil(delayMs);
  const given = typeof delayMs === 'number' ? delayMs : kindOf(delayMs);
  throw codedError(
    'INVALID_MESSAGE',
    `delayMs must be a number of milliseconds from 0 to ${MAX_SCHEDULE_MS}, not ${given}`,
  );
}

function headerName(name: string): string {
  if (typeof name !== 'string') {
    throw codedError('INVALID_MESSAGE', `a message's header key must be a string, not ${kindOf(name)}`);
  }
  return wellFormed('header name', name);
}

export function toBytes(what: string, bytes: MessageBytes | null | undefined): Buffer | null {
  if (bytes === null || bytes === undefined) return null;
  if (typeof bytes === 'string') return Buffer.from(wellFormed(what, bytes));
  if (!ArrayBuffer.isView(bytes)) return unwrapped(what, bytes);
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function unwrapped(what: string, given: object): Buffer {
  const isWrapper = Object.keys(given).length === 1;
  if (isWrapper && 'json' in given) return Buffer.from(stringifyExactly(given.json));
  if (isWrapper && 'base64' in given && typeof given.base64 === 'string') {
    const bytes = fromBase64(given.base64);
    if (bytes === null) throw codedError('INVALID_MESSAGE', `a message's ${what} is not base64`);
    return bytes;
  }
  throw codedError(
    'INVALID_MESSAGE',
    `a message's ${what} must be a string or bytes, not ${kindOf(given)}; convert it with String or JSON.stringify`,
  );
}

/** Rejects lone surrogates, which `Buffer.from` would silently replace with U+FFFD. */
function wellFormed(what: string, text: string): string {
  if (String(text).isWellFormed()) return text;
  throw codedError(
    'INVALID_MESSAGE',
    `a message's ${what} contains a lone surrogate, which UTF-8 cannot represent; send bytes instead`,
  );
}

function kindOf(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}

/** All headers as key-value pairs, in order. */
export function headerEntries<V>(headers: HeadersOf<V>): (readonly [key: string, value: V | undefined])[] {
  if (isList(headers)) return headers.map(({ key, value }) => [key, value]);
  // This runs for every produced message, and `flatMap` is several times slower than a loop.
  const entries: [string, V][] = [];
  for (const key of Object.keys(headers)) {
    const value = headers[key]!;
    for (const each of isList<V>(value) ? value : [value]) entries.push([key, each]);
  }
  return entries;
}

/** Converts headers to the kafkajs shape: an object in which a repeated key maps to an array. */
export function headersByKey<V>(
  headers: readonly RecordHeader[],
  shown: (value: Buffer | null) => V,
): { [key: string]: V | V[] } {
  if (headers.length === 0) return {};
  const byKey = new Map<string, V[]>();
  for (const { key, value } of headers) getOrInsert(byKey, key, () => []).push(shown(value));
  // Use `Object.fromEntries` rather than assignment, so that even a header named `__proto__` becomes an ordinary
  // property.
  return Object.fromEntries([...byKey].map(([key, values]) => [key, values.length === 1 ? values[0]! : values]));
}

/** `Array.isArray` with support for readonly arrays. */
export function isList<T>(value: T | readonly T[] | object | null | undefined): value is readonly T[] {
  return Array.isArray(value);
}

/** An upper bound on the record's size in a batch, assuming maximum-length varints (as in `DefaultRecord`). */
export function recordSizeBound({ key, value, headers = [] }: NewRecord): number {
  let bytes = 21 + 5 + (key?.length ?? 0) + 5 + (value?.length ?? 0) + 5;
  for (const header of headers) bytes += 10 + Buffer.byteLength(header.key) + (header.value?.length ?? 0);
  return bytes;
}

/** The memory of a message apart from its content: its objects, and its JSON property names. */
const MESSAGE_BYTES = 512;
/** The memory of a decoded header apart from its content. It may take only two bytes in a batch. */
const HEADER_BYTES = 288;

/** The memory of a decoded message. Use it, and not the size of a batch, to limit how many messages are held. */
export function keptBytes({ key, value, headers }: ConsumedMessage): number {
  let bytes = MESSAGE_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += HEADER_BYTES + header.key.length + (header.value?.length ?? 0);
  return bytes;
}

/** The size of a message's key, value and headers, with an overhead of 32 bytes per header. */
export function messageBytes({ key, value, headers }: ConsumedMessage): number {
  let bytes = (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += 32 + header.key.length + (header.value?.length ?? 0);
  return bytes;
}

export interface FetchedRecords {
  /** Stored batches, starting with the batch that contains `fetchOffset`. */
  readonly bytes: Buffer;
  readonly fetchOffset: number;
  readonly maxMessages: number;
  /** The transactions to filter out; null to read all records. */
  readonly abortedTransactions: readonly { readonly producerId: number; readonly firstOffset: number }[] | null;
}

export interface ReadRecords {
  readonly records: Record[];
  /**
   * The next offset to read. It comes after the last returned record and after any control markers and aborted records
   * that were skipped.
   */
  readonly nextOffset: number;
}

/**
 * Returns the records that are visible to a consumer. The generator yields after each batch, so that the caller can
 * pause. Throws a `KafkaError` if the bytes are invalid.
 */
export function* readRecords({
  bytes,
  fetchOffset,
  maxMessages,
  abortedTransactions,
}: FetchedRecords): Generator<undefined, ReadRecords> {
  const found: Record[] = [];
  let nextOffset = fetchOffset;
  const isAborted = abortedTransactions === null ? () => false : abortedFilter(abortedTransactions);
  for (const batch of batches(bytes)) {
    if (!isAborted(batch) && !batch.isControl) {
      for (const record of unpackedRecords(batch)) {
        if (record.offset < fetchOffset) continue;
        if (found.length >= maxMessages) return { records: found, nextOffset: record.offset };
        found.push(record);
      }
    }
    nextOffset = Math.max(nextOffset, batch.nextOffset);
    yield;
  }
  return { records: found, nextOffset };
}

/**
 * Returns a stateful predicate for whether a batch belongs to an aborted transaction. Call it on every batch, in order.
 */
export function abortedFilter(
  transactions: readonly { readonly producerId: number; readonly firstOffset: number }[],
): (batch: BatchView) => boolean {
  const ahead = transactions.toSorted((a, b) => b.firstOffset - a.firstOffset);
  const producers = new IntegerSet();
  return (batch) => {
    while (ahead.length > 0 && ahead.at(-1)!.firstOffset <= batch.lastOffset) producers.add(ahead.pop()!.producerId);
    if (!batch.isTransactional) return false;
    if (!batch.isControl) return producers.has(batch.producerId);
    const [marker] = unpackedRecords(batch);
    if (marker !== undefined && controlType(marker) === 'abort') producers.delete(batch.producerId);
    return false;
  };
}
