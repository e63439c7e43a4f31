/**
 * The search query language (docs/guides/developing/http.md). The web console also uses it to highlight matches, so
 * this module must not import any other module.
 */

export type Criterion =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'pattern'; readonly source: string; readonly ignoresCase: boolean }
  | { readonly kind: 'comparison'; readonly operator: string; readonly number: string };

export interface Term {
  /** Whether the term is negated, so that matching messages are excluded. */
  readonly isExcluded: boolean;
  /** The dotted path of the field to search, or undefined to search the whole message. */
  readonly field: string | undefined;
  readonly wanted: Criterion;
  /** The term as it was written, without a leading minus. */
  readonly written: string;
}

const QUOTED = String.raw`"(?:\\.|[^"\\])*"`;
const TERM = new RegExp(
  // A minus sign before a digit starts a negative number; it does not negate the term.
  String.raw`(?<minus>-(?=[^\s\d-]))?(?<written>` +
    // Accept `"level": "error"`, so that terms can be pasted from JSON.
    String.raw`(?:(?<name>[\p{L}_@$][\p{L}\p{N}_@$.-]*):|(?<quotedName>${QUOTED}):\s*)?` +
    String.raw`(?:(?<phrase>${QUOTED}),?|/(?<pattern>(?:\\.|[^/\\])+)/(?<flag>i)?|(?<word>\S+)))(?=\s|$)`,
  'gu',
);
const COMPARISON = /^([<>]=?)(-?\d+(?:\.\d+)?)$/;

/**
 * Parses a search query into terms, all of which a message must match. Parsing never fails, because any text that is
 * not special syntax is treated as a plain word.
 */
export function parseTerms(search: string): Term[] {
  return Array.from(search.matchAll(TERM), ({ groups = {} }): Term => {
    const { minus, written = '', name, quotedName } = groups;
    const field = quotedName === undefined ? name : unquoted(quotedName);
    return { isExcluded: minus !== undefined, field, wanted: wantedOf(groups, field !== undefined), written };
  });
}

function wantedOf(
  { phrase, pattern, flag, word = '' }: Partial<Record<string, string>>,
  isOfField: boolean,
): Criterion {
  if (phrase !== undefined) return { kind: 'text', text: unquoted(phrase) };
  if (pattern !== undefined) return { kind: 'pattern', source: pattern, ignoresCase: flag !== undefined };
  const [, operator, number = ''] = (isOfField && COMPARISON.exec(word)) || [];
  return operator === undefined ? { kind: 'text', text: word } : { kind: 'comparison', operator, number };
}

function unquoted(text: string): string {
  return text.slice(1, -1).replace(/\\(["\\])/g, '$1');
}
