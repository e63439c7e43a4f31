/** Parses the headers that a job has in a retry topic (ADR 0098). */
import type { RecordHeader } from '../records/batch.ts';
import { RETRY_HEADERS } from './scheduling.ts';

export const RETRY_HEADER_KEYS = Object.values(RETRY_HEADERS);
/** The longest topic name. A longer value must stay a header, because memory limits do not count a message's topic. */
const MAX_HEADER_BYTES = 249;

/** Returns the original record's position and timestamp, and its deliveries, unless the last headers are not these. */
export function retryOriginOf(headers: readonly RecordHeader[]) {
  const added = headers.slice(-RETRY_HEADER_KEYS.length);
  if (!RETRY_HEADER_KEYS.every((key, at) => added[at]?.key === key)) return undefined;
  if (added.some(({ value }) => value !== null && value.length > MAX_HEADER_BYTES)) return undefined;
  const [topic = '', ...texts] = added.map(({ value }) => String(value));
  const numbers = texts.map(Number);
  if (!numbers.every(Number.isSafeInteger)) return undefined;
  const [partition = 0, offset = 0, timestamp = 0, deliveries = 0] = numbers;
  return { topic, partition, offset, timestamp, deliveries };
}
