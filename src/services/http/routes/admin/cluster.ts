/** Cluster-wide routes: nodes, their health, and their activity over the last hour. */

import type { FastifyInstance } from 'fastify';
import { clusterHealth } from '../../../../admin/health/cluster-health.ts';
import { describeMirrors } from '../../../../admin/mirror/mirror-status.ts';
import { fromBrokers, readReport } from '../../../../client/samsa/reports.ts';
import { hostAndPort } from '../../../../common/net/address.ts';
import { withRunnableCommands } from '../../../../common/text/advice.ts';
import type { HttpContext } from '../../context.ts';
import { clusterHistory, cluster as clusterSchema, mirrorList, throttledList } from '../../open-api/cluster.ts';
import { route } from '../../route.ts';
import { type BrokerRouteOptions, logDirOf } from '../broker.ts';

/**
 * How long to wait for other nodes to respond. The timeout is short so that the console can report an unreachable node
 * within seconds.
 */
const TIMEOUT = { timeoutMs: 2_000 };

export function clusterRoutes(app: FastifyInstance, context: HttpContext, { history }: BrokerRouteOptions): void {
  route(app, 'GET /cluster', {
    operationId: 'describeCluster',
    summary: 'All nodes, with problems and recommended actions',
    description:
      'Requires DESCRIBE on the cluster if ACLs are enforced. Counts include only the topics that the user may describe.',
    response: { 200: { description: 'The cluster as seen by this broker', ...clusterSchema } },
    async handle(request) {
      context.checkClusterAccess(request, 'DESCRIBE');
      const health = await clusterHealth(context.clientOf(request).cluster, TIMEOUT.timeoutMs);
      const nodes = health.nodes.map(({ endpoint, logDirs, ...node }) => ({
        ...node,
        address: endpoint && hostAndPort(endpoint.host, endpoint.port),
        logDirs: logDirs.map(logDirOf),
      }));
      const reachable = nodes.find(({ state, address }) => state === 'up' && address !== null);
      const invocation = { env: process.env, address: reachable?.address ?? undefined };
      const findings = health.findings.map((each) => withRunnableCommands(each, invocation));
      return { ...health, nodes, findings };
    },
  });

  route(app, 'GET /cluster/history', {
    operationId: 'clusterHistory',
    summary: 'The activity of each live broker over the last hour',
    description:
      'If ACLs are enforced, requires DESCRIBE on the cluster. Reading the activity of other brokers also requires DESCRIBE_CONFIGS.',
    response: { 200: { description: 'Sorted by ID, each in the format of `/broker/history`', ...clusterHistory } },
    async handle(request) {
      context.checkClusterAccess(request, 'DESCRIBE');
      const { cluster } = context.clientOf(request);
      // Kafka's protocol has no request for throughput or request times, so this uses Samsa's DescribeBrokerStatus.
      // Apache Kafka brokers, and brokers without `http.listeners`, have no history.
      const reports = await fromBrokers(cluster, TIMEOUT, async (id) =>
        id === context.config.nodeId ? history.columns() : readReport(cluster, id, 'history'),
      );
      return { brokers: reports.map(({ id, report }) => ({ id, history: report })) };
    },
  });

  route(app, 'GET /cluster/mirrors', {
    operationId: 'listMirrors',
    summary: 'The mirrors, with the state and lag of each topic',
    description: 'Needs DESCRIBE and DESCRIBE_CONFIGS on the cluster if ACLs are enforced.',
    response: { 200: { description: 'Sorted by name', ...mirrorList } },
    async handle(request) {
      context.checkClusterAccess(request, 'DESCRIBE');
      return { mirrors: await describeMirrors(context.clientOf(request).cluster, TIMEOUT.timeoutMs) };
    },
  });

  route(app, 'GET /cluster/throttled', {
    operationId: 'listThrottled',
    summary: 'List the clients that exceed a quota. Only brokers that serve HTTP are included',
    response: { 200: { description: 'Up to 30 throttled clients per broker', ...throttledList } },
    async handle(request) {
      context.checkClusterAccess(request, 'DESCRIBE');
      const { cluster } = context.clientOf(request);
      const reports = await fromBrokers(cluster, TIMEOUT, (id) => readReport(cluster, id, 'throttled'));
      return {
        clients: reports.flatMap(({ id, report }) => (report ?? []).map((each) => ({ ...each, broker: id }))),
      };
    },
  });
}
