/** Writes JSON as UTF-8, exactly as `JSON.stringify` and `toISOString` would, but without making strings. */
import { copyString } from '../../../../../protocol/wire/copy.ts';
import { writeEscaped } from '../../../../common/json/json-bytes.ts';
import { Token } from '../../../../common/json/json-scanner.ts';
import { checkUtf8, type FloatKind, floatText, POWERS_OF_TEN, SAFE_DIGITS } from '../scalars.ts';
import { type Output, ValueTooLargeError } from './output.ts';
import { firstRepeat } from './repeats.ts';

const MINUS = 0x2d;
const POINT = 0x2e;
const ZERO = 0x30;
const TIME = 0x54;
const DAY_S = 86_400;
/** JavaScript prints smaller numbers than 0.000001 with an exponent. */
const MAX_PLACES = 6;

/** Writes text as a string. Throws if it is not UTF-8. */
export function writeString(output: Output, source: Buffer, start: number, end: number): void {
  const bytes = output.reserve(end - start + 2);
  const at = output.length;
  const size = writeEscaped(bytes, at, source, start, end) - at;
  if (at + size > bytes.length) {
    // The escapes did not fit.
    if (size > output.bytesLeft) throw new ValueTooLargeError('the value exceeds its size limit');
    writeEscaped(output.reserve(size), at, source, start, end);
  }
  output.length = at + size;

  let allBits = 0;
  for (let index = start; index < end; index++) allBits |= source[index]!;
  if (allBits >= 0x80) checkUtf8(source.subarray(start, end));
}

/** Writes ASCII text that needs no escapes as a string. */
export function writeQuoted(output: Output, text: string): void {
  output.byte(Token.STRING);
  output.ascii(text);
  output.byte(Token.STRING);
}

/** Writes a safe integer. */
export function writeInteger(output: Output, value: number): void {
  if (value < 0) output.byte(MINUS);
  const size = Math.abs(value);
  let count = 1;
  while (size >= POWERS_OF_TEN[count]!) count++;
  if (count <= 9) {
    writeDigits(output, size, count);
    return;
  }

  // Division is much faster for 32-bit integers.
  const low = size % 1e9;
  writeDigits(output, (size - low) / 1e9, count - 9);
  writeDigits(output, low, 9);
}

/** Writes a number of at most nine digits, padded with zeros. */
function writeDigits(output: Output, value: number, count: number): void {
  const bytes = output.reserve(count);
  const start = output.length;
  let rest = value | 0;
  for (let to = start + count - 1; to >= start; to--) {
    const next = (rest / 10) | 0;
    bytes[to] = ZERO + rest - 10 * next;
    rest = next;
  }
  output.length = start + count;
}

/** Writes a decimal point and `count` digits. */
export function writeFraction(output: Output, value: number, count: number): void {
  output.byte(POINT);
  writeDigits(output, value, count);
}

/** Writes the same text as `floatText`, which is much slower for short decimals such as prices. */
export function writeFloat(output: Output, value: number, kind: FloatKind): void {
  const size = Math.abs(value);
  for (let places = 0; places <= MAX_PLACES && !Object.is(value, -0); places++) {
    const unit = POWERS_OF_TEN[places]!;
    const scaled = Math.round(size * unit);
    if (!(scaled < POWERS_OF_TEN[SAFE_DIGITS[kind]]!)) break;
    if ((kind === 'float' ? Math.fround(scaled / unit) : scaled / unit) !== size) continue;

    const whole = Math.floor(scaled / unit);
    if (value < 0) output.byte(MINUS);
    writeInteger(output, whole);
    if (places > 0) writeFraction(output, scaled - whole * unit, places);
    return;
  }
  output.ascii(floatText(value, kind));
}

/** Writes `YYYY-MM-DD` for a number of days since 1970. The year must be from 0 to 9999. */
export function writeDate(output: Output, days: number): void {
  const date = new Date(days * DAY_S * 1000);
  writeDigits(output, date.getUTCFullYear(), 4);
  output.byte(MINUS);
  writeDigits(output, date.getUTCMonth() + 1, 2);
  output.byte(MINUS);
  writeDigits(output, date.getUTCDate(), 2);
}

/** Writes `YYYY-MM-DDThh:mm:ss` for a number of seconds since 1970. */
export function writeDateTime(output: Output, seconds: number): void {
  const days = Math.floor(seconds / DAY_S);
  const ofDay = (seconds - days * DAY_S) | 0;
  writeDate(output, days);
  output.byte(TIME);
  writeDigits(output, ofDay / 3600, 2);
  output.byte(Token.COLON);
  writeDigits(output, (ofDay % 3600) / 60, 2);
  output.byte(Token.COLON);
  writeDigits(output, ofDay % 60, 2);
}

/**
 * Closes the object of a map. A key that was written more than once keeps its first position and its last value, as in
 * the Avro and Protobuf libraries.
 * @param keys the start and the end of each key in the output
 */
export function endMap(output: Output, keys: readonly number[]): void {
  if (firstRepeat(output.bytes, keys) >= 0) {
    const { bytes, length, bytesLeft } = output;
    const entries = new Map<string, string>();
    for (let at = 0; at < keys.length; at += 2) {
      const comma = (keys[at + 2] ?? length + 1) - 1;
      entries.set(bytes.toString('latin1', keys[at], keys[at + 1]), bytes.toString('latin1', keys[at], comma));
    }
    output.length = keys[0]! + copyString(bytes, [...entries.values()].join(), keys[0]!, 'latin1');
    // The dropped entries still count towards the limit, because it also bounds the work.
    output.limitTo(bytesLeft);
  }
  output.byte(Token.END_BRACE);
}
