/**
 * The TCP abstraction: either real (`node-network.ts`) or simulated, with links that can be slow, partitioned or reset
 * (`simulation/simulated-network.ts`).
 */
import type { Duplex } from 'node:stream';

/** One end of a connection. Node's sockets satisfy this interface without a wrapper, so it adds no overhead. */
export interface Socket extends Duplex {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  readonly localAddress?: string | undefined;
  readonly localPort?: number | undefined;
  /** Closes the connection with a TCP reset. Simulated sockets lack it. */
  resetAndDestroy?(): unknown;
}

/** Supplies the buffers that a socket reads into. */
export interface Receiver {
  /**
   * Returns the buffer for the next read. The bytes read into it are passed to `received` before this method is called
   * again.
   */
  readBuffer(): Buffer;
  /**
   * Called after data has been read into the start of `buffer`; `bytes` is its length. If `buffer` is not the one that
   * `readBuffer` returned, the receiver takes ownership of it.
   */
  received(bytes: number, buffer: Buffer): void;
}

export type TlsVersion = 'TLSv1.2' | 'TLSv1.3';

/** Client-side TLS settings. Keys and certificates are in PEM format. */
export interface ClientTls {
  /** The trusted certificates, by default Node's list. */
  readonly ca?: string;
  /** The client's own certificate. */
  readonly cert?: string;
  readonly key?: string;
  readonly passphrase?: string;
  /** Colon-separated OpenSSL cipher names. Default: Node's cipher list. */
  readonly ciphers?: string;
  readonly minVersion?: TlsVersion;
  readonly maxVersion?: TlsVersion;
  /** Whether to verify the server's host name against its certificate (`ssl.endpoint.identification.algorithm`). */
  readonly verifiesHostName: boolean;
  /** Accepts any certificate, for librdkafka's `enable.ssl.certificate.verification=false`. */
  readonly rejectUnauthorized?: false;
}

export interface ConnectOptions {
  readonly host: string;
  readonly port: number;
  /** TLS settings; omit them for plain TCP. */
  readonly tls?: ClientTls | undefined;
  /**
   * The receiver for incoming bytes. If it is omitted, or if the network implementation does not support receivers, the
   * bytes arrive as `data` events.
   */
  readonly receiver?: Receiver | undefined;
}

export interface ListenOptions {
  /** The address to listen on. Defaults to all interfaces. */
  readonly host?: string | undefined;
  /** The port to listen on, or 0 to pick a free port. */
  readonly port: number;
  /** Whether new connections stay paused until `readInto` or `resume` is called. */
  readonly pauseOnConnect: boolean;
  readonly onConnection: (socket: Socket) => void;
  /** Called if a connection could not be accepted. */
  readonly onError: (error: Error) => void;
}

export interface ListeningPort {
  readonly port: number;
  /** Stops accepting connections. Resolves once all accepted connections have closed. */
  close(): Promise<void>;
}

export interface Network {
  /** Resolves a host name to all of its addresses. Rejects with ENOTFOUND if the name is unknown. */
  lookup(host: string): Promise<string[]>;
  /** Whether the name or address resolves only to this machine. False for unknown names. */
  isOwnHost(host: string): Promise<boolean>;
  /** Starts listening on a port. Rejects with a system error such as EADDRINUSE or EADDRNOTAVAIL. */
  listen(options: ListenOptions): Promise<ListeningPort>;
  /**
   * Returns the socket immediately. It emits `error` if the connection fails. `onConnect` is called after the TLS
   * handshake.
   */
  connect(options: ConnectOptions, onConnect: () => void): Socket;
}
