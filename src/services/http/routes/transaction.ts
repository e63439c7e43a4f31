import type { FastifyInstance } from 'fastify';
import { LRUCache } from 'lru-cache';
import { KafkaError } from '../../../../protocol/errors.ts';
import { refuseRecreated } from '../../../client/consume/start.ts';
import type { OffsetToCommit } from '../../../client/groups/committed-offsets.ts';
import type { LocalClient } from '../../../client/local/local-client.ts';
import type { Message } from '../../../client/messages.ts';
import type { ProduceOutcome } from '../../../client/produce/delivery.ts';
import type { Transaction } from '../../../client/transactions/transaction.ts';
import { Transactions } from '../../../client/transactions/transactions.ts';
import { javaAddress } from '../../../common/platform/network/ip-address.ts';
import type { FromSchema } from '../../records/json/from-schema.ts';
import { toMessages } from '../../records/messages/messages.ts';
import { parseMember } from '../consume/group-member-name.ts';
import { parseOffsets, topicIdIn } from '../consume/offset-vector.ts';
import type { HttpContext } from '../context.ts';
import { type IdempotencyHeaders, idempotencyHeaders } from '../idempotency/idempotency.ts';
import { attemptTransaction, type TransactionPlan } from '../idempotency/keyed-transaction.ts';
import {
  closedObject,
  documented,
  groupId,
  offset,
  offsetTopicId,
  partition,
  record,
  topicName,
  writtenOffsets,
} from '../open-api/schemas.ts';
import { type JsonResponse, send, toJsonOutcome } from '../produce/outcomes.ts';
import { transactionalIdPrefix } from '../produce/transactional-ids.ts';

type TransactionBody = FromSchema<ReturnType<typeof bodySchema>>;
/** A group's position in a topic: the `next` value from `/consume`, plus the group and topic names. */
type Consumed = NonNullable<TransactionBody['consumed']>[number];

/** The number of users whose producers are kept. A user that was evicted gets new transactional IDs. */
const MAX_USERS = 10_000;

export function transactionRoutes(app: FastifyInstance, context: HttpContext): void {
  const { authorizerClassName, httpProduceMaxRecords: maxItems } = context.config;
  const byPrefix = new LRUCache<string, Transactions>({
    maxSize: MAX_USERS,
    sizeCalculation: () => 1,
    memoMethod: (prefix) => new Transactions(context.transactionalIds.newPool(prefix)),
  });
  context.onReset(async () => byPrefix.clear());

  app.post<{ Body: TransactionBody; Headers: IdempotencyHeaders }>(
    '/transaction',
    documented({
      operationId: 'transaction',
      summary: 'Append records to several topics atomically',
      description:
        'Also commits the group offsets in `consumed`, if any. The response has the offset of each record, in the same ' +
        'order. If anything fails, the response is an error, and consumers see none of the records, unless ' +
        'the error says that it is unknown whether the transaction was committed.',
      body: bodySchema(maxItems),
      headers: idempotencyHeaders,
      response: { 200: { description: 'The transaction is committed', ...writtenOffsets } },
    }),
    async (request, reply) => {
      const { records, consumed = [] } = request.body;
      const offsets = consumed.map(toOffsets);
      const members = consumed.map(({ member }) => (member === undefined ? undefined : parseMember(member)));
      const address = authorizerClassName ? javaAddress(request.socket.remoteAddress ?? '') : undefined;
      const prefix = transactionalIdPrefix(context.loginOf(request).principal.name, address);

      const explain = (failure: unknown): never => {
        throw withMissingAcl(failure, prefix);
      };

      const prepare = async (client: LocalClient) => {
        const messages = await toMessages(records, context.timeBudget);
        await refuseMissingTopics(client, records);
        for (const { topic, offset, topicId = topicIdIn(String(offset)) } of consumed) {
          if (topicId !== undefined) refuseRecreated(await client.cluster.topic(topic), topicId);
        }
        return async (transaction: Transaction): Promise<JsonResponse> => {
          const outcomes = await sendAll(transaction, records, messages);
          for (const [i, { group }] of consumed.entries()) {
            await transaction.commitOffsets(group, offsets[i]!, members[i]);
          }
          return { status: 200, text: JSON.stringify({ offsets: outcomes.map(toJsonOutcome) }) };
        };
      };

      const { 'idempotency-key': key } = request.headers;
      if (key === undefined) {
        // Keep running if the client disconnects; otherwise the transaction would stay open until it times out.
        const committed = context.outliving(request, async (client) =>
          byPrefix.memo(prefix).run(client.cluster, await prepare(client)),
        );
        return send(reply, await committed.catch(explain));
      }

      // A repeat may get the stored response, without a Kafka request that would authorize its sender.
      for (const { topic } of records) context.checkMayWrite(request, topic);
      for (const { group, topic } of consumed) {
        context.checkMayRead(request, 'GROUP', group);
        context.checkMayRead(request, 'TOPIC', topic);
      }
      return context.idempotency.respondOnce<TransactionPlan>(context, request, reply, key, (attempt) =>
        attemptTransaction(attempt, byPrefix.memo(prefix), () => prepare(attempt.client)).catch(explain),
      );
    },
  );
}

