/** Recognizes and counts the messages that were not decoded, including those that may need a plain schema (ADR 0340). */
import { isUtf8 } from 'node:buffer';
import { partitionName } from '../../../../protocol/topic-partition.ts';
import { Token } from '../../../common/json/json-scanner.ts';
import { type DecodedMessage, schemaMark } from '../../schema-registry/wire.ts';

/** Tab, line feed, form feed, carriage return, and the escape that starts a terminal colour. */
const CONTROLS_IN_TEXT = (1 << 9) | (1 << 10) | (1 << 12) | (1 << 13) | (1 << 27);

/** Whether the byte is a control character that text does not have. */
export function isBinaryByte(byte: number): boolean {
  return byte < 0x20 && ((CONTROLS_IN_TEXT >> byte) & 1) === 0;
}

/** Whether the bytes start and end like a JSON object, which in practice no Avro or Protobuf value does. */
function isJsonObject(bytes: Buffer, start: number, end: number): boolean {
  return end > start && bytes[start] === Token.BRACE && bytes[end - 1] === Token.END_BRACE;
}

export function isBinary(bytes: Buffer, start = 0, end = bytes.length): boolean {
  if (isJsonObject(bytes, start, end)) return false;
  let allBits = 0;
  for (let at = start; at < end; at++) {
    if (isBinaryByte(bytes[at]!)) return true;
    allBits |= bytes[at]!;
  }
  return allBits >= 0x80 && !isUtf8(bytes.subarray(start, end));
}

/** Whether a value without a schema ID is still binary after decoding. Binary integers start with a zero byte. */
export function needsPlainSchema(message: DecodedMessage): boolean {
  const { value, valueSchema } = message;
  if (value === null || valueSchema !== undefined || value[0] === 0) return false;
  return isBinary(value) && schemaMark(message, 'value') === undefined;
}

interface UndecodedMessage {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly detail: string;
}

/** Counts the messages that were not decoded, and remembers the first. */
export class Undecoded {
  count = 0;
  first: UndecodedMessage | undefined;

  /** Does nothing if there is no reason. */
  add({ topic, partition, offset }: DecodedMessage, detail: string | undefined): void {
    if (detail === undefined) return;
    this.count++;
    this.first ??= { topic, partition, offset, detail };
  }
}

export function nameOf({ topic, partition, offset }: Omit<UndecodedMessage, 'detail'>): string {
  return `offset ${offset} of ${partitionName({ topic, partition })}`;
}
