/** Records as the consumers of Confluent's REST Proxy return them. */
import { isUtf8 } from 'node:buffer';
import type { ConsumedMessage } from '../../../client/messages.ts';
import { shownJson } from '../json/json-values.ts';
import { conversion } from './message-texts.ts';

/** The embedded format of keys and values. */
export type Format = 'binary' | 'json';

/** Serializes a consumed record to JSON. If the key or value is not valid JSON, returns the name of that part. */
export const recordText = conversion<{ readonly message: ConsumedMessage; readonly format: Format }, 'key' | 'value'>(
  'rest-proxy-record',
  ({ message, format }) => {
    const { topic, partition, offset } = message;
    const key = decode(message.key, format);
    const value = decode(message.value, format);
    if (key === undefined || value === undefined) return key === undefined ? 'key' : 'value';
    return { topic, key, value, partition, offset };
  },
);

/**
 * Converts a key or value to the given embedded format. Returns undefined if the format is JSON and the bytes are not
 * valid JSON.
 */
function decode(bytes: Buffer | null, format: Format): unknown {
  if (bytes === null) return null;
  if (format === 'binary') return bytes.toString('base64');
  return isUtf8(bytes) ? shownJson(bytes.toString()) : undefined;
}
