/** Detects sequential readers, and decides how far to read ahead for them. */

const MAX_BLOCKS_AHEAD = 8;
/** A reader is dropped after this many reads by other readers. */
const IDLE_READS = 256;

interface Run {
  /** The keys of the block that is being read, and of the one after it. */
  block: string;
  following: string | undefined;
  /** The number of blocks read before the current one. */
  length: number;
  lastRead: number;
}

export class Runs {
  readonly #cachedBlocks: number;
  #runs: Run[] = [];
  #reads = 0;

  constructor(cachedBlocks: number) {
    this.#cachedBlocks = cachedBlocks;
  }

  /**
   * Records a read, and returns how many blocks to prefetch after this one. A reader that stays in its first block gets
   * none.
   */
  reached(block: string, following: string | undefined): number {
    const lastRead = ++this.#reads;
    this.#runs = this.#runs.filter((each) => lastRead - each.lastRead <= IDLE_READS);
    let run = this.#runs.find((each) => each.block === block);
    if (run === undefined) {
      run = this.#runs.find((each) => each.following === block) ?? { block, following, length: -1, lastRead };
      if (++run.length === 0) this.#runs.push(run);
    }
    Object.assign(run, { block, following, lastRead });
    // Read-ahead shares half of the cache, since a block that is evicted before it is read is a wasted download.
    const share = Math.floor(this.#cachedBlocks / 2 / this.#runs.length);
    return Math.min(2 * run.length, MAX_BLOCKS_AHEAD, share);
  }
}
