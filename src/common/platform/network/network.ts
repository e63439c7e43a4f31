/**
 * TCP, either of the operating system (`node-network.ts`) or simulated, with links that can be slow, cut or broken
 * (`simulation/simulated-network.ts`).
 */
import type { Duplex } from 'node:stream';

/** One end of a connection. Node's own sockets are used directly, so that this interface costs nothing. */
export interface Socket extends Duplex {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  readonly localAddress?: string | undefined;
  readonly localPort?: number | undefined;
}

/** Receives a socket's bytes in its own memory. */
export interface Receiver {
  /** Returns the memory for the next read. The bytes are passed to `received` before the next call. */
  readBuffer(): Buffer;
  /**
   * `bytes` bytes have arrived at the beginning of `buffer`. This is usually the buffer from `readBuffer`; another one
   * belongs to the receiver.
   */
  received(bytes: number, buffer: Buffer): void;
}

export type TlsVersion = 'TLSv1.2' | 'TLSv1.3';

/** TLS settings of a connection to a server, in PEM. */
export interface ClientTls {
  /** The trusted certificates, by default Node's list. */
  readonly ca?: string;
  /** The client's own certificate. */
  readonly cert?: string;
  readonly key?: string;
  readonly passphrase?: string;
  /** OpenSSL's names, separated by colons. Default: Node's own choice. */
  readonly ciphers?: string;
  readonly minVersion?: TlsVersion;
  readonly maxVersion?: TlsVersion;
  /**
   * Whether the server's certificate must match the host of the connection (`ssl.endpoint.identification.algorithm`).
   */
  readonly verifiesHostName: boolean;
}

export interface ConnectOptions {
  readonly host: string;
  readonly port: number;
  /** Plain TCP when absent. */
  readonly tls?: ClientTls | undefined;
  /** Gets the bytes that arrive. Without it, and on some networks with it, they come as `data` events. */
  readonly receiver?: Receiver | undefined;
}

export interface ListenOptions {
  /** By default every address of the machine. */
  readonly host?: string | undefined;
  /** 0 for any free port. */
  readonly port: number;
  /** Do not read from a new connection before `readInto` or `resume`. */
  readonly pauseOnConnect: boolean;
  readonly onConnection: (socket: Socket) => void;
  /** Called if a connection could not be accepted. */
  readonly onError: (error: Error) => void;
}

/** An open port. */
export interface ListeningPort {
  readonly port: number;
  /** Stops accepting connections. Resolves when the accepted ones are closed, too. */
  close(): Promise<void>;
}

export interface Network {
  /** All addresses of a host. Rejects with ENOTFOUND. */
  lookup(host: string): Promise<string[]>;
  /** Whether the name or address leads to this machine alone. False for unknown names. */
  isOwnHost(host: string): Promise<boolean>;
  /** Rejects with EADDRINUSE, EADDRNOTAVAIL and the like. */
  listen(options: ListenOptions): Promise<ListeningPort>;
  /**
   * Returns the socket at once. It emits `error` if the connection fails. `onConnect` is called after the TLS
   * handshake.
   */
  connect(options: ConnectOptions, onConnect: () => void): Socket;
}
