import { batches } from '../../../../protocol/records/batch.ts';
import type { Log } from '../log.ts';
import { emptyBatch } from '../recovery/damage.ts';

const READ_BYTES = 1024 ** 2;
/** A copy that lags by at most this many bytes counts as nearly caught up. */
const NEAR_BYTES = 64 * 1024;

export interface LogCopyOptions {
  readonly from: Log;
  readonly to: Log;
  /** Waits until `bytes` more bytes may be copied. */
  readonly throttle: (bytes: number) => Promise<void>;
  readonly signal: AbortSignal;
}

/** Copies one log to another, batch by batch, while appends continue. */
export class LogCopy {
  readonly #options: LogCopyOptions;
  /**
   * The number of times the source log had been truncated when the copy started. It is initially 0, because a resumed
   * copy may have started before any of those truncations.
   */
  #truncations = 0;

  constructor(options: LogCopyOptions) {
    this.#options = options;
  }

  /** Resolves when the copy has nearly caught up. Rejects with the signal's reason or an error from either log. */
  async approach(): Promise<void> {
    for (;;) {
      if (this.#isOutdated) await this.#startAgain();
      const bytes = await this.#copyNext();
      await this.#options.throttle(bytes);
      if (bytes <= NEAR_BYTES) return;
    }
  }

  /**
   * Copies the remaining records without throttling, while appends are blocked. If the copy is outdated, rejects with
   * `CopyOutdated`, because restarting it would be slow and could block on the log's queue.
   */
  async finish(): Promise<void> {
    do {
      if (this.#isOutdated) throw new CopyOutdated();
    } while ((await this.#copyNext()) > 0);
  }

  /**
   * Copies the next batches. Returns the number of bytes copied, which is 0 once the end of the log has been reached.
   */
  async #copyNext(): Promise<number> {
    const { from, to, signal } = this.#options;
    signal.throwIfAborted();
    if (to.logEndOffset >= from.logEndOffset) return 0;
    const { records, sizeInBytes } = await from.read(to.logEndOffset, {
      maxBytes: READ_BYTES,
      minOneMessage: true,
      isolation: 'logEnd',
    });
    if (sizeInBytes === 0) throw new Error(`${from.directory} has no batch at offset ${to.logEndOffset}`);
    await appendCopied(to, Buffer.concat(records));
    return sizeInBytes;
  }

  /**
   * Whether the copy must be restarted, because the source log was truncated or no longer contains the next records to
   * copy, or because a crash during an earlier restart left the copy without its first segments.
   */
  get #isOutdated(): boolean {
    const { from, to } = this.#options;
    return (
      this.#truncations !== from.truncations ||
      to.logEndOffset < from.localStartOffset ||
      to.localStartOffset > from.localStartOffset
    );
  }

  async #startAgain(): Promise<void> {
    const { from, to } = this.#options;
    this.#truncations = from.truncations;
    if (from.localStartOffset === from.logStartOffset) await to.truncateFullyAndStartAt(from.logStartOffset);
    else {
      to.updateConfig(from.config);
      await to.tiered.startAt(await from.tiered.localStart());
    }
  }
}

/** Thrown when the copy has become stale and must catch up again. */
export class CopyOutdated extends Error {
  override readonly name = 'CopyOutdated';
}

/** Appends the batches that another log returned for a read at the end of `copy`. The first may start before that. */
export async function appendCopied(
  copy: Log,
  records: Buffer,
  leaderEpoch?: number,
  leaderHighWatermark?: number,
): Promise<void> {
  const [first] = batches(records);
  const offset = copy.logEndOffset;
  let bytes = records;
  if (first !== undefined && first.baseOffset < offset && first.lastOffset >= offset) {
    // After DeleteRecords, a log may start in the middle of a batch. An empty copy must then start at the batch's base
    // offset, because a segment cannot contain offsets below its base offset.
    if (copy.logStartOffset >= offset) await copy.truncateFullyAndStartAt(first.baseOffset);
    else if (first.count === 0 && first.isValid()) {
      // The copy ends inside a hole whose loss was accepted. It keeps its own records, and skips only the rest.
      const rest = emptyBatch({ offset, nextOffset: first.nextOffset, leaderEpoch: first.partitionLeaderEpoch });
      bytes = Buffer.concat([...rest, records.subarray(first.sizeInBytes)]);
    }
  }
  await copy.appendAsFollower(bytes, leaderEpoch, leaderHighWatermark);
}
