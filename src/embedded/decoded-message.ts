import type { ConsumedMessage } from '../client/consume/consumed-message.ts';
import { headersByKey } from '../client/messages.ts';
import { parseExactly } from '../common/json/exact-integers.ts';
import { parseRecordJson } from '../common/json/untrusted-json.ts';
import type { DecodedMessage as JsonMessage, UsedSchema } from '../services/schema-registry/wire.ts';

/**
 * A message that was read with `decode: true`. A key or value that has a schema is plain data, in which integers beyond
 * 2^53 are strings. Any other is a `Buffer` or null.
 * @example const [order]: DecodedMessage[] = await broker.records('orders', { decode: true });
 */
export interface DecodedMessage
  extends Omit<ConsumedMessage, 'key' | 'value'>,
    Pick<JsonMessage, 'keySchema' | 'valueSchema' | 'decodeError'> {
  readonly key: unknown;
  readonly value: unknown;
}

export function toDecoded(message: JsonMessage): DecodedMessage {
  const { topic, partition, offset, timestamp, key, value, headers, keySchema, valueSchema, decodeError } = message;
  // Spread syntax would take as long as parsing the value.
  const decoded: { -readonly [Name in keyof DecodedMessage]: DecodedMessage[Name] } = {
    topic,
    partition,
    offset,
    timestamp,
    key: keySchema ? dataOf(key, keySchema) : key,
    value: valueSchema ? dataOf(value, valueSchema) : value,
    headers: headersByKey(headers, (each) => each),
  };
  if (keySchema) decoded.keySchema = keySchema;
  if (valueSchema) decoded.valueSchema = valueSchema;
  if (decodeError) decoded.decodeError = decodeError;
  return decoded;
}

/** The Avro decoder has already quoted the large integers, so a large number is a double. */
function dataOf(json: Buffer | null, { type }: UsedSchema): unknown {
  const text = json!.toString();
  return type === 'AVRO' ? parseRecordJson(text) : parseExactly(text);
}
