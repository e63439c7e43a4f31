/** Scans a topic for messages that match a search. */
import { KafkaError } from '../../../../protocol/errors.ts';
import type { MessageReader, ReadLimits } from '../../../client/consume/message-reader.ts';
import { type ConsumedMessage, keptBytes, messageBytes } from '../../../client/messages.ts';
import type { Slices } from '../../../common/async/time-budget.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { type Sandbox, SandboxError } from '../../../common/platform/workers/sandbox.ts';
import { isUndecoded, needsPlainSchema } from '../../records/messages/undecoded.ts';
import { batchFilterOf, messageFilterOf } from '../../records/search/filter.ts';
import { operatorHints, ResultHints } from '../../records/search/hints.ts';
import { plainSchemaHint } from '../../records/search/plain-schema-hint.ts';
import { type MatchResults, matchMessages } from '../../records/search/search-task.ts';
import { type Content, contentOf } from '../../records/search/searched-message.ts';
import type { DecodedMessage } from '../../schema-registry/wire.ts';
import type { Reservation } from '../server/admission.ts';
import { detachTogether, NoMemory } from './message-memory.ts';

/**
 * The maximum time and number of bytes that one request may scan. The client continues the search from the `next`
 * position in the response.
 */
const MAX_MS = 500;
const MAX_BYTES = 64 * 1024 * 1024;
/**
 * The time budget of one sandbox task. Between tasks, other clients' tasks can run and the request can return its
 * response.
 */
const TASK_MS = 100;
/** The hard timeout for one sandbox task. It is needed because a task checks its time budget only between messages. */
const TASK_TIMEOUT_MS = 10_000;
/** The maximum number of key, value and header strings that the event loop copies for one task. */
const TASK_STRINGS = 10_000;
/** The maximum number of messages and bytes that a search reads at a time. */
const PIECE = { maxMessages: 5000, maxBytes: 1024 * 1024 } as const;

export interface SearchResult {
  readonly messages: ConsumedMessage[];
  /** The number of messages scanned. Set only for searches. */
  readonly searched?: number;
  /** How many of them were binary and could not be decoded, or were too large to parse. Set only for searches. */
  readonly undecoded?: number;
  /** Likely mistakes in the search, if there are any. */
  readonly hints?: string[];
}

interface SearchOptions extends ReadLimits {
  /** Whether the request asks for messages with a schema to be decoded. */
  readonly decode?: boolean | undefined;
}

interface SearchPorts {
  readonly clock: Clock;
  readonly slices: Slices;
  readonly sandbox: Sandbox;
  /** The client that is charged for the sandbox time. */
  readonly owner: string;
  readonly memory: Pick<Reservation, 'grow' | 'shrink'>;
}

