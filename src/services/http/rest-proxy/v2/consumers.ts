/** The consumer routes of the REST Proxy: create, subscribe, read, seek, commit and delete. */

import type { FastifyInstance, FastifyRequest } from 'fastify';
import { KafkaError } from '../../../../../protocol/errors.ts';
import { partitionName } from '../../../../../protocol/topic-partition.ts';
import type { WantedTopics } from '../../../../client/groups/subscription.ts';
import { PatternError, type PatternMatcher, patternMatcher } from '../../../../common/patterns/pattern-matcher.ts';
import { parseRequestJson } from '../../../records/json/request-json.ts';
import { Schemas } from '../../../records/json/schemas.ts';
import { listAsJson } from '../../../records/json/sliced-json.ts';
import { converted } from '../../../records/messages/message-texts.ts';
import { recordText } from '../../../records/messages/rest-proxy-records.ts';
import type { HttpContext } from '../../context.ts';
import { NoMemory, sentBytes } from '../../messages/message-memory.ts';
import { holdingShare } from '../../messages/schema-messages.ts';
import { objectOf, offset } from '../../open-api/schemas.ts';
import { addressOf } from '../../server/authentication.ts';
import { abortSignalOf } from '../../server/lifecycle.ts';
import { baseUrl } from '../base-url.ts';
import { RestError } from '../rest-error.ts';
import type { ConsumerInstance, TopicPartitionOffset } from './consumer-instance.ts';
import type { ConsumerInstances, InstanceLookup } from './consumer-instances.ts';
import { contentTypeOf, toFormat } from './formats.ts';
import { RestCode } from './rest-error.ts';

const DEFAULT_REQUEST_TIMEOUT_MS = 1000;
const MAX_REQUEST_TIMEOUT_MS = 30_000;
const DEFAULT_MAX_BYTES = 1024 * 1024;
const MAX_GET_BODY_BYTES = 1024 * 1024;

interface InstanceParams {
  readonly group: string;
  readonly instance: string;
}

type Body = Readonly<Record<string, unknown>> | undefined;

const place = objectOf({ topic: { type: 'string' }, partition: { type: 'integer' } });
const position = {
  type: 'object',
  properties: { ...place.properties, offset, metadata: { type: ['string', 'null'] } },
  required: ['topic', 'partition', 'offset'],
} as const;
const schemas = new Schemas();
const partitionsIn = schemas.reader(objectOf({ partitions: { type: 'array', items: place } }), 'the body');
const positionsIn = schemas.reader(objectOf({ offsets: { type: 'array', items: position } }), 'the body');

const INSTANCE = '/consumers/:group/instances/:instance';

type InstanceRequest = FastifyRequest<{ Params: InstanceParams; Body: Body }>;

