import { isOriginHeader, type Origin, originsOf } from '../../src/client/produce/dead-letter-origin.ts';
import type { consumeQuery, page } from '../../src/services/http/open-api/consume.ts';
import type {
  producedOrPreview,
  record,
  schemaChoice,
  writtenOffsets,
} from '../../src/services/http/open-api/schemas.ts';
import type { FromSchema } from '../../src/services/records/json/from-schema.ts';
import { fromBase64 } from '../format/hex.ts';
import { splitList } from '../format/json-lines.ts';
import {
  ApiError,
  apiErrorOf,
  type Bytes,
  get,
  getBytes,
  mayHaveRun,
  newKey,
  post,
  postWithKey,
  propertiesOf,
} from './request.ts';
import { describeTopic } from './topics.ts';

/** Removes the `{"json": …}` variant from a type, since the console reads and writes only text and bytes. */
type WithoutJson<T> = T extends { readonly json: unknown }
  ? never
  : T extends object
    ? { [Name in keyof T]: WithoutJson<T[Name]> }
    : T;

type Query = FromSchema<ReturnType<typeof consumeQuery>>;
export type Page = WithoutJson<FromSchema<typeof page>>;
export type Message = Page['messages'][number];
/** A message that is too large for the HTTP API. */
export type Oversized = NonNullable<Page['oversized']>[number];
/** A message key or value: either text, raw bytes (if they are not valid UTF-8), or null. */
export type Data = Message['value'];

/** Formats a message ID as `partition:offset`. */
export function idOf({ partition, offset }: Pick<Message, 'partition' | 'offset'>): string {
  return `${partition}:${offset}`;
}

export interface Header {
  readonly key: string;
  readonly value: Data;
}

export function headersOf({ headers }: Message): Header[] {
  // A raw message has a list if an object would reorder its headers.
  if (Array.isArray(headers)) return headers;
  return Object.entries(headers).flatMap(([key, values]) => [values].flat().map((value) => ({ key, value })));
}

/** Where a message listing starts, and whether it runs from oldest to newest or the reverse. */
export type Position = Partial<Pick<Query, 'order' | 'partition' | 'since' | 'until'> & Page['next']>;

export type PageRequest = Position &
  Partial<Pick<Query, 'max' | 'search' | 'partitions' | 'isolation' | 'raw' | 'oversized'>>;

export function readMessages(topic: string, request: PageRequest, signal?: AbortSignal): Promise<Page> {
  return get('consume', { query: { topic, decode: true, ...request }, signal });
}

/** Reads some recent messages, which show how the topic's producers write. Resolves with none if that fails. */
export async function sampleOf(topic: string): Promise<readonly Message[]> {
  const page = await readMessages(topic, { order: 'newest', max: 20, oversized: 'skip' }).catch(() => undefined);
  return page?.messages ?? [];
}

export type PageOf<Item> = Omit<Page, 'messages'> & { readonly messages: readonly Item[] };

/** Like `readMessages`, but returns each message as a line of JSON. */
export async function readLines(topic: string, request: PageRequest, signal: AbortSignal): Promise<PageOf<Bytes>> {
  const { lines, rest } = splitList(await getBytes('consume', { query: { topic, decode: true, ...request }, signal }));
  return { ...(JSON.parse(rest) as Page), messages: lines };
}

/** Reads one message. Resolves with undefined if the message does not exist or has been deleted. */
export async function readMessage(
  topic: string,
  id: string,
  signal?: AbortSignal,
  options: Pick<PageRequest, 'raw'> = {},
): Promise<Message | undefined> {
  const [partition, offset] = id.split(':').map(Number);
  try {
    // A finding can link to a record in an open transaction.
    const request = { partition, offset: offset ?? '', max: 1, isolation: 'read_uncommitted', ...options } as const;
    const { messages } = await readMessages(topic, request, signal);
    // If compaction removed the message, the broker returns the next one instead.
    return messages.find((message) => idOf(message) === id);
  } catch (failure) {
    if (failure instanceof ApiError && [400, 404, 416].includes(failure.status)) return undefined;
    throw failure;
  }
}

/**
 * Returns the message with its headers in their stored order. A listed message has them in an object, which groups
 * repeated names and puts numbers first. If the message has been deleted, the listed order is all that is known.
 */
export async function withHeadersInOrder(message: Message): Promise<Message> {
  const { topic, timestamp } = message;
  if (headersOf(message).length < 2) return message;
  const stored = await readMessage(topic, idOf(message), undefined, { raw: true });
  return stored?.timestamp === timestamp ? { ...message, headers: stored.headers } : message;
}

export type SchemaChoice = FromSchema<typeof schemaChoice>;
type NewMessage = FromSchema<typeof record> & Partial<Record<'keySchema' | 'valueSchema', SchemaChoice | undefined>>;
export type UsedSchema = NonNullable<Message['valueSchema']>;
export type WrittenOffset = FromSchema<typeof writtenOffsets>['offsets'][number];

interface SentMessage extends WrittenOffset {
  /** Whether the request was repeated, and the broker had not received the first attempt or had forgotten it. */
  readonly mayBeDuplicate: boolean;
}

