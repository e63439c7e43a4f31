/** Checks the values of Avro's logical types, and converts them to and from human-readable text. */
import { parseDate, parseInstant } from '../../../../client/consume/iso-time.ts';
import { invalidValue } from '../../errors.ts';
import { writeDate, writeDateTime, writeFraction } from '../bytes/json-output.ts';
import type { Output } from '../bytes/output.ts';
import type { TimeType } from '../format.ts';
import { numberOf } from '../json-tree.ts';
import { exactInteger, POWERS_OF_TEN } from '../scalars.ts';
import { withoutUnit } from '../times.ts';
import type { AvroType } from './types.ts';

const DAY_S = 86_400;
/** Limits the size of decimals, because formatting a number takes superlinear time. */
const MAX_DECIMAL_BYTES = 64;
const UUID_BYTES = 16;
const UUID = /^[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}$/i;
export const UUID_ADVICE = 'a UUID, such as "123e4567-e89b-12d3-a456-426614174000"';

/** By underlying and logical type. Per the Avro specification, a logical type on another underlying type is ignored. */
const TIME_TYPES: ReadonlyMap<string, TimeType> = new Map([
  ['int date', { name: 'date', digits: 0 }],
  ['int time-millis', { name: 'time', digits: 3 }],
  ['long time-micros', { name: 'time', digits: 6 }],
  ['long timestamp-millis', { name: 'timestamp', digits: 3 }],
  ['long timestamp-micros', { name: 'timestamp', digits: 6 }],
  ['long timestamp-nanos', { name: 'timestamp', digits: 9 }],
  ['long local-timestamp-millis', { name: 'local-timestamp', digits: 3 }],
  ['long local-timestamp-micros', { name: 'local-timestamp', digits: 6 }],
  ['long local-timestamp-nanos', { name: 'local-timestamp', digits: 9 }],
]);

export function timeTypeOf({ kind, json }: AvroType): TimeType | undefined {
  const name = json.get('logicalType');
  return typeof name === 'string' ? TIME_TYPES.get(`${kind} ${name}`) : undefined;
}

export function isUuid(type: AvroType): boolean {
  const canHoldOne = type.kind === 'string' || (type.kind === 'fixed' && type.size === UUID_BYTES);
  return canHoldOne && type.json.get('logicalType') === 'uuid';
}

export function isUuidText(text: string): boolean {
  return UUID.test(text);
}

export function isBigDecimal({ kind, json }: AvroType): boolean {
  return kind === 'bytes' && json.get('logicalType') === 'big-decimal';
}

/** A `big-decimal` is itself in Avro's encoding: the unscaled value as `bytes`, and then the scale as an `int`. */
export function holdsBigDecimal(bytes: Buffer): boolean {
  const varintEnd = (start: number): number => start + bytes.subarray(start).findIndex((byte) => byte < 0x80) + 1;
  const lengthEnd = varintEnd(0);
  const length = bytes.subarray(0, lengthEnd).reduceRight((sum, byte) => sum * 128 + (byte & 0x7f), 0) / 2;
  const scaleBytes = bytes.length - lengthEnd - length;
  if (!Number.isInteger(length) || length < 1 || scaleBytes < 1 || scaleBytes > 5) return false;
  return varintEnd(lengthEnd + length) === bytes.length;
}

/** Whether an integer is a value of the type. Only a time of day has fewer values than its underlying type. */
export function isInRange({ name, digits }: TimeType, value: number | bigint): boolean {
  if (name === 'time') return value >= 0 && value < DAY_S * POWERS_OF_TEN[digits]!;
  const limit = name === 'date' ? 2 ** 31 : 2 ** 63;
  return value >= -limit && value < limit;
}

/** Writes a date as an ISO 8601 string. Returns false for years outside 0 to 9999. */
export function writeDay(output: Output, days: number): boolean {
  if (!hasFourDigitYear(days * DAY_S)) return false;
  output.ascii('"');
  writeDate(output, days);
  output.ascii('"');
  return true;
}

/** Writes a timestamp as an ISO 8601 string. Returns false for years outside 0 to 9999. */
export function writeTimestamp(output: Output, value: number | bigint, digits: number): boolean {
  const unit = POWERS_OF_TEN[digits]!;
  const remainder = typeof value === 'number' ? value % unit : Number(value % BigInt(unit));
  const truncated = typeof value === 'number' ? (value - remainder) / unit : Number(value / BigInt(unit));
  const seconds = remainder < 0 ? truncated - 1 : truncated;
  if (!hasFourDigitYear(seconds)) return false;

  output.ascii('"');
  writeDateTime(output, seconds);
  writeFraction(output, remainder < 0 ? remainder + unit : remainder, digits);
  output.ascii('Z"');
  return true;
}