export function consumerRoutes(app: FastifyInstance, context: HttpContext, instances: ConsumerInstances): void {
  const instanceOf = (request: InstanceRequest): ConsumerInstance => instances.find(lookupOf(request, context));

  /** A route with status 204. An instance runs one request at a time, and a disconnect does not end the wait for that. */
  const command = (method: 'post' | 'delete', path: string, run: (request: InstanceRequest) => Promise<void>) =>
    app[method](INSTANCE + path, async (request: InstanceRequest, reply) => {
      await holdingShare(request, context, () => run(request));
      reply.status(204);
    });

  creationRoute(app, context, instances);
  command('delete', '', (request) => instances.delete(lookupOf(request, context)));

  command('post', '/subscription', async (request) => {
    const match = patternMatcher(context.sandbox, context.poolClientOf(request), 'java');
    // Check that the instance exists before compiling the pattern. It is checked again afterwards, because the instance
    // may be deleted in the meantime.
    instanceOf(request);
    if (request.body?.topic_pattern !== undefined) context.checkMayRead(request, 'GROUP', request.params.group);
    const topics = await topicsIn(request.body, match);
    await instanceOf(request).subscribe(topics);
  });
  command('delete', '/subscription', (request) => instanceOf(request).subscribe([]));
  app.get(`${INSTANCE}/subscription`, async (request: InstanceRequest) => ({
    topics: await instanceOf(request).subscription(),
  }));

  command('post', '/assignments', (request) => instanceOf(request).assign(partitionsIn(request.body).partitions));
  app.get(`${INSTANCE}/assignments`, async (request: InstanceRequest) => ({
    partitions: instanceOf(request)
      .assignment()
      .map(({ topic, partition }) => ({ topic, partition })),
  }));

  command('post', '/positions', (request) => instanceOf(request).seek(offsetsIn(request.body)));
  for (const end of ['beginning', 'end'] as const) {
    command('post', `/positions/${end}`, (request) =>
      instanceOf(request).seekTo(end, partitionsIn(request.body).partitions),
    );
  }

  app.post(`${INSTANCE}/offsets`, async (request: InstanceRequest) => {
    const hasOffsets = request.body?.offsets !== undefined;
    // The request gives the offset of the last processed message, so commit that offset plus one, as the REST Proxy's
    // `KafkaConsumerState.commitOffsets` does.
    const given = hasOffsets ? offsetsIn(request.body).map((each) => ({ ...each, offset: each.offset + 1 })) : null;
    await holdingShare(request, context, () => instanceOf(request).commit(given));
    return {};
  });
  app.get(`${INSTANCE}/offsets`, async (request: InstanceRequest) => {
    const committed = await instanceOf(request).committed(partitionsIn(await bodyOfGet(request)).partitions);
    return {
      offsets: committed.map(({ topic, partition, offset, metadata = '' }) => ({ topic, partition, offset, metadata })),
    };
  });

  recordsRoute(app, context, instances);
}

function creationRoute(app: FastifyInstance, context: HttpContext, instances: ConsumerInstances): void {
  app.post<{ Params: { group: string }; Body: Body }>('/consumers/:group', async (request) => {
    const { group } = request.params;
    const client = context.newClientOf(request);
    try {
      const owner = {
        login: context.loginOf(request),
        address: addressOf(request.socket),
        holder: context.poolClientOf(request),
        memory: context.newMemoryOf(request),
      };
      const { settings } = instances.create(client, owner, { groupId: group, ...settingsIn(request.body) });
      const base = `${baseUrl(request)}/consumers/${encodeURIComponent(group)}`;
      const { instanceId } = settings;
      return { instance_id: instanceId, base_uri: `${base}/instances/${encodeURIComponent(instanceId)}` };
    } catch (failure) {
      await client.close();
      throw failure;
    }
  });
}

function recordsRoute(app: FastifyInstance, context: HttpContext, instances: ConsumerInstances): void {
  app.get<{ Params: InstanceParams; Querystring: { timeout?: string; max_bytes?: string } }>(
    `${INSTANCE}/records`,
    // This GET request advances the consumer's position, so a page from another origin must not be able to trigger it.
    { onRequest: context.origins.rejectWithoutPreflight },
    async (request, reply) => {
      const instance = instances.find(lookupOf(request, context));
      const { format, requestTimeoutMs } = instance.settings;
      const { accept } = request.headers;
      if (accept?.includes('vnd.kafka.') && !accept.includes(`.${format}.`) && !accept.includes('kafka.v2')) {
        const sentence = `this consumer has the format ${format}; send Accept: application/vnd.kafka.${format}.v2+json`;
        throw new RestError(RestCode.CONSUMER_FORMAT_MISMATCH, sentence);
      }

      const timeoutMs = numberIn(request.query.timeout, 'timeout', requestTimeoutMs);
      const maxBytes = numberIn(request.query.max_bytes, 'max_bytes', DEFAULT_MAX_BYTES);
      const limits = {
        timeoutMs: Math.min(timeoutMs, MAX_REQUEST_TIMEOUT_MS),
        maxBytes,
        signal: abortSignalOf(reply.raw, context.stopping),
      };

      const executor = context.executorOf(request);
      const slices = context.timeBudget.slices().begin();
      const records = await holdingShare(request, context, () =>
        instance.read(limits, async (message) => {
          if (slices.isOver) await slices.pause();
          if (!context.admitted(request).grow(sentBytes(message))) throw new NoMemory();

          const json = await converted(recordText, { message, format }, executor);
          if (typeof json !== 'string') return json;
          const what = `the ${json} of ${partitionName(message)} at offset ${message.offset}`;
          throw new RestError(RestCode.KAFKA_ERROR, `${what} is not JSON; read it with the binary format`);
        }),
      );

      return reply
        .type(`${contentTypeOf(format)}; charset=utf-8`)
        .send(await listAsJson(records, (text) => text, context.timeBudget));
    },
  );
}

