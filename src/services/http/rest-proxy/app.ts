/** Confluent's REST Proxy, v2 and v3. Paths, types and error codes are the same, so its clients work unchanged. */
import type { FastifyInstance } from 'fastify';
import type { HttpContext } from '../context.ts';
import { addRules, type BaseAppOptions, newApp } from '../server/base-app.ts';
import { respondToFailures } from './rest-error.ts';
import { restV2Routes } from './v2/routes.ts';
import { aclRoutes } from './v3/acls.ts';
import { clusterRoutes } from './v3/clusters.ts';
import { configRoutes } from './v3/configs.ts';
import { groupRoutes } from './v3/groups.ts';
import { recordRoutes } from './v3/records.ts';
import { restV3Error } from './v3/rest-error.ts';
import { routesInCluster } from './v3/scope.ts';
import { topicRoutes } from './v3/topics.ts';

/** Creates the REST Proxy app. It does not listen on a port; pass requests to its `routing` method instead. */
export async function restProxyApp(options: BaseAppOptions): Promise<FastifyInstance> {
  const app = newApp({ ...options, https: null });
  addRules(app, options);
  await restV2Routes(app, options.context);
  await restV3Routes(app, options.context);
  await app.ready();
  return app;
}

/** The REST Proxy v3 API: clusters, brokers, topics, configs, groups and lag, ACLs and producing. */
async function restV3Routes(app: FastifyInstance, context: HttpContext): Promise<void> {
  await app.register(async (v3) => {
    respondToFailures(v3, context.logger, restV3Error, 'application/json');
    const route = routesInCluster(v3, context);
    clusterRoutes(v3, route, context);
    topicRoutes(route, context);
    configRoutes(route, context);
    groupRoutes(route);
    aclRoutes(route);
    await recordRoutes(v3, context);
  });
}
