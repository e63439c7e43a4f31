/** Reads a topic for the messages that a search wants. */
import { KafkaError } from '../../../protocol/errors.ts';
import type { ConsumedMessage } from '../../client/messages.ts';
import { keptCopy } from '../../collections/kept-copy.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Slices } from '../../platform/scheduler.ts';
import { messageBytes } from '../messages.ts';
import type { MessageReader, ReadLimits } from '../topic-reader.ts';
import { Filter } from './filter.ts';

/** What one request may read. `next` continues. */
const MAX_MS = 500;
const MAX_BYTES = 64 * 1024 * 1024;
/**
 * Guaranteed progress: a request examines what it has read for at least this many slices of the event loop, even if slow
 * fetches or other clients have used up its time.
 */
const MIN_SLICES = 100;
/** A request cannot end within a message, so one that takes longer is refused. */
const MAX_MESSAGE_MS = 10_000;
/** What is read at a time. */
const PIECE = { maxMessages: 5000, maxBytes: 1024 * 1024 } as const;

export interface Found {
  readonly messages: readonly ConsumedMessage[];
  /** The number of messages that were read, if there was a text. */
  readonly searched?: number;
}

/** Reads until there are enough messages that match, or no more messages, or a limit is reached. */
export async function search(
  reader: MessageReader,
  text: string,
  { maxMessages, maxBytes, maxWaitMs, ...limits }: ReadLimits,
  { clock, slices }: { readonly clock: Clock; readonly slices: Slices },
): Promise<Found> {
  const filter = new Filter(text);
  const found: ConsumedMessage[] = [];
  let searched = 0;
  let usedSlices = 0;
  let [readBytes, foundBytes] = [0, 0];
  const startMs = clock.monotonic();
  const leftMs = (ms: number): number => Math.max(0, startMs + ms - clock.monotonic());
  const isOver = (): boolean => readBytes >= MAX_BYTES || leftMs(Math.max(MAX_MS, maxWaitMs)) === 0;
  const wants = async (batches: Buffer): Promise<boolean> => {
    if (slices.isOver) await slices.pause();
    readBytes += batches.length;
    // The reader goes on until it has messages, so it gets some at the end.
    return isOver() || filter.mayBeIn(batches);
  };
  do {
    const waitMs = found.length > 0 ? 0 : leftMs(maxWaitMs);
    const piece = await reader.read({ ...limits, ...PIECE, maxWaitMs: waitMs, wants });
    if (piece.length === 0) break;
    for (const [at, message] of piece.entries()) {
      searched++;
      const steps = filter.matches(message);
      let step = steps.next();
      let pausedMs: number | undefined;
      for (; ; step = steps.next()) {
        if (slices.isOver) {
          pausedMs ??= clock.monotonic();
          if (clock.monotonic() - pausedMs > MAX_MESSAGE_MS) throw tooSlow(message);
          limits.signal?.throwIfAborted();
          usedSlices++;
          await slices.pause();
        }
        if (step.done === true) break;
      }
      if (step.value) {
        found.push(copyOf(message));
        foundBytes += messageBytes(message);
      }
      const isLate = pausedMs !== undefined && usedSlices >= MIN_SLICES && isOver();
      if (found.length < maxMessages && foundBytes < maxBytes && !isLate) continue;
      reader.unread(piece.slice(at + 1));
      return { messages: found, searched: searched + reader.leftOut };
    }
  } while (!isOver());
  return { messages: found, searched: searched + reader.leftOut };
}

function tooSlow({ partition, offset }: ConsumedMessage): KafkaError {
  const sentence = `the search takes too long for the message ${partition}:${offset}; use a simpler regular expression`;
  return new KafkaError('INVALID_REQUEST', sentence);
}

/** The message without the memory of all others that were read with it. */
function copyOf({ key, value, headers, ...rest }: ConsumedMessage): ConsumedMessage {
  return {
    ...rest,
    key: key && keptCopy(key),
    value: value && keptCopy(value),
    headers: headers.map((header) => ({ key: header.key, value: header.value && keptCopy(header.value) })),
  };
}
