/**
 * Streams a topic as server-sent events. Each event ID is the position after that event (`offset-vector.ts`), so a
 * browser that reconnects with `Last-Event-ID` resumes without gaps or duplicates.
 */
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { OversizedRecord } from '../../../client/consume/fetch.ts';
import type { TopicPosition } from '../../../client/consume/start.ts';
import type { ConsumedMessage } from '../../../client/messages.ts';
import type { FromSchema } from '../../records/json/from-schema.ts';
import { mapInSlices } from '../../records/json/sliced-json.ts';
import { converted, messageText } from '../../records/messages/message-texts.ts';
import { formatOffsets, topicSuffix } from '../consume/offset-vector.ts';
import { openTopic } from '../consume/open-reader.ts';
import type { HttpContext } from '../context.ts';
import { decoding } from '../messages/schema-messages.ts';
import {
  closedObject,
  decode,
  failures,
  isolation,
  oversized,
  partitionList,
  startOffset,
  valueFormat,
} from '../open-api/schemas.ts';
import { topicParams } from '../open-api/topics.ts';
import { problemOf } from '../problem.ts';
import { loginEnded } from '../server/authentication.ts';
import { abortSignalOf } from '../server/lifecycle.ts';
import { turnOf } from '../server/pipelined.ts';

const querystring = closedObject([], {
  offset: { ...startOffset, default: 'latest' },
  partition: partitionList,
  key: { type: 'string', description: 'Only messages with this key' },
  format: valueFormat,
  decode,
  isolation,
  oversized,
});
interface StreamRoute {
  Params: FromSchema<typeof topicParams>;
  Querystring: FromSchema<typeof querystring>;
  Headers: { 'last-event-id'?: string };
}

/** A request whose `Accept` header is exactly this type is assumed to come from a browser's EventSource. */
const EVENT_STREAM = 'text/event-stream';
/** The partition limit per stream. Each event ID lists every partition and must fit in the Last-Event-ID header. */
const MAX_PARTITIONS = 512;
const MAX_MESSAGES_PER_READ = 1000;
/** Event IDs can be much larger than the messages, so output is written in chunks of this size. */
const PIECE_BYTES = 65_536;
const EVENT_END = Buffer.from('\n\n');
/**
 * The base reconnect delay for a browser whose stream was rejected because of a limit. Delays are staggered so that
 * browsers do not all reconnect at once.
 */
const RETRY_MS = 1000;
const RETRY_STEP_MS = 125;
const RETRY_STEPS = 32;

export function streamRoutes(app: FastifyInstance, context: HttpContext): void {
  /**
   * Responds to an EventSource client when the server is overloaded. An EventSource gives up on any status other than
   * 200 but reconnects when a stream ends, so the response is a stream that only sets the retry delay.
   */
  function sendRetryEvent(failure: Error, { headers }: FastifyRequest, reply: FastifyReply): FastifyReply {
    const { status, detail } = problemOf(failure);
    if (headers.accept !== EVENT_STREAM || (status !== 503 && status !== 429)) return reply.send(failure);
    const retryMs = RETRY_MS + (context.nextRotation() % RETRY_STEPS) * RETRY_STEP_MS;
    return reply.type(EVENT_STREAM).send(`retry: ${retryMs}\n: ${detail}\n\n`);
  }

  app.get<StreamRoute>(
    '/topics/:name/stream',
    {
      schema: {
        operationId: 'streamTopic',
        summary: 'The messages of a topic as server-sent events',
        description:
          'The data of each unnamed event is a message, and the event ID identifies the topic and the next offsets to read. Send that ID as Last-Event-ID to resume after the event. While there are no messages, ' +
          'a `position` event with an ID and empty data is sent at the start and every `http.stream.heartbeat.ms`. With `oversized=skip`, an `oversized` event reports each skipped message. If the stream fails, it sends an `error` event with problem details, and ends.',
        params: topicParams,
        querystring,
        response: {
          200: { description: 'The events', content: { 'text/event-stream': { schema: { type: 'string' } } } },
          ...failures,
        },
      },
      // oxlint-disable-next-line typescript/no-misused-promises -- Fastify handles the reply, which is a thenable.
      errorHandler: sendRetryEvent,
    },
    (request, reply) => streamTopic(request, reply, context),
  );
}

