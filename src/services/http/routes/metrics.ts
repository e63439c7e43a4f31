import type { FastifyInstance } from 'fastify';
import type { NodeFacade } from '../../../broker/node/facade.ts';
import type { HttpContext } from '../context.ts';
import { exposition, withExporterNames } from '../observability/exposition.ts';
import type { HttpMetrics } from '../observability/http-metrics.ts';
import { processMetrics } from '../observability/process-metrics.ts';
import { failures } from '../open-api/schemas.ts';

const CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8';

export interface MetricsRouteOptions {
  readonly broker: Pick<NodeFacade, 'metrics'>;
  readonly http: HttpMetrics;
}

/**
 * Registers the Prometheus metrics route, which requires Describe on the cluster. Concurrent scrapes share one result.
 */
export function metricsRoutes(app: FastifyInstance, context: HttpContext, { broker, http }: MetricsRouteOptions): void {
  let inFlight: Promise<Buffer> | undefined;
  const slices = context.timeBudget.slices();
  app.get(
    '/metrics',
    {
      schema: {
        operationId: 'metrics',
        summary: 'Metrics for Prometheus',
        description: 'Needs DESCRIBE on the cluster if ACLs are enforced.',
        response: {
          200: { description: 'Text format 0.0.4', content: { 'text/plain': { schema: { type: 'string' } } } },
          ...failures,
        },
      },
      serializerCompiler: () => (response) => (typeof response === 'string' ? response : JSON.stringify(response)),
    },
    async (request, reply) => {
      context.checkClusterAccess(request, 'DESCRIBE');
      inFlight ??= all().finally(() => {
        inFlight = undefined;
      });
      return reply.type(CONTENT_TYPE).send(await inFlight);
    },
  );

  async function all(): Promise<Buffer> {
    const families = [...(await broker.metrics()), ...(await processMetrics(http.process)), ...http.families()];
    return exposition(withExporterNames(families), slices);
  }
}
