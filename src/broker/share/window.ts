import type { StateBatch } from '../coordinator/share/persister.ts';

/** The delivery states of a record, with the numeric codes that Kafka stores in `__share_group_state`. */
export const RecordState = { AVAILABLE: 0, ACQUIRED: 1, ACKNOWLEDGED: 2, ARCHIVING: 3, ARCHIVED: 4 } as const;
const { AVAILABLE, ACQUIRED, ACKNOWLEDGED, ARCHIVING, ARCHIVED } = RecordState;

/** The valid state transitions. Records that are no longer in the log are archived without being delivered. */
const NEXT_STATES: Readonly<Record<number, readonly number[]>> = {
  [AVAILABLE]: [ACQUIRED, ARCHIVED],
  [ACQUIRED]: [AVAILABLE, ACKNOWLEDGED, ARCHIVING, ARCHIVED],
  [ARCHIVING]: [ARCHIVED],
};

export const NEVER = Number.POSITIVE_INFINITY;

/** A range of offsets that includes both `firstOffset` and `lastOffset`. */
export interface OffsetRange {
  readonly firstOffset: number;
  readonly lastOffset: number;
}

export interface Run extends Omit<StateBatch, 'isMoving'> {
  /** The ID of the member that holds the lock, or an empty string if no member does. */
  readonly memberId: string;
  /** The monotonic time at which the lock or redelivery delay expires; `NEVER` if there is neither. */
  readonly dueMs: number;
  /** Only on a test broker: whether the lock still has time in reality, however far the clock was advanced. */
  readonly isHeld: (() => boolean) | undefined;
  /** The state that the records will enter once their acknowledgement is persisted. Until then, they stay acquired. */
  readonly nextState: number | undefined;
  /** The offset range in which this run's records were originally added to the window. */
  readonly batch: OffsetRange;
  /** Whether a member rejected the records. This flag is kept only in memory. */
  readonly isRejected: boolean;
  /**
   * The error that the consumer reported for these records. It is not persisted, and is kept only until the records are
   * dead-lettered.
   */
  readonly error: Buffer | undefined;
}

const EVERYTHING: readonly OffsetRange[] = [{ firstOffset: 0, lastOffset: NEVER }];

export function sizeOf({ firstOffset, lastOffset }: OffsetRange): number {
  return lastOffset - firstOffset + 1;
}

/** Whether a member may acquire the records now. */
export function isAcquirable({ deliveryState, dueMs }: Run): boolean {
  return deliveryState === AVAILABLE && dueMs === NEVER;
}

export function isComplete(state: number): boolean {
  return state === ACKNOWLEDGED || state === ARCHIVED;
}

/** Whether the leader itself holds the records, until it knows whether their retries are stored (ADR 0098). */
export function isMoving({ deliveryState, memberId }: Run): boolean {
  return deliveryState === ACQUIRED && memberId === '';
}

/**
 * The state to store for a run. A move is stored as the state before the failed delivery, with a mark. Any outcome
 * supersedes that, and Apache Kafka, which would hold an acquired record forever, delivers the record again.
 */
export function storedStateOf({ firstOffset, lastOffset, nextState, deliveryState, deliveryCount }: Run): StateBatch {
  return nextState === ACQUIRED
    ? { firstOffset, lastOffset, deliveryState: AVAILABLE, deliveryCount: deliveryCount - 1, isMoving: true }
    : { firstOffset, lastOffset, deliveryState: nextState ?? deliveryState, deliveryCount };
}

/** A copy of the run in the given state, with its lock cleared. */
export function inState(run: Run, deliveryState: number, dueMs = NEVER): Run {
  return { ...run, deliveryState, memberId: '', dueMs, nextState: undefined };
}

function newRun(batch: OffsetRange, deliveryState: number, deliveryCount: number): Run {
  const { firstOffset, lastOffset } = batch;
  return {
    firstOffset,
    lastOffset,
    deliveryState,
    deliveryCount,
    memberId: '',
    dueMs: NEVER,
    isHeld: undefined,
    nextState: undefined,
    batch,
    isRejected: false,
    error: undefined,
  };
}

/**
 * The in-flight records of a share partition, stored as ranges of consecutive offsets with the same delivery state. The
 * start offset advances as the first records reach a terminal state.
 */
export class Window {
  #runs: readonly Run[] = [];
  #startOffset: number;
  #firstAcquirable: number | undefined;
  #nextDueMs = NEVER;

  /**
   * @param stored the persisted state batches, in ascending order. Offsets that fall between two batches have never
   * been delivered.
   */
  constructor(startOffset: number, stored: readonly StateBatch[] = []) {
    this.#startOffset = startOffset;
    const runs: Run[] = [];
    let next = startOffset;
    for (const { firstOffset, lastOffset, deliveryState, deliveryCount, isMoving } of stored) {
      if (lastOffset < next) continue;
      if (firstOffset > next) runs.push(newRun({ firstOffset: next, lastOffset: firstOffset - 1 }, AVAILABLE, 0));
      const batch = { firstOffset: Math.max(firstOffset, next), lastOffset };
      const state = deliveryState === ACQUIRED ? AVAILABLE : deliveryState;
      runs.push(isMoving ? newRun(batch, ACQUIRED, deliveryCount + 1) : newRun(batch, state, deliveryCount));
      next = lastOffset + 1;
    }
    this.#adopt(runs);
  }

