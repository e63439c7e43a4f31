import type { FastifyInstance } from 'fastify';
import type { BrokerFacade, NodeFacade } from '../../../broker/node/facade.ts';
import { isExporterMetric } from '../../../common/metrics/exporter-names.ts';
import type { MetricFamily } from '../../../common/metrics/metric-family.ts';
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

export function metricsRoutes(app: FastifyInstance, context: HttpContext, { broker, http }: MetricsRouteOptions): void {
  const all = async (): Promise<MetricFamily[]> =>
    withExporterNames([...(await broker.metrics()), ...(await processMetrics(http.process)), ...http.families()]);

  scrapeRoute(app, context, '/metrics', { operationId: 'metrics', summary: 'Metrics for Prometheus', collect: all });
  scrapeRoute(app, context, '/metrics/node', {
    operationId: 'nodeMetrics',
    summary: 'The metrics of this node, without those that `/metrics/cluster` has',
    collect: async () => (await all()).filter(({ name }) => !isExporterMetric(name)),
  });
}

export function clusterMetricsRoute(
  app: FastifyInstance,
  context: HttpContext,
  broker: Pick<BrokerFacade, 'clusterMetrics'>,
): void {
  scrapeRoute(app, context, '/metrics/cluster', {
    operationId: 'clusterMetrics',
    summary: 'The metrics of kafka_exporter, for the whole cluster',
    collect: () => broker.clusterMetrics(),
  });
}

interface Scrape {
  readonly operationId: string;
  readonly summary: string;
  collect(): Promise<MetricFamily[]>;
}

/** Registers a Prometheus scrape target, which requires Describe on the cluster. Concurrent scrapes share one result. */
function scrapeRoute(app: FastifyInstance, context: HttpContext, path: string, { collect, ...names }: Scrape): void {
  let inFlight: Promise<Buffer> | undefined;
  const slices = context.timeBudget.slices();
  app.get(
    path,
    {
      schema: {
        ...names,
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
      inFlight ??= collect()
        .then((families) => exposition(families, slices))
        .finally(() => {
          inFlight = undefined;
        });
      return reply.type(CONTENT_TYPE).send(await inFlight);
    },
  );
}
