import type { Clock, Timer } from '../clock.ts';
import type { ConnectOptions, ListeningPort, ListenOptions, Network, Socket } from '../network/network.ts';
import type { Random } from '../random.ts';
import { Pipe, type Route, type Segment } from './pipe.ts';
import { networkError, SimulatedSocket } from './simulated-socket.ts';

export interface SimulatedNetworkOptions {
  readonly clock: Clock;
  readonly random: Random;
  /** The range of one-way latency between hosts. */
  readonly delayMs?: readonly [min: number, max: number];
  /** Called with every segment that is sent. */
  readonly onSegment?: (from: string, to: string, segment: Segment) => void;
}

/** Linux retransmits a SYN after 1, 2, 4 … seconds and gives up after the sixth retry. */
const FIRST_RETRY_MS = 1000;
const CONNECT_RETRIES = 6;
/** The IANA ephemeral port range. */
const FIRST_FREE_PORT = 49_152;
const LAST_PORT = 65_535;
const LOCAL_HOSTS: ReadonlySet<string> = new Set(['localhost', '127.0.0.1', '::1', '0.0.0.0', '::']);

interface Listening extends ListenOptions {
  readonly connections: Set<SimulatedSocket>;
  onLastClosed: (() => void) | undefined;
}

/**
 * An in-process network of simulated hosts. Links can be slow or cut in one or both directions, and connections can be
 * reset. It runs on the given clock: system time in tests with real clients, virtual time in simulations.
 */
export class SimulatedNetwork {
  readonly #options: SimulatedNetworkOptions;
  readonly #hosts = new Map<string, SimulatedHost>();
  /** The links that have been cut, as `from>to`. */
  readonly #cut = new Set<string>();
  /** The extra delay of each slow link, keyed by `from>to`. */
  readonly #slow = new Map<string, number>();
  readonly #pipes = new Set<Pipe>();
  /** Pending retries of connection attempts whose SYN was lost. */
  readonly #retries = new Map<Timer, () => void>();

  constructor(options: SimulatedNetworkOptions) {
    this.#options = options;
  }

  /**
   * Returns the host with this name, creating it if necessary. A new host gets a unique address unless `address` is
   * given.
   */
  host(name: string, address?: string): SimulatedHost {
    let host = this.#hosts.get(name);
    if (host === undefined) {
      const next = `10.0.${this.#hosts.size >> 8}.${(this.#hosts.size & 255) + 1}`;
      host = new SimulatedHost(name, address ?? next, this);
      this.#hosts.set(name, host);
    }
    return host;
  }

