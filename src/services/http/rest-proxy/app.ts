/** Confluent's REST Proxy, v2 and v3. Paths, types and error codes are the same, so its clients work unchanged. */
import type { FastifyInstance } from 'fastify';
import { addRules, type BaseAppOptions, newApp } from '../server/base-app.ts';
import { restV2Routes } from './v2/routes.ts';
import { restV3Routes } from './v3/routes.ts';

/** The app does not listen on a port; dispatch requests to it with `routing`. */
export async function restProxyApp(options: BaseAppOptions): Promise<FastifyInstance> {
  const app = newApp({ ...options, https: null });
  addRules(app, options);
  await restV2Routes(app, options.context);
  await restV3Routes(app, options.context);
  await app.ready();
  return app;
}
