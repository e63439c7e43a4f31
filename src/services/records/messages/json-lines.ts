/** Parses the lines that `samsa consume --json` prints and the console exports, and those of `kcat -J` (ADR 0260). */
import { isUtf8 } from 'node:buffer';
import { parseRecordJson } from '../../../common/json/untrusted-json.ts';
import { decodeLatin1, decodeText } from '../../../common/platform/decode-text.ts';
import { runToEnd } from '../../../common/platform/workers/executor.ts';
import type { FromSchema } from '../json/from-schema.ts';
import { invalid } from '../json/invalid.ts';
import { parseKeepingText } from '../json/json-skeleton.ts';
import { isJsonValue } from '../json/json-values.ts';
import { Schemas } from '../json/schemas.ts';
import { fromKcatLine, isKcatLine } from './kcat-lines.ts';
import { bytes, closedObject, headers, partition, record } from './record-schemas.ts';

/** The schema that `samsa consume --json --decode` has decoded a key or value with. */
const usedSchema = {
  type: 'object',
  properties: { id: { type: 'integer' }, plain: { type: 'boolean' }, framing: { type: 'string' } },
  required: ['id'],
} as const;
/** It is closed, because a misspelled `value` would otherwise make the record a tombstone. */
const lineSchema = closedObject([], {
  key: bytes,
  value: bytes,
  headers,
  timestamp: { ...record.properties.timestamp, minimum: -1 },
  topic: {},
  partition,
  offset: {},
  keySchema: usedSchema,
  valueSchema: usedSchema,
});
const checkLine = new Schemas().check(lineSchema);

type JsonLine = FromSchema<typeof lineSchema>;

/** Parses and validates a line. Throws a `SyntaxError` or `EncodingError` whose message starts with `where`. */
export function parseJsonLine(line: Buffer, where: string): JsonLine {
  // kcat prints binary keys and values as they are, so its lines need not be UTF-8.
  const isBinary = !isUtf8(line) && line.includes('"tstype":');
  const text = isBinary ? decodeLatin1(line, where) : decodeText(line, where);
  if (text.startsWith('[')) {
    throw new SyntaxError(`${where} starts a JSON array; put one record on each line, as jq -c ".[]" does`);
  }

  let value: unknown;
  try {
    value = isJsonValue.mayBeIn(text) ? runToEnd(parseKeepingText(text, isJsonValue)) : parseRecordJson(text);
  } catch (cause) {
    throw new SyntaxError(`${where} is not JSON: ${cause instanceof Error ? cause.message : cause}`, { cause });
  }
  if (isKcatLine(value)) value = fromKcatLine(value, where, isBinary);
  const errors = checkLine(value);
  if (errors !== null) throw new SyntaxError(`${where}: ${invalid(errors, 'the record').message}`);
  return value as JsonLine;
}
