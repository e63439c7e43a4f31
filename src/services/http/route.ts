/** Registers a documented route. Its schemas also give its request and its response their types. */
import type { FastifyInstance, FastifyReply, FastifyRequest, RouteOptions } from 'fastify';
import type { FromSchema } from '../records/json/from-schema.ts';
import { documented } from './open-api/schemas.ts';

export type Request<Params, Query, Body> = FastifyRequest<{
  Params: FromSchema<Params>;
  Querystring: FromSchema<Query>;
  Body: FromSchema<Body>;
}>;

export interface RouteSchema<Params, Query, Body, Responses = object> {
  readonly operationId: string;
  readonly summary: string;
  readonly description?: string;
  readonly params?: Params;
  readonly querystring?: Query;
  readonly body?: Body;
  /** By status code. */
  readonly response: Responses;
}

export function route<const Params, const Query, const Body, const Responses extends object>(
  app: FastifyInstance,
  methodAndUrl: `${'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'} /${string}`,
  definition: RouteSchema<Params, Query, Body, Responses> & {
    readonly handle: (
      request: Request<Params, Query, Body>,
      reply: FastifyReply,
    ) => Promise<NoInfer<FromSchema<Responses[keyof Responses]>> | FastifyReply>;
  },
): void {
  const { handle, ...schema } = definition;
  const [method = '', url = ''] = methodAndUrl.split(' ');
  const handler = (request: FastifyRequest, reply: FastifyReply) =>
    handle(request as Request<Params, Query, Body>, reply);
  const options: RouteOptions = { method, url, handler, ...documented(schema) };
  app.route(options);
}
