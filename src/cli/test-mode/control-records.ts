/** Converts the records in control interface requests and responses. They use the same JSON format as the HTTP API. */

import type { ConsumedMessage } from '../../client/consume/consumed-message.ts';
import { headerEntries, type Message } from '../../client/messages.ts';
import type { EmbeddedClient } from '../../embedded/embedded-client.ts';
import { JsonText } from '../../services/records/json/json-text.ts';
import type { JsonHeaders, JsonValue } from '../../services/records/json/json-values.ts';
import { toJsonMessage, toMessage } from '../../services/records/messages/messages.ts';
import type { Fields } from './fields.ts';

export const RECORD_FIELDS = ['key', 'value', 'headers', 'partition', 'timestamp', 'delayMs', 'at'];

export function readRecord(record: Fields): Message {
  const bytes = (name: string): JsonValue => {
    const value = record.values[name];
    return isJsonValue(value) ? value : record.reject(name, 'a string, {"base64": …} or {"json": …}');
  };
  const headers = (name: string): JsonHeaders => {
    const value = record.values[name];
    return isJsonHeaders(value) ? value : record.reject(name, 'an object of values, or a list of {"key", "value"}');
  };
  const integer = (name: string): number => record.integer(name);
  const json = record.optional({
    key: bytes,
    value: bytes,
    headers,
    partition: integer,
    timestamp: integer,
    delayMs: integer,
    at: integer,
  });
  return toMessage(json, record.nameOf(''));
}

/** Reads the `keySchema` or `valueSchema` field of a request. */
export function readSchema(request: Fields, name: string) {
  const given = request.object(name, ['id', 'subject', 'version', 'message', 'plain', 'schema', 'schemaType']);
  const string = (field: string): string => given.string(field);
  const integer = (field: string): number => given.integer(field, 1);
  return given.optional({
    id: integer,
    subject: string,
    version: integer,
    message: string,
    plain: (field) => given.boolean(field),
    schema: (field) => (typeof given.values[field] === 'string' ? string(field) : JSON.stringify(given.values[field])),
    schemaType: (field) => given.oneOf(field, ['AVRO', 'JSON', 'PROTOBUF']),
  });
}

/**
 * Calls `read` and formats the records as a response. The request's `format` is validated first, so that an invalid
 * format fails immediately instead of after waiting for records.
 */
export async function recordsResponse(
  target: Pick<EmbeddedClient, 'decodeToJson'>,
  request: Fields,
  read: () => Promise<readonly ConsumedMessage[]>,
) {
  const format = request.has('format') ? request.oneOf('format', ['text', 'json', 'base64']) : 'text';
  const decodes = request.has('decode') && request.boolean('decode');
  const stored = (await read()).map((message) => ({
    ...message,
    headers: headerEntries(message.headers).map(([key, value = null]) => ({ key, value })),
  }));
  const messages = decodes ? await target.decodeToJson(stored) : stored;
  return { records: messages.map((message) => new JsonText(toJsonMessage(message, format))) };
}

function isJsonValue(value: unknown): value is JsonValue {
  if (value === null || typeof value === 'string') return true;
  if (typeof value !== 'object' || Object.keys(value).length !== 1) return false;
  return 'json' in value || ('base64' in value && typeof value.base64 === 'string');
}

function isJsonHeaders(value: unknown): value is JsonHeaders {
  if (Array.isArray(value)) {
    return value.every((each) => typeof each?.key === 'string' && isJsonValue(each.value ?? null));
  }
  return typeof value === 'object' && value !== null && Object.values(value).flat().every(isJsonValue);
}
