import { isUtf8 } from 'node:buffer';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { type ConsumedMessage, toConsumed } from '../consumed-message.ts';
import type { StoredDeadLetter } from '../share/dead-letters.ts';
import type { Delivery } from '../share/lock.ts';
import { Reject } from './reject.ts';

/**
 * A message passed to a handler. `T` is the type of its JSON value.
 * @example emails.process((message) => console.log(message.json().to, message.deliveryCount));
 */
export interface QueueMessage<T = unknown> extends ConsumedMessage {
  /** 1 for the first delivery, 2 for the second … */
  readonly deliveryCount: number;
  /**
   * Aborted when the message may be redelivered to another worker: its lock was lost, `timeoutMs` elapsed, or the
   * worker was force-closed. Pass it to `fetch` and similar functions.
   */
  readonly signal: AbortSignal;
  /** The value as UTF-8; empty if it is null. */
  text(): string;
  /**
   * Parses the value as JSON without validating `T`. Throws `Reject` if it is not JSON, since retrying would not help.
   */
  json(): T;
}

/**
 * A message that was rejected or ran out of attempts. Its position and headers are those of the original.
 * @example for (const letter of await emails.deadLetters()) console.log(letter.id, letter.error);
 */
export interface DeadLetter<T = unknown> extends Omit<QueueMessage<T>, 'signal'> {
  readonly id: string;
  /** The handler's last error. Null if the worker died, and on Apache Kafka. */
  readonly error: string | null;
  /** Milliseconds since the epoch. */
  readonly deadLetteredAt: number;
}

export function toDeadLetter<T>({ message, ...letter }: StoredDeadLetter): DeadLetter<T> {
  return { ...letter, ...readable<T>(message) };
}

export function toQueueMessage<T>({ message, deliveryCount }: Delivery, signal: AbortSignal): QueueMessage<T> {
  return { ...readable<T>(message), deliveryCount, signal };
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
