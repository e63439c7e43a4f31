/** The REST API of Confluent's Schema Registry. Paths, types and error codes are the same, so its clients work unchanged. */

import type { FastifyInstance } from 'fastify';
import packageJson from '../../../../package.json' with { type: 'json' };
import type { JsonObject } from '../../../common/json/json-objects.ts';
import { RegistryError, unsupported } from '../../schema-registry/errors.ts';
import {
  configOf,
  deleteConfig,
  deleteMode,
  modeOf,
  updateConfig,
  updateMode,
} from '../../schema-registry/settings.ts';
import { type RestCodes, RestError, respondToFailures, toRestError } from '../rest-proxy/rest-error.ts';
import { addRules, type BaseAppOptions, newApp } from '../server/base-app.ts';
import { jsonParser } from '../server/json-bodies.ts';
import { type AddRoute, routeAdder } from './call.ts';
import { schemaRoutes } from './schemas.ts';
import { subjectRoutes } from './subjects.ts';

const TYPE = 'application/vnd.schemaregistry.v1+json';
const CODES: RestCodes = {
  impossibleNumber: 422,
  errors: {
    MESSAGE_TOO_LARGE: 42_209,
    RECORD_LIST_TOO_LARGE: 42_209,
    REQUEST_TIMED_OUT: 50_002,
    INVALID_REQUEST: 400,
    THROTTLING_QUOTA_EXCEEDED: 429,
  },
};

/** Creates the schema registry app. It does not listen on a port; pass requests to its `routing` method instead. */
export async function schemaRegistryApp(options: BaseAppOptions): Promise<FastifyInstance> {
  const { context, interceptRegistry } = options;
  const app = newApp({ ...options, https: null });
  addRules(app, options);

  // Accept any content type, because registry clients use various ones and curl defaults to form encoding. This is safe
  // because `Origins` rejects cross-origin requests that browsers send without a CORS preflight.
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', { parseAs: 'buffer' }, jsonParser(context.timeBudget));

  const registry = await context.schemaRegistry();
  await app.register(async (scope) => {
    respondToFailures(scope, context.logger, toError, TYPE);
    if (interceptRegistry !== undefined) {
      scope.addHook('preHandler', async ({ socket }) => {
        const status = await interceptRegistry(socket);
        if (status !== undefined) throw new RestError(status, `injected fault: status ${status}`);
      });
    }
    scope.all('/*', ({ method, url }) => {
      throw new RestError(404, `The schema registry has no route for ${method} ${url}`);
    });

    const route = routeAdder(scope, context, registry, TYPE);
    route('GET /', () => ({}));
    route('GET /v1/metadata/id', async ({ cluster }) => {
      const { clusterId } = await cluster.metadata([]);
      return {
        scope: { path: [], clusters: { 'kafka-cluster': clusterId, 'schema-registry-cluster': 'schema-registry' } },
      };
    });
    // Confluent's registry also reports `Unknown` if its build recorded no commit.
    route('GET /v1/metadata/version', () => ({ version: packageJson.version, commitId: 'Unknown' }));

    subjectRoutes(route);
    schemaRoutes(route, context);
    settingRoutes(route);
  });

  await app.ready();
  return app;
}

function toError(failure: unknown): RestError {
  if (failure instanceof RegistryError) return new RestError(failure.errorCode, failure.message, { cause: failure });
  const error = toRestError(failure, CODES);
  // Error code 50003 means "retriable Kafka error" in the REST Proxy but has another meaning in the registry API, so
  // use 50001 instead.
  return error.errorCode === 50_003 ? new RestError(50_001, error.message, { cause: failure }) : error;
}

/** Registers the `/config` and `/mode` routes, which apply to either a schema context or a subject. */
function settingRoutes(route: AddRoute): void {
  for (const path of ['', '/:subject']) {
    route(`GET /config${path}`, async (call) =>
      configOf(await call.read(), call.scope, path === '' || call.flag('defaultToGlobal')),
    );
    route(`PUT /config${path}`, async (call) => {
      const body = await call.configRequest();
      return call.change((state) => updateConfig(state, call.scope, body));
    });
    route(`DELETE /config${path}`, (call) => call.change((state) => deleteConfig(state, call.scope)));
    route(`GET /mode${path}`, async (call) => ({
      mode: modeOf(await call.read(), call.scope, path === '' || call.flag('defaultToGlobal')),
    }));
    route(`PUT /mode${path}`, async (call) => ({
      mode: await call.change((state) => updateMode(state, call.scope, modeIn(call.body), call.flag('force'))),
    }));
    route(`DELETE /mode${path}`, async (call) => ({
      mode: await call.change((state) => deleteMode(state, call.scope, call.flag('recursive'))),
    }));
  }
}

/**
 * Extracts the mode from a request body. Unknown fields are rejected, because a misspelled `mode` field would otherwise
 * be treated as a request to delete the mode.
 */
function modeIn({ mode, ...others }: JsonObject): unknown {
  const [other] = Object.keys(others);
  if (other !== undefined) throw unsupported(`The setting ${other}`);
  return mode;
}
