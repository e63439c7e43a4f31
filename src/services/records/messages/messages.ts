/** Converts between JSON and messages. The other HTTP APIs map their field names to the native ones used here. */
import { KafkaError } from '../../../../protocol/errors.ts';
import { type ConsumedMessage, type HeadersOf, type Message, messageBytes } from '../../../client/messages.ts';
import type { TimeBudget } from '../../../common/async/time-budget.ts';
import { jsonLines, stringify } from '../../../common/json/json-bytes.ts';
import type { DecodedMessage } from '../../schema-registry/wire.ts';
import type { FromSchema } from '../json/from-schema.ts';
import {
  fromHeaders,
  fromHeadersInOrder,
  type ShownValue,
  shownBytes,
  toBytes,
  toHeaders,
  type ValueFormat,
} from '../json/json-values.ts';
import { mapInSlices } from '../json/sliced-json.ts';
import type { record } from './record-schemas.ts';

/** The usual size of a message's JSON without its topic, key, value and headers. */
const PROPERTIES_BYTES = 200;
/**
 * A request with more than this many records is authorized before its records are converted, and the conversion runs in
 * time slices.
 */
export const MANY_RECORDS = 1000;

export type JsonRecord = FromSchema<typeof record>;

/**
 * Converts a JSON record to a message. Throws INVALID_REQUEST for invalid text or base64.
 * @param where the prefix for property names in error messages, such as `records[0].`
 */
export function toMessage({ key, value, headers, partition, timestamp, delayMs, at }: JsonRecord, where = '') {
  if (delayMs !== undefined && at !== undefined) {
    throw new KafkaError('INVALID_REQUEST', `set either ${where}delayMs or ${where}at, not both`);
  }
  const message = {
    key: toBytes(key, `${where}key`),
    value: toBytes(value, `${where}value`),
    headers: toHeaders(headers, `${where}headers`),
    partition,
    timestamp,
  } satisfies Message;
  if (delayMs !== undefined) return { ...message, delayMs };
  return at === undefined ? message : { ...message, at };
}

/** Converts the `records` array of a request. */
export async function toMessages(records: readonly JsonRecord[], timeBudget: TimeBudget): Promise<Message[]> {
  const convert = (record: JsonRecord, at: number) => toMessage(record, `records[${at}].`);
  return records.length > MANY_RECORDS ? mapInSlices(records, convert, timeBudget) : records.map(convert);
}

/**
 * Serializes a message to JSON.
 * @param format how keys, values and headers are rendered
 * @param before additional properties to put at the start of the JSON object
 */
export function toJsonMessage(message: DecodedMessage, format: ValueFormat, before?: object): string {
  return stringify(shownMessage(message, format, before));
}

/** `decoded` shows only the keys and values that were decoded as JSON, so that an editor cannot change the others. */
export type ExportFormat = ValueFormat | 'decoded';

/** Serializes messages for an export, from which they can be produced again with their headers in the same order. */
export function toExportedLines(messages: readonly DecodedMessage[], given: ExportFormat): Buffer {
  const format = given === 'decoded' ? 'text' : given;
  const shown = messages.map((message) => {
    const line = shownMessage(message, format, undefined, fromHeadersInOrder(message.headers, format));
    if (given === 'decoded' && message.keySchema) line.key = shownBytes(message.key, 'json');
    if (given === 'decoded' && message.valueSchema) line.value = shownBytes(message.value, 'json');
    // The command reports this on standard error.
    line.decodeError = undefined;
    return line;
  });
  return jsonLines(
    shown,
    messages.reduce((sum, each) => sum + expectedJsonBytes(each), 0),
  );
}

/** Enough for the JSON of most messages, whether their data is escaped or in base64. */
export function expectedJsonBytes(message: ConsumedMessage): number {
  return PROPERTIES_BYTES + message.topic.length + Math.ceil(1.5 * messageBytes(message));
}

/** The value that `toJsonMessage` serializes. */
export function shownMessage(
  message: DecodedMessage,
  format: ValueFormat,
  before?: object,
  headers: HeadersOf<ShownValue> = fromHeaders(message.headers, format),
) {
  const { topic, partition, offset, timestamp, key, value, keySchema, valueSchema, decodeError } = message;
  const shown = {
    topic,
    partition,
    offset,
    timestamp,
    key: shownBytes(key, format),
    value: shownBytes(value, format),
    headers,
    keySchema,
    valueSchema,
    decodeError,
  };
  // Spread syntax is several times slower.
  return before === undefined ? shown : Object.assign({}, before, shown);
}
