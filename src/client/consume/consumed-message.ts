import { type ConsumedMessage as FetchedMessage, headersByKey } from '../messages.ts';

/**
 * A consumed message, with headers in the same format as kafkajs and `produce`.
 * @example const messages: ConsumedMessage[] = await broker.records('orders');
 */
export interface ConsumedMessage extends Omit<FetchedMessage, 'headers'> {
  /** A repeated key maps to an array of values. */
  readonly headers: { readonly [key: string]: Buffer | null | readonly (Buffer | null)[] | undefined };
}

export function toConsumed(message: FetchedMessage): ConsumedMessage {
  return { ...message, headers: headersByKey(message.headers, (value) => value) };
}
