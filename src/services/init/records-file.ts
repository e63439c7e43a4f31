/** Loads a topic's `recordsFile`, which holds the output of `samsa consume --json` (ADR 0260). */
import { resolve } from 'node:path';
import { isScheduleHeader } from '../../../protocol/samsa/scheduling.ts';
import { readLinesSync } from '../../common/platform/files/read-text-file.ts';
import { fromBytes } from '../http/json/json-values.ts';
import { parseJsonLine } from '../http/messages/json-lines.ts';
import { toMessage } from '../http/messages/messages.ts';
import type { InitRecord, InitTopic } from './init-state.ts';

/** Returns the topic as if the records of its file had been declared inline. */
export function withFileRecords({ recordsFile, ...topic }: InitTopic, directory: string): InitTopic {
  if (recordsFile === undefined) return topic;
  // Retention goes by the records' timestamps, so old ones can be kept only if it is turned off.
  const configs = { 'retention.ms': -1, ...topic.configs };
  const keepsTimestamps = Number(configs['retention.ms']) === -1;
  const loaded = readLinesSync(resolve(directory, recordsFile)).flatMap((line, at) =>
    line.toString().trim() === '' ? [] : recordOf(line, `${recordsFile}, line ${at + 1}`, topic, keepsTimestamps),
  );
  return { ...topic, configs, records: [...loaded, ...(topic.records ?? [])] };
}

function recordOf(line: Buffer, where: string, topic: InitTopic, keepsTimestamp: boolean): InitRecord {
  const json = parseJsonLine(line, where);
  for (const part of ['key', 'value'] as const) {
    if (json[`${part}Schema`] === undefined || topic[`${part}Schema`] !== undefined) continue;
    const fix = `set the topic's ${part}Schema, or export the records without --decode`;
    throw new TypeError(`${where} has a ${part} that was decoded with a schema: ${fix}`);
  }
  const { key, value, headers, partition = 0, timestamp } = toMessage(json, `${where}: `);
  if (headers.some(isScheduleHeader)) {
    throw new TypeError(`${where}: a seed record cannot be delayed; remove the header`);
  }
  return {
    key: fromBytes(key, 'text'),
    value: fromBytes(value, 'text'),
    headers: headers.map((header) => ({ key: header.key, value: fromBytes(header.value, 'text') })),
    // Records with a key are partitioned by it. The others stay with the rest of their original partition.
    ...(key === null && { partition: partition % (topic.partitions ?? 1) }),
    ...(keepsTimestamp && timestamp !== undefined && { timestamp }),
  };
}