/** Sends events until the client disconnects, the broker stops or a read fails. */
async function streamTopic(
  request: FastifyRequest<StreamRoute>,
  reply: FastifyReply,
  context: HttpContext,
): Promise<void> {
  const { config, clock, stopping } = context;

  // A connection serves one stream at a time, so the connection limit also bounds the number of streams.
  await turnOf(reply.raw);
  // Streams are long-lived and may wait to start, so they count against the connection limit instead of the in-flight
  // limits.
  context.admitted(request).last();

  const { offset, key, format } = request.query;
  const login = context.loginOf(request);
  const from = request.headers['last-event-id'] || offset;
  const executor = context.executorOf(request);
  const topic = request.params.name;
  const skipped: OversizedRecord[] = [];
  const ports = {
    client: context.clientOf(request),
    clock,
    onOversized: (each: OversizedRecord) => void skipped.push(each),
  };
  const { reader, position } = await openTopic(topic, { ...request.query, offset: from }, ports);
  const source = request.query.decode ? await decoding(reader, topic, request, context) : reader;

  const life = abortSignalOf(reply.raw, stopping, login.revoked);
  life.throwIfAborted();
  const memory = context.newMemoryOf(request);
  life.addEventListener('abort', () => memory.close(), { once: true });

  const read = async (maxWaitMs: number): Promise<ConsumedMessage[]> => {
    const { messages } = await memory.read(source, {
      maxMessages: MAX_MESSAGES_PER_READ,
      maxBytes: config.httpStreamBufferBytes,
      maxWaitMs,
      rotation: context.nextRotation(),
      signal: life,
    });
    if (!login.holds()) throw loginEnded();
    refuseTooMany(topic, reader.offsets);
    return messages;
  };

  const events = new Events(position);
  const wantedKey = key === undefined ? undefined : Buffer.from(key);
  const textOf = (message: ConsumedMessage) =>
    wantedKey === undefined || message.key?.equals(wantedKey)
      ? converted(messageText, { message, format }, executor)
      : null;
  const send = async (messages: ConsumedMessage[]): Promise<void> => {
    const texts = await mapInSlices(messages, textOf, context.timeBudget);
    for (const each of skipped.splice(0)) {
      await write(reply.raw, `event: oversized\ndata: ${JSON.stringify(each)}\n\n`, life);
    }
    for (const piece of events.next(messages, texts, reader.offsets)) await write(reply.raw, piece, life);
    // An idle stream must not keep its last messages.
    messages.length = 0;
    memory.clear();
  };

  refuseTooMany(topic, position.offsets);
  // Do the first read before sending the headers, so that a failure can still be returned as a normal error
  // response.
  const first = await read(0);

  reply.hijack();
  context.open.streams++;
  writeStreamHeaders(reply.raw);
  try {
    await send(first);
    for (;;) await send(await read(config.httpStreamHeartbeatMs));
  } catch (failure) {
    const cause = login.revoked?.aborted ? loginEnded() : life.aborted ? undefined : failure;
    if (cause !== undefined) reply.raw.write(`event: error\ndata: ${JSON.stringify(problemOf(cause))}\n\n`);
  } finally {
    reply.raw.end();
    context.open.streams--;
  }
}

function writeStreamHeaders(response: ServerResponse): void {
  response.writeHead(200, {
    'content-type': `${EVENT_STREAM}; charset=utf-8`,
    'cache-control': 'no-store, no-transform',
    'x-accel-buffering': 'no',
    connection: 'close',
  });
}

function refuseTooMany(topic: string, offsets: ReadonlyMap<number, number>): void {
  if (offsets.size <= MAX_PARTITIONS) return;
  throw new KafkaError('INVALID_REQUEST', `${topic} has ${offsets.size} partitions; select at most ${MAX_PARTITIONS}`);
}

/** Formats messages as server-sent events whose ID is the position to resume from. */
class Events {
  readonly #position: Map<number, number>;
  readonly #suffix: string;

  constructor({ offsets, topicId }: TopicPosition) {
    this.#position = new Map(offsets);
    this.#suffix = topicSuffix(topicId);
  }

  /**
   * Yields the events in chunks. The last ID is the reader's position, which also advances past filtered messages.
   * @param texts the JSON of each message; null skips the message
   */
  *next(
    messages: readonly ConsumedMessage[],
    texts: readonly (Buffer | null)[],
    offsets: ReadonlyMap<number, number>,
  ): Generator<string | Buffer> {
    let parts: Buffer[] = [];
    let bytes = 0;
    let isEmpty = true;
    for (const [at, message] of messages.entries()) {
      this.#position.set(message.partition, message.offset + 1);
      const data = texts[at];
      if (!data) continue;
      const head = Buffer.from(`id: ${formatOffsets(this.#position)}${this.#suffix}\ndata: `);
      parts.push(head, data, EVENT_END);
      bytes += head.length + data.length;
      isEmpty = false;
      if (bytes < PIECE_BYTES) continue;

      // A large message is not copied.
      yield* data.length < PIECE_BYTES ? [Buffer.concat(parts)] : [Buffer.concat(parts.slice(0, -2)), data, EVENT_END];
      parts = [];
      bytes = 0;
    }
    for (const [partition, offset] of offsets) this.#position.set(partition, offset);
    // Firefox forgets the ID of an event that has no data field, so the field is present but empty. The event's name
    // keeps it from `onmessage`.
    if (isEmpty) yield `event: position\nid: ${formatOffsets(this.#position)}${this.#suffix}\ndata:\n\n`;
    else if (parts.length > 0) yield Buffer.concat(parts);
  }
}

/** Writes to the response and waits for it to drain if its buffer is full. Rejects if the client has disconnected. */
async function write(response: ServerResponse, text: string | Buffer, gone: AbortSignal): Promise<void> {
  gone.throwIfAborted();
  if (!response.write(text)) await once(response, 'drain', { signal: gone });
}
