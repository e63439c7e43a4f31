/** JSON with 64-bit integers, which `JSON.stringify` rejects and `JSON.parse` rounds. */
import { JsonScanner, Token } from './json-scanner.ts';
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
  // TypeScript's libraries do not declare this function yet.
  const { rawJSON } = JSON as JSON & { rawJSON(text: string): unknown };
  return JSON.stringify(value, (_name, each) => (typeof each === 'bigint' ? rawJSON(String(each)) : each));
}

/** Like `JSON.parse`, but returns an integer that a number cannot hold as a string of its digits. */
export function parseExactly(json: string): unknown {
  if (!LONG_NUMBER.test(json)) return parseRecordJson(json);

  const scanner = new JsonScanner(json);
  let quoted = '';
  let copied = 0;
  for (let token = scanner.next(); token !== Token.END; token = scanner.next()) {
    if (token === Token.STRING || scanner.end - scanner.start < MIN_UNSAFE_DIGITS) continue;
    const { text } = scanner;
    if (!/^-?\d+$/.test(text) || Number.isSafeInteger(Number(text))) continue;
    quoted += `${json.slice(copied, scanner.start)}"${text}"`;
    copied = scanner.end;
  }
  return parseRecordJson(quoted + json.slice(copied));
}