  get hostNames(): string[] {
    return [...this.#hosts.keys()];
  }

  /**
   * Cuts the link between two hosts, so that nothing sent over it arrives until `heal` is called. If `isOneWay` is set,
   * only traffic from `from` to `to` is blocked.
   */
  cut(from: string, to: string, { isOneWay = false } = {}): void {
    this.#cut.add(`${from}>${to}`);
    if (!isOneWay) this.#cut.add(`${to}>${from}`);
  }

  /** Cuts every link between `names` and the other hosts. */
  isolate(...names: readonly string[]): void {
    for (const from of names) for (const to of this.#hosts.keys()) if (!names.includes(to)) this.cut(from, to);
  }

  /** Adds `delayMs` of latency to every segment sent from one host to the other, until `heal` is called. */
  slowDown(from: string, to: string, delayMs: number): void {
    this.#slow.set(`${from}>${to}`, delayMs);
  }

  /** Repairs every link and delivers the segments that were held back. */
  heal(): void {
    this.#cut.clear();
    this.#slow.clear();
    this.flow();
  }

  /** Repairs the link between two hosts in both directions. Pending connection attempts are retried immediately. */
  mend(one: string, other: string): void {
    this.#cut.delete(`${one}>${other}`);
    this.#cut.delete(`${other}>${one}`);
    this.flow();
    for (const [timer, run] of [...this.#retries]) {
      timer.cancel();
      this.#retries.delete(timer);
      run();
    }
  }

  /** Breaks every connection between two hosts: both ends get ECONNRESET. */
  reset(one: string, other: string): void {
    const a = this.host(one);
    const b = this.host(other);
    for (const socket of [...a.socketsTo(b.address), ...b.socketsTo(a.address)]) {
      socket.destroy(networkError('ECONNRESET', 'read', socket.remoteAddress, socket.remotePort));
    }
  }

  // Methods used by `SimulatedHost`

  get clock(): Clock {
    return this.#options.clock;
  }

  find(nameOrAddress: string, from: SimulatedHost): SimulatedHost | undefined {
    if (LOCAL_HOSTS.has(nameOrAddress)) return from;
    const byName = this.#hosts.get(nameOrAddress);
    return byName ?? [...this.#hosts.values()].find(({ address }) => address === nameOrAddress);
  }

  isReachable(from: SimulatedHost, to: SimulatedHost): boolean {
    return to.isOn && !this.#cut.has(`${from.name}>${to.name}`);
  }

  route(from: SimulatedHost, to: SimulatedHost): Route {
    const isOpen = () => this.isReachable(from, to);
    return {
      get isOpen() {
        return isOpen();
      },
      carry: (segment, arrive) => {
        this.#options.onSegment?.(from.name, to.name, segment);
        this.travel(from, to, arrive);
      },
    };
  }

  retryAfter(delayMs: number, run: () => void): void {
    const timer = this.clock.after(delayMs, () => {
      this.#retries.delete(timer);
      run();
    });
    this.#retries.set(timer, run);
  }

  /** Calls `arrive` once the simulated latency between the two hosts has elapsed. */
  travel(from: SimulatedHost, to: SimulatedHost, arrive: () => void): void {
    const { clock, random, delayMs: [min, max] = [0, 0] } = this.#options;
    const addedMs = this.#slow.get(`${from.name}>${to.name}`) ?? 0;
    const delayMs = from === to ? 0 : addedMs + min + (max - min) * random.float();
    if (delayMs === 0) clock.nextIteration(arrive);
    else clock.after(delayMs, arrive);
  }

  connect(client: SimulatedSocket, server: SimulatedSocket, from: SimulatedHost, to: SimulatedHost): void {
    const there = new Pipe(this.route(from, to), server);
    const back = new Pipe(this.route(to, from), client);
    this.#pipes.add(there).add(back);
    client.attach(back, there);
    server.attach(there, back);
    const forget = (): void => {
      if (!client.isGone || !server.isGone) return;
      this.#pipes.delete(there);
      this.#pipes.delete(back);
    };
    client.onGone(forget);
    server.onGone(forget);
    back.send('open');
  }

  /** Delivers held segments. Call it whenever a route may have opened. */
  flow(): void {
    for (const pipe of [...this.#pipes]) pipe.flow();
  }
}

/** A simulated host, which serves as the `Network` of the programs that run on it. */
export class SimulatedHost implements Network {
  readonly name: string;
  readonly address: string;
  readonly #network: SimulatedNetwork;
  readonly #ports = new Map<number, Listening>();
  readonly #sockets = new Set<SimulatedSocket>();
  #isOn = true;
  /** False from a kill or a power loss until the next `powerOn`. */
  #hasProcess = true;
  #lastPort = FIRST_FREE_PORT - 1;

  constructor(name: string, address: string, network: SimulatedNetwork) {
    this.name = name;
    this.address = address;
    this.#network = network;
  }

  get isOn(): boolean {
    return this.#isOn;
  }

  socketsTo(address: string): SimulatedSocket[] {
    return [...this.#sockets].filter(({ remoteAddress }) => remoteAddress === address);
  }

  /** Simulates killing the host's processes: its connections are closed and its ports refuse new connections. */
  killed(): void {
    this.#hasProcess = false;
    this.#ports.clear();
    for (const socket of [...this.#sockets]) socket.abandon();
  }

  /** Simulates a power loss: the host is unreachable until `powerOn` and loses all connection state. */
  powerOff(): void {
    this.#isOn = false;
    this.#hasProcess = false;
    this.#ports.clear();
    for (const socket of [...this.#sockets]) socket.vanish();
  }

  powerOn(): void {
    this.#isOn = true;
    this.#hasProcess = true;
    this.#network.flow();
  }

  // Network interface methods

  async lookup(host: string): Promise<string[]> {
    if (LOCAL_HOSTS.has(host)) return ['127.0.0.1'];
    const found = this.#network.find(host, this);
    if (found === undefined) throw networkError('ENOTFOUND', 'getaddrinfo', host, 0);
    return [found.address];
  }

  async isOwnHost(host: string): Promise<boolean> {
    return this.#network.find(host, this) === this;
  }

  async listen(options: ListenOptions): Promise<ListeningPort> {
    const host = options.host ?? 'localhost';
    if (this.#network.find(host, this) !== this) throw networkError('EADDRNOTAVAIL', 'listen', host, options.port);
    const port = options.port === 0 ? this.#freePort() : options.port;
    if (this.#ports.has(port)) throw networkError('EADDRINUSE', 'listen', host, port);
    const listening: Listening = { ...options, connections: new Set(), onLastClosed: undefined };
    this.#ports.set(port, listening);
    return {
      port,
      close: () =>
        new Promise((resolve) => {
          if (this.#ports.get(port) === listening) this.#ports.delete(port);
          if (listening.connections.size === 0) resolve();
          else listening.onLastClosed = resolve;
        }),
    };
  }

  connect({ host, port, tls }: ConnectOptions, onConnect: () => void): Socket {
    if (tls !== undefined) throw new TypeError('a simulated network has no TLS');
    const to = this.#network.find(host, this);
    const local = { address: to === this ? '127.0.0.1' : this.address, port: this.#freePort() };
    const remote = { address: to === this ? '127.0.0.1' : (to?.address ?? host), port };
    const socket = new SimulatedSocket({ local, remote, allowHalfOpen: false });
    // A stopped process still runs the callbacks that were already queued. A socket that it opens must stay silent,
    // because any later event would revive the process alongside its successor, on the same disk.
    if (!this.#hasProcess) return socket;
    this.#add(socket);
    socket.once('connect', onConnect);
    if (to === undefined) socket.destroy(networkError('ENOTFOUND', 'getaddrinfo', host, port));
    else this.#dial(socket, to, 0);
    return socket;
  }

  #dial(socket: SimulatedSocket, to: SimulatedHost, attempt: number): void {
    const fail = (code: string): void => {
      if (!socket.isGone) socket.destroy(networkError(code, 'connect', socket.remoteAddress, socket.remotePort));
    };
    this.#network.travel(this, to, () => {
      if (socket.isGone) return;
      if (!this.#network.isReachable(this, to) || !this.#network.isReachable(to, this)) {
        this.#network.retryAfter(FIRST_RETRY_MS * 2 ** attempt, () => {
          if (socket.isGone) return;
          if (attempt < CONNECT_RETRIES) this.#dial(socket, to, attempt + 1);
          else fail('ETIMEDOUT');
        });
      } else if (!to.#accept(socket, this)) {
        this.#network.travel(to, this, () => fail('ECONNREFUSED'));
      }
    });
  }

  /** Accepts an incoming connection. Returns false if nothing is listening on the port. */
  #accept(client: SimulatedSocket, from: SimulatedHost): boolean {
    const listening = this.#ports.get(client.remotePort);
    if (listening === undefined) return false;
    const server = new SimulatedSocket({
      local: { address: client.remoteAddress, port: client.remotePort },
      remote: { address: client.localAddress, port: client.localPort },
      allowHalfOpen: true,
    });
    this.#add(server);
    listening.connections.add(server);
    server.onGone(() => {
      listening.connections.delete(server);
      if (listening.connections.size === 0) listening.onLastClosed?.();
    });
    this.#network.connect(client, server, from, this);
    server.open();
    if (listening.pauseOnConnect) server.pause();
    listening.onConnection(server);
    return true;
  }

  #add(socket: SimulatedSocket): void {
    this.#sockets.add(socket);
    socket.onGone(() => void this.#sockets.delete(socket));
  }

  /** Returns the next port that is not in use by a listener or a connection. */
  #freePort(): number {
    const taken = new Set(Array.from(this.#sockets, ({ localPort }) => localPort));
    for (let tries = FIRST_FREE_PORT; tries <= LAST_PORT; tries++) {
      this.#lastPort = this.#lastPort === LAST_PORT ? FIRST_FREE_PORT : this.#lastPort + 1;
      if (!this.#ports.has(this.#lastPort) && !taken.has(this.#lastPort)) return this.#lastPort;
    }
    throw networkError('EADDRINUSE', 'bind', this.address, 0);
  }
}
