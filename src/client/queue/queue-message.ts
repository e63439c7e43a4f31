import { isUtf8 } from 'node:buffer';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { type ConsumedMessage, toConsumed } from '../consume/consumed-message.ts';
import type { StoredDeadLetter } from '../share/dead-letters.ts';
import type { Delivery } from '../share/lock.ts';
import { Reject } from './reject.ts';

/**
 * A message passed to a handler. `T` is the type of its JSON value.
 * @example emails.process((message) => console.log(message.json().to, message.deliveryCount));
 */
export interface QueueMessage<T = unknown> extends ConsumedMessage {
  /** The number of this delivery attempt, starting at 1. */
  readonly deliveryCount: number;
  /**
   * Aborted when the message may be redelivered to another worker, which happens if its lock is lost, `timeoutMs`
   * elapses, or the worker is force-closed. Pass this signal to `fetch` and other cancellable functions.
   */
  readonly signal: AbortSignal;
  /** The value as UTF-8; empty if it is null. */
  text(): string;
  /**
   * Parses the value as JSON, without checking that it matches `T`. Throws `Reject` if the value is not valid JSON,
   * since retrying would not help.
   */
  json(): T;
}

/**
 * A message that was rejected or ran out of attempts. Its position and headers are those of the original.
 * @example for (const letter of await emails.deadLetters()) console.log(letter.id, letter.error);
 */
export interface DeadLetter<T = unknown> extends Omit<QueueMessage<T>, 'signal'> {
  readonly id: string;
  /** The last error that the handler threw. It is null if the worker died, and is always null on Apache Kafka. */
  readonly error: string | null;
  /** When the message was dead-lettered, in milliseconds since the epoch. */
  readonly deadLetteredAt: number;
}

export function toDeadLetter<T>({ message, ...letter }: StoredDeadLetter): DeadLetter<T> {
  return { ...letter, ...readable<T>(message) };
}

export function toQueueMessage<T>({ message, deliveryCount }: Delivery, signal: AbortSignal): QueueMessage<T> {
  // The handler gets copies, because the original bytes are written to the retry topic if it fails.
  const copy = (bytes: Buffer | null) => bytes && Buffer.from(bytes);
  const headers = message.headers.map(({ key, value }) => ({ key, value: copy(value) }));
  const own = { ...message, key: copy(message.key), value: copy(message.value), headers };
  return { ...readable<T>(own), deliveryCount, signal };
}

function readable<T>(message: Delivery['message']) {
  const { topic, partition, offset, value } = message;
  const text = (): string => value?.toString() ?? '';
  const json = (): T => {
    try {
      if (value !== null && !isUtf8(value)) throw new SyntaxError('invalid UTF-8');
      return JSON.parse(text());
    } catch (cause) {
      const where = partitionName({ topic, partition });
      throw new Reject(`the value at offset ${offset} of ${where} is not JSON`, { cause });
    }
  };
  return { ...toConsumed(message), text, json };
}
