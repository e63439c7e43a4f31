import type { Writable } from 'node:stream';
import type { FastifyRequest } from 'fastify';
import type { WebSocket } from 'ws';
import type { ClientExecutor } from '../../../common/platform/workers/executor.ts';
import type { ValueFormat } from '../../records/json/json-values.ts';
import type { HttpContext } from '../context.ts';
import type { MessageMemory } from '../messages/message-memory.ts';
import { abortSignalOf } from '../server/lifecycle.ts';
import { endWith } from './frames.ts';
import { watch } from './watch.ts';

/** A WebSocket that receives messages, as a consumer or as a queue's worker. */
export interface Receiver {
  readonly socket: WebSocket;
  /** The connection beneath the socket. It is corked so that many frames take one system call. */
  readonly connection: Writable;
  /** How keys and values are rendered. */
  readonly format: ValueFormat;
  readonly context: HttpContext;
  readonly executor: ClientExecutor;
  /** Each message is charged until it has been sent and, if the client acknowledges messages, acknowledged. */
  readonly memory: MessageMemory;
  /** Aborted when the client disconnects or the server stops. */
  readonly signal: AbortSignal;
}

/** Calls `serve` with a paused socket, which it resumes once it has looked up its topics. A failure ends the socket. */
export async function serveReceiver(
  socket: WebSocket,
  request: FastifyRequest<{ Querystring: { readonly format?: ValueFormat } }>,
  context: HttpContext,
  serve: (receiver: Receiver) => Promise<void>,
): Promise<void> {
  watch(socket, request, context);
  const { format = 'text' } = request.query;
  const memory = context.newMemoryOf(request);
  const executor = context.executorOf(request);
  const signal = abortSignalOf(socket, context.stopping);

  socket.pause();
  try {
    await serve({ socket, connection: request.socket, format, context, executor, memory, signal });
  } catch (failure) {
    socket.resume();
    endWith(socket, failure);
  } finally {
    memory.close();
  }
}
