/** Queue administration: state, settings and dead letters. */

import type { FastifyInstance, FastifyRequest } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import { prepareDeadLetters, prepareQueueSettings } from '../../../admin/changes/groups.ts';
import { deadLetterPage } from '../../../client/share/dead-letters.ts';
import { describeQueue } from '../../../client/share/queue-state.ts';
import { listAsJson } from '../../records/json/sliced-json.ts';
import { converted, messageText } from '../../records/messages/message-texts.ts';
import { changeRoute } from '../change-route.ts';
import type { HttpContext } from '../context.ts';
import { NoMemory, reserve } from '../messages/message-memory.ts';
import {
  deadLetterList,
  deadLetterQuery,
  deadLetterSelection,
  queueDetails,
  queueParams,
  queueSettings,
  resolvedCount,
} from '../open-api/queues.ts';
import { route } from '../route.ts';
import { workerRoutes } from './worker-routes.ts';

/**
 * The estimated peak memory use of a dead-letter request: one size-limited read of dead letters and their original
 * messages, plus a copy of that data.
 */
const DEAD_LETTER_BYTES = 16 * 1024 * 1024;

export function queueRoutes(app: FastifyInstance, context: HttpContext): void {
  workerRoutes(app, context);

  route(app, 'GET /queues/:queue', {
    operationId: 'describeQueue',
    summary: 'Describe the waiting, in-flight and failing messages of a queue',
    description: '`/groups` lists queues, with the type `share`, and resets or deletes them.',
    params: queueParams,
    response: { 200: { description: 'The queue', ...queueDetails } },
    handle: async (request) => describeQueue(context.clientOf(request).cluster, request.params.queue),
  });

  changeRoute(app, context, 'POST /queues/:queue/settings', {
    operationId: 'configureQueue',
    summary: 'Change the settings of a queue, even if the queue does not exist yet',
    description: 'Settings are share group configs, so they apply to workers in every language.',
    params: queueParams,
    body: queueSettings,
    response: { 204: { description: 'The settings are in effect', type: 'null' } },
    prepare: (cluster, { params, body: { preview: _, plan: __, ...settings } }) =>
      prepareQueueSettings(cluster, params.queue, settings),
  });

  listDeadLettersRoute(app, context);
  resolveDeadLettersRoutes(app, context);
}

function listDeadLettersRoute(app: FastifyInstance, context: HttpContext): void {
  route(app, 'GET /queues/:queue/dead-letters', {
    operationId: 'listDeadLetters',
    summary: 'List the dead letters that have not been retried or discarded',
    params: queueParams,
    querystring: deadLetterQuery,
    response: { 200: { description: 'The original messages, oldest first in each partition', ...deadLetterList } },
    async handle(request, reply) {
      const reservedBytes = reserveMemory(request, context);
      const { format, ...options } = request.query;
      const executor = context.executorOf(request);
      const page = await deadLetterPage(context.clientOf(request).cluster, request.params.queue, options);

      const memory = context.admitted(request);
      memory.shrink(reservedBytes);
      const letters = page.letters.map(({ message, ...before }) => ({ ...message, before }));
      letters.length = reserve(letters, memory).length;
      if (letters.length === 0 && page.letters.length > 0) throw new NoMemory();

      const next = letters.length < page.letters.length ? letters.at(-1)!.before.id : page.next;
      const body = await listAsJson(
        letters,
        ({ before, ...message }) => converted(messageText, { before, message, format }, executor),
        context.timeBudget,
        { before: `{"next":${JSON.stringify(next)},"deadLetters":`, after: '}' },
      );
      return reply.type('application/json; charset=utf-8').send(body);
    },
  });
}

function resolveDeadLettersRoutes(app: FastifyInstance, context: HttpContext): void {
  for (const action of ['retry', 'discard'] as const) {
    changeRoute(app, context, `POST /queues/:queue/dead-letters/${action}`, {
      operationId: `${action}DeadLetters`,
      summary: action === 'retry' ? 'Redeliver dead letters to this queue only' : 'Discard dead letters',
      description: 'A dead letter can be retried or discarded only once, so the request is safe to repeat.',
      params: queueParams,
      body: deadLetterSelection,
      response: {
        200: { description: 'The number of dead letters that were retried or discarded', ...resolvedCount },
      },
      prepare(cluster, request, pins, signal) {
        const { ids, all = false } = request.body;
        if (all === (ids !== undefined)) throw new KafkaError('INVALID_REQUEST', 'send either ids or "all": true');

        reserveMemory(request, context);
        return prepareDeadLetters(cluster, request.params.queue, { action, selection: ids ?? 'all', signal }, pins);
      },
    });
  }
}

/**
 * Reserves at most a quarter of `http.max.in.flight.bytes`, so that a low limit does not cause every request to be
 * rejected.
 */
function reserveMemory(request: FastifyRequest, context: HttpContext): number {
  const bytes = Math.min(DEAD_LETTER_BYTES, Math.floor(context.config.httpMaxInFlightBytes / 4));
  if (!context.admitted(request).grow(bytes)) throw new NoMemory();
  return bytes;
}
