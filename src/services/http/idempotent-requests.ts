/** Requests with an `Idempotency-Key`, which are carried out once however often they are sent. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { LocalClient } from '../../client/local/local-client.ts';
import { principalName } from '../../common/security/principal.ts';
import type { HttpContext } from './context.ts';
import type { KeptResponse, Outcome } from './idempotence.ts';
import type { UnfinishedProduce } from './producers.ts';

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
      description: 'A repeat with the same key gets the first answer, and no record is written twice',
    },
  },
} as const;

/** Answers a request with a key. `work` gets the state of an earlier request whose result is unknown. */
export async function respondOnce(
  context: HttpContext,
  request: FastifyRequest,
  reply: FastifyReply,
  key: string,
  work: (client: LocalClient, unfinished: UnfinishedProduce | undefined) => Promise<Outcome<UnfinishedProduce>>,
): Promise<FastifyReply> {
  // Keys of different users must not collide. No header can contain a line break.
  const owned = `${principalName(context.loginOf(request).principal)}\n${key}`;
  // Continues when the client disconnects: some records may be written, and the client will repeat the request.
  const response = await context.idempotence.once(
    owned,
    request.body,
    (unfinished) => context.outliving(request, (client) => work(client, unfinished)),
    context.poolClientOf(request),
  );
  if (response.isRepeat) reply.header('idempotency-replayed', 'true');
  return send(reply, response);
}

/** Throws the answer if it is an error. */
export function send(reply: FastifyReply, response: KeptResponse | Error): FastifyReply {
  if (response instanceof Error) throw response;
  return reply.status(response.status).type('application/json; charset=utf-8').send(response.text);
}
