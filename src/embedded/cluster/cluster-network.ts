import type {
  ConnectOptions,
  ListeningPort,
  ListenOptions,
  Network,
  Socket,
} from '../../common/platform/network/network.ts';
import { nodeNetwork } from '../../common/platform/network/node-network.ts';
import type { SimulatedHost, SimulatedNetwork } from '../../common/platform/simulation/simulated-network.ts';

/** The name of the simulated host that represents all real clients. */
export const CLIENTS = 'clients';
const THIS_MACHINE: ReadonlySet<string> = new Set(['localhost', '127.0.0.1', '::1']);

/**
 * The network of an in-process cluster. Brokers communicate over simulated links, which can be cut. Their client ports
 * are real local ports, whose traffic is forwarded over the same links.
 */
export class ClusterNetwork {
  readonly links: SimulatedNetwork;
  /** Maps each real port to the name of its broker. Entries remain while the broker is down. */
  readonly owners = new Map<number, string>();

  constructor(links: SimulatedNetwork) {
    this.links = links;
    links.host(CLIENTS, '127.0.0.1');
  }

  /** Returns the network interface for the broker with the given name. */
  of(name: string): BrokerNetwork {
    return new BrokerNetwork(this, this.links.host(name));
  }
}

/** One broker's network interface. It reaches brokers over simulated links, and other hosts over the real network. */
export class BrokerNetwork implements Network {
  readonly #cluster: ClusterNetwork;
  readonly #host: SimulatedHost;
  readonly #ports = new Set<ListeningPort>();

  constructor(cluster: ClusterNetwork, host: SimulatedHost) {
    this.#cluster = cluster;
    this.#host = host;
  }

  /**
   * Closes the real ports of a killed broker, which cannot close them itself. Open connections close together with
   * their simulated links.
   */
  abandon(): void {
    for (const port of this.#ports) void port.close();
    this.#ports.clear();
  }

  lookup(host: string): Promise<string[]> {
    return this.#isBroker(host) ? this.#host.lookup(host) : nodeNetwork.lookup(host);
  }

  async isOwnHost(host: string): Promise<boolean> {
    return host === this.#host.name;
  }

  /** Brokers listen on their simulated address for inter-broker traffic, and on real local addresses for clients. */
  async listen(options: ListenOptions): Promise<ListeningPort> {
    const { host, port, onError } = options;
    if (host === this.#host.name) return this.#host.listen(options);
    const { links, owners } = this.#cluster;
    const outside: ListeningPort = await nodeNetwork.listen({
      host,
      port,
      onError,
      pauseOnConnect: true,
      onConnection: (socket) => {
        const link = links.host(CLIENTS).connect({ host: this.#host.name, port: outside.port }, () => {});
        joined(socket, link);
        // Destroy the socket: a half-open connection would keep the port from closing.
        socket.once('finish', () => socket.destroy());
      },
    });
    // The same port may be bound on several addresses, for example when the host is `localhost`.
    const isFirst = ![...this.#ports].some((each) => each.port === outside.port);
    this.#ports.add(outside);
    owners.set(outside.port, this.#host.name);
    const inside = isFirst ? await this.#host.listen({ ...options, host: this.#host.name, port: outside.port }) : null;
    return {
      port: outside.port,
      close: async () => {
        this.#ports.delete(outside);
        await Promise.all([outside.close(), inside?.close()]);
      },
    };
  }

  connect(options: ConnectOptions, onConnect: () => void): Socket {
    const { host, port } = options;
    const broker = this.#isBroker(host) ? host : THIS_MACHINE.has(host) ? this.#cluster.owners.get(port) : undefined;
    if (broker === undefined) return nodeNetwork.connect(options, onConnect);
    return this.#host.connect({ ...options, host: broker }, onConnect);
  }

  #isBroker(host: string): boolean {
    return this.#cluster.links.hostNames.includes(host);
  }
}

/** Pipes data in both directions until either socket closes. */
function joined(one: Socket, other: Socket): void {
  for (const [from, to] of [
    [one, other],
    [other, one],
  ] as const) {
    from.pipe(to);
    from.on('error', () => to.destroy());
    from.on('close', () => {
      if (!to.writableEnded) to.destroy();
    });
  }
}
