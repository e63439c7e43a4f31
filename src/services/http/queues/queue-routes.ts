/** Queue administration: state, settings and dead letters. */

import type { FastifyInstance, FastifyRequest } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import { planDeadLetters, planQueueSettings } from '../../../admin/plans/group-plans.ts';
import { deadLetterPage, resolveDeadLetters } from '../../../client/share/dead-letters.ts';
import { applyFailureDefaults } from '../../../client/share/failure-defaults.ts';
import { prepareQueue } from '../../../client/share/queue-settings.ts';
import { describeQueue } from '../../../client/share/queue-state.ts';
import type { FromSchema } from '../../records/json/from-schema.ts';
import { listAsJson } from '../../records/json/sliced-json.ts';
import { converted, messageText } from '../../records/messages/message-texts.ts';
import { planIfAsked } from '../confirmation.ts';
import type { HttpContext } from '../context.ts';
import { NoMemory, reserve } from '../messages/message-memory.ts';
import { previewed } from '../open-api/plans.ts';
import {
  deadLetterList,
  deadLetterQuery,
  deadLetterSelection,
  queueDetails,
  queueParams,
  queueSettings,
  resolvedCount,
} from '../open-api/queues.ts';
import { documented } from '../open-api/schemas.ts';
import { abortSignalOf } from '../server/lifecycle.ts';
import { workerRoutes } from './worker-routes.ts';

/**
 * The estimated peak memory use of a dead-letter request: one size-limited read of dead letters and their original
 * messages, plus a copy of that data.
 */
const DEAD_LETTER_BYTES = 16 * 1024 * 1024;

interface QueueRoute {
  Params: FromSchema<typeof queueParams>;
}

export function queueRoutes(app: FastifyInstance, context: HttpContext): void {
  workerRoutes(app, context);
  describeQueueRoute(app, context);
  configureQueueRoute(app, context);
  listDeadLettersRoute(app, context);
  resolveDeadLettersRoutes(app, context);
}

function describeQueueRoute(app: FastifyInstance, context: HttpContext): void {
  app.get<QueueRoute>(
    '/queues/:queue',
    documented({
      operationId: 'describeQueue',
      summary: 'Describe the waiting, in-flight and failing messages of a queue',
      description: '`/groups` lists queues, with the type `share`, and resets or deletes them.',
      params: queueParams,
      response: { 200: { description: 'The queue', ...queueDetails } },
    }),
    (request): Promise<FromSchema<typeof queueDetails>> =>
      describeQueue(context.clientOf(request).cluster, request.params.queue),
  );
}

function configureQueueRoute(app: FastifyInstance, context: HttpContext): void {
  app.post<QueueRoute & { Body: FromSchema<typeof queueSettings> }>(
    '/queues/:queue/settings',
    documented({
      operationId: 'configureQueue',
      summary: 'Change the settings of a queue, even if the queue does not exist yet',
      description: 'Settings are share group configs, so they apply to workers in every language.',
      params: queueParams,
      body: queueSettings,
      response: { 200: previewed, 204: { description: 'The settings are in effect', type: 'null' } },
    }),
    async (request, reply) => {
      const { cluster } = context.clientOf(request);
      const { queue } = request.params;
      const { preview, plan: _, ...settings } = request.body;
      const planned = await planIfAsked(request.body, () => planQueueSettings(cluster, queue, settings));
      if (preview) return planned;

      await prepareQueue(cluster, queue, settings, (refusal) => {
        throw refusal;
      });
      // A missing backoff does not fail the request. Workers report it when they start.
      await applyFailureDefaults(cluster, queue, settings, [queue]);
      return reply.status(204).send();
    },
  );
}

function listDeadLettersRoute(app: FastifyInstance, context: HttpContext): void {
  app.get<QueueRoute & { Querystring: FromSchema<typeof deadLetterQuery> }>(
    '/queues/:queue/dead-letters',
    documented({
      operationId: 'listDeadLetters',
      summary: 'List the dead letters that have not been retried or discarded',
      params: queueParams,
      querystring: deadLetterQuery,
      response: { 200: { description: 'The original messages, oldest first in each partition', ...deadLetterList } },
    }),
    async (request, reply) => {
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
  );
}

function resolveDeadLettersRoutes(app: FastifyInstance, context: HttpContext): void {
  for (const action of ['retry', 'discard'] as const) {
    app.post<QueueRoute & { Body: FromSchema<typeof deadLetterSelection> }>(
      `/queues/:queue/dead-letters/${action}`,
      documented({
        operationId: `${action}DeadLetters`,
        summary: action === 'retry' ? 'Redeliver dead letters to this queue only' : 'Discard dead letters',
        description: 'A dead letter can be retried or discarded only once, so the request is safe to repeat.',
        params: queueParams,
        body: deadLetterSelection,
        response: {
          200: { description: 'The number of dead letters that were retried or discarded', ...resolvedCount },
        },
      }),
      async (request, reply): Promise<FromSchema<typeof resolvedCount>> => {
        const { ids, all = false } = request.body;
        if (all === (ids !== undefined)) throw new KafkaError('INVALID_REQUEST', 'send either ids or "all": true');

        reserveMemory(request, context);
        const { cluster } = context.clientOf(request);
        const { queue } = request.params;
        const selection = ids ?? 'all';
        const planned = await planIfAsked(request.body, (pins) =>
          planDeadLetters(cluster, queue, action, selection, pins),
        );
        if (planned !== undefined && request.body.preview) return { count: planned.count, plan: planned.plan };

        const signal = abortSignalOf(reply.raw, context.stopping);
        return resolveDeadLetters(cluster, queue, action, selection, { signal, ends: planned?.ends });
      },
    );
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
