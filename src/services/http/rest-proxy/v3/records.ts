/**
 * REST Proxy v3 produce routes. They accept either a batch of records or a stream of records, and return a delivery
 * report for each record.
 */

import { Readable } from 'node:stream';
import type { FastifyInstance } from 'fastify';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { parseInstant } from '../../../../client/consume/iso-time.ts';
import type { LocalClient } from '../../../../client/local/local-client.ts';
import type { ProduceOutcome } from '../../../../client/produce/delivery.ts';
import { joinedChunks } from '../../../../common/async/joined-chunks.ts';
import type { Login } from '../../../../common/security/sasl-mechanism.ts';
import type { FromSchema } from '../../../records/json/from-schema.ts';
import type { JsonPath } from '../../../records/json/json-text.ts';
import type { JsonValue } from '../../../records/json/json-values.ts';
import { parseInSlices } from '../../../records/json/request-json.ts';
import { Schemas } from '../../../records/json/schemas.ts';
import { mapInSlices } from '../../../records/json/sliced-json.ts';
import { toMessage } from '../../../records/messages/messages.ts';
import type { HttpContext } from '../../context.ts';
import { holdingShare } from '../../messages/schema-messages.ts';
import { detailOf } from '../../produce/outcomes.ts';
import { produceEach } from '../../produce/produce-each.ts';
import type { Reservation } from '../../server/admission.ts';
import { loginEnded } from '../../server/authentication.ts';
import { jsonParser } from '../../server/json-bodies.ts';
import { RETRIABLE_KAFKA_ERROR, RestError } from '../rest-error.ts';
import { JsonStream, JsonStreamError } from './json-stream.ts';
import { badRequest, restV3Error } from './rest-error.ts';
import { type Json, type Params, Scope } from './scope.ts';

const RECORDS = '/v3/clusters/:cluster/topics/:topic/records';
/** The maximum number of entries in a `records:batch` request. Confluent's REST Proxy has the same limit. */
const MAX_BATCH_ENTRIES = 10;
const BATCH_ERROR = 42_208;

const data = {
  type: ['object', 'null'],
  properties: { type: { type: 'string' }, data: {} },
  // Reject fields such as `schema_id`. If they were ignored, the data would be stored without the requested schema
  // encoding.
  additionalProperties: { type: 'null' },
} as const;
const recordIn = new Schemas({ useDefaults: true }).reader(
  {
    type: 'object',
    properties: {
      partition_id: { type: ['integer', 'null'], minimum: 0, maximum: 2 ** 31 - 1 },
      timestamp: { type: ['string', 'integer', 'null'] },
      headers: {
        type: 'array',
        default: [],
        items: {
          type: 'object',
          properties: { name: { type: 'string' }, value: { type: ['string', 'null'] } },
          required: ['name'],
        },
      },
      key: data,
      value: data,
      id: {},
    },
    // Reject unknown fields, since a misspelled `value` would write a tombstone.
    additionalProperties: { type: 'null' },
  },
  'the record',
);

type Parsed = Exclude<ReturnType<typeof parsed>, RestError>;

interface Target {
  readonly client: LocalClient;
  readonly clusterId: string;
  readonly topic: string;
}

