/** Checks the safety invariants from figure 3 of the Raft paper after every simulated event. */
import type { LoggedBatch } from '../../../../src/broker/raft/logged-batch.ts';
import type { OffsetAndEpoch } from '../../../../src/broker/raft/messages.ts';
import type { Entry } from './disk.ts';

interface Committed {
  readonly epoch: number;
  /** The epoch in which the batch was committed. Later than `epoch` if a later leader committed it. */
  readonly commitEpoch: number;
  readonly content: string;
}

export class Violation extends Error {
  override readonly name = 'Violation';
}

export class Safety {
  readonly #leaders = new Map<number, number>();
  /** The batches that have been committed, keyed by base offset. */
  readonly #committed = new Map<number, Committed>();
  #committedEnd = 0;
  /** Maps each offset to the digest of all committed batches below that offset. */
  readonly #digests = new Map<number, string>([[0, '']]);

  get committedEnd(): number {
    return this.#committedEnd;
  }

  get leaders(): number {
    return this.#leaders.size;
  }

  /**
   * Checks election safety: each epoch has at most one leader. Returns true the first time that this leader is seen.
   */
  leads(nodeId: number, epoch: number): boolean {
    const known = this.#leaders.get(epoch);
    if (known === nodeId) return false;
    if (known !== undefined) throw new Violation(`nodes ${known} and ${nodeId} both lead epoch ${epoch}`);
    this.#leaders.set(epoch, nodeId);
    return true;
  }

  /**
   * Checks leader completeness: a new leader must have all batches that were committed up to its epoch. A delayed vote
   * can elect a leader after a later epoch has committed batches, including older ones. Such a leader may lack them,
   * and cannot commit anything because a majority has left its epoch.
   */
  leadsWith(log: readonly Entry[], logStartOffset: number, nodeId: number, epoch: number): void {
    const own = new Map(log.map((entry) => [entry.baseOffset, entry]));
    for (const [offset, committed] of this.#committed) {
      if (offset < logStartOffset || committed.commitEpoch > epoch) continue;
      if (own.get(offset)?.epoch !== committed.epoch) {
        throw new Violation(`node ${nodeId} leads epoch ${epoch} without the committed batch at offset ${offset}`);
      }
    }
  }

  /**
   * Checks that a committed batch never changes and is identical on every node.
   * @param nodeEpoch the node's current epoch. The first node to report a batch determines its commit epoch.
   */
  committed(nodeId: number, batch: LoggedBatch, nodeEpoch = batch.epoch): void {
    const { baseOffset, lastOffset, epoch, frames, controls } = batch;
    const content = frames.length > 0 ? frames.join() : JSON.stringify(controls);
    const known = this.#committed.get(baseOffset);
    if (known === undefined) {
      if (baseOffset < this.#committedEnd) {
        throw new Violation(`node ${nodeId} sees a batch begin at offset ${baseOffset}, inside one that is committed`);
      }
      this.#committed.set(baseOffset, { epoch, commitEpoch: nodeEpoch, content });
      this.#digests.set(lastOffset + 1, digest(this.#digests.get(baseOffset) ?? '', content));
      this.#committedEnd = lastOffset + 1;
    } else if (known.epoch !== epoch || known.content !== content) {
      throw new Violation(
        `node ${nodeId} has ${content} of epoch ${epoch} committed at offset ${baseOffset}, where ${known.content} of ` +
          `epoch ${known.epoch} was`,
      );
    }
  }

  /**
   * A leader commits records from earlier epochs only by committing a record from its own epoch. Until then, they may
   * be replaced (Raft paper, section 5.4.2).
   */
  leaderCommits(nodeId: number, epoch: number, last: Entry | undefined): void {
    if (last !== undefined && last.epoch !== epoch) {
      throw new Violation(`node ${nodeId} leads epoch ${epoch} and commits up to a record of epoch ${last.epoch}`);
    }
  }

  /** Checks that a record that was acknowledged to its writer has been committed. */
  acknowledged(baseOffset: number, frame: string): void {
    if (this.#committed.get(baseOffset)?.content !== frame) {
      throw new Violation(`${frame} was acknowledged at offset ${baseOffset}, and something else is committed there`);
    }
  }

  digestAt(endOffset: number): string | undefined {
    return this.#digests.get(endOffset);
  }

  /** Checks that a snapshot matches the committed state at the snapshot's end offset. */
  snapshot(nodeId: number, { endOffset }: OffsetAndEpoch, text: string): void {
    const known = this.#digests.get(endOffset);
    if (known !== text) {
      throw new Violation(`node ${nodeId} loads a snapshot of offset ${endOffset} that is not its state`);
    }
  }

  /** Checks log matching: if two logs contain the same batch, they must be identical up to that batch. */
  logsMatch(logs: readonly (readonly Entry[])[]): void {
    for (const [i, a] of logs.entries()) {
      for (const b of logs.slice(i + 1)) {
        const byOffset = new Map(b.map((entry) => [entry.baseOffset, entry]));
        const common = a.findLast(({ baseOffset, epoch }) => byOffset.get(baseOffset)?.epoch === epoch);
        const from = Math.max(a[0]?.baseOffset ?? 0, b[0]?.baseOffset ?? 0);
        for (const entry of a) {
          if (common === undefined || entry.baseOffset > common.baseOffset) break;
          if (entry.baseOffset < from) continue;
          const other = byOffset.get(entry.baseOffset);
          if (other?.epoch !== entry.epoch || !other.bytes.equals(entry.bytes)) {
            throw new Violation(`two logs agree at offset ${common.baseOffset} and differ at ${entry.baseOffset}`);
          }
        }
      }
    }
  }
}

/** Computes the FNV-1a hash of the previous digest followed by the new content. */
function digest(before: string, content: string): string {
  let hash = 0x811c9dc5;
  for (const text of [before, content]) {
    for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193) >>> 0;
  }
  return hash.toString(16);
}
