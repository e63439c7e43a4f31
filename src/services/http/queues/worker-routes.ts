/** Routes for queue workers: receive, acknowledge and extend. */

import type { FastifyInstance, FastifyRequest } from 'fastify';
import { ErrorCode, KafkaError } from '../../../../protocol/errors.ts';
import { requestError, throwIfFailed } from '../../../client/errors.ts';
import type { LocalClient } from '../../../client/local/local-client.ts';
import type { Lock } from '../../../client/share/lock.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { principalName } from '../../../common/security/principal.ts';
import type { FromSchema } from '../../records/json/from-schema.ts';
import { listAsJson, mapInSlices } from '../../records/json/sliced-json.ts';
import { converted, messageText } from '../../records/messages/message-texts.ts';
import type { HttpContext } from '../context.ts';
import {
  acknowledgement,
  extension,
  queueParams,
  receiptResults,
  received,
  receiveQuery,
  workerQuery,
} from '../open-api/queues.ts';
import { route } from '../route.ts';
import { addressOf } from '../server/authentication.ts';
import { abortSignalOf } from '../server/lifecycle.ts';
import { serveReceiver } from '../websocket/receiver.ts';
import { Receipts } from './receipts.ts';
import { SharedConsumers, type Subscription } from './shared-consumers.ts';
import { WebSocketWorker } from './websocket-worker.ts';

interface QueueRoute {
  Params: FromSchema<typeof queueParams>;
}
type Results = FromSchema<typeof receiptResults>;
type Result = Results['results'][number];

const receiptResponses = {
  200: {
    description: 'One result per receipt. If every receipt fails, an error is returned instead',
    ...receiptResults,
  },
} as const;

export function workerRoutes(app: FastifyInstance, context: HttpContext): void {
  const consumers = new SharedConsumers(context);
  const receipts = new Receipts(context.config.nodeId);
  context.onReset(() => consumers.closeAll(true));
  context.onStop(() => consumers.closeAll());

  receiveRoute(app, context, consumers, receipts);

  route(app, 'POST /queues/:queue/acknowledge', {
    operationId: 'acknowledge',
    summary: 'Accept, release or reject received messages',
    description:
      'Responds once the outcome is persisted. 409 means that the lock was lost or the receipt was already used.',
    params: queueParams,
    body: acknowledgement,
    response: receiptResponses,
    async handle(request) {
      const { outcome = 'accept', error } = request.body;
      return forEachLock(request, context, receipts, (lock) =>
        lock.settle(outcome, { error, delayMs: request.body.delayMs }).then(() => ({})),
      );
    },
  });

  route(app, 'POST /queues/:queue/extend', {
    operationId: 'extend',
    summary: 'Extend the locks on received messages',
    description: "Each lock is renewed for the queue's `lockMs`, starting now.",
    params: queueParams,
    body: extension,
    response: receiptResponses,
    handle: async (request) =>
      forEachLock(request, context, receipts, (lock) => lock.renew().then(() => ({ lockMs: lock.leftMs }))),
  });

  webSocketRoute(app, context, consumers);
}

function receiveRoute(
  app: FastifyInstance,
  context: HttpContext,
  consumers: SharedConsumers,
  receipts: Receipts,
): void {
  const { config, timeBudget, stopping } = context;

  route(app, 'POST /queues/:queue/receive', {
    operationId: 'receive',
    summary: 'Receive messages from a queue',
    description:
      'Each message is locked for `lockMs`. Before the lock expires, acknowledge or extend it by sending its receipt to the same broker. ' +
      'A queue that does not exist is created and starts at the oldest message.',
    params: queueParams,
    querystring: receiveQuery(config.httpConsumeMaxRecords, config.httpConsumeMaxWaitMs),
    response: { 200: { description: 'The messages; empty if the wait timed out', ...received } },
    async handle(request, reply) {
      const { topic, max, wait: waitMs, format } = request.query;
      const client = context.clientOf(request);
      const executor = context.executorOf(request);
      const signal = abortSignalOf(reply.raw, stopping);
      const subscription = await subscriptionOf(client, request.params.queue, topic);
      stopping.throwIfAborted();

      // Give up the request's in-flight slot while it waits, so that idle workers cannot block acknowledgements.
      // `http.max.connections` still limits the number of workers. A pipelined request has no socket yet, so it keeps
      // its slot.
      if (waitMs > 0 && reply.raw.socket !== null) context.admitted(request).last();
      const address = addressOf(request.socket);
      const { deliveries, warnings } = await consumers.receive(request, subscription, { max, waitMs, signal });

      const owner = ownerOf(request, context);
      const { random } = client.cluster.ports;
      const body = await listAsJson(
        deliveries,
        (each) => {
          const before = receipts.issue(each, owner, random, address);
          return converted(messageText, { before, message: each.message, format }, executor);
        },
        timeBudget,
        { before: '{"messages":', after: warnings.length === 0 ? '}' : `,"warnings":${JSON.stringify(warnings)}}` },
      );
      return reply.type('application/json; charset=utf-8').send(body);
    },
  });
}

