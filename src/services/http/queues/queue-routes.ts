/** Queue administration: state, settings and dead letters. */
import type { FastifyInstance } from 'fastify';
import { sendBack } from '../../../client/share/dead-letters.ts';
import { prepareQueue } from '../../../client/share/queue-settings.ts';
import { describeQueue } from '../../../client/share/queue-state.ts';
import type { HttpContext } from '../context.ts';
import type { FromSchema } from '../open-api/from-schema.ts';
import { deadLetter, queueDetails, queueParams, queueSettings, sentBack } from '../open-api/queues.ts';
import { documented } from '../open-api/schemas.ts';
import { workerRoutes } from './worker-routes.ts';

interface QueueRoute {
  Params: FromSchema<typeof queueParams>;
}

export function queueRoutes(app: FastifyInstance, context: HttpContext): void {
  workerRoutes(app, context);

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

  app.post<QueueRoute & { Body: FromSchema<typeof queueSettings> }>(
    '/queues/:queue/settings',
    documented({
      operationId: 'configureQueue',
      summary: 'Change settings of a queue, which need not exist yet',
      description: 'Settings are share group configs, so they apply to workers in every language.',
      params: queueParams,
      body: queueSettings,
      response: { 204: { description: 'The settings are in effect', type: 'null' } },
    }),
    async (request, reply) => {
      await prepareQueue(context.clientOf(request).cluster, request.params.queue, request.body, (refusal) => {
        throw refusal;
      });
      reply.status(204);
    },
  );

  app.post<QueueRoute & { Body: FromSchema<typeof deadLetter> }>(
    '/queues/:queue/send-back',
    documented({
      operationId: 'sendBack',
      summary: 'Republish a dead letter to its original topic',
      description: 'This produces a new message, which all consumers of the topic receive. The dead letter is kept.',
      params: queueParams,
      body: deadLetter,
      response: { 200: { description: 'The new message', ...sentBack } },
    }),
    (request): Promise<FromSchema<typeof sentBack>> =>
      sendBack(context.clientOf(request).cluster, request.params.queue, request.body),
  );
}