  /**
   * The runs, in offset order and without gaps. The first run is never in a terminal state, because completed records
   * are dropped from the start of the window.
   */
  get runs(): readonly Run[] {
    return this.#runs;
  }

  /** Kafka's share-partition start offset: all records before it are in a terminal state. */
  get startOffset(): number {
    return this.#startOffset;
  }

  /** The first offset after the window. */
  get endOffset(): number {
    return (this.#runs.at(-1)?.lastOffset ?? this.#startOffset - 1) + 1;
  }

  /** The number of offsets in the window. The `share.partition.max.record.locks` setting limits this number. */
  get size(): number {
    return this.endOffset - this.#startOffset;
  }

  get firstAcquirable(): number | undefined {
    return this.#firstAcquirable;
  }

  /** The earliest time at which an acquisition lock or a redelivery delay expires. */
  get nextDueMs(): number {
    return this.#nextDueMs;
  }

  count(isCounted: (run: Run) => boolean): number {
    let count = 0;
    for (const run of this.#runs) if (isCounted(run)) count += sizeOf(run);
    return count;
  }

  /** Adds records that were never delivered. The batches must be contiguous with the window and with each other. */
  extend(batches: readonly OffsetRange[]): void {
    if (batches.length > 0) this.#adopt([...this.#runs, ...batches.map((batch) => newRun(batch, AVAILABLE, 0))]);
  }

  /** Drops the records before `offset`, regardless of their state. */
  moveStart(offset: number): void {
    if (offset <= this.#startOffset) return;
    this.#startOffset = offset;
    const kept = this.#runs.filter(({ lastOffset }) => lastOffset >= offset);
    this.#adopt(kept.map((run) => (run.firstOffset < offset ? { ...run, firstOffset: offset } : run)));
  }

  /**
   * Replaces the records in `ranges` with the result of `edit`, and returns the changed runs. If `edit` throws, nothing
   * changes.
   * @param ranges sorted and non-overlapping. Offsets outside the window are ignored.
   */
  change<R extends OffsetRange>(ranges: readonly R[], edit: (run: Run, range: R) => Run): Run[] {
    const runs: Run[] = [];
    const changed: Run[] = [];
    let at = 0;
    for (const run of this.#runs) {
      for (let from = run.firstOffset; from <= run.lastOffset;) {
        while (at < ranges.length && ranges[at]!.lastOffset < from) at++;
        const range = ranges[at];
        const isInside = range !== undefined && range.firstOffset <= from;
        const to = Math.min(run.lastOffset, isInside ? range.lastOffset : (range?.firstOffset ?? NEVER) - 1);
        const isWhole = from === run.firstOffset && to === run.lastOffset;
        const piece = isWhole ? run : { ...run, firstOffset: from, lastOffset: to };
        const edited = isInside ? edit(piece, range) : piece;
        if (edited !== piece) {
          assertTransition(piece, edited);
          append(changed, edited);
        }
        append(runs, edited);
        from = to + 1;
      }
    }
    if (changed.length > 0) this.#adopt(runs);
    return changed;
  }

  changeAll(edit: (run: Run) => Run): Run[] {
    return this.change(EVERYTHING, edit);
  }

  #adopt(runs: Run[]): void {
    let complete = 0;
    while (complete < runs.length && isComplete(runs[complete]!.deliveryState)) complete++;
    if (complete > 0) this.#startOffset = runs.splice(0, complete).at(-1)!.lastOffset + 1;
    this.#runs = runs;
    this.#firstAcquirable = runs.find(isAcquirable)?.firstOffset;
    this.#nextDueMs = NEVER;
    for (const { dueMs, nextState } of runs) {
      if (nextState === undefined && dueMs < this.#nextDueMs) this.#nextDueMs = dueMs;
    }
  }
}

function assertTransition({ deliveryState: from, firstOffset }: Run, { deliveryState: to }: Run): void {
  if (from === to || NEXT_STATES[from]?.includes(to)) return;
  throw new Error(`the record at offset ${firstOffset} cannot transition from delivery state ${from} to ${to}`);
}

/** Appends a run, merging it into the last run if their state is identical. */
function append(runs: Run[], run: Run): void {
  const last = runs.at(-1);
  const continues =
    last !== undefined &&
    last.lastOffset + 1 === run.firstOffset &&
    last.deliveryState === run.deliveryState &&
    last.deliveryCount === run.deliveryCount &&
    last.nextState === run.nextState &&
    last.dueMs === run.dueMs &&
    last.memberId === run.memberId &&
    last.isRejected === run.isRejected &&
    last.error === run.error &&
    (last.batch === run.batch || isComplete(run.deliveryState));
  if (continues) runs[runs.length - 1] = { ...last, lastOffset: run.lastOffset };
  else runs.push(run);
}
