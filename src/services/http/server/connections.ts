import type { FastifyRequest } from 'fastify';
import { LRUCache } from 'lru-cache';
import type { BrokerFacade } from '../../../broker/node/facade.ts';
import type { LocalClient } from '../../../client/local/local-client.ts';
import { poolClient } from '../../../common/collections/fair-pool.ts';
import { javaAddress, networkOf } from '../../../common/platform/network/ip-address.ts';
import { type Principal, principalName } from '../../../common/security/principal.ts';
import type { MessagePools } from '../message-memory.ts';
import type { Pacing } from './pacing.ts';
import { MAX_UNFINISHED } from './pipelined.ts';

type Socket = FastifyRequest['socket'];

/**
 * The maximum number of local clients cached per connection. A connection can have several, because a proxy may use it
 * for requests from many users. The cache is large enough that the client of an in-flight request is never evicted.
 */
const MAX_CLIENTS = 2 * MAX_UNFINISHED;

/** See `HttpContext.poolClientOf`. */
export function poolClientAt(remoteAddress: string, principal: Principal): string {
  return poolClient(principalName(principal), networkOf(javaAddress(remoteAddress)));
}

/** Manages the in-process Kafka clients that serve HTTP requests. Each connection has one client per user. */
export class Connections {
  readonly #broker: Pick<BrokerFacade, 'localClient'> | undefined;
  /** Each connection's clients, keyed by principal. */
  readonly #clients = new WeakMap<Socket, LRUCache<string, LocalClient>>();
  readonly #maxRecordBytes: number;
  readonly #pools: MessagePools;
  readonly #pacing: Pacing;
  /** The connections that serve a stream or a consuming WebSocket. */
  readonly #streaming = new WeakSet<Socket>();
  readonly #outliving = new Set<LocalClient>();

  /**
   * @param maxRecordBytes the size of the largest record that may be consumed (`http.consume.max.record.bytes`). A
   * limit is needed because serializing a record to JSON blocks the event loop.
   */
  constructor(
    broker: Pick<BrokerFacade, 'localClient'> | undefined,
    maxRecordBytes: number,
    pools: MessagePools,
    pacing: Pacing,
  ) {
    this.#pacing = pacing;
    this.#pools = pools;
    this.#maxRecordBytes = maxRecordBytes;
    this.#broker = broker;
  }

  /** See `HttpContext.streamOpened`. */
  streamOpened(socket: Socket, principal: Principal): void {
    this.#streaming.add(socket);
    this.#pacing.hold(poolClientAt(socket.remoteAddress ?? '', principal));
  }

  closeOutliving(): void {
    for (const client of this.#outliving) void client.close();
  }

  async outliving<T>(socket: Socket, principal: Principal, serve: (client: LocalClient) => Promise<T>): Promise<T> {
    const client = this.open(socket, principal);
    this.#outliving.add(client);
    try {
      return await serve(client);
    } finally {
      this.#outliving.delete(client);
      await client.close();
    }
  }

  /** Creates a local client, which the caller must close. Not available on controller-only nodes. */
  open(socket: Socket, principal: Principal, isPaced = this.#streaming.has(socket)): LocalClient {
    const { remoteAddress = '127.0.0.1', remotePort = 0 } = socket;
    const client = { clientId: 'http', clientHost: remoteAddress, clientPort: remotePort };
    const holder = poolClientAt(remoteAddress, principal);
    const unpackingTurn = this.#pools.turnOf(holder);
    const pace = isPaced ? (start: () => void) => this.#pacing.run(holder, start) : undefined;
    return this.#broker!.localClient({
      ...client,
      principal,
      unpackingTurn,
      pace,
      maxRecordBytes: this.#maxRecordBytes,
    });
  }

  clientOf(socket: Socket, principal: Principal): LocalClient {
    const clients = this.#clients.get(socket) ?? this.#begin(socket);
    const key = `${this.#streaming.has(socket)} ${principal.tokenAuthenticated} ${principalName(principal)}`;
    const client = clients.get(key) ?? this.open(socket, principal);
    clients.set(key, client);
    // The connection may have closed while the request was queued.
    if (socket.destroyed) void client.close();
    return client;
  }

  #begin(socket: Socket): LRUCache<string, LocalClient> {
    const clients = new LRUCache<string, LocalClient>({ max: MAX_CLIENTS, dispose: (client) => void client.close() });
    this.#clients.set(socket, clients);
    socket.once('close', () => {
      for (const client of clients.rvalues()) void client?.close();
    });
    return clients;
  }
}
