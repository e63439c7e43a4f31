import { KafkaError } from '../../../../protocol/errors.ts';
import { envelopeRequest } from '../../../../protocol/schema/58-envelope.ts';
import type { Decoded, Encodable, Message } from '../../../../protocol/schema/table.ts';
import type { Api } from '../../../client/broker-connection.ts';
import type { Address } from '../../../client/client-config.ts';
import type { BrokerLink } from '../../../client/connection-pool.ts';
import { hostAndPort } from '../../../common/net/address.ts';
import { ConnectionError } from '../../../common/net/client-socket.ts';
import type { FrameHandler } from '../../../common/net/connection.ts';
import type { MetadataImage } from '../../metadata/image/image.ts';
import type { Peer } from '../../raft/messages.ts';
import type { BrokerPorts } from '../ports.ts';
import type { NodeClient } from './node-client.ts';
import { type User, UserLink } from './user-link.ts';

/** Most answers arrive in one read. */
const READ_BUFFER_BYTES = 64 * 1024;

/** Kafka's brokers wait as long for each other (`request.timeout.ms`). */
const REQUEST_TIMEOUT_MS = 30_000;

/** Sends requests to the brokers of the cluster, this one included, over the listener for brokers. */
export class BrokerClient {
  readonly #nodeId: number;
  readonly #image: () => MetadataImage;
  readonly #brokers: NodeClient;
  readonly #brokersForUsers: NodeClient;

  /** @param serve handles this broker's requests to itself, with the permissions of a broker */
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
        clientId: `broker-${nodeId}`,
        requestTimeoutMs: REQUEST_TIMEOUT_MS,
        memory: { readBuffer: Buffer.allocUnsafeSlow(READ_BUFFER_BYTES), frames: buffers },
      },
      serve,
    );
    this.#brokersForUsers = nodeConnections.client(interBrokerListenerName, {
      clientId: `broker-${nodeId}-users`,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
    });
  }

  /** As `NodeClient.send`. By default, requests of the same API share a connection. */
  async send<Req extends Message, Res extends Message>(
    brokerId: number,
    api: Api<Req, Res>,
    body: Encodable<Req>,
    connection = api[0].name,
  ): Promise<Decoded<Res>> {
    return this.#brokers.send(this.#find(brokerId), api, body, connection);
  }

  /** Connects to the broker that has this address on the listener `listenerName`, for a user of a client in this process. */
  async connectAs(user: User, { host, port }: Address, listenerName: string): Promise<BrokerLink> {
    const broker = [...this.#image().brokers.values()].find(({ endpoints }) =>
      endpoints.some((at) => at.name === listenerName && at.host === host && at.port === port),
    );
    if (broker === undefined) throw new ConnectionError(`no broker has the address ${hostAndPort(host, port)}`);
    const link = await this.#brokersForUsers.open(broker);
    if (link.versionOf(envelopeRequest) !== undefined) return new UserLink(link, user);
    link.close();
    const why = `${hostAndPort(host, port)} is not a Samsa broker and must be asked by the user itself: send the request there`;
    throw new KafkaError('BROKER_NOT_AVAILABLE', why);
  }

  /** Rejects pending and later requests. */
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
