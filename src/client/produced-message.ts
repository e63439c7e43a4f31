import { rejectUnknown } from '../common/collections/refuse-unknown.ts';
import type { ProduceOutcome } from './delivery.ts';
import { isList, type Message } from './messages.ts';

/** The last two occur in messages that were read and can be produced again. */
const MESSAGE_FIELDS = ['key', 'value', 'headers', 'partition', 'timestamp', 'topic', 'offset'];

/**
 * Where and when a message was written.
 * @example const { offset }: ProducedMessage = await broker.produce('orders', { value: 'tea' });
 */
export interface ProducedMessage {
  readonly partition: number;
  readonly offset: number;
  /** Milliseconds since the epoch. */
  readonly timestamp: number;
}

/**
 * Produces one or several messages with `send`, and returns as many results. Rejects with the error of the first message
 * that was refused, and with a `TypeError` for misspelt fields.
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
