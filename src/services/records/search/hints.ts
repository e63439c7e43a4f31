/** Explains why a search may not do what its author meant. The console, the HTTP API and the CLI show the same hints. */
import { batchFilterOf, comparerOf, messageFilterOf } from './filter.ts';
import { type Content, SearchedMessage } from './searched-message.ts';
import { parseTerms, type Term } from './terms.ts';
import { timeOf } from './times.ts';

/** The maximum number of fields that can get a hint. Each adds a prefilter, which runs on the event loop. */
const MAX_FIELDS = 4;
const MAX_SUGGESTIONS = 3;
/** A producer chooses the names of fields, so one with other characters is not shown. */
const PLAIN_PATH = /^[\p{L}\p{N}_@$. -]+$/u;

type Syntax = readonly [written: RegExp, advice: string];

const INSTEAD_OF_OR = 'To match either of two words, use a regular expression: /one|other/i';
const COMPARE_WITH =
  'Compare with a number, a date or a time: field:>5, field:>=2026-01-31 or field:<2026-01-31T12:00Z';

/** Operators of other query languages. They distort the results even if the search finds something. */
const OPERATORS: readonly Syntax[] = [
  [/^(?:OR|or|\|\|?)$/, INSTEAD_OF_OR],
  [/^(?:AND|&&)$/, 'Leave it out, because all terms must match anyway'],
  [/^NOT$/, 'To exclude a term, put a minus sign before it: -word'],
];

/** Syntax of other query languages that is also common in messages. It gets a hint only if nothing matches. */
const LOOKALIKES: readonly Syntax[] = [
  [/^[\p{L}\p{N}_.-]+(?:[<>=]|!=)|^[<>=!]+$/u, 'To compare a field, use field:value, -field:value or field:>5'],
  [/^[^\s:]+:\s*[<>]/, COMPARE_WITH],
  [/^[^\s:]+:$/, 'To search a field, leave out the space after the colon'],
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
    this.#unseen = this.#unseen.filter(({ term }) => !['key', 'value'].includes(term.field));
  }

  /** The terms that no message has had a value for so far. */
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

  markSeen(sightings: readonly Sighting[]): void {
    if (sightings.length === 0) return;
    this.#unseen = this.#unseen.flatMap((each) =>
      stillUnseen([each.term], sightings).map((term) => ({ ...each, term })),
    );
  }

  list({ searched, found }: { readonly searched: number; readonly found: number }): string[] {
    if (searched === 0) return [];
    const missing = new Set(this.unseen.flatMap(hintsAbout));
    return found === 0 ? [...syntaxHints(this.#search, LOOKALIKES), ...missing] : [...missing];
  }
}

function hintsAbout({ field, wanted, written, nearMiss }: FieldTerm): string[] {
  if (nearMiss === 'type' && wanted.kind === 'comparison') {
    if (!Number.isNaN(Number(wanted.bound))) return [`"${field}" is a number in no searched record. ${COMPARE_WITH}.`];
    const time = timeOf(wanted.bound);
    if (time === undefined) return [`"${written}" has no valid date. ${COMPARE_WITH}.`];
    return [
      `"${field}" is a date in no searched record. If it holds milliseconds since 1970, ` +
        `compare it with a number: ${wanted.bound} is ${time.seconds * 1000}.`,
    ];
  }

  const missing =
    `No searched record has a field or header named "${field}". ` +
    'Names are case-sensitive, and a nested field needs its full path, such as parent.child.';
  // The suggestion is a hint of its own, because the console shows only the hints that all pages of a search have.
  return Array.isArray(nearMiss) ? [missing, `Did you mean "${nearMiss.join('" or "')}"?`] : [missing];
}

/** The field exists, but its value cannot be compared; or it does not, but these similar paths do. */
type NearMiss = 'type' | string[];

export interface FieldTerm extends Term {
  readonly field: string;
  readonly nearMiss?: NearMiss;
}

/** A message has a value for the term that is written like this, or else a near miss. */
export interface Sighting {
  readonly written: string;
  readonly nearMiss?: NearMiss;
}

interface UnseenField {
  readonly term: FieldTerm;
  readonly mayBeInBatches: (batches: Buffer) => boolean;
  readonly mayBeInMessage: (content: Content) => boolean;
}

/** Returns what the message adds to the knowledge about the terms. A broker must call it in the sandbox. */
export function fieldsIn(content: Content, terms: readonly FieldTerm[]): Sighting[] {
  const message = new SearchedMessage(content);
  return terms.flatMap(({ field, wanted, written, words, nearMiss }): Sighting[] => {
    const compare = wanted.kind === 'comparison' ? comparerOf(wanted.bound) : () => 0;
    for (const each of message.field(field)) if (compare(each) !== undefined) return [{ written }];
    if (message.isTooLarge) return [{ written }];

    // A term such as `urn:order:7` only looks like a field filter, and is found as plain text.
    const literal = (words[0] ?? written).toLowerCase();
    if (message.lowerTexts.some((text) => text.includes(literal))) return [{ written }];

    if (nearMiss !== 'type' && !message.field(field).next().done) return [{ written, nearMiss: 'type' }];
    if (nearMiss !== undefined) return [];
    const paths = message.pathsEndingWith(field).filter((path) => PLAIN_PATH.test(path));
    return paths.length === 0 ? [] : [{ written, nearMiss: paths.slice(0, MAX_SUGGESTIONS) }];
  });
}

/** Drops the terms that have been seen, and gives the others their latest near miss. */
export function stillUnseen(terms: readonly FieldTerm[], sightings: readonly Sighting[]): FieldTerm[] {
  return terms.flatMap((term) => {
    const latest = sightings.findLast(({ written }) => written === term.written);
    if (latest === undefined) return [term];
    return latest.nearMiss === undefined ? [] : [{ ...term, nearMiss: latest.nearMiss }];
  });
}