function bodySchema(maxItems: number) {
  return {
    type: 'object',
    properties: {
      records: {
        type: 'array',
        maxItems,
        items: {
          ...record,
          properties: { topic: topicName, ...record.properties },
          required: ['topic'],
        },
      },
      consumed: {
        type: 'array',
        maxItems,
        description:
          'The group offsets to commit. Each entry is the `next` object from a `/consume` response, plus `group` and `topic`',
        items: closedObject(['group', 'topic', 'offset'], {
          group: groupId,
          topic: topicName,
          partition,
          offset: {
            description: 'Either an offset in `partition`, or comma-separated partition:offset pairs',
            anyOf: [offset, { type: 'string' }],
          },
          topicId: offsetTopicId,
          member: {
            description:
              'The member token from the latest `assigned` frame of a WebSocket consumer in this group. If another member now owns the partitions, the transaction fails',
            type: 'string',
          },
        }),
      },
    },
    required: ['records'],
    additionalProperties: false,
    examples: [
      {
        records: [
          { topic: 'bills', key: 'anna', value: '12 EUR' },
          { topic: 'audit', value: 'billed anna' },
        ],
        consumed: [{ group: 'billing', topic: 'orders', partition: 0, offset: 1 }],
      },
    ],
  } as const;
}

/**
 * Fails fast if a topic is missing, because the transaction would otherwise wait for that topic until it timed out.
 * Other errors are ignored here; the transaction retries or reports them.
 */
async function refuseMissingTopics(client: LocalClient, records: readonly { readonly topic: string }[]): Promise<void> {
  try {
    for (const topic of new Set(records.map((record) => record.topic))) await client.topicMetadata(topic);
  } catch (failure) {
    if (!(failure instanceof KafkaError) || failure.error === 'UNKNOWN_TOPIC_OR_PARTITION') throw failure;
  }
}

/** Sends the records grouped by topic, and returns the results in the original order of the records. */
async function sendAll(
  transaction: Transaction,
  records: readonly { readonly topic: string }[],
  messages: readonly Message[],
): Promise<ProduceOutcome[]> {
  const outcomes: ProduceOutcome[] = [];
  for (const topic of new Set(records.map((record) => record.topic))) {
    const places = records.flatMap((record, place) => (record.topic === topic ? [place] : []));
    const sent = await transaction.send(
      topic,
      places.map((place) => messages[place]!),
    );
    for (const [i, place] of places.entries()) outcomes[place] = sent[i]!;
  }
  return outcomes;
}

function toOffsets({ topic, partition, offset }: Consumed): OffsetToCommit[] {
  if (typeof offset === 'string' && partition === undefined) {
    return [...parseOffsets(offset)].map(([each, next]) => ({ topic, partition: each, offset: next }));
  }
  if (typeof offset === 'number' && partition !== undefined) return [{ topic, partition, offset }];
  const why = 'each consumed entry needs a partition and a numeric offset, or an offset of the form partition:offset,…';
  throw new KafkaError('INVALID_REQUEST', why);
}

/** Adds the fix to an authorization error, which names only one of the user's transactional IDs. */
function withMissingAcl(failure: unknown, prefix: string): unknown {
  if (!(failure instanceof KafkaError) || failure.error !== 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED') return failure;
  const why = `transactions need Write on the transactional ID prefix "${prefix}"`;
  return new KafkaError(failure.error, why, { cause: failure });
}
