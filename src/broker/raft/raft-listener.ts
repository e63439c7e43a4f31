import type { LoggedBatch } from './logged-batch.ts';
import type { OffsetAndEpoch } from './messages.ts';

/** Builds its state from the committed batches of the metadata log. Its methods are called in order, one at a time. */
export interface RaftListener {
  /** A batch is committed. */
  onCommitted(batch: LoggedBatch): void;
  /**
   * The snapshot replaces everything below `id.endOffset`. Called instead of `onCommitted` for the batches that it
   * covers.
   */
  onSnapshot(content: readonly LoggedBatch[], id: OffsetAndEpoch): void;
  /**
   * This node follows, and has delivered everything that its leader reported as committed. Called after every fetch.
   */
  onCaughtUp(): void;
  /** Another replica leads, or this one knows no leader. */
  onLeaderChange(): void;
  /** This node leads, and all committed batches of earlier epochs have been delivered. */
  onLeader(epoch: number): void;
  /** This node no longer leads. Batches that were appended but not committed may be lost. */
  onLeaderLost(epoch: number): void;
}
