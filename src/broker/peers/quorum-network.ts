import { KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { isLoopback } from '../../common/net/address.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import {
  NodeDownError,
  type Peer,
  type RaftApi,
  type RaftNetwork,
  type RequestOf,
  type ResponseOf,
} from '../raft/messages.ts';
import { exchanges } from '../raft/wire.ts';
import type { NodeClient } from './node-client.ts';

/** Sends Raft messages as Kafka requests. */
export class QuorumNetwork implements RaftNetwork {
  readonly #nodes: NodeClient;
  readonly #listenerName: string;
  readonly #ownHost: string | undefined;

  /**
   * @param listenerName the listener that voters use to reach each other
   * @param ownHost the host to use instead of `localhost` in voter addresses. When a single-machine cluster switches to
   * an external address, the stored addresses still say `localhost`, and they cannot be updated until the voters have
   * elected a leader.
   */
  constructor(nodes: NodeClient, listenerName: string, ownHost?: string) {
    this.#ownHost = ownHost;
    this.#nodes = nodes;
    this.#listenerName = listenerName;
  }

  /**
   * Sends a Raft request to a peer. On failure, rejects with a `KafkaError` whose code is NETWORK_EXCEPTION (see
   * `NodeDownError`), REQUEST_TIMED_OUT or UNSUPPORTED_VERSION.
   */
  async send<A extends RaftApi>(peer: Peer, api: A, request: RequestOf<A>): Promise<ResponseOf<A>> {
    const exchange = exchanges[api];
    try {
      const response = await this.#nodes.send(this.#reachable(peer), exchange.api, exchange.encode(request));
      return exchange.decode(response, this.#listenerName);
    } catch (failure) {
      if (!(failure instanceof ConnectionError)) throw toKafkaError(failure);
      if (failure.isRefused) throw new NodeDownError(failure.message, { cause: failure });
      throw new KafkaError('NETWORK_EXCEPTION', failure.message, { cause: failure });
    }
  }

  #reachable(peer: Peer): Peer {
    const host = this.#ownHost;
    if (host === undefined || isLoopback(host)) return peer;
    return { ...peer, endpoints: peer.endpoints.map((at) => (isLoopback(at.host) ? { ...at, host } : at)) };
  }

  /** Closes all connections, and rejects pending and future requests. */
  close(): void {
    this.#nodes.close();
  }
}
