import { KafkaError } from '../../../protocol/errors.ts';
import { decodeResponse, encodeRequest } from '../../../protocol/frames.ts';
import type { Decoded, Encodable, Message } from '../../../protocol/schema/table.ts';
import { inMemory } from '../../../protocol/wire/message-part.ts';
import { unlessAborted } from '../../common/async/unless-aborted.ts';
import type { FrameHandler } from '../../common/net/connection.ts';
import { type LocalClientIdentity, LocalConnection, LocalSlot } from './local-connection.ts';

export interface LocalRequestsOptions {
  /** The broker's handler for request frames, the same one that serves sockets. */
  readonly serve: FrameHandler;
  readonly clientId: string;
  readonly identity: LocalClientIdentity;
  /** `socket.request.max.bytes`. Larger requests are rejected, just as on a socket. */
  readonly maxRequestBytes: number;
}

/** An API's request and response schemas, as a pair or as an entry of `apis`. */
export type LocalApi<Req extends Message, Res extends Message> =
  readonly [request: Req, response: Res] | { readonly request: Req; readonly response: Res };

export function schemasOf<Req extends Message, Res extends Message>(
  api: LocalApi<Req, Res>,
): readonly [request: Req, response: Res] {
  return 'request' in api ? [api.request, api.response] : api;
}

/**
 * Sends requests without a socket. They are encoded as frames and go through the same handler as network requests, so
 * decoding, validation, ACLs, limits and injected faults all apply. Handling starts as soon as a request is sent, so
 * records reach the log in call order.
 */
export class LocalRequests {
  readonly #options: LocalRequestsOptions;
  readonly #connection: LocalConnection;
  readonly #underWay = new Map<Promise<unknown>, LocalConnection>();
  #correlationId = 0;

  constructor(options: LocalRequestsOptions) {
    this.#options = options;
    this.#connection = new LocalConnection(options.identity);
  }

  /**
   * Sends a request and returns the response. Rejects with MESSAGE_TOO_LARGE for an oversized request,
   * NETWORK_EXCEPTION if the broker would have closed the socket, or an `EncodeError` if the version cannot represent a
   * value. Aborting the signal cancels the request.
   * @param opensSession keep the request's connection open after the response, until the signal is aborted or the
   * client closes
   */
  send<Req extends Message, Res extends Message>(
    api: LocalApi<Req, Res>,
    version: number,
    body: Encodable<Req>,
    signal?: AbortSignal,
    opensSession = false,
  ): Promise<Decoded<Res>> {
    const [request, response] = schemasOf(api);
    // A cancellable request gets its own connection, so that it can be cancelled by closing that connection.
    const connection = signal === undefined ? this.#connection : new LocalConnection(this.#options.identity);
    if (opensSession && signal !== undefined) this.#keepOpen(connection, signal);
    const result = this.#send(connection, request, response, version, body, signal);
    this.#underWay.set(result, connection);
    const forget = (): void => {
      this.#underWay.delete(result);
      // The broker keeps state for each connection until it closes.
      if (signal !== undefined && !opensSession) connection.close('the request has ended');
    };
    result.then(forget, forget);
    return result;
  }

  onClose(callback: () => void): void {
    this.#connection.onClose(callback);
  }

  /** Stops accepting requests, cancels pending ones, and resolves when all have settled. */
  async close(): Promise<void> {
    this.#connection.close('the client was closed');
    for (const connection of this.#underWay.values()) connection.close('the client was closed');
    await Promise.allSettled(this.#underWay.keys());
  }

  /** A callback that was created in `send` would keep the response in memory for as long as the session lasts. */
  #keepOpen(connection: LocalConnection, signal: AbortSignal): void {
    const close = (): void => connection.close('the client was closed');
    signal.addEventListener('abort', close, { once: true });
    connection.onClose(this.#connection.onClose(close));
  }

  async #send<Req extends Message, Res extends Message>(
    connection: LocalConnection,
    request: Req,
    response: Res,
    version: number,
    body: Encodable<Req>,
    signal: AbortSignal | undefined,
  ): Promise<Decoded<Res>> {
    signal?.throwIfAborted();
    if (this.#connection.isClosed) throw disconnected(request, this.#connection.closedBecause);
    const frame = this.#encode(request, version, body);
    const result = this.#response(frame, connection, request, signal).then((bytes) =>
      decodeResponse(response, version, bytes),
    );
    return signal === undefined
      ? result
      : unlessAborted(result, signal, () => connection.close('the request was cancelled'));
  }

  /** Returns a copy of the response, because the buffers that hold its records are reused. */
  async #response(
    frame: Buffer,
    connection: LocalConnection,
    request: Message,
    signal: AbortSignal | undefined,
  ): Promise<Buffer> {
    const slot = new LocalSlot(connection);
    try {
      let response: Buffer | null;
      try {
        const parts = await this.#options.serve(frame, connection, slot);
        response = parts === null ? null : Buffer.concat(inMemory(parts));
      } catch (cause) {
        throw disconnected(request, cause instanceof Error ? cause.message : String(cause), cause);
      }
      signal?.throwIfAborted();
      if (response === null) throw disconnected(request, connection.closedBecause ?? 'no response was sent');
      return response;
    } finally {
      slot.gone();
    }
  }

  #encode<Req extends Message>(request: Req, version: number, body: Encodable<Req>): Buffer {
    const { clientId, maxRequestBytes } = this.#options;
    this.#correlationId = (this.#correlationId + 1) | 0;
    const correlationId = this.#correlationId;
    const frame = encodeRequest(request, { apiVersion: version, correlationId, clientId }, body);
    if (frame.length > maxRequestBytes) {
      throw new KafkaError(
        'MESSAGE_TOO_LARGE',
        `${request.name} is ${frame.length} bytes, but socket.request.max.bytes is ${maxRequestBytes}: send smaller requests`,
      );
    }
    return frame;
  }
}

function disconnected(request: Message, why: string | undefined, cause?: unknown): KafkaError {
  return new KafkaError('NETWORK_EXCEPTION', `${request.name}: the connection was closed: ${why}`, { cause });
}