function hasFourDigitYear(seconds: number): boolean {
  return seconds >= -62_167_219_200 && seconds < 253_402_300_800;
}

/** Parses ISO 8601 text, or a count with its unit. Returns undefined if it is invalid, or too precise for the type. */
export function timeOf(time: TimeType, text: string): number | bigint | undefined {
  const { name, digits } = time;
  if (name === 'date') return parseDate(text) ?? withoutUnit(text, time);
  const instant = parseInstant(name === 'timestamp' ? text : name === 'time' ? `1970-01-01T${text}Z` : `${text}Z`);
  if (instant === undefined) return withoutUnit(text, time);

  const unit = POWERS_OF_TEN[digits]!;
  const fraction = instant.nanos / POWERS_OF_TEN[9 - digits]!;
  if (!Number.isInteger(fraction)) return undefined;
  const whole = instant.seconds * unit;
  return Math.abs(whole) < 2 ** 52 ? whole + fraction : BigInt(instant.seconds) * BigInt(unit) + BigInt(fraction);
}

/**
 * Returns the scale (number of decimal places) of a decimal type. Returns undefined if the type is not a decimal, or is
 * too large to be formatted as one. Per the Avro specification, an invalid decimal is just its underlying type. Kafka
 * Connect declares one for Oracle's `NUMBER`, with a precision of 64 and a scale of 127.
 */
export function scaleOf(type: AvroType): number | undefined {
  if (type.json.get('logicalType') !== 'decimal' || (type.kind !== 'bytes' && type.kind !== 'fixed')) return undefined;
  const precision = precisionOf(type);
  const scale = type.json.has('scale') ? (numberOf(type.json.get('scale')) ?? -1) : 0;
  if (!Number.isInteger(precision) || !Number.isInteger(scale) || precision < 1) return undefined;
  if (type.kind === 'fixed' && (type.size > MAX_DECIMAL_BYTES || precision > (8 * type.size - 1) * Math.log10(2))) {
    return undefined;
  }
  return scale >= 0 && scale <= Math.min(precision, 150) ? scale : undefined;
}

function precisionOf({ json }: AvroType): number {
  return numberOf(json.get('precision')) ?? 0;
}

/**
 * Formats a decimal. Throws if it exceeds the type's precision or the size limit.
 * @param bytes big-endian two's complement
 */
export function decimalText(type: AvroType, bytes: Buffer, scale: number): string {
  if (bytes.length > MAX_DECIMAL_BYTES) throw invalidValue(`a decimal has more than ${MAX_DECIMAL_BYTES} bytes`);
  const value = BigInt.asIntN(bytes.length * 8, BigInt(`0x0${bytes.toString('hex')}`));
  const significant = String(value < 0n ? -value : value);
  if (significant.length > precisionOf(type)) throw invalidValue('a decimal has more digits than its precision');
  const digits = significant.padStart(scale + 1, '0');
  const point = digits.length - scale;
  return `${value < 0n ? '-' : ''}${digits.slice(0, point)}${scale > 0 ? '.' : ''}${digits.slice(point)}`;
}

/** Encodes a decimal. Returns undefined if the text is not a number that the type can hold without rounding. */
export function decimalOf(type: AvroType, text: string, scale: number): Buffer | undefined {
  const value = exactInteger(text, scale);
  if (value === undefined || BigInt.asIntN(MAX_DECIMAL_BYTES * 8, value) !== value) return undefined;
  let needed = 1;
  while (BigInt.asIntN(needed * 8, value) !== value) needed++;
  const size = type.kind === 'fixed' ? type.size : needed;
  if (needed > size || String(value).replace('-', '').length > precisionOf(type)) return undefined;
  const hex = BigInt.asUintN(size * 8, value).toString(16);
  return Buffer.from(hex.padStart(size * 2, '0'), 'hex');
}

/**
 * Whether a numeric string may be a decimal in Avro's own JSON encoding, which has one character per byte. There, "12" is
 * 125.94 with a scale of 2. Text that is written as `decimalText` would write it always counts as digits.
 */
export function mayBeRawDecimal(type: AvroType, text: string, scale: number): boolean {
  if (/^-?(?:0|[1-9]\d*)(?:\.\d+)?$/.test(text) && (scale === 0 || text.includes('.'))) return false;
  if (type.kind === 'fixed' ? text.length !== type.size : text.length > MAX_DECIMAL_BYTES) return false;
  return String(BigInt(`0x${Buffer.from(text).toString('hex')}`)).length <= precisionOf(type);
}
