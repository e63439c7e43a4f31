import { rejectUnknown } from '../../common/text/refuse-unknown.ts';
import { isList, type Message } from '../messages.ts';
import type { ProduceOutcome } from './delivery.ts';

/**
 * The fields that a message to be produced may have. They include `topic` and `offset`, so that a consumed message can
 * be produced again unchanged.
 */
const MESSAGE_FIELDS = ['key', 'value', 'headers', 'partition', 'timestamp', 'delayMs', 'at', 'topic', 'offset'];

/**
 * Where and when a message was written.
 * @example const { offset }: ProducedMessage = await broker.produce('orders', { value: 'tea' });
 */
export interface ProducedMessage {
  readonly partition: number;
  /** −1 for a delayed message, which gets its offset when it is delivered. */
  readonly offset: number;
  /** Milliseconds since the epoch. */
  readonly timestamp: number;
  /** Only a delayed message has one. Pass it to `cancel`. */
  readonly id?: string;
}

export type Delayed = { delayMs: number | bigint } | { at: number | bigint | Date };

/**
 * Produces one or more messages with `send`, and returns one result per message. Rejects with the first failed
 * message's error, or with a `TypeError` for unknown fields.
 */
export async function produceMessages(
  given: Message | readonly Message[],
  send: (messages: readonly Message[]) => Promise<readonly ProduceOutcome[]>,
): Promise<ProducedMessage | ProducedMessage[]> {
  const messages = isList(given) ? given : [given];
  for (const message of messages) {
    if (typeof message === 'object' && message !== null) rejectUnknown('a message', message, MESSAGE_FIELDS, 'field');
  }
  const produced = (await send(messages)).map(({ error, ...outcome }) => {
    if (error !== null) throw error;
    return outcome;
  });
  return isList(given) ? produced : produced[0]!;
}
