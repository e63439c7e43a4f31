import type { consumeQuery, page } from '../../src/services/http/open-api/consume.ts';
import type { FromSchema } from '../../src/services/http/open-api/from-schema.ts';
import type { record, schemaChoice, writtenOffsets } from '../../src/services/http/open-api/schemas.ts';
import { ApiError, get, post } from './request.ts';
import { describeTopic } from './topics.ts';

/** Removes the `{"json": …}` variant from a type, since the console reads and writes only text and bytes. */
type WithoutJson<T> = T extends { readonly json: unknown }
  ? never
  : T extends object
    ? { [Name in keyof T]: WithoutJson<T[Name]> }
    : T;

type Query = FromSchema<ReturnType<typeof consumeQuery>>;
type Page = WithoutJson<FromSchema<typeof page>>;
export type Message = Page['messages'][number];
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

type PageRequest = Position & Partial<Pick<Query, 'max' | 'search' | 'partitions' | 'isolation' | 'raw'>>;

export function readMessages(topic: string, request: PageRequest, signal?: AbortSignal): Promise<Page> {
  return get('consume', { query: { topic, decode: true, ...request }, signal });
}

/** Reads one message. Resolves with undefined if the message does not exist or has been deleted. */
export async function readMessage(topic: string, id: string, signal: AbortSignal): Promise<Message | undefined> {
  const [partition, offset] = id.split(':').map(Number);
  try {
    // A finding can link to a record in an open transaction.
    const request = { partition, offset: offset ?? '', max: 1, isolation: 'read_uncommitted' } as const;
    const { messages } = await readMessages(topic, request, signal);
    // If compaction removed the message, the broker returns the next one instead.
    return messages.find((message) => idOf(message) === id);
  } catch (failure) {
    if (failure instanceof ApiError && [400, 404, 416].includes(failure.status)) return undefined;
    throw failure;
  }
}

export type SchemaChoice = FromSchema<typeof schemaChoice>;
type NewMessage = FromSchema<typeof record> & Partial<Record<'keySchema' | 'valueSchema', SchemaChoice | undefined>>;
type Written = FromSchema<typeof writtenOffsets>['offsets'][number];

/**
 * Produces a message, and resolves once it has been written. Checks first that the topic exists, because the broker
 * would otherwise create it automatically.
 */
export async function produce(topic: string, message: NewMessage): Promise<Written> {
  await describeTopic(topic);
  const { offsets } = await post<FromSchema<typeof writtenOffsets>>('produce', { topic, ...message });
  const [written] = offsets;
  if (written?.detail !== undefined) throw new Error(written.detail);
  return written!;
}

/** Produces copies of raw messages, with new timestamps. The result for a message that failed has a `detail`. */
export async function produceCopies(topic: string, messages: readonly Message[]): Promise<readonly Written[]> {
  await describeTopic(topic);
  const records = messages.map(({ key, value, headers }) => ({ key, value, headers }));
  return (await post<FromSchema<typeof writtenOffsets>>('produce', { topic, records })).offsets;
}

/** The headers in which Spring for Apache Kafka and Kafka Connect name the topic that a dead letter came from. */
const ORIGIN_HEADERS = ['kafka_dlt-original-topic', 'kafka_original-topic', '__connect.errors.topic'];

/** Spring adds a header for each retry topic, so the first one has the original topic. */
export function originalTopicOf(message: Message): string | undefined {
  const name = headersOf(message).find(({ key }) => ORIGIN_HEADERS.includes(key))?.value;
  return typeof name === 'string' && !name.startsWith('_') ? name : undefined;
}
