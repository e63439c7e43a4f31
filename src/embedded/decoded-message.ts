import { type ConsumedMessage, toConsumed } from '../client/consume/consumed-message.ts';
import { parseExactly } from '../common/json/exact-integers.ts';
import type { DecodedMessage as JsonMessage, UsedSchema } from '../services/schema-registry/wire.ts';

/**
 * A message that was read with `decode: true`. A key or value that has a schema is plain data, in which integers beyond
 * 2^53 are strings. Any other is a `Buffer` or null.
 * @example const [order]: DecodedMessage[] = await broker.records('orders', { decode: true });
 */
export interface DecodedMessage extends Omit<ConsumedMessage, 'key' | 'value'> {
  readonly key: unknown;
  readonly value: unknown;
  /** Set if the key was decoded. */
  readonly keySchema?: UsedSchema;
  /** Set if the value was decoded. */
  readonly valueSchema?: UsedSchema;
}

export function toDecoded(message: JsonMessage): DecodedMessage {
  const { topic, partition, offset, timestamp, key, value, headers, keySchema, valueSchema } = message;
  return {
    ...toConsumed({ topic, partition, offset, timestamp, key, value, headers }),
    ...(keySchema && { key: parseExactly(String(key)), keySchema }),
    ...(valueSchema && { value: parseExactly(String(value)), valueSchema }),
  };
}