/** Reads until enough messages match, the topic is exhausted, or a limit is reached. */
export async function search(
  reader: MessageReader,
  text: string,
  { maxMessages, maxBytes, maxWaitMs, decode = false, ...limits }: SearchOptions,
  { clock, slices, sandbox, owner, memory }: SearchPorts,
): Promise<SearchResult> {
  const mayBeIn = batchFilterOf(text);
  const mayMatch = messageFilterOf(text);
  const resultHints = new ResultHints(text);
  const candidatesOf = (messages: readonly ConsumedMessage[]) =>
    firstContents(messages).map((content) => (mayMatch(content) || resultHints.needsMessage(content) ? content : null));
  const options = { owner, timeoutMs: TASK_TIMEOUT_MS, signal: limits.signal };
  const examine = (messages: readonly ConsumedMessage[]): Promise<MatchResults> =>
    sandbox
      .run(
        matchMessages,
        { search: text, messages: candidatesOf(messages), unseen: resultHints.unseen, maxMs: TASK_MS },
        options,
      )
      .catch((cause: unknown) => {
        throw cause instanceof SandboxError ? toSearchError(cause, messages[0]) : cause;
      });

  // Run an empty task first, which validates the search and starts a sandbox thread before the time budget begins to
  // count down.
  await examine([]);

  const found: ConsumedMessage[] = [];
  let searched = 0;
  let undecoded = 0;
  let plainHint: string | undefined;
  let readBytes = 0;
  let foundBytes = 0;
  let foundKeptBytes = 0;

  const startMs = clock.monotonic();
  const leftMs = (ms: number): number => Math.max(0, startMs + ms - clock.monotonic());
  const isOver = (): boolean => readBytes >= MAX_BYTES || leftMs(Math.max(MAX_MS, maxWaitMs)) === 0;
  const isFull = (): boolean => found.length >= maxMessages || foundBytes >= maxBytes;
  const wants = async (batches: Buffer): Promise<boolean> => {
    if (slices.isOver) await slices.pause();
    readBytes += batches.length;
    return mayBeIn(batches) || resultHints.needsBatches(batches);
  };

  let heldBytes = 0;
  const finish = (): SearchResult => {
    memory.shrink(heldBytes);
    const scanned = searched + reader.leftOut;
    const hints = [...operatorHints(text), ...resultHints.list({ searched: scanned, found: found.length })];
    if (plainHint !== undefined) hints.unshift(plainHint);
    return { messages: found, searched: scanned, undecoded, ...(hints.length > 0 && { hints }) };
  };

  do {
    const waitMs = found.length > 0 ? 0 : leftMs(maxWaitMs);
    const piece: DecodedMessage[] = await reader.read({ ...limits, ...PIECE, maxWaitMs: waitMs, wants, isOver });
    if (piece.length === 0) break;

    memory.shrink(heldBytes);
    heldBytes = piece.reduce((sum, each) => sum + keptBytes(each), foundKeptBytes);
    if (!memory.grow(heldBytes)) throw new NoMemory();

    for (let at = 0; at < piece.length;) {
      const first = at;
      const foundBefore = found.length;
      const { matches, tooLarge, seen } = await examine(piece.slice(first));
      resultHints.markSeen(seen);
      for (const isMatch of matches) {
        const isTooLarge = tooLarge.includes(at - first);
        const examined = piece[at++]!;
        searched++;
        if (isTooLarge || (decode && isUndecoded(examined))) undecoded++;
        if (decode && needsPlainSchema(examined)) plainHint ??= plainSchemaHint(examined.topic);
        if (!isMatch) continue;

        const message = examined.stored ?? withoutSearchTexts(examined);
        found.push(message);
        foundBytes += messageBytes(message);
        foundKeptBytes += keptBytes(message);
        if (isFull()) break;
      }
      detachTogether(found.slice(foundBefore));

      if (!isFull() && !isOver()) continue;
      reader.unread(piece.slice(at));
      return finish();
    }
  } while (!isOver());

  return finish();
}

/**
 * Returns the contents of as many messages from the start of the list as one sandbox task can take (see
 * `TASK_STRINGS`).
 */
function firstContents(messages: readonly ConsumedMessage[]): Content[] {
  const contents: Content[] = [];
  for (let strings = 0; strings < TASK_STRINGS && contents.length < messages.length;) {
    const message = messages[contents.length]!;
    contents.push(contentOf(message));
    strings += 2 * (1 + message.headers.length);
  }
  return contents;
}

/** Drops the texts that only matching needs, because no memory is reserved for them. */
function withoutSearchTexts(examined: DecodedMessage): DecodedMessage {
  if ((examined.keyAsDeclared ?? examined.valueAsDeclared) === undefined) return examined;
  const { keyAsDeclared: _key, valueAsDeclared: _value, ...message } = examined;
  return message;
}

function toSearchError(cause: SandboxError, first: ConsumedMessage | undefined): KafkaError {
  if (cause.code === 'QUEUE_FULL') return new KafkaError('BROKER_NOT_AVAILABLE', cause.message, { cause });
  const where = first === undefined ? '' : ` at or after message ${first.partition}:${first.offset}`;
  const message = `the search is too expensive${where}: ${cause.message}; use a simpler regular expression`;
  return new KafkaError('INVALID_REQUEST', message, { cause });
}
