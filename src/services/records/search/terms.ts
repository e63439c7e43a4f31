/**
 * The search query language (docs/guides/developing/http.md). The web console also uses it to highlight matches, so
 * this module must not import any other module.
 */

export type Criterion =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'pattern'; readonly source: string; readonly ignoresCase: boolean }
  | { readonly kind: 'comparison'; readonly operator: string; readonly bound: string };

export interface Term {
  /** Whether the term is negated, so that matching messages are excluded. */
  readonly isExcluded: boolean;
  /** The dotted path of the field to search, or undefined to search the whole message. */
  readonly field: string | undefined;
  readonly wanted: Criterion;
  /** The term as it was written, without a leading minus. */
  readonly written: string;
  /** For a term such as `error: timeout`, its two words, because it may be meant as plain text. */
  readonly words: readonly string[];
}

const QUOTED = String.raw`"(?:\\.|[^"\\])*"`;
const NAME = String.raw`[\p{L}_@$][\p{L}\p{N}_@$.-]*`;
/** In `id: 7`, the colon may be followed by a space, but not by an exclusion, a pattern or another field. */
const GAP = String.raw`\s+(?!\s|-[^\s\d-]|/|(?:${NAME}|${QUOTED}):)`;
const TERM = new RegExp(
  // A minus sign before a digit starts a negative number; it does not negate the term.
  String.raw`(?<minus>-(?=[^\s\d-]))?(?<written>` +
    // Accept `"level": "error"`, so that terms can be pasted from JSON.
    String.raw`(?:(?<name>${NAME}):(?<gap>${GAP})?|(?<quotedName>${QUOTED}):\s*)?` +
    String.raw`(?:(?<phrase>${QUOTED}),?|/(?<pattern>(?:\\.|[^/\\])+)/(?<flag>i)?|(?<word>\S+)))(?=\s|$)`,
  'gu',
);
/** A number, or text that starts like a date. */
const COMPARISON = /^([<>]=?)(-?\d+(?:\.\d+)?|\d{4}-\d\d-\d\d\S*)$/;
/** The comma after a value that was pasted from JSON. */
const PASTED_COMMA = /(?<=^(?:-?\d[\d.eE+-]*|true|false|null)),$/;

/**
 * Parses a search query into terms, all of which a message must match. Parsing never fails, because any text that is
 * not special syntax is treated as a plain word.
 */
export function parseTerms(search: string): Term[] {
  return Array.from(search.matchAll(TERM), ({ groups = {} }): Term => {
    const { minus, written = '', name, gap, quotedName, phrase, word = '' } = groups;
    const field = quotedName === undefined ? name : unquoted(quotedName);
    const words = gap === undefined ? [] : [`${name}:`, phrase === undefined ? word : unquoted(phrase)];
    return { isExcluded: minus !== undefined, field, wanted: wantedOf(groups, field !== undefined), written, words };
  });
}

function wantedOf(
  { phrase, pattern, flag, word = '' }: Partial<Record<string, string>>,
  isOfField: boolean,
): Criterion {
  if (phrase !== undefined) return { kind: 'text', text: unquoted(phrase) };
  if (pattern !== undefined) return { kind: 'pattern', source: pattern, ignoresCase: flag !== undefined };
  if (!isOfField) return { kind: 'text', text: word };

  const text = word.replace(PASTED_COMMA, '');
  const [, operator, bound = ''] = COMPARISON.exec(text) ?? [];
  return operator === undefined ? { kind: 'text', text } : { kind: 'comparison', operator, bound };
}

function unquoted(text: string): string {
  return text.slice(1, -1).replace(/\\(["\\])/g, '$1');
}
