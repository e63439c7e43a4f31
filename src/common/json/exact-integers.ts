/** JSON with 64-bit integers, which `JSON.stringify` rejects and `JSON.parse` rounds. */
import { JsonScanner, Token } from './json-scanner.ts';
import { parseRecordJson } from './untrusted-json.ts';

/** Like `JSON.stringify`, but writes a bigint as a number with all its digits. */
export function stringifyExactly(value: unknown): string {
  let hasBigint = false;
  const withPrefix = (prefix: string): string =>
    JSON.stringify(value, (_name, each) => {
      if (typeof each !== 'bigint') return each;
      hasBigint = true;
      return `${prefix}${each}`;
    });
  const json = withPrefix('');
  if (!hasBigint) return json;

  // Node 20 has no `JSON.rawJSON`, so bigints become strings with a prefix that no other string has.
  let prefix = 'bigint#';
  while (json.includes(prefix)) prefix += '#';
  return withPrefix(prefix).replace(new RegExp(`"${prefix}(-?\\d+)"`, 'g'), '$1');
}

/** Like `JSON.parse`, but returns an integer that a number cannot hold as a string of its digits. */
export function parseExactly(json: string): unknown {
  const scanner = new JsonScanner(json);
  const tokens: string[] = [];
  while (scanner.next() !== Token.END) {
    const { text } = scanner;
    tokens.push(/^-?\d+$/.test(text) && !Number.isSafeInteger(Number(text)) ? `"${text}"` : text);
  }
  return parseRecordJson(tokens.join(' '));
}
