import type { FastifyInstance } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { LocalClient } from '../../../client/local/local-client.ts';
import type { Message } from '../../../client/messages.ts';
import type { Delivery } from '../../../client/produce/delivery.ts';
import { PARTITIONER_NAMES } from '../../../client/produce/partitioner.ts';
import { RepeatableProducer } from '../../../client/produce/repeatable-producer.ts';
import { cancelScheduled } from '../../../client/samsa/scheduling.ts';
import type { HttpContext } from '../context.ts';
import { type JsonRecord, MANY_RECORDS, toMessage, toMessages } from '../messages/messages.ts';
import { encoded, holdingShare } from '../messages/schema-messages.ts';
import type { FromSchema } from '../open-api/from-schema.ts';
import {
  documented,
  failuresWith,
  objectOf,
  produceProblem,
  record,
  requestBody,
  scheduleId,
  schemaChoice,
  topicName,
  writtenOffsets,
} from '../open-api/schemas.ts';
import type { Outcome } from '../produce/idempotence.ts';
import { type IdempotencyHeaders, idempotencyHeaders, respondOnce, send } from '../produce/idempotent-requests.ts';
import { responseOf } from '../produce/outcomes.ts';

type ProduceBody = FromSchema<ReturnType<typeof bodySchema>>;

const SINGLE_FIELDS = ['key', 'value', 'headers', 'partition', 'timestamp', 'delayMs', 'at'] as const;

export function produceRoutes(app: FastifyInstance, context: HttpContext): void {
  app.post<{ Body: ProduceBody; Headers: IdempotencyHeaders }>(
    '/produce',
    documented({
      operationId: 'produce',
      summary: 'Append records to a topic',
      description:
        'Send one record, or several in `records`. `offsets` has the outcome of each record, in the same order. The status is 200 ' +
        'if all records were written, or 207 if only some were. Otherwise the response is an error, which also has `offsets` if ' +
        'the records were sent: 4xx if nothing was written, and 5xx if any outcome is unknown.',
      body: bodySchema(context.config.httpProduceMaxRecords),
      headers: idempotencyHeaders,
      response: {
        200: { description: 'All records were written', ...writtenOffsets },
        207: { description: 'Some records were written', ...writtenOffsets },
        ...failuresWith(produceProblem),
      },
    }),
    async (request, reply) => {
      const { body } = request;
      const { partitioner, ordered } = body;
      const { 'idempotency-key': key } = request.headers;
      if ((body.records?.length ?? 0) > MANY_RECORDS) context.checkMayWrite(request, body.topic);
      const messagesFor = async (client: LocalClient) =>
        encoded(await messagesOf(body, context), body, client, request, context);
      if (key === undefined) {
        const client = context.clientOf(request);
        const produce = async () => client.produce(body.topic, await messagesFor(client), { partitioner, ordered });
        return send(reply, responseOf(await holdingShare(request, context, produce)));
      }
      // A repeated request is served from the cache, without a Kafka request that would authorize its sender.
      context.checkMayWrite(request, body.topic);
      return respondOnce(context, request, reply, key, (client, unfinished, requestId) =>
        writeOnce(client, body, messagesFor, new RepeatableProducer(requestId), unfinished),
      );
    },
  );

  app.post<{ Body: { scheduleId: string } }>(
    '/cancel',
    documented({
      operationId: 'cancel',
      summary: 'Cancel a delayed record',
      description: '`cancelled` is false if the record was already delivered or cancelled.',
      body: requestBody(['scheduleId'], [{ scheduleId: 'greetings:0:17' }], { scheduleId }),
      response: { 200: { description: 'The outcome', ...objectOf({ cancelled: { type: 'boolean' } }) } },
    }),
    async (request) => {
      const client = context.clientOf(request);
      const produce = (topic: string, messages: readonly Message[]) => client.produce(topic, messages);
      return { cancelled: await cancelScheduled(client.cluster, request.body.scheduleId, produce) };
    },
  );
}

function bodySchema(maxItems: number) {
  return requestBody(['topic'], [{ topic: 'greetings', key: 'en', value: 'Hello' }], {
    topic: topicName,
    ...record.properties,
    records: { type: 'array', minItems: 1, maxItems, items: record },
    partitioner: {
      type: 'string',
      enum: PARTITIONER_NAMES,
      description:
        "How records without a `partition` are placed. The default, `murmur2_random`, matches the Java client; `consistent_random` is librdkafka's default",
    },
    ordered: {
      type: 'boolean',
      description:
        'Stops each partition at its first rejected record, so that a retry keeps the order. Its later records fail with OPERATION_NOT_ATTEMPTED',
    },
    keySchema: schemaChoice,
    valueSchema: schemaChoice,
  });
}

function refuseBoth(single: JsonRecord): void {
  const both = SINGLE_FIELDS.find((field) => single[field] !== undefined);
  if (both !== undefined) {
    throw new KafkaError('INVALID_REQUEST', `${both} cannot be combined with records; set it on each record`);
  }
}

function messagesOf(
  { topic, records, ...single }: ProduceBody,
  { timeBudget }: HttpContext,
): Message[] | Promise<Message[]> {
  if (records !== undefined) refuseBoth(single);
  return records === undefined ? [toMessage(single)] : toMessages(records, timeBudget);
}

/**
 * Produces the messages of a request that has an idempotency key. A retry resends the records whose result is unknown,
 * or all of them if this broker does not know the key. Either way, the log deduplicates them.
 */
async function writeOnce(
  client: LocalClient,
  { topic, partitioner, ordered }: ProduceBody,
  messagesFor: (client: LocalClient) => Promise<readonly Message[]>,
  repeatable: RepeatableProducer,
  unfinished: Delivery | undefined,
): Promise<Outcome<Delivery>> {
  const delivery =
    unfinished ?? (await client.prepare(topic, await messagesFor(client), { partitioner, ordered, repeatable }));
  const outcomes = await client.deliver(delivery, repeatable);
  return { response: responseOf(outcomes), unfinished: delivery.isUnsettled ? delivery : undefined };
}
