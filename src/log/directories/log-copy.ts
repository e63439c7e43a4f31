/** Copies a log into another one, batch by batch, while it is written. */
import type { Log } from '../log.ts';

const READ_BYTES = 1024 ** 2;
/** When the copy lacks at most this much, the rest takes only a moment. */
const NEAR_BYTES = 64 * 1024;

export interface LogCopyOptions {
  readonly from: Log;
  readonly to: Log;
  /** Waits until `bytes` more bytes may be copied. */
  readonly throttle: (bytes: number) => Promise<void>;
  readonly signal: AbortSignal;
}

export class LogCopy {
  readonly #options: LogCopyOptions;
  /** From the opening of the log on: a copy that is continued may have been made before a truncation. */
  #truncations = 0;

  constructor(options: LogCopyOptions) {
    this.#options = options;
  }

  /** Resolves when the copy is close to the log's end. Rejects with the signal's reason or an error of the logs. */
  approach(): Promise<void> {
    return this.#copy(NEAR_BYTES);
  }

  /** Copies the rest of a log to which nothing is appended meanwhile. Not throttled. */
  finish(): Promise<void> {
    return this.#copy(0);
  }

  async #copy(nearBytes: number): Promise<void> {
    const { from, to, throttle, signal } = this.#options;
    for (;;) {
      signal.throwIfAborted();
      await this.#align();
      if (to.logEndOffset >= from.logEndOffset) return;
      const { records, sizeInBytes } = await from.read(to.logEndOffset, {
        maxBytes: READ_BYTES,
        minOneMessage: true,
        isolation: 'logEnd',
      });
      if (sizeInBytes === 0) throw new Error(`${from.directory} has no batch at offset ${to.logEndOffset}`);
      await to.appendAsFollower(Buffer.concat(records));
      if (nearBytes === 0) continue;
      await throttle(sizeInBytes);
      if (sizeInBytes <= nearBytes) return;
    }
  }

  /** The copy starts again if the log was truncated or no longer has the next records. */
  async #align(): Promise<void> {
    const { from, to } = this.#options;
    const isCut = this.#truncations !== from.truncations;
    if (!isCut && to.logEndOffset >= from.localStartOffset) return;
    this.#truncations = from.truncations;
    if (from.localStartOffset === from.logStartOffset) await to.truncateFullyAndStartAt(from.logStartOffset);
    else {
      to.updateConfig(from.config);
      await to.tiered.startAt(await from.tiered.localStart());
    }
  }
}
