import type { FastifyInstance, FastifyRequest } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import { type Message, toBytes } from '../../../client/messages.ts';
import { PARTITIONER_NAMES, PARTITIONERS } from '../../../client/produce/partitioner.ts';
import { cancelScheduled } from '../../../client/samsa/scheduling.ts';
import type { FromSchema } from '../../records/json/from-schema.ts';
import { type JsonRecord, MANY_RECORDS, toMessage, toMessages } from '../../records/messages/messages.ts';
import type { SchemaChoices } from '../../schema-registry/wire.ts';
import type { HttpContext } from '../context.ts';
import { type IdempotencyHeaders, idempotencyHeaders } from '../idempotency/idempotency.ts';
import { KeyedProduce, type ProducePlan } from '../idempotency/keyed-produce.ts';
import { encoded, holdingShare } from '../messages/schema-messages.ts';
import {
  documented,
  failuresWith,
  objectOf,
  producedOrPreview,
  produceProblem,
  record,
  requestBody,
  scheduleId,
  schemaChoice,
  topicName,
  writtenOffsets,
} from '../open-api/schemas.ts';
import { responseOf, send } from '../produce/outcomes.ts';

type ProduceBody = FromSchema<ReturnType<typeof bodySchema>>;

const SINGLE_FIELDS = ['key', 'value', 'headers', 'partition', 'timestamp', 'delayMs', 'at'] as const;

export function produceRoutes(app: FastifyInstance, context: HttpContext): void {
  const keyed = new KeyedProduce();
  context.onReset(async () => keyed.clear());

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
        200: {
          description: 'All records were written, or this is a preview, whose `offsets` is empty',
          ...producedOrPreview,
        },
        207: { description: 'Some records were written', ...writtenOffsets },
        ...failuresWith(produceProblem),
      },
    }),
    async (request, reply) => {
      const { body } = request;
      const { topic, partitioner, ordered } = body;
      const { 'idempotency-key': key } = request.headers;
      if ((body.records?.length ?? 0) > MANY_RECORDS) context.checkMayWrite(request, topic);
      if (body.preview === true) return { offsets: [], ...(await preview(request, context)) };

      const encode = async (choices: SchemaChoices) =>
        encoded(await messagesOf(body, context), { ...choices, topic }, request, context);
      if (key === undefined) {
        const client = context.clientOf(request);
        const produce = async () => {
          const { messages } = await encode(body);
          return client.produce(topic, messages, { partitioner, ordered });
        };
        return send(reply, responseOf(await holdingShare(request, context, produce)));
      }

      // A repeat may get the stored response, without a Kafka request that would authorize its sender.
      context.checkMayWrite(request, topic);
      return context.idempotency.respondOnce<ProducePlan>(context, request, reply, key, (attempt) =>
        keyed.attempt(attempt, body, encode),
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
    preview: {
      type: 'boolean',
      description: 'Writes nothing, and returns the schemas and the partition that a record with this key would get',
    },
  });
}

async function preview(request: FastifyRequest<{ Body: ProduceBody }>, context: HttpContext) {
  const { body } = request;
  const { topic, key, partition, partitioner = 'murmur2_random' } = body;
  context.checkMayWrite(request, topic);

  let hasMisfit = false;
  const { messages, schemas } = await encoded([toMessage({ key })], body, request, context, () => {
    hasMisfit = true;
  });
  if (partition !== undefined || hasMisfit) return { ...schemas, partition };

  const { partitions } = await context.clientOf(request).cluster.topic(topic);
  return { ...schemas, partition: PARTITIONERS[partitioner](toBytes('key', messages[0]!.key), partitions.length) };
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
