/** Decodes the headers in which Spring for Apache Kafka stores a dead letter's origin as big-endian integers. */
import { parseInt32, parseInt64 } from '../../src/client/produce/dead-letter-origin.ts';
import { isoTime } from './times.ts';

/** Retry topics use the names without `dlt-`. */
const SPRING_NUMBER = /^kafka_(?:dlt-)?original-(partition|offset|timestamp)$/;

export function isNumberHeader(key: string): boolean {
  return SPRING_NUMBER.test(key);
}

/** Formats a header for which `isNumberHeader` is true. Returns undefined if the bytes are not in Spring's format. */
export function headerNumber(key: string, bytes: Uint8Array): string | undefined {
  // Other libraries use the same names with decimal text, which can have four or eight bytes too.
  if (/^\d+$/.test(new TextDecoder().decode(bytes))) return undefined;

  const number = key.endsWith('partition') ? parseInt32(bytes) : parseInt64(bytes);
  if (number === undefined) return undefined;
  return key.endsWith('timestamp') ? isoTime(number) : String(number);
}
