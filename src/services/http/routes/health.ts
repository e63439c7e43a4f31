import type { FastifyInstance } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { NodeFacade } from '../../../broker/node/facade.ts';
import type { HttpContext } from '../context.ts';
import { failures } from '../open-api/schemas.ts';

/** An empty OpenAPI security requirement: health probes are exempt from authentication (see `Authentication`). */
const NOBODY = [] as const;

function statusSchema(description: string) {
  return {
    description,
    type: 'object',
    properties: { status: { type: 'string' } },
    required: ['status'],
  };
}

export function healthRoutes(app: FastifyInstance, context: HttpContext, node: Pick<NodeFacade, 'problems'>): void {
  app.get(
    '/health',
    {
      exposeHeadRoute: true,
      schema: {
        operationId: 'health',
        summary: 'Whether the process is running',
        security: NOBODY,
        description:
          'The status is `degraded` if the node is running but impaired. `problems` then lists the causes and fixes.',
        response: {
          200: {
            ...statusSchema('The process is running'),
            properties: {
              status: { type: 'string', enum: ['ok', 'degraded'] },
              problems: { type: 'array', items: { type: 'string' } },
            },
          },
          ...failures,
        },
      },
    },
    // Respond with 200 even when degraded: a failed liveness probe restarts the process, which fixes neither a bad disk
    // nor a lost quorum.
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
        description: 'A node is not ready during shutdown. A broker is also not ready while it cannot serve metadata.',
        response: { 200: statusSchema('The node is ready'), ...failures },
      },
    },
    async (request) => {
      // A controller is ready even if the quorum has no leader. Otherwise Kubernetes could hide the controllers'
      // addresses from each other, and they would never elect a leader.
      if (!context.config.roles.broker) return { status: 'ready' };
      const { brokers } = await context.clientOf(request).metadata([]);
      if (brokers.length === 0) throw new KafkaError('BROKER_NOT_AVAILABLE', 'no broker is registered in the cluster');
      return { status: 'ready' };
    },
  );
}
