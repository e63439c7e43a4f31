/** Converts Avro's logical types (decimals, dates and timestamps) to and from human-readable text. */
import { parseDate, parseInstant } from '../../../../client/consume/iso-time.ts';
import { invalidValue } from '../../errors.ts';
import { writeDate, writeDateTime, writeFraction } from '../bytes/json-output.ts';
import type { Output } from '../bytes/output.ts';
import { numberOf } from '../json-tree.ts';
import { exactInteger, POWERS_OF_TEN } from '../scalars.ts';
import type { AvroType } from './types.ts';

const DAY_S = 86_400;
/** The number of fractional-second digits for each logical timestamp type. */
const DIGITS: ReadonlyMap<unknown, number> = new Map([
  ['timestamp-millis', 3],
  ['timestamp-micros', 6],
  ['timestamp-nanos', 9],
]);
/** Limits the size of decimals, because formatting a number takes superlinear time. */
const MAX_DECIMAL_BYTES = 64;

/** Per the Avro specification, a logical type on the wrong underlying type is ignored. */
export function isDate({ kind, json }: AvroType): boolean {
  return kind === 'int' && json.get('logicalType') === 'date';
}

export function digitsOf({ kind, json }: AvroType): number | undefined {
  return kind === 'long' ? DIGITS.get(json.get('logicalType')) : undefined;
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

/**
 * Parses an ISO 8601 date or timestamp. Returns undefined if the text is invalid or is more
 * precise than the type allows.
 */
export function timeOf(type: AvroType, text: string): number | bigint | undefined {
  const days = isDate(type) ? parseDate(text) : undefined;
  if (days !== undefined) return days;
  const digits = digitsOf(type);
  const instant = digits === undefined ? undefined : parseInstant(text);
  if (digits === undefined || instant === undefined) return undefined;

  const unit = POWERS_OF_TEN[digits]!;
  const fraction = instant.nanos / POWERS_OF_TEN[9 - digits]!;
  if (!Number.isInteger(fraction)) return undefined;
  const whole = instant.seconds * unit;
  return Math.abs(whole) < 2 ** 52 ? whole + fraction : BigInt(instant.seconds) * BigInt(unit) + BigInt(fraction);
}

/**
 * Describes the format that `timeOf` accepts for this type, as a phrase that completes an error message ending in "must
 * be".
 */
export function timeAdvice(type: AvroType): string | undefined {
  if (isDate(type)) return 'a valid date, such as "2024-02-29"';
  const digits = digitsOf(type);
  return digits === undefined
    ? undefined
    : `a valid timestamp, such as "2024-02-29T12:00:00Z", with at most ${digits} digits after the point`;
}

/**
 * Returns the scale (number of decimal places) of a decimal type. Returns undefined if the type is not a decimal, or is
 * too large to be formatted as one.
 */
export function scaleOf(type: AvroType): number | undefined {
  if (type.json.get('logicalType') !== 'decimal') return undefined;
  if (type.kind === 'fixed' && (type.size === 0 || type.size > MAX_DECIMAL_BYTES)) return undefined;
  const scale = numberOf(type.json.get('scale')) ?? 0;
  return Number.isInteger(scale) && scale >= 0 && scale <= 150 ? scale : undefined;
}

function precisionOf({ json }: AvroType): number {
  return numberOf(json.get('precision')) ?? Number.POSITIVE_INFINITY;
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
