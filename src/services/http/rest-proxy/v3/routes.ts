/** The REST Proxy v3 API: clusters, brokers, topics, configs, groups and lag, ACLs and producing. */
import type { FastifyInstance } from 'fastify';
import type { HttpContext } from '../../context.ts';
import { respondToFailures } from '../rest-error.ts';
import { aclRoutes } from './acls.ts';
import { clusterRoutes } from './clusters.ts';
import { configRoutes } from './configs.ts';
import { groupRoutes } from './groups.ts';
import { recordRoutes } from './records.ts';
import { restV3Error } from './rest-error.ts';
import { topicRoutes } from './topics.ts';

export async function restV3Routes(app: FastifyInstance, context: HttpContext): Promise<void> {
  await app.register(async (v3) => {
    respondToFailures(v3, context.logger, restV3Error, 'application/json');
    clusterRoutes(v3, context);
    topicRoutes(v3, context);
    configRoutes(v3, context);
    groupRoutes(v3, context);
    aclRoutes(v3, context);
    await recordRoutes(v3, context);
  });
}
