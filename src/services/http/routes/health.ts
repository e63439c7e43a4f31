import type { FastifyInstance } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { NodeFacade } from '../../../broker/node/facade.ts';
import type { HttpContext } from '../context.ts';
import { failures } from '../open-api/schemas.ts';

/** Probes need no login; `Authentication` accepts them. */
const NOBODY = [] as const;

function statusSchema(description: string) {
  return {
    description,
    type: 'object',
    properties: { status: { type: 'string' } },
    required: ['status'],
  };
}

const runs = statusSchema('It does');

export function healthRoutes(app: FastifyInstance, context: HttpContext, node: Pick<NodeFacade, 'problems'>): void {
  app.get(
    '/health',
    {
      exposeHeadRoute: true,
      schema: {
        operationId: 'health',
        summary: 'Whether the process runs',
        security: NOBODY,
        description:
          'The status is `degraded` if the node runs, but cannot do all of its work. `problems` then say why, and what to do.',
        response: {
          200: {
            ...runs,
            properties: {
              status: { type: 'string', enum: ['ok', 'degraded'] },
              problems: { type: 'array', items: { type: 'string' } },
            },
          },
          ...failures,
        },
      },
    },
    // Always 200: a probe would restart the process, which repairs no disk.
    async () => {
      const problems = node.problems();
      return problems.length === 0 ? { status: 'ok' } : { status: 'degraded', problems };
    },
  );
  app.get(
    '/ready',
    {
      exposeHeadRoute: true,
      schema: {
        operationId: 'ready',
        summary: 'Whether the node accepts requests',
        security: NOBODY,
        description: 'A node is not ready while it stops, and a broker also while it cannot answer with its metadata.',
        response: { 200: runs, ...failures },
      },
    },
    async (request) => {
      // Controllers without a leader are ready, too. Otherwise Kubernetes could hide their addresses from each other,
      // and they would never elect one.
      if (!context.config.roles.broker) return { status: 'ready' };
      const { brokers } = await context.clientOf(request).metadata([]);
      if (brokers.length === 0) throw new KafkaError('BROKER_NOT_AVAILABLE', 'no broker of the cluster is registered');
      return { status: 'ready' };
    },
  );
}
