/** Serves a `Change` over HTTP, with the `preview` and `plan` parameters (ADR 0063). */

import { createHash } from 'node:crypto';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { KafkaError } from '../../../protocol/errors.ts';
import { type Change, type Pins, type Plan, pinsOf } from '../../admin/changes/change.ts';
import type { Cluster } from '../../client/cluster.ts';
import { principalName } from '../../common/security/principal.ts';
import type { FromSchema } from '../records/json/from-schema.ts';
import type { HttpContext } from './context.ts';
import { confirmationQuery, previewed as planOnly } from './open-api/plans.ts';
import { ProblemError, problem } from './problem.ts';
import { type Request, type RouteSchema, route } from './route.ts';
import { abortSignalOf } from './server/lifecycle.ts';

const MAX_REMEMBERED = 100;
/** Each preview's plan ID starts with a random token, because an operator can make the same change twice on purpose. */
const TOKEN = /^[0-9a-f]{16}\./;

/** Without a body, the query has `preview` and `plan`, and by default only those. Status 200 defaults to a preview's plan. */
interface ChangeRoute<Params, Query, Body, Details, Result> extends RouteSchema<Params, Query, Body> {
  /** Whether a preview needs Describe on the cluster, and the change Alter. Kafka's requests are authorized too. */
  readonly isOfCluster?: boolean;
  /** A change with a title is of the cluster too. It runs in the background, and the status is 202. */
  readonly title?: (request: Request<Params, Query, Body>) => string | undefined;
  /** @param signal aborts when the client disconnects */
  readonly prepare: (
    cluster: Cluster,
    request: Request<Params, Query, Body>,
    pins: Pins,
    signal: AbortSignal,
  ) => Change<Details, Result> | Promise<Change<Details, Result>>;
  /** Converts the details of a preview to its response. */
  readonly previewed?: (details: Details, cluster: Cluster) => object | Promise<object>;
  /** Converts the result to the response. If that is undefined, the status is 204. */
  readonly applied?: (result: Result) => object | undefined;
}

export function changeRoute<Params, Query, Body, Details, Result>(
  app: FastifyInstance,
  context: HttpContext,
  methodAndUrl: `${'POST' | 'PUT' | 'PATCH' | 'DELETE'} /${string}`,
  definition: ChangeRoute<Params, Query, Body, Details, Result>,
): void {
  const {
    isOfCluster,
    title: titleOf,
    prepare,
    previewed,
    applied = (result) => result,
    response,
    ...schema
  } = definition;
  const hasBody = schema.body !== undefined;

  const handle = async (untyped: FastifyRequest, reply: FastifyReply): Promise<FastifyReply> => {
    const request = untyped as Request<Params, Query, Body>;
    const { preview: isPreview, plan: id } = (hasBody ? untyped.body : untyped.query) as FromSchema<
      typeof confirmationQuery
    >;
    const title = titleOf?.(request);
    if (isOfCluster || title !== undefined) context.checkClusterAccess(untyped, isPreview ? 'DESCRIBE' : 'ALTER');

    const { cluster } = context.clientOf(untyped);
    const prepared = () => {
      if (title !== undefined) context.operations.requireIdle();
      return prepare(cluster, request, pinsOf(id ?? ''), abortSignalOf(reply.raw, context.stopping));
    };
    if (isPreview) {
      const preview = await (await prepared()).preview();
      if (id !== undefined) requireSame(id, preview.plan);
      const plan = { ...preview.plan, id: `${cluster.ports.random.bytes(8).toString('hex')}.${preview.plan.id}` };
      return reply.send({ ...((await previewed?.(preview, cluster)) ?? preview), plan });
    }

    const apply = async (): Promise<unknown> => {
      const change = await prepared();
      if (id !== undefined) requireSame(id, (await change.preview()).plan);
      if (title !== undefined) return context.operations.start(context, untyped, title, change);
      const run = { signal: context.stopping, onEvent() {} };
      return applied(await context.outliving(untyped, (own) => change.apply(own.cluster, run)));
    };
    const body = await (id !== undefined && TOKEN.test(id) ? applyOnce(context, reply, apply) : apply());
    return reply.status(title !== undefined ? 202 : body === undefined ? 204 : 200).send(body);
  };

  const query = hasBody ? {} : { querystring: confirmationQuery };
  route(app, methodAndUrl, { ...query, ...schema, response: { 200: planOnly, ...response }, handle });
}

function requireSame(id: string, plan: Plan): void {
  if (id.replace(TOKEN, '') === plan.id) return;
  const sentence = 'the plan has changed since its preview, so this request changed nothing. Preview the change again';
  throw new ProblemError(problem(new KafkaError('INVALID_REQUEST', sentence), 412));
}

/** A confirmation that is repeated, because its response was lost, gets the same response. A failed one runs again. */
async function applyOnce(context: HttpContext, reply: FastifyReply, apply: () => Promise<unknown>): Promise<unknown> {
  const { confirmations } = context;
  const { request } = reply;
  const parts = [principalName(context.loginOf(request).principal), request.method, request.url, request.body];
  const key = createHash('sha256').update(JSON.stringify(parts)).digest('hex');
  for (let earlier = confirmations.get(key); earlier !== undefined; earlier = confirmations.get(key)) {
    const [outcome] = await Promise.allSettled([earlier]);
    if (outcome.status === 'rejected') continue;
    reply.header('idempotency-replayed', 'true');
    return outcome.value;
  }

  const response = apply().catch((failure: unknown) => {
    confirmations.delete(key);
    throw failure;
  });
  confirmations.set(key, response);
  if (confirmations.size > MAX_REMEMBERED) confirmations.delete(confirmations.keys().next().value!);
  return response;
}
