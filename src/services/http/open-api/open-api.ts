/** The OpenAPI 3.1 document, generated from the route schemas, and an HTML page that renders it. */

import Fastify, { type FastifyInstance, type RouteOptions } from 'fastify';
import packageJson from '../../../../package.json' with { type: 'json' };
import type { ServiceConfig } from '../../../broker/node/facade.ts';
import { WITHOUT_COMPILERS } from '../../records/json/schemas.ts';
import { apiPage, type Document } from './api-page.ts';

const LOGIN = ' Requests require the username and password of a broker user: `curl -u alice:secret …`.';
const BASIC = { type: 'http', scheme: 'basic', description: 'The username and password of a broker user' } as const;
const BEARER = {
  type: 'http',
  scheme: 'bearer',
  bearerFormat: 'JWT',
  description: 'Available if OAUTHBEARER is enabled',
} as const;

/**
 * Installs a hook that collects routes, so call it before registering any. Afterwards, call the returned function to
 * add the documentation routes. The OpenAPI generator is loaded on the first request for the document.
 */
export function openApi(
  app: FastifyInstance,
  { roles }: Pick<ServiceConfig, 'roles'>,
  authentication: { readonly isRequired: boolean },
): () => void {
  const routes: RouteOptions[] = [];
  app.addHook('onRoute', (route) => void routes.push(route));
  return () => {
    let document: Promise<Document> | undefined;
    const documentOnce = (): Promise<Document> => {
      document ??= documentOf(routes, roles, authentication.isRequired);
      return document;
    };
    let page: string | undefined;
    app.get('/openapi.json', { schema: { hide: true } }, documentOnce);
    app.get('/docs', { schema: { hide: true } }, async (_request, reply) => {
      page ??= apiPage(await documentOnce());
      return reply
        .type('text/html; charset=utf-8')
        .header('content-security-policy', "default-src 'none'; style-src 'unsafe-inline'")
        .send(page);
    });
  };
}

/**
 * The OpenAPI generator sees only routes that are added after it is loaded, so the routes are registered again on a
 * separate Fastify instance that never listens.
 */
async function documentOf(
  routes: readonly RouteOptions[],
  roles: ServiceConfig['roles'],
  needsLogin: boolean,
): Promise<Document> {
  const { default: swagger } = await import('@fastify/swagger');

  const purpose = roles.broker
    ? 'Topics, records and streams of a Kafka broker as JSON.'
    : 'Health and metrics of a Kafka controller.';

  const app = Fastify({ exposeHeadRoutes: false, schemaController: WITHOUT_COMPILERS });
  app.setValidatorCompiler(() => () => true);
  app.setSerializerCompiler(() => JSON.stringify);

  await app.register(swagger, {
    openapi: {
      openapi: '3.1.0',
      info: {
        title: 'Samsa',
        version: packageJson.version,
        description: `${purpose}${needsLogin ? LOGIN : ''}`,
        license: { name: 'Apache-2.0', identifier: 'Apache-2.0' },
      },
      ...(needsLogin
        ? {
            components: { securitySchemes: { basic: BASIC, bearer: BEARER } },
            security: [{ basic: [] }, { bearer: [] }],
          }
        : {}),
    },
  });

  for (const { method, url, schema = {}, handler } of routes) {
    if (schema.hide !== true) app.route({ method, url, schema, handler });
  }

  await app.ready();
  return app.swagger();
}
