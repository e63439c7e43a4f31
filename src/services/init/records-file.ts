/** Loads a topic's `recordsFile`: the output of `samsa consume --json` or `kcat -J`, or CSV (ADR 0260). */
import { resolve } from 'node:path';
import { isScheduleHeader } from '../../../protocol/samsa/scheduling.ts';
import { extensionOf } from '../../common/platform/file-extension.ts';
import { readUtf8Chunks } from '../../common/platform/files/read-text-file.ts';
import { keyFromField } from '../records/files/key-field.ts';
import { MAX_LINE_BYTES, type NumberedLines, splitLines, TOO_LONG } from '../records/files/lines.ts';
import { fromBytes } from '../records/json/json-values.ts';
import { parseJsonLine } from '../records/messages/json-lines.ts';
import { toMessage } from '../records/messages/messages.ts';
import { type MessagePart, mayBeInteger, PARTS, schemaMark } from '../schema-registry/wire.ts';
import type { InitRecord, InitTopic } from './init-state.ts';

const CSV_EXTENSIONS = ['.csv', '.tsv'];
/** A new registry counts from 1, so it will hardly give a higher ID to another schema. */
const MAX_REISSUED_ID = 1000;

/** Returns the topic with the settings that its file implies, and without the reference to the file. */
export function withFileDefaults({ recordsFile, ...topic }: InitTopic): InitTopic {
  if (recordsFile === undefined) return topic;
  return {
    ...(CSV_EXTENSIONS.includes(extensionOf(recordsFile)) && { csv: {} }),
    ...topic,
    // Retention goes by the records' timestamps, so old ones can be kept only if it is turned off.
    configs: { 'retention.ms': -1, ...topic.configs },
  };
}

/**
 * Yields the records of the topic's file in small groups, as if they had been declared inline.
 * @param schemaCount the number of schemas that the init file declares
 */
export async function* fileRecords(
  topic: InitTopic,
  directory: string,
  schemaCount: number,
  onNote: (note: string) => void,
): AsyncGenerator<InitRecord[]> {
  const { recordsFile } = topic;
  if (recordsFile === undefined) {
    // `validated` replaces a CSV file with its rows, whose keys still depend on the type of the column.
    if (topic.keyField !== undefined && topic.csv === undefined) {
      throw new TypeError('it is missing, but keyField applies only to a file');
    }
    return;
  }

  const { csv, configs } = withFileDefaults(topic);
  const keepsTimestamps = Number(configs?.['retention.ms']) === -1;
  const chunks = readUtf8Chunks(resolve(directory, recordsFile));
  const groups: AsyncIterable<NumberedLines> =
    csv === undefined
      ? splitLines(chunks, { skipsBlank: true, maxBytes: () => MAX_LINE_BYTES })
      : (await import('../records/files/csv.ts')).csvRows(chunks, 'the file', {
          ...csv,
          hasSchema: topic.valueSchema !== undefined,
          onNote,
        });
  const options = { isRow: csv !== undefined, keepsTimestamp: keepsTimestamps, schemaCount };
  try {
    for await (const { lines, numbers } of groups) {
      yield lines.map((line, at) => recordOf(line, `line ${numbers[at]}`, topic, options));
    }
  } catch (cause) {
    throw new Error(`${recordsFile}, ${cause instanceof Error ? cause.message : cause}`, { cause });
  }
}

interface LineOptions {
  readonly isRow: boolean;
  readonly keepsTimestamp: boolean;
  readonly schemaCount: number;
}

function recordOf(
  line: Buffer,
  where: string,
  topic: InitTopic,
  { isRow, keepsTimestamp, schemaCount }: LineOptions,
): InitRecord {
  if (line === TOO_LONG) {
    throw new RangeError(`${where} has more than ${MAX_LINE_BYTES} bytes; put one record on each line`);
  }

  const json = isRow ? { value: line.toString() } : parseJsonLine(line, where);
  for (const part of ['key', 'value'] as const) {
    if (!Object.hasOwn(json, `${part}Schema`) || topic[`${part}Schema`] !== undefined) continue;
    const fix = `set the topic's ${part}Schema, or export the records without --decode`;
    throw new TypeError(`${where} has a ${part} that was decoded with a schema: ${fix}`);
  }
  const { key: ownKey, value, headers, partition = 0, timestamp } = toMessage(json, `${where}: `);
  if (headers.some(isScheduleHeader)) {
    throw new TypeError(`${where}: a seed record cannot be delayed; remove the header`);
  }

  for (const part of PARTS) {
    const id = reissuedId({ key: ownKey, value, headers }, part, schemaCount);
    if (id === undefined) continue;
    throw new TypeError(
      `${where} has a ${part} with schema ID ${id}, which this broker may give to another schema. Export with ` +
        `--decode, declare the schema, and set ${part}Schema. Or replace this file with a slice, which keeps the IDs: ` +
        'take it with samsa backup --last N, and name it as backup',
    );
  }

  const { keyField, keySchema, valueSchema } = topic;
  const schemas = { key: keySchema !== undefined, value: valueSchema !== undefined };
  const key = keyField === undefined || value === null ? ownKey : keyFromField(value, keyField, schemas, where);
  return {
    key: fromBytes(key, 'text'),
    value: fromBytes(value, 'text'),
    headers: headers.map((header) => ({ key: header.key, value: fromBytes(header.value, 'text') })),
    // Records with a key are partitioned by it. The others stay with the rest of their original partition.
    ...(key === null && { partition: partition % (topic.partitions ?? 1) }),
    ...(keepsTimestamp && timestamp !== undefined && { timestamp }),
  };
}

/** Returns the schema ID of a key or value if this registry may issue it too. A GUID depends only on the schema. */
function reissuedId(record: Parameters<typeof schemaMark>[0], part: MessagePart, schemaCount: number) {
  const mark = schemaMark(record, part);
  if (typeof mark?.id !== 'number' || mark.id < 1) return undefined;

  // What may be an integer counts only if a declared schema would decode it.
  const highestId = mayBeInteger(mark) ? schemaCount : Math.max(MAX_REISSUED_ID, schemaCount);
  return mark.id <= highestId ? mark.id : undefined;
}