/** The idempotency keys of the requests whose outcome is unknown, by topic ID and body. */
const unconfirmedKeys = new Map<string, string>();

/**
 * Produces a message, and resolves once it has been written. After an unknown outcome, sending the same message again
 * does not write it twice. Checks first that the topic exists, because the broker would otherwise create it.
 */
export async function produce(topic: string, message: NewMessage, partitioner?: Partitioner): Promise<SentMessage> {
  const { topicId, partitions } = await describeTopic(topic);
  const body = { topic, partitioner, ...message };
  const text = JSON.stringify([topicId, body]);
  const earlierKey = unconfirmedKeys.get(text);
  const key = earlierKey ?? newKey();
  const unknownOutcome = (reason: string): Error => {
    unconfirmedKeys.set(text, key);
    const advice = 'The record may have been written. Send it again unchanged, so that the broker can recognize it.';
    return new Error(`${reason.replace(/[^.?]$/, '$&.')} ${advice}`);
  };

  const { offsets, isRecognized, status } = await produceWithKey(body, key).catch((failure: Error) => {
    throw mayHaveRun(failure) ? unknownOutcome(failure.message) : failure;
  });
  const written = offsets[0]!;
  if (written.outcome === 'unknown') throw unknownOutcome(written.detail ?? '');

  unconfirmedKeys.delete(text);
  if (written.outcome === 'rejected') throw new ApiError(status, written.error ?? '', written.detail ?? '');

  // The broker repeats the first attempt's response, even if the topic has been emptied since.
  const earliest = partitions.find(({ partition }) => partition === written.partition)?.earliest ?? 0;
  if (written.offset !== undefined && written.offset < earliest) {
    throw new Error(
      `The first attempt was written at offset ${written.offset}, and has since been deleted. Send again to write a new record.`,
    );
  }
  return { ...written, mayBeDuplicate: earlierKey !== undefined && !isRecognized };
}

/** Asks which schemas and which partition `produce` would use. */
export function previewProduce(topic: string, message: NewMessage, partitioner?: Partitioner) {
  return post<FromSchema<typeof producedOrPreview>>('produce', { topic, partitioner, ...message, preview: true });
}

/** The default partitioners of the two most common client families, as options of a select. */
export const PARTITIONERS = [
  { value: 'murmur2_random', label: 'By key, as the Java client (murmur2)' },
  { value: 'consistent_random', label: 'By key, as librdkafka (CRC-32)' },
] as const;

type Partitioner = (typeof PARTITIONERS)[number]['value'];

/** How a copy gets its partition: from a partitioner, its dead-letter headers, or the partition that it is in. */
export type Placement = Partitioner | 'original' | 'same';

export interface CopyRequest {
  readonly target: string;
  readonly messages: readonly Message[];
  readonly placement: Placement;
  readonly idempotencyKey: string;
}

interface ProduceResponse {
  readonly status: number;
  /** The outcome of each message. */
  readonly offsets: readonly WrittenOffset[];
  /** Whether the broker remembered an earlier attempt with the same key. */
  readonly isRecognized: boolean;
}

/**
 * Produces copies of raw messages, with new timestamps. Each partition stops at its first failed message. Rejects only
 * if the response has no outcomes.
 */
export async function produceCopies(request: CopyRequest): Promise<ProduceResponse> {
  const { target: topic, messages, placement, idempotencyKey } = request;
  const partitioner = PARTITIONERS.find(({ value }) => value === placement)?.value;
  const records = messages.map((message) => {
    const { key, value, headers } = message;
    if (partitioner !== undefined) {
      return { key, value, headers };
    }
    const partition = placement === 'same' ? message.partition : originalPartitionOf(message, topic);
    return { key, value, headers, partition };
  });

  return produceWithKey({ topic, records, partitioner, ordered: true }, idempotencyKey);
}

async function produceWithKey(request: object, idempotencyKey: string): Promise<ProduceResponse> {
  const response = await postWithKey('produce', request, idempotencyKey);
  const { offsets } = propertiesOf<FromSchema<typeof writtenOffsets>>(response);
  if (offsets === undefined) throw apiErrorOf(response);
  return { status: response.status, offsets, isRecognized: response.headers.has('idempotency-recognized') };
}

export function messageOrigins(message: Message): Origin[] {
  const headers = headersOf(message).filter(isOriginHeader);
  return originsOf(headers.map(({ key, value }) => ({ key, value: bytesOf(value) })));
}

export function originalTopicOf(message: Message): string | undefined {
  const name = messageOrigins(message)[0]?.topic;
  return name?.startsWith('_') ? undefined : name;
}

/** The partition of `topic` that a dead letter came from, if its headers name one. */
export function originalPartitionOf(message: Message, topic: string): number | undefined {
  return messageOrigins(message).find((origin) => origin.topic === topic)?.partition;
}

export function bytesOf(data: Data): Uint8Array | null {
  if (data === null) {
    return null;
  }
  return typeof data === 'string' ? new TextEncoder().encode(data) : fromBase64(data.base64);
}
