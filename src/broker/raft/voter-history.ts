import type { LoggedControl, Voters } from './logged-batch.ts';

interface Entry<T> {
  readonly offset: number;
  readonly value: T;
}

/** The placeholder offset for values that come from a snapshot or from the configuration rather than from the log. */
const BEFORE_LOG = -1;

/**
 * Tracks how kraft.version and the voter set have changed, by log offset. A change takes effect as soon as it is
 * written, without waiting for the commit (KIP-853), and is undone if log truncation removes it.
 */
export class VoterHistory {
  readonly #static: Voters;
  #versions: Entry<number>[] = [];
  #voters: Entry<Voters>[] = [];

  /**
   * @param staticVoters the voters from `controller.quorum.voters`, which apply until a voter set is written to the log
   */
  constructor(staticVoters: Voters) {
    this.#static = staticVoters;
  }

  get kraftVersion(): number {
    return this.#versions.at(-1)?.value ?? 0;
  }

  get voters(): Voters {
    return this.#voters.at(-1)?.value ?? this.#static;
  }

  /** The offset of the latest voter set; undefined if it is not in the log. */
  get votersOffset(): number | undefined {
    const offset = this.#voters.at(-1)?.offset;
    return offset === undefined || offset === BEFORE_LOG ? undefined : offset;
  }

  /** The kraft.version and voters in effect just before `endOffset`. */
  at(endOffset: number): { readonly kraftVersion: number; readonly voters: Voters } {
    const last = <T>(entries: readonly Entry<T>[]) => entries.findLast(({ offset }) => offset < endOffset)?.value;
    return { kraftVersion: last(this.#versions) ?? 0, voters: last(this.#voters) ?? this.#static };
  }

  add(controls: readonly LoggedControl[], baseOffset: number): void {
    controls.forEach((control, i) => {
      if (control.type === 'kraftVersion') this.#versions.push({ offset: baseOffset + i, value: control.kraftVersion });
      if (control.type === 'kraftVoters') this.#voters.push({ offset: baseOffset + i, value: control.voters });
    });
  }

  /** Replaces the history with the values from a snapshot. */
  loadSnapshot(controls: readonly LoggedControl[]): void {
    this.#versions = [];
    this.#voters = [];
    for (const control of controls) {
      if (control.type === 'kraftVersion') this.#versions = [{ offset: BEFORE_LOG, value: control.kraftVersion }];
      if (control.type === 'kraftVoters') this.#voters = [{ offset: BEFORE_LOG, value: control.voters }];
    }
  }

  truncateTo(endOffset: number): void {
    this.#versions = this.#versions.filter(({ offset }) => offset < endOffset);
    this.#voters = this.#voters.filter(({ offset }) => offset < endOffset);
  }

  /** Removes the entries that had already been superseded at `startOffset`. */
  trimBefore(startOffset: number): void {
    const trim = <T>(entries: Entry<T>[]): Entry<T>[] => {
      const kept = entries.findLastIndex(({ offset }) => offset < startOffset);
      return kept <= 0 ? entries : entries.slice(kept);
    };
    this.#versions = trim(this.#versions);
    this.#voters = trim(this.#voters);
  }
}
