/**
 * Support for requests with thousands of array elements. They are decoded, handled and encoded in time slices, so that
 * other clients can be served in between (ADR 0031).
 */
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import type { Message } from '../../../protocol/schema/table.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import type { Slices } from '../../common/async/time-budget.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { textKey } from '../../common/collections/safe-keys.ts';
import type { ServingContext } from '../handlers/context.ts';
import type { Handler, Pieces } from '../handlers/handler.ts';
import type { RequestContext } from '../handlers/request-context.ts';
import { isForController } from '../handlers/table.ts';

type Request = Parameters<Handler['handle']>[0];
type HandlerResponse = object | null;

/** Requests with more array elements than this are handled in time slices. */
export const SMALL_REQUEST_ELEMENTS = 2_000;
/** Responses with more array elements than this are encoded in time slices. Smaller ones take under a millisecond. */
export const SMALL_RESPONSE_ELEMENTS = 10_000;
/**
 * The maximum number of array elements in a request that changes cluster metadata. Kafka itself rejects changes that
 * need more than 10,000 metadata records.
 */
const MAX_ELEMENTS_OF_CHANGES = 50_000;
/** The maximum number of array elements in a request whose API does not allow it to be split into smaller pieces. */
const MAX_ELEMENTS_UNDIVIDED = 100_000;
/** The number of entries in each piece of a split request. Handling one entry takes a few microseconds at most. */
const PIECE_ENTRIES = 500;
/** How often one request can have the same thing described. Apache Kafka has no limit. */
const MAX_DESCRIPTIONS = 3;

/**
 * Handles a large request by splitting it into smaller pieces and merging their responses, if its API supports
 * splitting.
 */
export async function handleLarge<Context extends ServingContext>(
  handler: Handler<Message, Message, Context>,
  received: Request,
  elements: number,
  slices: Slices,
  context: RequestContext,
  broker: Context,
): Promise<HandlerResponse> {
  const { describes } = handler;
  const request = describes === undefined ? received : await slices.run(withFewRepetitions(received, describes));

  const pieces = handler.pieces?.filter(({ entries }) => arrayIn(request, entries[0]!).length > 0) ?? [];
  const isDivided = pieces.length > 0 && elements >= (pieces[0]?.fromElements ?? 0);
  const refusal = refusalOf(handler, elements, isDivided);
  if (!isDivided) {
    if (refusal !== undefined) throw refusal;
    return handler.handle(request, context, broker);
  }

  const withoutEntries = Object.fromEntries(pieces.map(({ entries }) => [entries[0], []]));
  let joined: HandlerResponse = null;
  for (const each of pieces) {
    const [field, ...inner] = each.entries;
    for (const piece of divide(arrayIn(request, field!), inner)) {
      if (slices.isOver) await slices.pause();

      const part = { ...request, ...withoutEntries, [field!]: piece.entries };
      const asked = each.prepare?.(part, piece.size / elements) ?? part;
      const response =
        refusal === undefined
          ? await responseOf(handler, asked, context, broker)
          : handler.failed(asked, refusal, context);

      // If a piece's response has no entries, it carries a top-level error that applies to the whole request.
      if (response !== null && !(each.responses[0]! in response)) return response;
      joined = joined === null || response === null ? response : join(joined, response, each, piece.depth);
    }
  }

  return joined;
}

/**
 * Drops the entries that ask for a description too often, even under repeated parents. Yields after each entry.
 * @param paths see `Handler.describes`
 */
export function* withFewRepetitions(
  request: Request,
  paths: readonly Pieces['entries'][],
): Generator<undefined, Request> {
  // Parents are numbered, so that a long name is not copied into the key of each of its entries.
  const parents = new Map<string, number>();
  const counts = new Map<string, number>();

  function* trim<T>(struct: T, [field, ...inner]: Pieces['entries'], parent: number): Generator<undefined, T> {
    const entries = arrayIn(struct, field!);
    const kept: unknown[] = [];
    for (const entry of entries) {
      const key = `${parent} ${textKey(nameOf(entry))}`;
      // A null array asks for everything, so its parent counts as an entry.
      if (inner.length > 0 && Array.isArray(Object(entry)[inner[0]!])) {
        kept.push(
          yield* trim(
            entry,
            inner,
            getOrInsert(parents, key, () => parents.size + 1),
          ),
        );
      } else {
        const count = (counts.get(key) ?? 0) + 1;
        counts.set(key, count);
        if (count <= MAX_DESCRIPTIONS) kept.push(entry);
      }
      yield;
    }

    return entries.every((entry, at) => entry === kept[at]) ? struct : { ...struct, [field!]: kept };
  }

  let trimmed = request;
  for (const path of paths) trimmed = yield* trim(trimmed, path, 0);
  return trimmed;
}

