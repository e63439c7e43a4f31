/** Extracts a one-line excerpt of a long text, showing the part that matches the search. */
import { parseTerms } from '../../src/services/records/search/terms.ts';

const LENGTH = 300;
const BEFORE = 10;

export interface Excerpt {
  readonly before: string;
  readonly found: string;
  readonly after: string;
}

export function excerpt(text: string, search: string): Excerpt {
  const [at, length] = firstFound(text, search);
  if (at < 0) return { before: '', found: '', after: lineFrom(text, 0) };
  const from = at <= LENGTH ? 0 : at - BEFORE;
  const end = at + length;
  return {
    before: `${from === 0 ? '' : '…'}${oneLine(text.slice(from, at))}`,
    found: text.slice(at, end),
    after: lineFrom(text, end),
  };
}

/** Splits the text before a match into its start, which a narrow column may cut, and the context of the match. */
export function splitBefore(before: string): { readonly start: string; readonly context: string } {
  const characters = [...before];
  // The extra character is the ellipsis of an excerpt that has been cut already.
  const at = Math.max(0, characters.length - BEFORE - 1);
  return { start: characters.slice(0, at).join(''), context: characters.slice(at).join('') };
}

/**
 * The position and length of the first matching term. Regular expressions are not highlighted, because they could hang
 * the browser.
 */
function firstFound(text: string, search: string): [at: number, length: number] {
  const terms = parseTerms(search);
  const lower = terms.length === 0 ? '' : text.toLowerCase();
  for (const { isExcluded, field, wanted } of terms) {
    if (isExcluded || wanted.kind !== 'text') continue;
    const name = field === undefined ? 0 : lower.indexOf(`${field.split('.').at(-1)?.toLowerCase()}"`);
    const at = lower.indexOf(wanted.text.toLowerCase(), name);
    if (at >= 0) return [at, wanted.text.length];
  }
  return [-1, 0];
}

function lineFrom(text: string, start: number): string {
  const end = start + LENGTH;
  return `${oneLine(text.slice(start, end))}${end < text.length ? '…' : ''}`;
}

function oneLine(text: string): string {
  return text.replace(/(?:\r\n|[\n\t ])+/g, ' ');
}
