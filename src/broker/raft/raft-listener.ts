import type { LoggedBatch } from './logged-batch.ts';
import type { OffsetAndEpoch } from './messages.ts';

/**
 * A state machine that receives the committed batches of the metadata log. Its methods are called in order, one at a
 * time.
 */
export interface RaftListener {
  onCommitted(batch: LoggedBatch): void;
  /**
   * Delivers a snapshot, which replaces all state below `id.endOffset`. `onCommitted` is not called for the batches
   * that the snapshot covers.
   */
  onSnapshot(content: readonly LoggedBatch[], id: OffsetAndEpoch): void;
  /** Called after each fetch, if the listener has by then received all batches up to the leader's high watermark. */
  onCaughtUp(): void;
  /** Called when the leader changes or becomes unknown. */
  onLeaderChange(): void;
  /** Called when this node is the leader and all committed batches of earlier epochs have been delivered. */
  onLeader(epoch: number): void;
  /** Called when this node loses leadership. Uncommitted batches may be lost. */
  onLeaderLost(epoch: number): void;
}
