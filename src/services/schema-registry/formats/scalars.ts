/** Exact conversions of JSON numbers and strings, for Avro and Protobuf values (ADR 0074). */
import { isUtf8 } from 'node:buffer';
import { invalidValue } from '../errors.ts';

export type FloatKind = 'float' | 'double';

/** A decimal number with the value `unscaled × 10^exponent`, where `unscaled` has no trailing zeros. */
interface Decimal {
  readonly unscaled: bigint;
  readonly exponent: number;
}

/**
 * Matches a decimal number. The number of digits is limited to keep the arithmetic cheap, but the limits are high
 * enough for any double written without an exponent.
 */
const NUMBER = /^([+-]?\d{1,400})(?:\.(\d{1,1100}))?(?:[eE]([+-]?\d{1,3}))?$/;
const NON_FINITE = new Set(['NaN', 'Infinity', '-Infinity']);
const MAX_FLOAT = 3.4028234663852886e38;
/** The maximum precision that `toPrecision` supports. */
const MAX_DIGITS = 100;

/** A decimal with at most this many digits survives the conversion to a float or double and back. */
export const SAFE_DIGITS = { float: 6, double: 15 } as const;
/** Parsed from text, because `**` need not be exact. */
export const POWERS_OF_TEN = Float64Array.from({ length: 17 }, (_, exponent) => Number(`1e${exponent}`));

function parseDecimal(text: string): Decimal | undefined {
  const [, whole, fraction = '', exponent = '0'] = NUMBER.exec(text) ?? [];
  if (whole === undefined) return undefined;
  const digits = whole + fraction;
  let end = digits.length;
  while (digits[end - 1] === '0') end--;
  if (!/[1-9]/.test(digits)) return { unscaled: 0n, exponent: 0 };
  return { unscaled: BigInt(digits.slice(0, end)), exponent: Number(exponent) + whole.length - end };
}

/** Parses a number and multiplies it by `10^scale`. Returns undefined if the result is not an integer. */
export function exactInteger(text: string, scale = 0): bigint | undefined {
  if (scale === 0 && /^-?\d{1,20}$/.test(text)) return BigInt(text);
  const decimal = parseDecimal(text);
  if (decimal === undefined || decimal.exponent + scale < 0) return undefined;
  return decimal.unscaled * 10n ** BigInt(decimal.exponent + scale);
}

/**
 * Whether `value` is a multiple of `step` when both are read as the decimals that they print as. In binary floating
 * point, 19.99 / 0.01 is not an integer.
 */
export function isMultipleOf(value: number, step: number): boolean {
  // This also covers integers above 2^53, which print with other digits than they have.
  if (value % step === 0) return true;
  const dividend = parseDecimal(String(value));
  const divisor = parseDecimal(String(step));
  if (dividend === undefined || divisor === undefined || divisor.unscaled === 0n) return false;
  const shift = dividend.exponent - divisor.exponent;
  return shift >= 0 && (dividend.unscaled * 10n ** BigInt(shift)) % divisor.unscaled === 0n;
}

/**
 * Parses a float or double. Returns undefined if the type cannot represent the number to the precision given. For
 * example, a float accepts 0.1 and 0.10000000149011612, but not 16777217, 1e300 or 1e-300.
 */
export function exactFloat(text: string, kind: FloatKind): number | undefined {
  if (NON_FINITE.has(text)) return Number(text);
  const value = kind === 'float' ? Math.fround(Number(text)) : Number(text);
  if (String(value) === text || (kind === 'float' && floatText(value, kind) === text)) return value;
  const given = parseDecimal(text);
  if (given === undefined || !Number.isFinite(value)) return undefined;
  if (value === 0) return given.unscaled === 0n ? value : undefined;
  // Also accept the shortest text that JavaScript prints for this double. Near a power of two, that text may differ
  // from the double rounded to the same number of digits.
  const shortest = parseDecimal(String(value))!;
  if (shortest.unscaled === given.unscaled && shortest.exponent === given.exponent) return value;
  const stored = parseDecimal(value.toPrecision(MAX_DIGITS))!;
  if (stored.exponent < given.exponent) {
    const unit = 10n ** BigInt(given.exponent - stored.exponent);
    const error = 2n * (given.unscaled * unit - stored.unscaled);
    return error >= -unit && error <= unit ? value : undefined;
  }
  return stored.unscaled === given.unscaled && stored.exponent === given.exponent ? value : undefined;
}

export function isNonFinite(text: string): boolean {
  return NON_FINITE.has(text);
}

/** Describes the valid input for a "must be …" message, after `exactFloat` has rejected a number. */
export function floatAdvice(text: string, kind: FloatKind): string {
  const nearest = kind === 'float' ? Math.fround(Number(text)) : Number(text);
  if (Number.isNaN(nearest)) return 'a number';
  if (!Number.isFinite(nearest)) return `within the range of a ${kind}`;
  return `a number that a ${kind} can hold without rounding; the nearest is ${floatText(nearest, kind)}`;
}

/**
 * Formats a value as the shortest JSON that `exactFloat` parses back to the same value, such as 0.1 instead of
 * 0.10000000149011612.
 */
export function floatText(value: number, kind: FloatKind): string {
  if (!Number.isFinite(value)) return `"${value}"`;
  // Write negative zero with a decimal point, because parsers that read -0 as an integer would drop the sign.
  if (Object.is(value, -0)) return '-0.0';
  // Start at six significant digits, except for subnormal floats, which have less precision.
  for (let digits = Math.abs(value) < 2 ** -126 ? 1 : 6; kind === 'float' && digits < 10; digits++) {
    const short = Number(value.toPrecision(digits));
    // Protobuf JSON parsers reject 3.4028235e38, since it exceeds the largest float.
    if (Math.fround(short) === value && Math.abs(short) <= MAX_FLOAT) return String(short);
  }
  return String(value);
}

/** Completes the "must be …" error message for a string that is not well-formed Unicode. */
export const WELL_FORMED = 'text without unpaired surrogates, which UTF-8 cannot represent';

/** Decodes UTF-8. Throws if the bytes are invalid, whereas `Buffer.toString` would silently substitute U+FFFD. */
export function exactText(bytes: Buffer): string {
  checkUtf8(bytes);
  return bytes.toString();
}

export function checkUtf8(bytes: Buffer): void {
  if (!isUtf8(bytes)) throw invalidValue('it contains text that is not UTF-8');
}
