/** Compares numbers exactly, including decimals and 64-bit integers that have more digits than a double. */
import { quoteLongNumbers } from '../../../common/json/exact-integers.ts';

const JSON_NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?$/i;
const PARTS = /^(-?)(\d+)(?:\.(\d+))?(?:e([+-]?\d+))?$/i;
/** A double keeps any 15 digits. */
const LONG_NUMBER = /[\d.]{16}/;

/** Whether the text is a number in JSON's syntax. A code with leading zeros, such as `007`, is not. */
export function isJsonNumber(text: string): boolean {
  return JSON_NUMBER.test(text);
}

/** Returns a negative number, zero or a positive number if `found` is less than, equal to or greater than `wanted`. */
export function compareNumbers(found: number | string, wanted: string): number {
  // Rounding preserves order, so the digits matter only if both round to the same double.
  const difference = Number(found) - Number(wanted);
  if (difference < 0 || difference > 0) return difference;
  if (typeof found === 'number' && isPrintedDouble(wanted)) return 0;

  const a = scientific(String(found));
  const b = scientific(wanted);
  if (a === undefined || b === undefined) return 0;
  if (a.sign !== b.sign) return a.sign - b.sign;
  if (a.sign === 0) return 0;
  if (a.exponent !== b.exponent) return a.sign * (a.exponent - b.exponent);
  return a.digits === b.digits ? 0 : a.sign * (a.digits > b.digits ? 1 : -1);
}

/** Splits a number into `sign × 0.digits × 10^exponent`, where the digits have no leading or trailing zeros. */
function scientific(text: string) {
  const [, minus, whole, fraction = '', exponent = '0'] = PARTS.exec(text) ?? [];
  if (whole === undefined) return undefined;

  const all = whole + fraction;
  const start = all.search(/[1-9]/);
  if (start < 0) return { sign: 0, digits: '', exponent: 0 };

  let end = all.length;
  while (all[end - 1] === '0') end--;
  return { sign: minus ? -1 : 1, digits: all.slice(start, end), exponent: Number(exponent) + whole.length - start };
}

/** Turns the numbers that `JSON.parse` could round into strings. */
export function quoteRoundedNumbers(json: string): string {
  return LONG_NUMBER.test(json) ? quoteLongNumbers(json, (number) => !isPrintedDouble(number)) : json;
}

/** Whether the text is a double printed with 17 digits. Some serializers write 4.99 as 4.9900000000000002. */
function isPrintedDouble(text: string): boolean {
  return text.includes('.') && Number(text).toPrecision(17) === text;
}
