/** Handles requests with an `Idempotency-Key`, which run only once even if they are retried. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { LocalClient } from '../../../client/local/local-client.ts';
import type { Delivery } from '../../../client/produce/delivery.ts';
import { principalName } from '../../../common/security/principal.ts';
import type { HttpContext } from '../context.ts';
import type { CachedResponse, Outcome } from './idempotence.ts';

export interface IdempotencyHeaders {
  readonly 'idempotency-key'?: string;
}

export const idempotencyHeaders = {
  type: 'object',
  properties: {
    'idempotency-key': {
      type: 'string',
      minLength: 1,
      maxLength: 256,
      description:
        'A retry with the same key receives the original response, or continues with the records whose outcome was unknown. ' +
        'Another or a restarted broker also writes no record twice for `/produce`, but runs a `/transaction` again. ' +
        'The response has the header `Idempotency-Recognized` if the broker remembered the key',
    },
  },
} as const;

/**
 * Handles a request that has an idempotency key. If an earlier attempt ended with an unknown result, `work` receives
 * that attempt's state so that it can resume.
 */
export async function respondOnce(
  context: HttpContext,
  request: FastifyRequest,
  reply: FastifyReply,
  key: string,
  work: (client: LocalClient, unfinished: Delivery | undefined, requestId: string) => Promise<Outcome<Delivery>>,
): Promise<FastifyReply> {
  // Prefix the key with the user's principal, so that different users' keys cannot collide. A newline is a safe
  // separator, because a header cannot contain one.
  const owned = `${principalName(context.loginOf(request).principal)}\n${key}`;
  if (context.idempotence.has(owned)) reply.header('idempotency-recognized', 'true');

  // Keep running if the client disconnects: some records may already be written, and the client will retry.
  const response = await context.idempotence.once(
    owned,
    request.body,
    (unfinished, requestId) => context.outliving(request, (client) => work(client, unfinished, requestId)),
    context.poolClientOf(request),
  );
  if (response.isRepeat) reply.header('idempotency-replayed', 'true');
  return send(reply, response);
}

/** Sends the response, or throws it if it is an error. */
export function send(reply: FastifyReply, response: CachedResponse | Error): FastifyReply {
  if (response instanceof Error) throw response;
  return reply.status(response.status).type('application/json; charset=utf-8').send(response.text);
}
