import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Token } from '../../../src/common/json/json-scanner.ts';
import { TextScanner } from '../../../src/common/json/text-scanner.ts';

function tokensOf(json: string): [text: string, isScalar: boolean][] {
  const scanner = new TextScanner(json);
  const tokens: [string, boolean][] = [];
  while (scanner.next() !== Token.END) tokens.push([scanner.text, scanner.isScalar]);
  return tokens;
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

test('a text is one valid scalar exactly if JSON.parse accepts it', async () => {
  // The low bytes of the last three characters are a quote, a backslash and a line feed.
  const unit = fc.constantFrom(...'"\\-+.01eEu\né', 'true', 'null', 'false', '\\u00e', '\ud800', 'Ģ', 'Ŝ', 'Ċ');
  const property = fc.property(fc.string({ unit, maxLength: 5 }), fc.constantFrom('', '"'), (inner, quote) => {
    const text = quote + inner + quote;
    const tokens = tokensOf(text);
    expect(tokens.length === 1 && tokens[0]![1]).toBe(isJson(text));
  });
  await fc.assert(property, { numRuns: 5000, seed: 1 });
});

test('positions count characters, whatever their size in UTF-8', () => {
  expect(tokensOf('["😀Ģ", 1]').map(([text]) => text)).toEqual(['[', '"😀Ģ"', ',', '1', ']']);
});
