import type { FastifyInstance } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { NodeFacade } from '../../../broker/node/facade.ts';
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

export function healthRoutes(app: FastifyInstance, node: Pick<NodeFacade, 'problems' | 'whyNotReady'>): void {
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
        summary: 'Whether it is safe to stop the next node',
        security: NOBODY,
        description:
          'A node is ready once it votes, if it should, and its replicas are in sync. It serves requests before that.',
        response: { 200: statusSchema('The node is ready'), ...failures },
      },
    },
    async () => {
      const reason = node.whyNotReady();
      if (reason !== undefined) throw new KafkaError('BROKER_NOT_AVAILABLE', reason);
      return { status: 'ready' };
    },
  );
}
