/** Parses the lines that `samsa consume --json` prints and the console exports, and those of `kcat -J` (ADR 0260). */
import { isUtf8 } from 'node:buffer';
import { parseRecordJson } from '../../../common/json/untrusted-json.ts';
import { decodeLatin1, decodeText } from '../../../common/platform/decode-text.ts';
import { runToEnd } from '../../../common/platform/workers/executor.ts';
import { parseKeepingText } from '../json/json-skeleton.ts';
import { isJsonValue } from '../json/json-values.ts';
import { Schemas } from '../json/schemas.ts';
import { fromKcatLine, isKcatLine } from './kcat-lines.ts';
import type { JsonRecord } from './messages.ts';
import { bytes as bytesSchema, headers as headersSchema } from './record-schemas.ts';

/**
 * `keySchema` and `valueSchema` identify the schemas that `samsa consume --json --decode` used to decode the message.
 */
type JsonLine = JsonRecord & { readonly topic?: unknown } & {
  readonly [Key in 'keySchema' | 'valueSchema']?: { readonly id: number; readonly plain?: boolean };
};

const usedSchema = { type: 'object', properties: { id: { type: 'integer' } }, required: ['id'] };
/** The properties that `samsa consume --json` prints. */
const PROPERTIES = ['key', 'value', 'headers', 'timestamp', 'topic', 'partition', 'offset', 'keySchema', 'valueSchema'];
const checkMessage = new Schemas().check({
  type: 'object',
  properties: {
    key: bytesSchema,
    value: bytesSchema,
    headers: headersSchema,
    partition: { type: 'integer', minimum: 0 },
    timestamp: { type: 'integer', minimum: -1, maximum: Number.MAX_SAFE_INTEGER },
    keySchema: usedSchema,
    valueSchema: usedSchema,
  },
});

/** Parses and validates a line. Throws a `SyntaxError` or `EncodingError` whose message starts with `where`. */
export function parseJsonLine(line: Buffer, where: string): JsonLine {
  // kcat prints binary keys and values as they are, so its lines need not be UTF-8.
  const isBinary = !isUtf8(line) && line.includes('"tstype":');
  const text = isBinary ? decodeLatin1(line, where) : decodeText(line, where);
  if (text.startsWith('[')) {
    throw new SyntaxError(`${where} starts a JSON array; put one message on each line, as jq -c ".[]" does`);
  }

  let value: unknown;
  try {
    value = isJsonValue.mark.test(text) ? runToEnd(parseKeepingText(text, isJsonValue)) : parseRecordJson(text);
  } catch (cause) {
    throw new SyntaxError(`${where} is not JSON: ${cause instanceof Error ? cause.message : cause}`, { cause });
  }
  if (isKcatLine(value)) value = fromKcatLine(value, where, isBinary);
  const errors = checkMessage(value);
  if (errors === null) {
    const message = value as JsonLine;
    // Reject unknown properties. Otherwise a misspelled `value` property would leave the message without a value,
    // making it a tombstone.
    const unknown = Object.keys(message).find((name) => !PROPERTIES.includes(name));
    if (unknown === undefined) return message;
    throw new SyntaxError(
      `${where} has the unknown property ${unknown}; valid properties are ${PROPERTIES.join(', ')}`,
    );
  }
  const why = errors.map(({ instancePath, message }) => `the message${instancePath} ${message}`).join(', ');
  throw new SyntaxError(`${where}: ${why}; write {"key": …, "value": …}, each as text or as {"json": …}`);
}
