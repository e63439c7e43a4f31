import { differenceOf, varyingParts } from '../outputs/compare.ts';
import { type ExpectedOutput, exactly, identifier, ignoring } from '../outputs/expected.ts';
import type { Item } from '../outputs/item.ts';

/** Enough readings that a field which has only a few values, such as a query's duration, has changed in one of them. */
const RECENT_READINGS = 10;

/** Tracks how the `--state` rows change between readings. Fields that the user ignores do not count. */
export class StateChanges {
  readonly #comparison: ExpectedOutput;
  #rows: readonly Item[] | undefined;
  /** The fields that each recent reading has changed, and both versions of their rows. */
  #recent: { paths: string[]; rows: Item[] }[] = [];

  constructor(ignore: readonly string[] = []) {
    this.#comparison = ignoring(exactly('(state)', []), ignore);
  }

  /** The fields that have recently changed more than once, while no row was added or removed. */
  get varyingFields(): string[] {
    const paths = this.#recent.flatMap((each) => each.paths);
    return [...new Set(paths.filter((path, index) => paths.indexOf(path) < index))];
  }

  /** The recent versions of the rows in which a field has changed. */
  rowsChangedIn(path: string): Item[] {
    return this.#recent.flatMap(({ paths, rows }) => (paths.includes(path) ? rows : []));
  }

  /** Returns whether the rows differ from those of the previous reading. */
  add(rows: readonly Item[]): boolean {
    const previous = this.#rows ?? rows;
    this.#rows = rows;

    const { missing, unexpected, duplicates } = differenceOf(previous, rows, identifier(this.#comparison));
    const added = [...unexpected, ...duplicates];
    const change = { paths: varyingParts(missing, added, this.#comparison), rows: [...missing, ...added] };
    this.#recent = [...this.#recent, change].slice(-RECENT_READINGS);
    return missing.length + added.length > 0;
  }
}