function lookupOf(request: FastifyRequest<{ Params: InstanceParams }>, context: HttpContext): InstanceLookup {
  const { group, instance } = request.params;
  return {
    login: context.loginOf(request),
    groupId: group,
    instanceId: instance,
    checkAddress: (address) => context.checkMayUseConsumer(request, address),
  };
}

function settingsIn(body: Body) {
  const text = (key: string): string | undefined => {
    const value = body?.[key];
    if (typeof value === 'object' && value !== null) throw unprocessable(`${key} must be a string`);
    return value === undefined || value === null ? undefined : String(value);
  };
  const offsetReset = text('auto.offset.reset') ?? 'latest';
  if (offsetReset !== 'earliest' && offsetReset !== 'latest') {
    throw new RestError(
      RestCode.INVALID_CONSUMER_CONFIG,
      `auto.offset.reset=${offsetReset} is invalid; expected earliest or latest`,
    );
  }
  const timeoutMs = Number(text('consumer.request.timeout.ms') ?? DEFAULT_REQUEST_TIMEOUT_MS);
  if (!Number.isInteger(timeoutMs) || timeoutMs < 0) {
    throw new RestError(
      RestCode.INVALID_CONSUMER_CONFIG,
      'consumer.request.timeout.ms must be a number of milliseconds',
    );
  }
  return {
    name: text('id') ?? text('name'),
    format: toFormat(text('format')?.toLowerCase() ?? 'binary'),
    offsetReset,
    autoCommit: (text('auto.commit.enable') ?? 'true') === 'true',
    requestTimeoutMs: timeoutMs,
  } as const;
}

async function topicsIn(body: Body, match: PatternMatcher): Promise<WantedTopics> {
  const { topics, topic_pattern: pattern } = body ?? {};
  if (Array.isArray(topics) && topics.every((topic) => typeof topic === 'string')) return topics;
  if (typeof pattern !== 'string') {
    throw unprocessable('specify either topics (a list of names) or topic_pattern (a string)');
  }
  const matching = (names: readonly string[]) =>
    match(pattern, names).catch((cause: unknown) => {
      if (!(cause instanceof PatternError)) throw cause;
      if (cause.code === 'BUSY') throw new KafkaError('BROKER_NOT_AVAILABLE', cause.message, { cause });
      throw new RestError(RestCode.UNPROCESSABLE, `topic_pattern: ${cause.message}`, { cause });
    });
  await matching([]);
  return { matching };
}

function offsetsIn(body: Body): TopicPartitionOffset[] {
  return positionsIn(body).offsets.map(({ metadata, ...at }) => ({ ...at, metadata: metadata ?? '' }));
}

/** Reads the body of a GET request. This is needed because REST Proxy clients send a body with GET. */
async function bodyOfGet(request: FastifyRequest): Promise<unknown> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of request.raw) {
    bytes += chunk.length;
    if (bytes > MAX_GET_BODY_BYTES) throw unprocessable('the body is too large');
    chunks.push(chunk);
  }
  try {
    return parseRequestJson(Buffer.concat(chunks).toString());
  } catch (cause) {
    throw new RestError(RestCode.UNPROCESSABLE, 'the body must be JSON: {"partitions":[…]}', { cause });
  }
}

function numberIn(text: string | undefined, what: string, otherwise: number): number {
  if (text === undefined) return otherwise;
  if (!/^\d{1,9}$/.test(text)) throw unprocessable(`${what} must be a number`);
  return Number(text);
}

function unprocessable(sentence: string): RestError {
  return new RestError(RestCode.UNPROCESSABLE, sentence);
}
