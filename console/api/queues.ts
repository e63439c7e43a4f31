import type { FromSchema } from '../../src/services/http/open-api/from-schema.ts';
import type { queueDetails, sentBack } from '../../src/services/http/open-api/queues.ts';
import { type Message, type Position, readMessages } from './messages.ts';
import { get, post } from './request.ts';

export type Queue = FromSchema<typeof queueDetails>;
export type SentBack = FromSchema<typeof sentBack>;

/** A message in a dead-letter topic, with its parsed headers (KIP-1191). */
export interface DeadLetter extends Message {
  readonly from: { readonly topic: string; readonly partition: number; readonly offset: number };
  readonly deliveryCount: number;
  readonly reason: string;
}

export interface DeadLetters {
  /** Newest first. */
  readonly letters: readonly DeadLetter[];
  /** Whether the topic has older messages that were not scanned. */
  readonly hasMore: boolean;
}

const MAX_DEAD_LETTERS = 50;
/** Each search request scans for about half a second. */
const MAX_REQUESTS = 6;

export function describeQueue(name: string, signal?: AbortSignal): Promise<Queue> {
  return get(pathOf(name), { signal });
}

/** Uses a broker-side search, because several queues can share a dead-letter topic. */
export async function readDeadLetters(name: string, topic: string, signal?: AbortSignal): Promise<DeadLetters> {
  const search = `header.__dlq.errors.group:"${name.replace(/["\\]/g, '\\$&')}"`;
  const letters: DeadLetter[] = [];
  let next: Position = {};
  let hasMore = true;
  for (let request = 0; hasMore && request < MAX_REQUESTS && letters.length < MAX_DEAD_LETTERS; request++) {
    const page = await readMessages(topic, { ...next, order: 'newest', max: MAX_DEAD_LETTERS, search }, signal);
    letters.push(...page.messages.flatMap((message) => deadLetterOf(name, message)));
    ({ next, more: hasMore } = page);
  }
  return { letters: letters.slice(0, MAX_DEAD_LETTERS), hasMore: hasMore || letters.length > MAX_DEAD_LETTERS };
}

/** Skips messages from other queues: a search for `emails` also matches `Emails` and `emails-urgent`. */
function deadLetterOf(name: string, message: Message): DeadLetter[] {
  const header = (key: string): string => String(message.headers[`__dlq.errors.${key}`] ?? '');
  if (header('group') !== name) return [];
  const from = { topic: header('topic'), partition: Number(header('partition')), offset: Number(header('offset')) };
  return [{ ...message, from, deliveryCount: Number(header('delivery.count')), reason: header('message') }];
}

export function sendBack(name: string, { partition, offset }: DeadLetter): Promise<SentBack> {
  return post(`${pathOf(name)}/send-back`, { partition, offset });
}

export function setDeadLetterTopic(name: string, deadLetterTopic: string): Promise<void> {
  return post(`${pathOf(name)}/settings`, { deadLetterTopic });
}

function pathOf(name: string): string {
  return `queues/${encodeURIComponent(name)}`;
}
