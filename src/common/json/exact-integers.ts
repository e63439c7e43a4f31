/** JSON with 64-bit integers, which `JSON.stringify` rejects and `JSON.parse` rounds. */
import { Token } from './json-scanner.ts';
import { TextScanner } from './text-scanner.ts';
import { parseRecordJson } from './untrusted-json.ts';

/** 2^53 has this many digits. */
const MIN_UNSAFE_DIGITS = 16;
const LONG_NUMBER = new RegExp(`\\d{${MIN_UNSAFE_DIGITS}}`);

/** Like `JSON.stringify`, but writes a bigint as a number with all its digits. */
export function stringifyExactly(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch {
    // A replacer is several times slower. If a bigint was not the cause, this throws the same error.
    return stringifyBigints(value);
  }
}

function stringifyBigints(value: unknown): string {
  return JSON.stringify(value, (_name, each) => (typeof each === 'bigint' ? rawNumber(String(each)) : each));
}

/** Returns a value that `JSON.stringify` writes as this text. */
export function rawNumber(text: string): unknown {
  // TypeScript's libraries do not declare this function yet.
  return (JSON as JSON & { rawJSON(text: string): unknown }).rawJSON(text);
}

/** Like `JSON.parse`, but returns an integer that a number cannot hold as a string of its digits. */
export function parseExactly(json: string): unknown {
  return parseRecordJson(LONG_NUMBER.test(json) ? quoteLongNumbers(json, isUnsafeInteger) : json);
}

function isUnsafeInteger(number: string): boolean {
  return /^-?\d+$/.test(number) && !Number.isSafeInteger(Number(number));
}

/**
 * Turns those numbers into strings that have enough characters to be rounded, and for which `isRounded` is true. A
 * reviver could read their text too, but is several times slower.
 */
export function quoteLongNumbers(json: string, isRounded: (number: string) => boolean): string {
  const scanner = new TextScanner(json);
  let quoted = '';
  let copied = 0;
  for (let token = scanner.next(); token !== Token.END; token = scanner.next()) {
    const { start, end, isScalar } = scanner;
    if (token === Token.STRING || !isScalar || end - start < MIN_UNSAFE_DIGITS || !isRounded(scanner.text)) continue;
    quoted += `${json.slice(copied, start)}"${scanner.text}"`;
    copied = end;
  }
  return quoted + json.slice(copied);
}
