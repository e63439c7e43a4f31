import { KafkaError } from '../../../protocol/errors.ts';
import type { Decoded, Encodable, Message } from '../../../protocol/schema/table.ts';
import type { Api } from '../../client/connection/broker-connection.ts';
import type { Address } from '../../client/connection/client-config.ts';
import { type BrokerLink, ConnectionPool } from '../../client/connection/connection-pool.ts';
import { LocalLink } from '../../client/local/local-link.ts';
import { LocalRequests } from '../../client/local/local-requests.ts';
import { OWN_LISTENER } from '../../common/config/listeners.ts';
import { hostAndPort } from '../../common/net/address.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import type { FrameHandler } from '../../common/net/connection.ts';
import type { Peer } from '../raft/messages.ts';

interface ThisNode {
  readonly id: number;
  readonly clientId: string;
  readonly serve: FrameHandler;
}

export interface NodeClientOptions {
  /** The name of the listener to connect to on other nodes. */
  readonly listenerName: string;
  readonly connect: (address: Address) => Promise<BrokerLink>;
  /** The local node. Set this if the client needs to send requests to the local node too. */
  readonly self?: ThisNode | undefined;
}

/**
 * Sends requests to the nodes of the cluster. `NodeConnections.client` creates a separate client for each kind of
 * traffic. Requests to the local node are encoded in the same way, but do not go through a socket.
 */
export class NodeClient {
  readonly #options: NodeClientOptions;
  readonly #connections = new ConnectionPool();

  constructor(options: NodeClientOptions) {
    this.#options = options;
  }

  /**
   * Sends a request without retrying. Rejects with a `ConnectionError` if the node is unreachable, and with
   * UNSUPPORTED_VERSION if it does not support the API.
   * @param connection the name of the connection to use. Responses on a connection arrive in order, so requests that
   * must not queue behind slow ones need their own name
   */
  async send<Req extends Message, Res extends Message>(
    node: Peer,
    api: Api<Req, Res>,
    body: Encodable<Req>,
    connection = '',
  ): Promise<Decoded<Res>> {
    try {
      const { name, open } = this.#routeTo(node);
      const link = await this.#connections.get(`${name} ${connection}`, open);
      return await link.send(api, body);
    } catch (failure) {
      if (!(failure instanceof KafkaError) || failure.error !== 'NETWORK_EXCEPTION') throw failure;
      throw new ConnectionError(failure.message, { cause: failure });
    }
  }

  /** Opens a dedicated connection to the node. The caller must close it. */
  async open(node: Peer): Promise<BrokerLink> {
    return this.#routeTo(node).open();
  }

  /** Abandons in-flight requests. Later requests reconnect. */
  disconnect(): void {
    this.#connections.disconnect();
  }

  /** Abandons in-flight requests to another node, on connections whose name has the prefix. Later requests reconnect. */
  disconnectFrom({ endpoints }: Peer, prefix = ''): void {
    const address = endpoints.find(({ name }) => name === this.#options.listenerName);
    if (address !== undefined) this.#connections.disconnect(`${hostAndPort(address.host, address.port)} ${prefix}`);
  }

  /** Rejects all pending and future requests. */
  close(): void {
    this.#connections.close();
  }

  #routeTo({ id, endpoints }: Peer): { readonly name: string; readonly open: () => Promise<BrokerLink> } {
    const { listenerName, connect, self } = this.#options;
    if (id === self?.id) return { name: 'self', open: async () => linkTo(self) };
    const address = endpoints.find(({ name }) => name === listenerName);
    if (address === undefined) throw new ConnectionError(`node ${id} has no address on the listener ${listenerName}`);
    return { name: hostAndPort(address.host, address.port), open: () => connect(address) };
  }
}

/** @param listenerName the listener whose addresses the responses list */
export function linkTo({ serve, clientId }: ThisNode, listenerName = OWN_LISTENER): BrokerLink {
  const requests = new LocalRequests({
    serve,
    clientId,
    identity: { listenerName, securityProtocol: 'PLAINTEXT', clientHost: '127.0.0.1', clientPort: 0 },
    // No size limit is needed, because the request's size was already checked when the client sent it.
    maxRequestBytes: Number.POSITIVE_INFINITY,
  });
  return new LocalLink((...request) => requests.send(...request), null, null);
}
