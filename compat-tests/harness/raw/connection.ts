/** A raw Kafka protocol connection. Requests can be pipelined, and fail if their response does not arrive in time. */

import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { type ConnectionOptions, connect as connectTls } from 'node:tls';
import {
  codec,
  type Decoded,
  type Encodable,
  inVersions,
  type Message,
  messageNamed,
  Reader,
  Writer,
} from 'samsa-kafka/protocol';
import type * as schemas from '../../../protocol/schema/index.ts';
import { HANG_MS } from '../wait.ts';

type Schemas = typeof schemas;
type PascalCase<Name extends string> = Name extends `${infer First}_${infer Rest}`
  ? `${PascalCase<First>}${PascalCase<Rest>}`
  : Capitalize<Lowercase<Name>>;
type Pair = readonly [request: Message, response: Message];
/** The schemas of each API. `LIST_OFFSETS` becomes `ListOffsets`. */
type Apis = { [Name in keyof Schemas as Schemas[Name] extends Pair ? PascalCase<Name> : never]: Schemas[Name] };

/** An API's name in Kafka, such as `Produce`. */
export type ApiName = keyof Apis;
export type RequestOf<Api extends ApiName> = Encodable<Apis[Api][0]>;
export type ResponseOf<Api extends ApiName> = Decoded<Apis[Api][1]>;
/** An element of an array field. */
export type ElementOf<Field> = Field extends readonly (infer Element)[] ? Element : never;
/** An element of an array in a request, such as `EntryOf<'CreateTopics', 'topics'>`. */
export type EntryOf<Api extends ApiName, Field extends keyof RequestOf<Api>> = ElementOf<RequestOf<Api>[Field]>;
/** Sends a request, and resolves with the decoded response. */
export type Requester = <Api extends ApiName>(
  api: Api,
  version: number,
  body: NoInfer<RequestOf<Api>>,
) => Promise<ResponseOf<Api>>;

export interface RawOptions {
  readonly responseTimeoutMs?: number | undefined;
  readonly clientId?: string | undefined;
  /** Connects with TLS. A failed handshake shows as a closed connection. */
  readonly tls?: ConnectionOptions | undefined;
}

/** Sends each request on a new connection, so it keeps working after the broker has restarted. */
export function requesterOf(address: string, options?: RawOptions): Requester {
  return async (api, version, body) => {
    const raw = await Raw.connect(address, options);
    return raw.request(api, version, body).finally(() => raw.close());
  };
}

export class Raw {
  readonly #socket: Socket;
  readonly #responseTimeoutMs: number;
  readonly #clientId: string;
  /** The pending requests, oldest first. Responses arrive in the same order. */
  readonly #waiting: ((frame: Buffer | null) => void)[] = [];
  #received = Buffer.alloc(0);
  #correlationId = 0;

  static async connect(address: string, options: RawOptions = {}): Promise<Raw> {
    const [host, port] = address.split(':');
    const socket = options.tls ? connectTls(Number(port), host, options.tls) : connect(Number(port), host);
    await once(socket, 'connect');
    return new Raw(socket, options);
  }

  private constructor(socket: Socket, { responseTimeoutMs = HANG_MS, clientId = 'raw' }: RawOptions) {
    this.#socket = socket;
    this.#responseTimeoutMs = responseTimeoutMs;
    this.#clientId = clientId;
    socket.on('error', () => {});
    socket.on('data', (chunk: Buffer) => this.#take(chunk));
    socket.on('close', () => {
      for (const respond of this.#waiting.splice(0)) respond(null);
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #take(chunk: Buffer): void {
    this.#received = Buffer.concat([this.#received, chunk]);
    while (this.#received.length >= 4 && this.#received.length >= 4 + this.#received.readInt32BE(0)) {
      const end = 4 + this.#received.readInt32BE(0);
      const frame = this.#received.subarray(4, end);
      this.#received = this.#received.subarray(end);
      this.#waiting.shift()?.(frame);
    }
  }

  /** Rejects if the connection closes before the response. This function can be passed on without its object. */
  readonly request: Requester = async (api, version, body) => {
    const response = await this.requestOrClosed(api, version, body);
    if (response === 'closed') throw new Error(`the connection closed before the response to ${api}`);
    return response;
  };

  /** Like `request`, for a broker that may close the connection. */
  async requestOrClosed<Api extends ApiName>(
    api: Api,
    version: number,
    body: NoInfer<RequestOf<Api>>,
  ): Promise<ResponseOf<Api> | 'closed'> {
    const request = messageNamed(`${api}Request`)!;
    const response = messageNamed(`${api}Response`)!;
    const writer = new Writer();
    codec(messageNamed('RequestHeader')!, inVersions(request.flexible, version) ? 2 : 1).encode(
      {
        requestApiKey: request.apiKey,
        requestApiVersion: version,
        correlationId: ++this.#correlationId,
        clientId: this.#clientId,
      },
      writer,
    );
    codec(request, version).encode(body, writer);
    const frame = await this.frame(writer.toBuffer(), api);
    if (frame === null) return 'closed';
    const reader = new Reader(frame);
    const isFlexible = inVersions(response.flexible, version) && response.apiKey !== 18;
    codec(messageNamed('ResponseHeader')!, isFlexible ? 1 : 0).decode(reader);
    return codec(response, version).decode(reader) as ResponseOf<Api>;
  }

  /** Sends a frame. Resolves with the response bytes, or with null if the connection is closed first. */
  frame(bytes: Buffer, what = 'a frame'): Promise<Buffer | null> {
    const size = Buffer.alloc(4);
    size.writeInt32BE(bytes.length);
    return new Promise((resolve, reject) => {
      const response = (frame: Buffer | null): void => {
        clearTimeout(timer);
        resolve(frame);
      };
      const timer = setTimeout(() => {
        reject(new Error(`no response to ${what} within ${this.#responseTimeoutMs} ms`));
      }, this.#responseTimeoutMs);
      if (this.#socket.destroyed) return response(null);
      this.#waiting.push(response);
      this.#socket.write(Buffer.concat([size, bytes]));
    });
  }
}
