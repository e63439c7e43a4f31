/** Explains why a search may not do what its author meant. The console, the HTTP API and the CLI show the same hints. */
import { batchFilterOf, messageFilterOf } from './filter.ts';
import { type Content, SearchedMessage } from './searched-message.ts';
import { parseTerms, type Term } from './terms.ts';

/** The maximum number of fields that can get a hint. Each adds a prefilter, which runs on the event loop. */
const MAX_FIELDS = 4;

type Syntax = readonly [written: RegExp, advice: string];

const INSTEAD_OF_OR = 'To match either of two words, use a regular expression: /one|other/i';

/** Operators of other query languages. They distort the results even if the search finds something. */
const OPERATORS: readonly Syntax[] = [
  [/^(?:OR|or|\|\|?)$/, INSTEAD_OF_OR],
  [/^(?:AND|&&)$/, 'Leave it out, because all terms must match anyway'],
  [/^NOT$/, 'To exclude a term, put a minus sign before it: -word'],
];

/** Syntax of other query languages that is also common in messages. It gets a hint only if nothing matches. */
const LOOKALIKES: readonly Syntax[] = [
  [/^[\p{L}\p{N}_.-]+(?:[<>=]|!=)|^[<>=!]+$/u, 'To compare a field, use field:value, -field:value or field:>5'],
  [/.\|./, INSTEAD_OF_OR],
  [/\*/, 'Instead of a wildcard, use a regular expression: /ord.*7/'],
];

export function operatorHints(search: string): string[] {
  return syntaxHints(search, OPERATORS);
}

function syntaxHints(search: string, syntaxes: readonly Syntax[]): string[] {
  const words = parseTerms(search).filter(({ wanted, written }) => wanted.kind === 'text' && !/",?$/.test(written));
  return syntaxes.flatMap(([pattern, advice]) => {
    const term = words.find(({ written }) => pattern.test(written));
    return term === undefined ? [] : [`"${term.written}" is searched as plain text. ${advice}.`];
  });
}

/** The hints that depend on the searched messages. */
export class ResultHints {
  readonly #search: string;
  #unseen: UnseenField[];

  constructor(search: string) {
    this.#search = search;
    const terms = parseTerms(search).filter((term): term is FieldTerm => term.field !== undefined);
    this.#unseen = terms.slice(0, MAX_FIELDS).map((term) => {
      // The last name of a path occurs literally in every message that has the field.
      const name = JSON.stringify(term.field.split('.').at(-1));
      return { term, mayBeInBatches: batchFilterOf(name), mayBeInMessage: messageFilterOf(name) };
    });
    this.markSeen(['key', 'value']);
  }

  /** The terms whose field no message has had so far. */
  get unseen(): FieldTerm[] {
    return this.#unseen.map(({ term }) => term);
  }

  /** Whether the batches could have an unseen field. If so, they must be examined even if they cannot match. */
  needsBatches(batches: Buffer): boolean {
    return this.#unseen.some(({ mayBeInBatches }) => mayBeInBatches(batches));
  }

  needsMessage(content: Content): boolean {
    return this.#unseen.some(({ mayBeInMessage }) => mayBeInMessage(content));
  }

  markSeen(fields: readonly string[]): void {
    this.#unseen = this.#unseen.filter(({ term }) => !fields.includes(term.field));
  }

  list({ searched, found }: { readonly searched: number; readonly found: number }): string[] {
    if (searched === 0) return [];
    const fields = new Set(this.unseen.map(({ field }) => field));
    const missing = Array.from(
      fields,
      (field) =>
        `No searched message has a field or header named "${field}". ` +
        'Names are case-sensitive, and a nested field needs its full path, such as parent.child.',
    );
    return found === 0 ? [...syntaxHints(this.#search, LOOKALIKES), ...missing] : missing;
  }
}

export interface FieldTerm extends Term {
  readonly field: string;
}

interface UnseenField {
  readonly term: FieldTerm;
  readonly mayBeInBatches: (batches: Buffer) => boolean;
  readonly mayBeInMessage: (content: Content) => boolean;
}

/** Returns the fields of `terms` that the message has, or may have. A broker must call it in the sandbox. */
export function fieldsIn(content: Content, terms: readonly FieldTerm[]): string[] {
  const message = new SearchedMessage(content);
  const isThere = ({ field, written }: FieldTerm): boolean => {
    if (!message.field(field).next().done || message.isTooLarge) return true;
    // A term such as `urn:order:7` only looks like a field filter, and is found as plain text.
    const literal = written.toLowerCase();
    return message.lowerTexts.some((text) => text.includes(literal));
  };
  return terms.filter(isThere).map(({ field }) => field);
}
