import { KafkaError } from '../../../../protocol/errors.ts';
import type { MessageReader, ReadLimits } from '../../../client/consume/message-reader.ts';
import type { ConsumedMessage } from '../../../client/messages.ts';
import type { Slices } from '../../../common/async/time-budget.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { tooLarge } from '../../../common/records/unpacker.ts';

/** How long one request may look for a message in the range. The client continues from the position in the response. */
const MAX_SCAN_MS = 500;
/** How much to read at a time, once a read has had no message in the range. */
const SCAN_MESSAGES = 5000;
const SCAN_BYTES = 1024 * 1024;

/** Milliseconds since the epoch. `since` is inclusive, `until` exclusive. */
export interface TimeRange {
  readonly since: number | undefined;
  readonly until: number | undefined;
}

/**
 * Returns only the messages whose timestamp is in a range. Producers choose the timestamps, so they are in no order,
 * and a message after the range does not mean that no more will be in it.
 */
export class TimeRangeReader implements MessageReader {
  readonly #reader: MessageReader;
  readonly #range: TimeRange;
  readonly #clock: Clock;
  readonly #slices: Slices;
  readonly #openedMs: number;

  constructor(reader: MessageReader, range: TimeRange, ports: { readonly clock: Clock; readonly slices: Slices }) {
    this.#reader = reader;
    this.#range = range;
    this.#clock = ports.clock;
    this.#slices = ports.slices;
    this.#openedMs = ports.clock.monotonic();
  }

  get offsets(): ReadonlyMap<number, number> {
    return this.#reader.offsets;
  }

  get leftOut(): number {
    return this.#reader.leftOut;
  }

  unread(messages: readonly ConsumedMessage[]): void {
    this.#reader.unread(messages);
  }

  /** Also true if there was no time to check the remaining messages. */
  async hasMore(): Promise<boolean> {
    if (!(await this.#reader.hasMore())) return false;
    if (this.#isLate()) return true;

    const next = await this.read({ maxMessages: 1, maxBytes: SCAN_BYTES, maxWaitMs: 0, rotation: 0 }).catch(tooLarge);
    if (next instanceof KafkaError) return true;
    this.unread(next);
    return next.length > 0 || this.#reader.hasMore();
  }

  async read(limits: ReadLimits): Promise<ConsumedMessage[]> {
    const { since = -Infinity, until = Infinity } = this.#range;
    const waitEndMs = this.#clock.monotonic() + limits.maxWaitMs;
    const leftMs = (): number => Math.max(0, waitEndMs - this.#clock.monotonic());

    for (let { maxMessages } = limits; ; maxMessages = Math.max(maxMessages, SCAN_MESSAGES)) {
      const all = await this.#reader.read({ ...limits, maxMessages, maxWaitMs: leftMs() });
      const inRange = all.filter(({ timestamp }) => timestamp >= since && timestamp < until);
      this.unread(inRange.splice(limits.maxMessages));

      const isOver = limits.isOver?.() ?? (this.#isLate() && leftMs() === 0);
      if (inRange.length > 0 || all.length === 0 || isOver) return inRange;
      if (this.#slices.isOver) await this.#slices.pause();
    }
  }

  #isLate(): boolean {
    return this.#clock.monotonic() - this.#openedMs >= MAX_SCAN_MS;
  }
}
