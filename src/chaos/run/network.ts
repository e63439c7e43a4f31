import { hostAndPort } from '../../common/net/address.ts';
import { codeOf } from '../../common/platform/failure.ts';
import { nodeNetwork } from '../../common/platform/network/node-network.ts';
import { claimPort, findFreePort, TcpProxy } from '../../common/platform/network/tcp-proxy.ts';
import { systemRandom } from '../../common/platform/random.ts';
import type { InitState } from '../../services/init/init-state.ts';
import { type Setup, UntestableError } from '../options.ts';
import type { TestBroker } from '../test-broker.ts';
import { HttpApi } from './http-api.ts';

const LOOPBACK = '127.0.0.1';
const STABLE_PORTS = { first: 10_000, count: 8000 };
const ADDRESS_VARIABLES = [
  'KAFKA_BOOTSTRAP_SERVERS',
  'KAFKA_BROKERS',
  'BOOTSTRAP_SERVERS',
  'SPRING_KAFKA_BOOTSTRAP_SERVERS',
  'SAMSA_BOOTSTRAP_SERVER',
];

/** A database or an API. The application reaches it through the proxy. */
export interface Dependency {
  readonly proxy: TcpProxy;
  readonly api?: HttpApi;
}

/** Connects the application to the broker and to its dependencies, through proxies that a fault can interrupt. */
export class Network {
  /** Undefined for a cluster and for custom listeners, which the application reaches directly. */
  kafka: TcpProxy | undefined;
  /** One for each `--proxy` and `--api`. */
  readonly dependencies: Dependency[] = [];
  /** The addresses for the application. */
  readonly env: NodeJS.ProcessEnv = {};
  readonly #setup: Setup;
  readonly #servers: { close(): unknown }[] = [];
  #broker: TestBroker | undefined;

  constructor(setup: Setup) {
    this.#setup = setup;
  }

  /** Starts the broker and the proxies. Call `close` even if this rejects. */
  async open(init: InitState): Promise<TestBroker> {
    const { proxy = [], api: apis = [], host } = this.#setup.flags;
    for (const { port, target } of proxy.map(parseForwarding)) {
      this.dependencies.push({ proxy: await this.#forward(port, target!.host, target!.port) });
    }
    for (const { port, target } of apis.map(parseForwarding)) {
      const api = new HttpApi(apis.length > 1 ? `(api ${port})` : '(api)', this.#setup.flags, target);
      this.#servers.push(api);
      this.dependencies.push({ api, proxy: await this.#forward(port, LOOPBACK, await api.listen()) });
    }
    this.#broker = await this.#startBroker(init);
    const { bootstrapServers, schemaRegistryUrl } = this.#broker.ready;
    for (const name of ADDRESS_VARIABLES) this.env[name] = bootstrapServers;
    this.env.SCHEMA_REGISTRY_URL = schemaRegistryUrl ?? undefined;
    if (host !== undefined && schemaRegistryUrl !== null) {
      const registry = await this.#forward(0, LOOPBACK, Number(new URL(schemaRegistryUrl).port));
      this.env.SCHEMA_REGISTRY_URL = `http://${hostAndPort(host, registry.port)}`;
    }
    return this.#broker;
  }

  async close(): Promise<void> {
    for (const server of this.#servers.splice(0)) await server.close();
    await this.#broker?.stop();
  }

  async #startBroker(init: InitState, attempts = 3): Promise<TestBroker> {
    const { brokers, kafkaVersion, set = [], host = LOOPBACK, port = 0 } = this.#setup.flags;
    if (brokers !== undefined || set.some((setting) => /^(advertised\.)?listeners=/.test(setting))) {
      if (host === LOOPBACK) return this.#setup.launchBroker(this.#setup.flags, init);
      throw new UntestableError(
        '--host cannot be used with --brokers or custom listeners; use the host network instead',
      );
    }
    const brokerPort = await findFreePort();
    this.kafka = await (port === 0 ? this.#forwardAnyPort(brokerPort) : this.#forward(port, LOOPBACK, brokerPort));
    const own = [
      `listeners=PLAINTEXT://${LOOPBACK}:${brokerPort}`,
      `advertised.listeners=PLAINTEXT://${hostAndPort(host, this.kafka.port)}`,
      `http.allowed.hosts=${host}`,
    ];
    return this.#setup.launchBroker({ set: [...own, ...set], kafkaVersion }, init).catch(async (failure: unknown) => {
      // Another socket may have taken the free port in the meantime.
      if (attempts === 1) throw failure;
      await this.kafka?.close();
      return this.#startBroker(init, attempts - 1);
    });
  }

  /**
   * Nothing listens on the port while the broker is down. So this avoids the ephemeral ports, which the system could give
   * to another socket, and claims the port, so that the application does not reach the broker of another `samsa chaos`.
   */
  async #forwardAnyPort(targetPort: number, attempts = 10): Promise<TcpProxy> {
    const port = STABLE_PORTS.first + Math.floor(systemRandom.float() * STABLE_PORTS.count);
    try {
      this.#servers.push(await claimPort(port));
      return await this.#forward(port, LOOPBACK, targetPort);
    } catch (failure) {
      if (attempts === 1) throw failure;
      return this.#forwardAnyPort(targetPort, attempts - 1);
    }
  }

  async #forward(port: number, targetHost: string, targetPort: number): Promise<TcpProxy> {
    const { host = LOOPBACK } = this.#setup.flags;
    // Listen on all interfaces if the host is a name such as host.docker.internal, which only the container can
    // resolve.
    const address = { host: (await nodeNetwork.isOwnHost(host)) ? host : undefined, port };
    const proxy = new TcpProxy(address, { host: targetHost, port: targetPort });
    await proxy.open().catch((failure: unknown) => {
      throw new UntestableError(`cannot listen on port ${port} (${codeOf(failure)}). Free it, or choose another port.`);
    });
    this.#servers.push(proxy);
    return proxy;
  }
}

function parseForwarding(text: string) {
  const [, port, host, targetPort] = /^(\d+)(?::\[?(.+?)\]?:(\d+))?$/.exec(text) ?? [];
  return { port: Number(port), target: host === undefined ? undefined : { host, port: Number(targetPort) } };
}
