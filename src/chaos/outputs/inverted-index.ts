import { getOrInsert } from '../../common/collections/get-or-insert.ts';

/** Finds entries by the terms that they contain, so that judging need not compare each item with every other. */
export class InvertedIndex<Entry, Term = string> {
  readonly #entries = new Map<Term, Entry[]>();

  constructor(entries: Iterable<Entry>, termsOf: (entry: Entry) => Iterable<Term>) {
    for (const entry of entries) {
      for (const term of termsOf(entry)) {
        const known = getOrInsert(this.#entries, term, () => []);
        if (known.at(-1) !== entry) known.push(entry);
      }
    }
  }

  /** The entries that contain the term, in their original order. */
  with(term: Term): readonly Entry[] {
    return this.#entries.get(term) ?? [];
  }

  rarestFirst(terms: Iterable<Term>): Term[] {
    return [...terms].sort((a, b) => this.with(a).length - this.with(b).length);
  }
}
