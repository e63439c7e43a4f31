/** Converts the records in control interface requests and responses. They use the same JSON format as the HTTP API. */

import type { ConsumedMessage } from '../../client/consume/consumed-message.ts';
import { headerEntries, type Message } from '../../client/messages.ts';
import type { EmbeddedTarget } from '../../embedded/embedded-target.ts';
import { booleanOf, fieldsOf, integerOf, oneOf, reject } from '../../embedded/read-options.ts';
import { JsonText } from '../../services/records/json/json-text.ts';
import type { JsonHeaders, JsonValue } from '../../services/records/json/json-values.ts';
import { toJsonMessage, toMessage } from '../../services/records/messages/messages.ts';

const recordOf = fieldsOf({
  key: bytesOf,
  value: bytesOf,
  headers: headersOf,
  partition: integerOf,
  timestamp: integerOf,
  delayMs: integerOf,
  at: integerOf,
});

export function messageOf(name: string, given: unknown): Message {
  return toMessage(recordOf(name, given), `${name}.`);
}

function bytesOf(name: string, given: unknown): JsonValue {
  return isJsonValue(given) ? given : reject(name, 'a string, {"base64": …} or {"json": …}', given);
}

function headersOf(name: string, given: unknown): JsonHeaders {
  return isJsonHeaders(given) ? given : reject(name, 'an object of values, or a list of {"key", "value"}', given);
}

export interface ReadRequest {
  readonly topic: string;
  readonly format?: unknown;
  readonly decode?: unknown;
}

/**
 * Calls `read` and formats the records as a response. The request's `format` is validated first, so that an invalid
 * format fails immediately instead of after waiting for records.
 */
export async function recordsResponse(
  target: Pick<EmbeddedTarget, 'decodeToJson'>,
  request: ReadRequest,
  read: () => Promise<readonly ConsumedMessage[]>,
) {
  const format = oneOf(['text', 'json', 'base64'])('format', request.format ?? 'text');
  const decodes = booleanOf('decode', request.decode ?? false);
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