/** What an entry refers to. Its other fields are ignored, because a client could vary them. */
function nameOf(entry: unknown): string {
  if (typeof entry !== 'object') return String(entry);
  const { groupId, topicId = ZERO_UUID, name, topicName } = Object(entry);
  return groupId ?? (topicId === ZERO_UUID ? (name ?? topicName ?? '') : topicId);
}

function refusalOf(handler: Pick<Handler, 'forwarding'>, elements: number, isDivided: boolean): KafkaError | undefined {
  const maxUndivided = isDivided ? Number.POSITIVE_INFINITY : MAX_ELEMENTS_UNDIVIDED;
  const maxElements = isForController(handler) ? MAX_ELEMENTS_OF_CHANGES : maxUndivided;
  if (elements <= maxElements) return undefined;
  return new KafkaError(
    'POLICY_VIOLATION',
    `the request has ${elements} elements, which exceeds the limit of ${maxElements}; send smaller requests`,
  );
}

/**
 * Handles one piece of a split request. A failure is reported only for the entries of this piece, because earlier
 * pieces may already have taken effect.
 */
async function responseOf<Context extends ServingContext>(
  handler: Handler<Message, Message, Context>,
  request: Request,
  context: RequestContext,
  broker: Context,
): Promise<HandlerResponse> {
  try {
    return await handler.handle(request, context, broker);
  } catch (failure) {
    // Rethrow NOT_CONTROLLER, so that the broker retries the whole request with the new active controller.
    if (!(failure instanceof KafkaError) || failure.error === 'NOT_CONTROLLER') throw failure;
    return handler.failed(request, failure, context);
  }
}

interface Piece {
  readonly entries: readonly unknown[];
  /** The number of entries, including those in inner arrays. */
  readonly size: number;
  /**
   * The nesting depth at which this piece was split from the previous one. It is 0 if this piece starts with a new
   * top-level entry, and 1 if, for example, it starts partway through a topic's list of partitions.
   */
  readonly depth: number;
}

/**
 * Splits a request's entries into smaller pieces. An entry with large nested arrays may be split across several pieces.
 */
function* divide(entries: readonly unknown[], inner: Pieces['entries']): Generator<Piece> {
  let piece: unknown[] = [];
  let size = 0;
  for (const entry of entries) {
    const entrySize = sizeOf(entry, inner);
    if (piece.length > 0 && size + entrySize > PIECE_ENTRIES) {
      yield { entries: piece, size, depth: 0 };
      piece = [];
      size = 0;
    }
    if (entrySize <= PIECE_ENTRIES) {
      piece.push(entry);
      size += entrySize;
      continue;
    }
    const [field, ...rest] = inner;
    let isFirst = true;
    for (const part of divide(arrayIn(entry, field!), rest)) {
      const depth = isFirst ? 0 : part.depth + 1;
      yield { entries: [{ ...Object(entry), [field!]: part.entries }], size: part.size, depth };
      isFirst = false;
    }
  }
  if (piece.length > 0) yield { entries: piece, size, depth: 0 };
}

function sizeOf(entry: unknown, [field, ...rest]: Pieces['entries']): number {
  if (field === undefined) return 1;
  const inner = arrayIn(entry, field);
  return Math.max(
    1,
    rest.length === 0 ? inner.length : inner.reduce<number>((sum, each) => sum + sizeOf(each, rest), 0),
  );
}

/**
 * Appends the entries of `response` to `joined`. If an entry was split across pieces, an error in any piece applies to
 * the whole entry.
 */
function join(joined: object, response: object, { responses: [field, ...inner] }: Pieces, depth: number): object {
  append(arrayIn(joined, field!), arrayIn(response, field!), inner, depth);
  // Merge the leader endpoints of Produce and Fetch responses.
  const endpoints = arrayIn(joined, 'nodeEndpoints');
  const known = new Set(endpoints.map((each) => Object(each).nodeId));
  endpoints.push(...arrayIn(response, 'nodeEndpoints').filter((each) => !known.has(Object(each).nodeId)));
  return joined;
}

function append(to: unknown[], more: readonly unknown[], [field, ...rest]: Pieces['responses'], depth: number): void {
  const continues = depth > 0 && field !== undefined && to.length > 0;
  if (continues) {
    if ((Object(more[0]).errorCode ?? ErrorCode.NONE) !== ErrorCode.NONE) to[to.length - 1] = more[0];
    else append(arrayIn(to.at(-1), field), arrayIn(more[0], field), rest, depth - 1);
  }
  for (let i = continues ? 1 : 0; i < more.length; i++) to.push(more[i]);
}

function arrayIn(struct: unknown, field: string): unknown[] {
  const value: unknown = Object(struct)[field];
  return Array.isArray(value) ? value : [];
}