export async function recordRoutes(app: FastifyInstance, context: HttpContext): Promise<void> {
  app.addContentTypeParser('application/json', { parseAs: 'buffer' }, jsonParser(context.timeBudget, isRecordData));
  app.post<{ Params: Params; Body: Json | undefined }>(`${RECORDS}::batch`, async (request, reply) => {
    const { client, clusterId } = await Scope.of(context, request);
    const target = { client, clusterId, topic: request.params.topic };
    const entries = request.body?.entries;
    if (!Array.isArray(entries) || entries.length === 0) {
      throw new RestError(BATCH_ERROR, 'entries must be an array of at least one record');
    }
    if (entries.length > MAX_BATCH_ENTRIES) {
      throw new RestError(BATCH_ERROR, `the batch has ${entries.length} entries; send at most ${MAX_BATCH_ENTRIES}`);
    }
    if (new Set(entries.map(idOf)).size < entries.length) {
      throw new RestError(BATCH_ERROR, 'two entries have the same id; give each its own');
    }
    const reports = await holdingShare(request, context, async () =>
      produce(target, await mapInSlices(entries, parsed, context.timeBudget)),
    );
    const withIds = reports.map((report, at) => ({ id: idOf(entries[at], at), ...report }));
    reply.status(207);
    return {
      successes: withIds.filter(({ error_code: code }) => code === 200),
      failures: withIds.filter(({ error_code: code }) => code !== 200),
    };
  });

  await app.register(async (streaming) => {
    streaming.removeAllContentTypeParsers();
    // Require the JSON content type: browsers let any page send other types to this host without a CORS preflight.
    streaming.addContentTypeParser('application/json', (_request, payload, done) => done(null, payload));
    const options = { config: { isEndless: true } };
    streaming.post<{ Params: Params; Body: Readable | undefined }>(RECORDS, options, async (request, reply) => {
      const { client, clusterId } = await Scope.of(context, request);
      const target = { client, clusterId, topic: request.params.topic, login: context.loginOf(request) };
      if (request.body === undefined) throw badRequest('the body contains no record');
      const share = context.admitted(request);
      // The stream may stay open indefinitely, so it reserves memory only for in-flight records.
      share.last();
      const reports = reportsOf(target, request.body, context, share);
      const first = await reports.next();
      if (first.done === true) throw badRequest('the body contains no record');
      reply.status(first.value.error_code > 999 ? Math.floor(first.value.error_code / 100) : first.value.error_code);
      return reply.type('application/json').send(
        Readable.from(
          (async function* () {
            yield `${JSON.stringify(first.value)}\r\n`;
            for await (const report of reports) yield `${JSON.stringify(report)}\r\n`;
          })(),
        ),
      );
    });
  });
}

/** Whether the path points to the data of a record's key or value, which the parser keeps as raw JSON text. */
function isRecordData(path: JsonPath): boolean {
  return path.at(-1) === 'data' && (path.at(-2) === 'key' || path.at(-2) === 'value');
}

/**
 * Produces the records in the request body and yields a delivery report for each one, in order. Records that arrive in
 * the same chunk are produced together.
 */
async function* reportsOf(
  target: Target & { readonly login: Login },
  body: Readable,
  { config, timeBudget }: HttpContext,
  share: Reservation,
): AsyncGenerator<Report> {
  const stream = new JsonStream(config.httpRequestMaxBytes);
  const read = async (text: string): Promise<Parsed | RestError> => {
    try {
      return parsed(await parseInSlices(text, isRecordData, timeBudget.slices()));
    } catch (failure) {
      return failure instanceof SyntaxError
        ? badRequest(`a record is not JSON: ${failure.message}`)
        : restV3Error(failure);
    }
  };

  let heldBytes = 0;
  try {
    for await (const chunk of joinedChunks(body)) {
      if (!target.login.holds()) {
        yield failed(restV3Error(loginEnded()));
        return;
      }

      if (!share.grow(chunk.length)) {
        yield failed(new RestError(503, 'http.max.in.flight.bytes has been reached'));
        return;
      }
      heldBytes += chunk.length;

      const reports = mapInSlices(stream.push(chunk), read, timeBudget).then((records) => produce(target, records));
      share.keepFor(reports);
      yield* await reports;

      // Keep the memory of an incomplete record reserved until the rest of it arrives.
      const doneBytes = Math.max(0, heldBytes - stream.pendingChars);
      share.shrink(doneBytes);
      heldBytes -= doneBytes;
    }

    stream.end();
  } catch (failure) {
    if (!(failure instanceof JsonStreamError)) throw failure;
    yield failed(badRequest(failure.message));
  }
}

/** A client error would imply that the record was not written. */
function recordError(error: KafkaError, outcome: ProduceOutcome): RestError {
  const { status, errorCode } = restV3Error(error);
  return new RestError(
    outcome.mayBeWritten && status < 500 ? RETRIABLE_KAFKA_ERROR : errorCode,
    detailOf(error, outcome),
  );
}

