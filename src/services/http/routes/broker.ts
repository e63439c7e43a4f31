/** Routes that report this broker's addresses, disks and activity over the last hour. */

import type { FastifyInstance } from 'fastify';
import packageJson from '../../../../package.json' with { type: 'json' };
import type { BrokerFacade } from '../../../broker/node/facade.ts';
import { errorOf } from '../../../client/errors.ts';
import { describeLogDirs, isNearlyFull, type LogDir } from '../../../client/resources/log-dirs.ts';
import type { HttpEndpoint } from '../../../common/config/http-listeners.ts';
import { SECURITY_PROTOCOLS } from '../../../common/config/listeners.ts';
import { hostAndPort, urlOf } from '../../../common/net/address.ts';
import type { HttpContext } from '../context.ts';
import type { History } from '../observability/history.ts';
import { broker as brokerSchema, history as historySchema } from '../open-api/broker.ts';
import { route } from '../route.ts';

export interface BrokerRouteOptions {
  readonly broker: Pick<BrokerFacade, 'advertisedListeners' | 'clusterId' | 'clusterMetrics' | 'levelsOfRelease'>;
  readonly history: History;
  readonly startedMs: number;
  /** The addresses that the HTTP listeners are bound to. The list is filled in before the first request arrives. */
  readonly httpListeners: readonly HttpEndpoint[];
}

export function brokerRoutes(app: FastifyInstance, context: HttpContext, options: BrokerRouteOptions): void {
  const { broker, history, startedMs, httpListeners } = options;
  const { nodeId, roles } = context.config;

  route(app, 'GET /broker', {
    operationId: 'describeBroker',
    summary: 'Describe this broker, including its addresses and disks',
    description: 'Needs DESCRIBE on the cluster if ACLs are enforced.',
    response: { 200: { description: 'The broker that handled the request', ...brokerSchema } },
    async handle(request) {
      context.checkClusterAccess(request, 'DESCRIBE');
      // This describes the local broker's log directories, because `any()` tries the local broker first.
      const logDirs = await describeLogDirs(await context.clientOf(request).cluster.any());
      return {
        id: nodeId,
        clusterId: broker.clusterId,
        version: packageJson.version,
        roles: (['broker', 'controller'] as const).filter((role) => roles[role]),
        startedMs,
        listeners: broker.advertisedListeners.map(({ name, host, port, securityProtocol }) => ({
          name,
          protocol: SECURITY_PROTOCOLS[securityProtocol]!,
          address: hostAndPort(host, port),
        })),
        http: httpListeners.map(urlOf),
        logDirs: logDirs.map(logDirOf),
      };
    },
  });

  route(app, 'GET /broker/history', {
    operationId: 'brokerHistory',
    summary: 'The activity of this broker over the last hour',
    description:
      'Columns of equal length with an entry for each interval, the oldest first. Needs DESCRIBE on the cluster if ACLs ' +
      'are enforced.',
    response: { 200: { description: 'Empty until the first interval after startup has elapsed', ...historySchema } },
    async handle(request) {
      context.checkClusterAccess(request, 'DESCRIBE');
      return history.columns();
    },
  });
}

export function logDirOf({ logDir: path, totalBytes, usableBytes, topics, ...response }: LogDir) {
  const logs = topics.flatMap(({ partitions }) => partitions);
  return {
    path,
    totalBytes: totalBytes < 0 ? null : totalBytes,
    usableBytes: usableBytes < 0 ? null : usableBytes,
    isNearlyFull: isNearlyFull({ usableBytes, totalBytes }),
    usedBytes: logs.reduce((sum, { partitionSize }) => sum + partitionSize, 0),
    partitions: logs.length,
    error: errorOf(response)?.error ?? null,
  };
}
