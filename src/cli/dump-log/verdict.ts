/** The verdict on a file: whether it is valid, or what is wrong and what the next start does about it. */

export interface Fault {
  /** Position in the file; undefined if the fault concerns the whole file. */
  readonly position?: number;
  /** A clause without a full stop. */
  readonly what: string;
}

export interface Verdict {
  readonly faults: readonly Fault[];
  /** Describes the file's content, for a valid file. */
  readonly content: string;
  /** What the broker's next start does about the faults, or what the operator can do. */
  readonly remedy?: string;
}

/** A damaged file may have a fault at every byte. */
const MAX_FAULTS = 8;

/** Collects faults. Keeps the first ones and counts the rest. */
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
    return more === 0 ? this.#first : [...this.#first, { what: `and ${more} more of the kind` }];
  }
}

/** `1 record`, `2 records` */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}

/** One line for a person: `verdict: FILE: ok, …`. */
export function formatVerdict(path: string, { faults, content, remedy }: Verdict): string {
  if (faults.length === 0) return `verdict: ${path}: ok, ${content}`;
  const clauses = faults.map(({ position, what }) => (position === undefined ? what : `at byte ${position} ${what}`));
  return `verdict: ${path}: wrong: ${clauses.join('; ')}${remedy === undefined ? '' : `. ${remedy}`}`;
}