type Report = Json & { readonly error_code: number };

async function produce(
  { client, clusterId, topic }: Target,
  records: readonly (Parsed | RestError)[],
): Promise<Report[]> {
  const messages = records.map((record) => (record instanceof RestError ? record : record.message));
  const sizes = records.map((record) => (record instanceof RestError ? {} : record.sizes));
  const results = await produceEach(client, topic, messages, { allowAutoTopicCreation: false });
  return results.map((result, at) => {
    if (result instanceof Error) return failed(restV3Error(result));
    if (result.error !== null) return failed(recordError(result.error, result));
    const { partition, offset, timestamp } = result;
    return {
      error_code: 200,
      cluster_id: clusterId,
      topic_name: topic,
      partition_id: partition,
      offset,
      timestamp: new Date(timestamp).toISOString(),
      ...sizes[at],
    };
  });
}

function failed({ errorCode, message }: RestError): Report {
  return { error_code: errorCode, message };
}

/**
 * Parses a record. If the record is invalid, returns the error instead, which is then used as the record's delivery
 * report.
 */
function parsed(given: unknown) {
  try {
    const { partition_id: partition, timestamp, headers, key, value } = recordIn(given);
    const message = toMessage({
      key: toJsonValue(key, 'key'),
      value: toJsonValue(value, 'value'),
      headers: headers.map(({ name, value: bytes = null }) => ({ key: name, value: bytes && { base64: bytes } })),
      partition: partition ?? undefined,
      timestamp: timeIn(timestamp),
    });
    const sizeOf = (of: Data, bytes: Buffer | null) =>
      of === undefined || of === null ? undefined : { type: of.type ?? 'BINARY', size: bytes?.length ?? 0 };
    return { message, sizes: { key: sizeOf(key, message.key), value: sizeOf(value, message.value) } };
  } catch (failure) {
    if (failure instanceof RestError) return failure;
    if (failure instanceof KafkaError) return badRequest(failure.message);
    throw failure;
  }
}

/** The ID of a batch entry, defaulting to its index. */
function idOf(entry: unknown, at: number): string {
  const id = typeof entry === 'object' && entry !== null && 'id' in entry ? entry.id : undefined;
  return typeof id === 'string' || typeof id === 'number' ? String(id) : String(at);
}

type Data = FromSchema<typeof data> | undefined;

function toJsonValue(given: Data, what: string): JsonValue {
  if (given === undefined || given === null || given.data === undefined || given.data === null) return null;
  const { type, data: content } = given;
  // Without a type, Confluent's REST Proxy encodes the data with the topic's schema.
  if (type === undefined) {
    throw new RestError(42_206, `${what}.type is missing: use BINARY, JSON or STRING, or /produce to apply a schema`);
  }
  if (type === 'JSON') return { json: content };
  if (type !== 'BINARY' && type !== 'STRING') {
    throw new RestError(42_206, `${what}.type ${type} needs a schema registry: use BINARY, JSON or STRING`);
  }
  if (typeof content !== 'string') throw badRequest(`${what}.data must be a string`);
  return type === 'STRING' ? content : { base64: content };
}

function timeIn(timestamp: string | number | null | undefined): number | undefined {
  if (timestamp === undefined || timestamp === null) return undefined;
  const { seconds = Number.NaN, nanos = 0 } = parseInstant(String(timestamp)) ?? {};
  // Drop any sub-millisecond digits, because Kafka timestamps have millisecond precision. Confluent's REST Proxy does
  // the same.
  const time = typeof timestamp === 'number' ? timestamp : seconds * 1000 + Math.floor(nanos / 1e6);
  if (!Number.isInteger(time) || Number.isNaN(new Date(time).getTime())) {
    throw badRequest('timestamp must be a valid ISO 8601 date with a time and a time zone: 2024-02-29T12:00:00Z');
  }
  return time;
}