function webSocketRoute(app: FastifyInstance, context: HttpContext, consumers: SharedConsumers): void {
  app.get<QueueRoute & { Querystring: FromSchema<typeof workerQuery> }>(
    '/queues/:queue/ws',
    {
      websocket: true,
      preValidation: context.origins.refuseWebSockets,
      schema: { params: queueParams, querystring: workerQuery },
    },
    (socket, request) =>
      serveReceiver(socket, request, context, (receiver) => {
        const holder = context.poolClientOf(request);
        return context.outliving(request, async (client) => {
          const subscription = await subscriptionOf(client, request.params.queue, request.query.topic);
          await new WebSocketWorker({ ...receiver, client, consumers, holder, subscription }).serve();
        });
      }),
  );
}

/** Calls `act` on the lock of each distinct receipt in the request. Rejects only if `act` fails for every receipt. */
async function forEachLock(
  request: FastifyRequest<QueueRoute & { Body: FromSchema<typeof extension> }>,
  context: HttpContext,
  receipts: Receipts,
  act: (lock: Lock) => Promise<{ readonly lockMs?: number }>,
): Promise<Results> {
  const { timeBudget } = context;
  const owner = ownerOf(request, context);
  const given = request.body.receipts;

  const errors: KafkaError[] = [];
  const attempt = async (receipt: string): Promise<Result> => {
    try {
      const { lock, address } = receipts.find(receipt, owner);
      context.checkMayUseConsumer(request, address);
      return { receipt, ...(await act(lock)) };
    } catch (failure) {
      const error = requestError(failure);
      errors.push(error);
      return { receipt, error: error.error, errorCode: error.errorCode, detail: error.message };
    }
  };

  const attempts = new Map<string, Promise<Result>>();
  // An unexpected exception is thrown by `all`, which may subscribe only in a later slice.
  const start = (receipt: string): void => void getOrInsert(attempts, receipt, () => attempt(receipt)).catch(() => {});
  const all = mapInSlices(given, start, timeBudget).then(() => Promise.all(given.map((each) => attempts.get(each)!)));
  context.admitted(request).keepFor(all);

  const results = await all;
  if (errors.length === attempts.size) throw errors[0];
  return { results };
}

/** A receipt is valid only for the user and the queue that it was issued to. */
function ownerOf(request: FastifyRequest<QueueRoute>, context: HttpContext): string {
  return JSON.stringify([principalName(context.loginOf(request).principal), request.params.queue]);
}

/**
 * Checks the queue's topics up front, because a consumer would silently wait for a missing topic. Rejects with
 * UNKNOWN_TOPIC_OR_PARTITION or TOPIC_AUTHORIZATION_FAILED.
 * @param named the `topic` query parameter
 */
async function subscriptionOf(
  client: Pick<LocalClient, 'metadata'>,
  groupId: string,
  named: string | undefined,
): Promise<Subscription> {
  const topics = [...new Set(named?.split(',') ?? [groupId])].sort();
  for (const found of (await client.metadata(topics)).topics) {
    const isMissing = [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.INVALID_TOPIC_EXCEPTION].some(
      (code) => code === found.errorCode,
    );
    if (isMissing) {
      const hint = named === undefined ? ": create it, or name the queue's topics with ?topic=" : '';
      throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', `there is no topic ${found.name}${hint}`);
    }
    throwIfFailed(found, `topic ${found.name}`);
  }
  return { groupId, topics };
}
