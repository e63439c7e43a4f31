/** Test helpers for this directory: a server that listens on a free port, and clients that exchange raw frames. */
import { type AddressInfo, connect, type Socket } from 'node:net';
import { onTestFinished } from 'vitest';
import { SocketServer } from '../../../src/broker/network/server.ts';
import { BufferPool } from '../../../src/common/collections/buffer-pool.ts';
import type { BoundListener, FrameHandler, ListenerConfig } from '../../../src/common/net/connection.ts';
import { defaultNetLimits, type NetLimits } from '../../../src/common/net/limits.ts';
import { type Clock, SystemClock } from '../../../src/common/platform/clock.ts';
import type { Logger } from '../../../src/common/platform/logging/logger.ts';
import type { Network, Socket as NetworkSocket } from '../../../src/common/platform/network/network.ts';
import { nodeNetwork } from '../../../src/common/platform/network/node-network.ts';

export const plaintext: ListenerConfig = {
  name: 'PLAINTEXT',
  host: '127.0.0.1',
  port: 0,
  securityProtocol: 'PLAINTEXT',
};

/**
 * Hides the socket's `_handle` property from Samsa, to simulate a Node version that lacks it. Node's own code can still
 * use it.
 */
function withoutHandle(socket: NetworkSocket): NetworkSocket {
  const hidden: NetworkSocket = new Proxy(socket, {
    get(_, name) {
      const value = name === '_handle' ? undefined : Reflect.get(socket, name, socket);
      if (typeof value !== 'function') return value;
      return (...args: unknown[]) => {
        const result = value.apply(socket, args);
        return result === socket ? hidden : result;
      };
    },
  });
  return hidden;
}

const networkWithoutHandles: Network = {
  ...nodeNetwork,
  listen: (options) =>
    nodeNetwork.listen({ ...options, onConnection: (socket) => options.onConnection(withoutHandle(socket)) }),
};

/** The real network, with and without the undocumented Node internals that `node-internals.ts` uses. */
export const networks = [
  { node: 'with undocumented internals', network: nodeNetwork, hasInternals: true },
  { node: 'with public APIs only', network: networkWithoutHandles, hasInternals: false },
];

export interface Line {
  readonly level: 'debug' | 'info' | 'warn' | 'error';
  readonly fields: object;
  readonly message: string;
}

/** A logger that records its output. */
export function recordingLogger(): Logger & { readonly lines: Line[] } {
  const lines: Line[] = [];
  const at = (level: Line['level']) => (fields: object, message: string) => void lines.push({ level, fields, message });
  const logger = { lines, debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
  return Object.assign(logger, { child: () => Object.assign(logger, { child: logger }) as never });
}

export interface TestServer {
  readonly server: SocketServer;
  readonly bound: readonly BoundListener[];
  readonly port: number;
  readonly logger: ReturnType<typeof recordingLogger>;
  /** The messages of the warnings logged so far. */
  warnings(): string[];
}

export async function startServer(
  handler: FrameHandler,
  options: {
    limits?: Partial<NetLimits>;
    listeners?: ListenerConfig[];
    clock?: Clock;
    buffers?: BufferPool;
    network?: Network;
  } = {},
): Promise<TestServer> {
  const logger = recordingLogger();
  const server = new SocketServer({
    listeners: options.listeners ?? [plaintext],
    handler,
    limits: { ...defaultNetLimits, ...options.limits },
    clock: options.clock ?? new SystemClock(),
    logger,
    network: options.network ?? nodeNetwork,
    whereHttpIs: 'HTTP is on http://localhost:8082.',
    ...(options.buffers === undefined ? {} : { buffers: options.buffers }),
  });
  const bound = await server.start();
  onTestFinished(() => server.stop(0));
  const warnings = () => logger.lines.filter(({ level }) => level === 'warn').map(({ message }) => message);
  return { server, bound, port: bound[0]!.port, logger, warnings };
}

/** Records the size of every buffer taken from the pool. */
export class NotedPool extends BufferPool {
  readonly taken: number[] = [];

  get takenBytes(): number {
    return this.taken.reduce((sum, bytes) => sum + bytes, 0);
  }

  override take(bytes: number): Buffer {
    this.taken.push(bytes);
    return super.take(bytes);
  }
}

export { framed } from './framed.ts';

/** Sends raw bytes, and reads response frames one at a time. */
export class TestClient {
  readonly socket: Socket;
  /** Settles when the connection closes, cleanly or not. */
  readonly closed: Promise<void>;
  #received: Buffer[] = [];
  #receivedBytes = 0;
  #wake: (() => void) | null = null;
  #isClosed = false;

  private constructor(socket: Socket) {
    this.socket = socket;
    socket.on('error', () => {});
    socket.on('data', (chunk: Buffer) => {
      this.#received.push(chunk);
      this.#receivedBytes += chunk.length;
      this.#wake?.();
    });
    this.closed = new Promise((resolve) =>
      socket.on('close', () => {
        this.#isClosed = true;
        this.#wake?.();
        resolve();
      }),
    );
    onTestFinished(() => void socket.destroy());
  }

  static async connect(port: number, host = '127.0.0.1'): Promise<TestClient> {
    const socket = connect({ port, host, noDelay: true });
    const client = new TestClient(socket);
    await new Promise<void>((resolve, reject) => {
      socket.once('connect', resolve);
      socket.once('error', reject);
    });
    return client;
  }

  get localPort(): number {
    return (this.socket.address() as AddressInfo).port;
  }

  send(bytes: Buffer): void {
    this.socket.write(bytes);
  }

  /** Resolves once the bytes have been flushed to the kernel. */
  sent(bytes: Buffer): Promise<void> {
    return new Promise((resolve, reject) => this.socket.write(bytes, (error) => (error ? reject(error) : resolve())));
  }

  /** Resolves with the body of the next frame, or rejects if the connection closes first. */
  async frame(): Promise<Buffer> {
    const size = (await this.#take(4)).readInt32BE();
    return this.#take(size);
  }

  async text(): Promise<string> {
    return (await this.frame()).toString();
  }

  async #take(bytes: number): Promise<Buffer> {
    while (this.#receivedBytes < bytes) {
      if (this.#isClosed) throw new Error('the connection is closed');
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    const all = this.#received.length === 1 ? this.#received[0]! : Buffer.concat(this.#received);
    this.#received = [all.subarray(bytes)];
    this.#receivedBytes -= bytes;
    return all.subarray(0, bytes);
  }
}

/** A handler that responds to each frame with a copy of it. */
export const echo: FrameHandler = (frame) => [Buffer.from(frame)];

/** Holds every request until the test responds to it. */
export class HeldRequests {
  readonly bodies: string[] = [];
  readonly #response = new Map<string, (response: readonly Buffer[] | null) => void>();
  readonly #fail = new Map<string, (error: Error) => void>();
  #wake: (() => void) | null = null;

  readonly handler = (frame: Buffer): Promise<readonly Buffer[] | null> => {
    const body = frame.toString();
    this.bodies.push(body);
    this.#wake?.();
    return new Promise((resolve, reject) => {
      this.#response.set(body, resolve);
      this.#fail.set(body, reject);
    });
  };

  /** Resolves when `count` requests have started. */
  async started(count: number): Promise<void> {
    while (this.bodies.length < count) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  response(body: string, response: string | null = `response to ${body}`): void {
    this.#response.get(body)!(response === null ? null : [Buffer.from(response)]);
  }

  fail(body: string, error: Error): void {
    this.#fail.get(body)!(error);
  }
}
