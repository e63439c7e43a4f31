/** A problem that was found while validating a file. */

export interface Fault {
  /** Position in the file; undefined if the fault concerns the whole file. */
  readonly position?: number;
  /** A description of the fault, without a trailing full stop. */
  readonly what: string;
}

export interface Verdict {
  readonly faults: readonly Fault[];
  /** A summary of the contents, shown if the file is valid. */
  readonly content: string;
  /** How the broker handles the faults at the next startup, or what the operator can do. */
  readonly remedy?: string;
}

/** The maximum number of faults listed per file. A damaged file could otherwise report one for every byte. */
const MAX_FAULTS = 8;

/** Collects faults, keeping the first few and counting the rest. */
export class Faults {
  readonly #first: Fault[] = [];
  #count = 0;

  add(what: string, position?: number): void {
    this.#count++;
    if (this.#first.length < MAX_FAULTS) this.#first.push(position === undefined ? { what } : { position, what });
  }

  get count(): number {
    return this.#count;
  }

  list(): Fault[] {
    const more = this.#count - this.#first.length;
    return more === 0 ? this.#first : [...this.#first, { what: `and ${more} more faults` }];
  }
}

/** Formats a file's validation result as a human-readable line, such as `verdict: FILE: ok, …`. */
export function formatVerdict(path: string, { faults, content, remedy }: Verdict): string {
  if (faults.length === 0) return `verdict: ${path}: ok, ${content}`;
  const clauses = faults.map(({ position, what }) => (position === undefined ? what : `at byte ${position} ${what}`));
  return `verdict: ${path}: wrong: ${clauses.join('; ')}${remedy === undefined ? '' : `. ${remedy}`}`;
}
