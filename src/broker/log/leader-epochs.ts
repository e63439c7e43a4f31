import type { EpochEntry } from './directories/checkpoint-file.ts';

/**
 * Tracks the start offset of each leader epoch in a log. This is the in-memory part of Kafka's `LeaderEpochFileCache`.
 */
export class LeaderEpochs {
  #entries: EpochEntry[] = [];
  #version = 0;

  constructor(entries: Iterable<EpochEntry> = []) {
    for (const { epoch, startOffset } of entries) this.assign(epoch, startOffset);
    this.#version = 0;
  }

  /** Increases with every change, so that an outdated checkpoint file can be detected. */
  get version(): number {
    return this.#version;
  }

  get entries(): readonly EpochEntry[] {
    return this.#entries;
  }

  get latest(): EpochEntry | undefined {
    return this.#entries.at(-1);
  }

  /** Records that `epoch` starts at `startOffset`, and removes conflicting entries. */
  assign(epoch: number, startOffset: number): void {
    const { latest } = this;
    if (latest !== undefined && latest.epoch === epoch && startOffset >= latest.startOffset) return;
    if (epoch < 0 || startOffset < 0) {
      throw new RangeError(`invalid leader epoch entry: epoch ${epoch} at offset ${startOffset}`);
    }
    while (this.#entries.length > 0) {
      const last = this.#entries.at(-1)!;
      if (last.epoch < epoch && last.startOffset < startOffset) break;
      this.#entries.pop();
    }
    this.#entries.push({ epoch, startOffset });
    this.#version++;
  }

  /** Updates the epochs from a batch in the log. Removes conflicting entries, which can only result from corruption. */
  observe(epoch: number, offset: number): void {
    if (epoch < 0) return;
    const { latest } = this;
    if (latest !== undefined && latest.epoch > epoch) {
      const right = this.#entries.filter((entry) => entry.epoch <= epoch || entry.startOffset > offset);
      if (right.length === this.#entries.length) return;
      this.#entries = right;
      this.#version++;
    }
    if (epoch > (this.latest?.epoch ?? -1)) this.assign(epoch, offset);
  }

  /**
   * The end offset of `epoch`, which is the start offset of the next epoch, or `logEndOffset` for the latest epoch. If
   * `epoch` is missing, the largest epoch below it is used. Returns `undefined` for an epoch above the latest.
   */
  endOffsetFor(epoch: number, logEndOffset: number): { leaderEpoch: number; endOffset: number } | undefined {
    if (epoch < 0) return undefined;
    if (this.latest?.epoch === epoch) return { leaderEpoch: epoch, endOffset: logEndOffset };
    const higher = this.#entries.findIndex((entry) => entry.epoch > epoch);
    if (higher < 0) return undefined;
    return { leaderEpoch: this.#entries[higher - 1]?.epoch ?? epoch, endOffset: this.#entries[higher]!.startOffset };
  }

  /** The epoch of the record at `offset`. */
  epochFor(offset: number): number | undefined {
    for (let at = this.#entries.length - 1; at >= 0; at--) {
      if (this.#entries[at]!.startOffset <= offset) return this.#entries[at]!.epoch;
    }
    return undefined;
  }

  /** Removes epochs that start at or above `endOffset`. */
  truncateFromEnd(endOffset: number): void {
    while (this.#entries.length > 0 && this.#entries.at(-1)!.startOffset >= endOffset) {
      this.#entries.pop();
      this.#version++;
    }
  }

  /** Removes epochs that end below `startOffset`, and makes the first remaining epoch start there. */
  truncateFromStart(startOffset: number): void {
    let kept = this.#entries.findIndex((entry) => entry.startOffset > startOffset);
    if (kept < 0) kept = this.#entries.length;
    if (kept === 0) return;
    const { epoch, startOffset: before } = this.#entries[kept - 1]!;
    if (kept === 1 && before === startOffset) return;
    this.#entries.splice(0, kept, { epoch, startOffset });
    this.#version++;
  }

  clear(): void {
    this.#entries = [];
    this.#version++;
  }
}
