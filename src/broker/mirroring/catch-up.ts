/** Decides when a mirror has copied everything from a source that has stopped receiving records (ADR 0094). */
import { LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import { delayedMessageCount, mayReadScheduler, schedulerEndOffsets } from '../../admin/mirror/delayed-messages.ts';
import type { SyncResult } from '../../admin/mirror/metadata-sync.ts';
import { nextWriteExpectedByMs, RHYTHM_WINDOW_MS } from '../../admin/mirror/write-rhythm.ts';
import type { Cluster } from '../../client/cluster.ts';
import { type Isolation, listOffsetsOnce } from '../../client/consume/offsets.ts';
import { count } from '../../common/text/wording.ts';

/** By default, the source must receive nothing for at least this long. */
const MIN_IDLE_MS = 2_000;
/**
 * How long to wait for open transactions. A transaction coordinator failover can delay the markers of a transaction
 * that has already committed.
 */
const IDLE_WITH_TRANSACTIONS_MS = 15_000;

/** The state of the source that a promotion copies. */
interface SourceState {
  readonly endOffsets: ReadonlyMap<string, number>;
  readonly delayedMessages: number;
  /** The end offsets of the scheduler's log, read before `endOffsets`. Null if no delayed message can be copied. */
  readonly schedulerOffsets: readonly number[] | null;
  /** The partitions with open transactions. */
  readonly unstable: readonly string[];
}

/** Lives for as long as one promotion is waiting. */
export class CatchUp {
  /** Set by each call of `check`. */
  state: SourceState | undefined;
  /** The metadata sync that must not be repeated. See `restartAfter`. */
  finalSync: SyncResult | undefined;
  readonly #source: Cluster;
  readonly #destination: Cluster;
  readonly #idleMs: number | undefined;
  #idle: { readonly fingerprint: string; readonly sinceMs: number; expectedMs?: number } | undefined;

  /** @param idleMs see `PromoteOptions` */
  constructor(source: Cluster, destination: Cluster, idleMs: number | undefined) {
    this.#source = source;
    this.#destination = destination;
    this.#idleMs = idleMs;
  }

  /** Returns a description of what the promotion is still waiting for, or null if it can proceed. */
  async check(partitions: readonly TopicPartition[]): Promise<string | null> {
    const { clock } = this.#source.ports;
    const local = await endOffsets(this.#destination, partitions);
    // With `--idle 0`, keep the end offsets of the first check, or a busy source could never be caught up with. Read
    // them again only if partitions were added or transactions were open.
    const isFixed =
      this.#idleMs === 0 && this.state?.endOffsets.size === partitions.length && this.state.unstable.length === 0;
    const state = isFixed ? this.state! : await this.#readSource(partitions);
    this.state = state;
    const fingerprint = JSON.stringify([[...state.endOffsets].sort(), state.delayedMessages]);
    if (this.#idle?.fingerprint !== fingerprint) this.#idle = { fingerprint, sinceMs: clock.monotonic() };
    const idle = this.#idle;
    const idleMs = clock.monotonic() - idle.sinceMs;
    const hint = state.delayedMessages > 0 ? '; if only delayed messages are being delivered, use --idle 0' : '';
    if (idleMs < (this.#idleMs ?? MIN_IDLE_MS)) return `producers to stop writing to the source${hint}`;
    const behind = [...state.endOffsets].filter(([name, offset]) =>
      this.#idleMs === 0 ? !(local.get(name)! >= offset) : local.get(name) !== offset,
    );
    if (behind.length > 0) return `${count(behind.length, 'partition')} to catch up, such as ${behind[0]![0]}`;
    if (this.#idleMs === undefined && idleMs < RHYTHM_WINDOW_MS) {
      idle.expectedMs ??= await nextWriteExpectedByMs(this.#destination, partitions, local);
      if (clock.now() < idle.expectedMs) return 'the next write of a slow producer; if it has stopped, use --idle 2';
    }
    return state.unstable.length > 0 && idleMs < IDLE_WITH_TRANSACTIONS_MS
      ? 'open transactions of the source to end'
      : null;
  }

  /**
   * Makes the next check read the source again, and keeps the group positions of `sync`. They must be older than the
   * goal: a job counts as finished once its retry is stored, so a later position would lose that job.
   */
  restartAfter(sync: SyncResult): void {
    this.finalSync = sync;
    this.state = undefined;
  }

  async #readSource(partitions: readonly TopicPartition[]): Promise<SourceState> {
    const source = this.#source;
    const topics = [...new Set(partitions.map(({ topic }) => topic))];
    let delayedMessages = await delayedMessageCount(source, topics);
    const schedulerOffsets =
      delayedMessages > 0 && (await mayReadScheduler(source)) ? await schedulerEndOffsets(source) : null;
    // Count again, so that the promotion does not expect messages that were delivered before the cut.
    if (schedulerOffsets !== null) delayedMessages = await delayedMessageCount(source, topics);
    const ends = await endOffsets(source, partitions);
    const stable = await endOffsets(source, partitions, 'read_committed');
    const unstable = [...ends].filter(([name, offset]) => stable.get(name)! < offset).map(([name]) => name);
    return { endOffsets: ends, delayedMessages, schedulerOffsets, unstable };
  }
}

export async function endOffsets(cluster: Cluster, partitions: readonly TopicPartition[], isolation?: Isolation) {
  const { found, failure } = await listOffsetsOnce(cluster, partitions, LATEST_TIMESTAMP, isolation);
  if (failure !== undefined) throw failure;
  return found;
}
