import { KafkaError } from '../../../protocol/errors.ts';
import { brokerClientId } from '../../../protocol/samsa/client-ids.ts';
import { envelopeRequest } from '../../../protocol/schema/58-envelope.ts';
import type { Decoded, Encodable, Message } from '../../../protocol/schema/table.ts';
import type { Api } from '../../client/connection/broker-connection.ts';
import type { Address } from '../../client/connection/client-config.ts';
import type { BrokerLink } from '../../client/connection/connection-pool.ts';
import { holdsBrokerState } from '../../common/config/system-topics.ts';
import { hostAndPort } from '../../common/net/address.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import type { FrameHandler } from '../../common/net/connection.ts';
import type { MetadataDelta, MetadataImage } from '../metadata/image/image.ts';
import type { BrokerPorts } from '../ports.ts';
import type { Peer } from '../raft/messages.ts';
import type { NodeClient } from './node-client.ts';
import { type User, UserLink } from './user-link.ts';

/** The size of the socket read buffer, which is large enough to receive most responses in a single read. */
const READ_BUFFER_BYTES = 64 * 1024;

/** Matches Kafka's inter-broker timeout (`request.timeout.ms`). */
const REQUEST_TIMEOUT_MS = 30_000;

/** Sends requests to any broker in the cluster, including this one, over the inter-broker listener. */
export class BrokerClient {
  readonly #nodeId: number;
  readonly #image: () => MetadataImage;
  readonly #brokers: NodeClient;
  readonly #brokersForUsers: NodeClient;

  /** @param serve handles this broker's requests to itself, with broker privileges */
  constructor(
    { config, nodeConnections, buffers }: Pick<BrokerPorts, 'config' | 'nodeConnections' | 'buffers'>,
    image: () => MetadataImage,
    serve: FrameHandler,
  ) {
    const { nodeId, interBrokerListenerName } = config;
    this.#nodeId = nodeId;
    this.#image = image;
    this.#brokers = nodeConnections.client(
      interBrokerListenerName,
      {
        clientId: brokerClientId(nodeId),
        requestTimeoutMs: REQUEST_TIMEOUT_MS,
        memory: { readBuffer: Buffer.allocUnsafeSlow(READ_BUFFER_BYTES), frames: buffers },
      },
      serve,
    );
    this.#brokersForUsers = nodeConnections.client(interBrokerListenerName, {
      clientId: brokerClientId(nodeId, 'users'),
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
    });
  }

  /**
   * The incarnation ID, with which this broker identifies itself to other brokers. Clients cannot obtain it through any
   * API. Null until the broker is registered.
   */
  get incarnationId(): string | null {
    return this.#image().brokers.get(this.#nodeId)?.incarnationId ?? null;
  }

  /** Sends a request to a broker (see `NodeClient.send`). By default, requests for the same API share a connection. */
  async send<Req extends Message, Res extends Message>(
    brokerId: number,
    api: Api<Req, Res>,
    body: Encodable<Req>,
    connection = api[0].name,
  ): Promise<Decoded<Res>> {
    return this.#brokers.send(this.#find(brokerId), api, body, connection);
  }

  /**
   * Opens a connection to the broker that advertises the given address on the listener of `user`. Requests on
   * the connection are sent on behalf of that user.
   */
  async connectAs(user: User, { host, port }: Address): Promise<BrokerLink> {
    const broker = [...this.#image().brokers.values()].find(({ endpoints }) =>
      endpoints.some((at) => at.name === user.clientListener && at.host === host && at.port === port),
    );
    if (broker === undefined) throw new ConnectionError(`no broker has the address ${hostAndPort(host, port)}`);
    const link = await this.#brokersForUsers.open(broker);
    if (link.versionOf(envelopeRequest) !== undefined) return new UserLink(link, user);
    link.close();
    const why =
      `broker ${broker.id} at ${hostAndPort(host, port)} is not a Samsa broker, so it cannot authorize a request that is forwarded for a client. ` +
      'Use a Kafka client, or move the partition to a Samsa broker';
    throw new KafkaError('BROKER_NOT_AVAILABLE', why);
  }

  /**
   * Closes the connections to brokers that have restarted or were unregistered. A machine that loses power does not
   * close its connections, so the requests that it had received would otherwise stay pending until they time out.
   */
  disconnectFromEnded(brokers: MetadataDelta['brokers']): void {
    for (const { before, after } of brokers.values()) {
      if (before !== null && before.incarnationId !== after?.incarnationId) this.#brokers.disconnectFrom(before);
    }
  }

  /**
   * Closes the connections of `InternalPartition`, which are named after its topic, to brokers that no longer lead one
   * of that topic's partitions. A leader that was deposed because it went silent would never respond.
   */
  disconnectFromDeposed({ topics, from }: MetadataDelta): void {
    for (const { before: topic, partitions } of topics.values()) {
      if (topic === null || !holdsBrokerState(topic.name)) continue;
      for (const { before, after } of partitions.values()) {
        const deposed = before !== null && before.leader !== after?.leader && from.brokers.get(before.leader);
        if (deposed) this.#brokers.disconnectFrom(deposed, `${topic.name} `);
      }
    }
  }

  /** Rejects all pending and future requests. */
  close(): void {
    this.#brokers.close();
  }

  #find(brokerId: number): Peer {
    if (brokerId === this.#nodeId) return { id: brokerId, endpoints: [] };
    const broker = this.#image().brokers.get(brokerId);
    if (broker?.fenced === false) return broker;
    throw new ConnectionError(`broker ${brokerId} is not live`);
  }
}
