import { join } from 'node:path';
import type { FileSystem } from '../../common/platform/files/file-system.ts';
import type { OffsetAndEpoch } from './messages.ts';
import { QUORUM_STATE_FILE } from './quorum-state.ts';

/**
 * A marker file that keeps the voting restriction in place across restarts. It is needed because a partly copied log
 * cannot be told apart from a complete one.
 */
export const CATCH_UP_MARKER = '.catching-up';

/**
 * Restricts the votes of a static voter that started with an empty directory, until it has caught up (ADR 0086). Static
 * voters are identified by node ID alone, so such a voter may have acknowledged records that it no longer has. Its vote
 * could then elect a leader that lacks them.
 */
export class CatchUp {
  readonly markerPath: string;
  readonly #fs: FileSystem;
  readonly #directory: string;
  readonly #otherVoters: readonly number[];
  /** The position at which each voter's log ends, as reported in its latest vote or pre-vote request. */
  readonly #logEnds = new Map<number, OffsetAndEpoch>();
  #isPending = true;

  private constructor(fs: FileSystem, directory: string, otherVoters: readonly number[]) {
    this.markerPath = join(directory, CATCH_UP_MARKER);
    this.#fs = fs;
    this.#directory = directory;
    this.#otherVoters = otherVoters;
  }

  /**
   * Loads the voting restriction, or returns undefined if this node may vote freely. Call this before the quorum state
   * is first written.
   * @param voterIds the node IDs in `controller.quorum.voters`
   */
  static async open(
    fs: FileSystem,
    directory: string,
    nodeId: number,
    voterIds: readonly number[],
  ): Promise<CatchUp | undefined> {
    const otherVoters = voterIds.filter((id) => id !== nodeId);
    if (!voterIds.includes(nodeId) || otherVoters.length === 0) return undefined;
    const catchUp = new CatchUp(fs, directory, otherVoters);
    if (!(await fs.exists(join(directory, QUORUM_STATE_FILE)))) await fs.replaceFile(catchUp.markerPath, '');
    return (await fs.exists(catchUp.markerPath)) ? catchUp : undefined;
  }

  get isPending(): boolean {
    return this.#isPending;
  }

  /**
   * Records where a candidate's log ends, and returns the voters that may have records that the candidate lacks. This
   * replica votes for the candidate only if the list is empty. Every voter that has no leader sends pre-vote requests,
   * so as long as all voters are running, this replica eventually learns where each of their logs ends.
   */
  votersAheadOf(candidateId: number, logEnd: OffsetAndEpoch): number[] {
    if (!this.#isPending) return [];
    if (this.#otherVoters.includes(candidateId)) this.#logEnds.set(candidateId, logEnd);
    // Allow the vote in a new cluster's first election. This is safe because a candidate with an empty log can only win
    // with the votes of all voters.
    if (logEnd.epoch === 0) return [];
    return this.#otherVoters.filter((id) => {
      const other = this.#logEnds.get(id);
      return other === undefined || !isUpToDate(logEnd, other);
    });
  }

  /** Lifts the voting restriction. Call this once the local log contains every committed record. */
  async complete(): Promise<void> {
    await this.#fs.remove(this.markerPath);
    await this.#fs.syncDirectory(this.#directory);
    this.#isPending = false;
  }
}

/** Whether the log that ends at `end` is at least as up to date as the one that ends at `other` (Raft, 5.4.1). */
export function isUpToDate(end: OffsetAndEpoch, other: OffsetAndEpoch): boolean {
  return end.epoch > other.epoch || (end.epoch === other.epoch && end.endOffset >= other.endOffset);
}
