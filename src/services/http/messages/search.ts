/** Searches a topic for one page of matches, within the limits of a request. */
import { KafkaError } from '../../../../protocol/errors.ts';
import type { MessageReader, ReadLimits } from '../../../client/consume/message-reader.ts';
import { type ConsumedMessage, keptBytes, messageBytes } from '../../../client/messages.ts';
import type { Slices } from '../../../common/async/time-budget.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { type Sandbox, SandboxError } from '../../../common/platform/workers/sandbox.ts';
import type { Undecoded } from '../../records/messages/undecoded.ts';
import { plainSchemaHint } from '../../records/search/plain-schema-hint.ts';
import { Search } from '../../records/search/search.ts';
import type { DecodedMessage } from '../../schema-registry/wire.ts';
import type { Reservation } from '../server/admission.ts';
import { detachTogether, NoMemory } from './message-memory.ts';

/**
 * The maximum time and number of bytes that one request may scan. The client continues the search from the `next`
 * position in the response.
 */
const MAX_MS = 500;
const MAX_BYTES = 64 * 1024 * 1024;
/** The hard timeout for one sandbox task. It is needed because a task checks its time budget only between messages. */
const TASK_TIMEOUT_MS = 10_000;
/** The maximum number of messages and bytes that a search reads at a time. */
const PIECE = { maxMessages: 5000, maxBytes: 1024 * 1024 } as const;

export interface SearchResult {
  readonly messages: DecodedMessage[];
  /** The number of messages scanned. Set only for searches. */
  readonly searched?: number;
  /** Those of them whose fields could not be searched. Set only for searches. */
  readonly undecoded?: Undecoded;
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
  const options = { owner, timeoutMs: TASK_TIMEOUT_MS, signal: limits.signal };
  const hints: string[] = [];
  const searching = await Search.start(text, {
    isDecoded: decode,
    onBinaryTopic: (topic) => void hints.push(plainSchemaHint(topic)),
    run: (task, input, first) =>
      sandbox.run(task, input, options).catch((cause: unknown) => {
        throw cause instanceof SandboxError ? toSearchError(cause, first) : cause;
      }),
  });

  const found: DecodedMessage[] = [];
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
    return searching.needsBatches(batches);
  };

  const take = (message: DecodedMessage): boolean => {
    found.push(message);
    foundBytes += messageBytes(message);
    foundKeptBytes += keptBytes(message);
    return !isFull();
  };

  let heldBytes = 0;
  do {
    const waitMs = found.length > 0 ? 0 : leftMs(maxWaitMs);
    const piece = await reader.read({ ...limits, ...PIECE, maxWaitMs: waitMs, wants, isOver });
    if (piece.length === 0) break;

    memory.shrink(heldBytes);
    heldBytes = piece.reduce((sum, each) => sum + keptBytes(each), foundKeptBytes);
    if (!memory.grow(heldBytes)) throw new NoMemory();

    const foundBefore = found.length;
    const examined = await searching.examine(piece, take, isOver);
    detachTogether(found.slice(foundBefore));
    reader.unread(piece.slice(examined));
  } while (!isFull() && !isOver());

  memory.shrink(heldBytes);
  const searched = searching.searched + reader.leftOut;
  hints.push(...searching.operatorHints, ...searching.hints(searched));
  return { messages: found, searched, undecoded: searching.undecoded, ...(hints.length > 0 && { hints }) };
}

function toSearchError(cause: SandboxError, first: ConsumedMessage | undefined): KafkaError {
  if (cause.code === 'QUEUE_FULL') return new KafkaError('BROKER_NOT_AVAILABLE', cause.message, { cause });
  const where = first === undefined ? '' : ` at or after record ${first.partition}:${first.offset}`;
  const message = `the search is too expensive${where}: ${cause.message}; use a simpler regular expression`;
  return new KafkaError('INVALID_REQUEST', message, { cause });
}
