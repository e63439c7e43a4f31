import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { Transform } from 'node:stream';

interface Endpoint {
  /** Undefined listens on all interfaces. */
  readonly host: string | undefined;
  readonly port: number;
}

/** A TCP proxy that can imitate an outage of the server behind it. */
export class TcpProxy {
  /** The number of connections that it has accepted. */
  accepted = 0;
  /** The number of chunks that clients have sent, which approximates their round trips. */
  requests = 0;
  /** Each chunk, and those behind it on its connection, waits for this. If it resolves to false, the connection closes. */
  filter: ((direction: 'request' | 'response') => Promise<boolean>) | undefined;
  readonly #server = createServer({ noDelay: true }, (client) => this.#forward(client));
  /** Maps each client's socket to the server's. */
  readonly #upstreams = new Map<Socket, Socket>();
  readonly #target: Endpoint;
  #address: Endpoint;

  constructor(address: Endpoint, target: Endpoint) {
    this.#address = address;
    this.#target = target;
  }

  get port(): number {
    return this.#address.port;
  }

  get connections(): number {
    return this.#upstreams.size;
  }

  /** Starts to forward. After `close`, it listens on the same port again. */
  async open(): Promise<void> {
    await once(this.#server.listen(this.#address.port, this.#address.host), 'listening');
    this.#address = { ...this.#address, port: Object(this.#server.address()).port };
  }

  /** Closes all connections, and refuses new ones. Idempotent. */
  async close(): Promise<void> {
    this.filter = undefined;
    for (const socket of [...this.#upstreams].flat()) socket.destroy();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #forward(client: Socket): void {
    this.accepted++;
    const upstream = connect({ ...this.#target, noDelay: true });
    this.#upstreams.set(client, upstream);
    const requests = this.#gate('request', client);
    const responses = this.#gate('response', client);
    client.pipe(requests).pipe(upstream).pipe(responses).pipe(client);
    upstream.on('error', () => client.destroy());
    // Nothing reads from the client any more, so its own close would go unnoticed behind unread data.
    responses.on('end', () => client.destroySoon());
    client.on('error', () => {});
    client.on('close', () => {
      this.#upstreams.delete(client);
      // Deliver what the client sent last, such as a Produce request with acks=0.
      upstream.unpipe().resume().destroySoon();
    });
  }

  #gate(direction: 'request' | 'response', client: Socket): Transform {
    return new Transform({
      transform: (chunk, _encoding, done) => {
        if (direction === 'request') this.requests++;
        if (this.filter === undefined) return done(null, chunk);
        void this.filter(direction).then((passes) => (passes ? done(null, chunk) : client.destroy()));
      },
    });
  }
}

/** A port on loopback that is free at this moment. */
export async function findFreePort(): Promise<number> {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = Object(server.address());
  await once(server.close(), 'close');
  return port;
}

/**
 * Claims a TCP port's number among the processes that call this, even while nothing listens on it. The claim is a UDP
 * socket with the same number, so it ends with its process.
 * @throws if the number is already claimed
 */
export async function claimPort(port: number): Promise<{ close(): unknown }> {
  const socket = createSocket('udp4');
  try {
    await once(socket.bind(port, '127.0.0.1'), 'listening');
    return socket;
  } catch (failure) {
    socket.close();
    throw failure;
  }
}
