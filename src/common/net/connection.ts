import type { MessagePart } from '../../../protocol/wire/message-part.ts';
import type { ListenerTls } from '../platform/network/tls-front.ts';

export type SecurityProtocol = 'PLAINTEXT' | 'SSL' | 'SASL_PLAINTEXT' | 'SASL_SSL';

/** An address to listen on. */
export interface ListenerConfig {
  readonly name: string;
  /** A name or address. Null or empty means all addresses, including IPv6. */
  readonly host: string | null;
  /** 0 picks a free port. */
  readonly port: number;
  readonly securityProtocol: SecurityProtocol;
  /** Whether brokers and controllers use it. They can connect even at `max.connections`. */
  readonly isPrivileged?: boolean;
  /** Whether it is the listener between brokers, and clients have another one. It is also open at `max.connections`. */
  readonly isOnlyForBrokers?: boolean;
  /** Default: plain text. */
  readonly tls?: ListenerTls;
  /** The largest frame before `Connection.admit` is called, on listeners that require a login. */
  readonly unauthenticatedFrameMaxBytes?: number;
}

/** Clients must not keep the nodes of the cluster from reaching each other. */
export function isForNodes({ isPrivileged, isOnlyForBrokers }: ListenerConfig): boolean {
  return isPrivileged === true || isOnlyForBrokers === true;
}

/** A listener with the port that was bound. */
export interface BoundListener extends ListenerConfig {
  readonly port: number;
}

/** The information about a connection that request handlers can use. */
export interface Connection {
  /** In Kafka's form: `localHost:localPort-remoteHost:remotePort-0-n`. */
  readonly id: string;
  readonly listenerName: string;
  readonly securityProtocol: SecurityProtocol;
  readonly isPrivileged: boolean;
  /** The address as Java prints it: `127.0.0.1`, `0:0:0:0:0:0:0:1`. */
  readonly clientHost: string;
  readonly clientPort: number;
  readonly localHost: string;
  readonly localPort: number;
  /** The client's trusted certificate in DER, if it sent one. */
  readonly peerCertificate?: Buffer | undefined;
  /** Whether the connection was closed by either side. Earlier requests may still be in progress. */
  readonly isClosed: boolean;
  /**
   * Calls back once when the connection closes; soon, if it is closed already. Returns a function that cancels this.
   */
  onClose(callback: () => void): () => void;
  /**
   * The client has logged in. From now on its frames may be as large as `socket.request.max.bytes`, and count towards the
   * share of `principal` instead of that of its address.
   */
  admit(principal?: string): void;
  /** Sends finished answers, drops the others, and ends the connection. */
  close(reason: string): void;
}

/** A request's place in the order of answers. Lets a request delay large answers until they can be sent. */
export interface ResponseTurn {
  /**
   * Waits until all earlier requests of the connection are answered and the client has taken these answers, except for
   * `NetLimits.writeHighWaterBytes`. Returns false if the connection was closed meanwhile.
   */
  comes(): boolean | Promise<boolean>;
  /** Whether the answer may contain file regions, which the operating system can send to the socket. */
  readonly takesFiles: boolean;
  /** Calls back once when the answer was passed to the operating system, or will not be sent. */
  onSent(callback: () => void): void;
  /**
   * The connection starts no further request before this one is answered. For requests that are served in slices, since
   * requests must take effect in their order. Clients in this process send no such requests.
   */
  holdNext(): void;
  /**
   * For a client over its quota: the connection is not read for `ms` after this answer was sent, and starts no further
   * request from now on until then. Call it before the request is answered. It has no effect when the listener stops,
   * nor on clients in this process, which wait by themselves (`PacedLink`).
   */
  pause(ms: number): void;
}

/**
 * Handles a frame (without its size). It is called synchronously in order of arrival, also while earlier frames are in
 * progress. It must settle eventually, also after the connection has closed. If it throws or rejects, the connection is
 * closed after the earlier answers were sent.
 */
export type FrameHandler = (
  frame: Buffer,
  connection: Connection,
  turn: ResponseTurn,
) => PromiseLike<FrameResponse> | FrameResponse;

/** A response with its header, without its size; null for no response (acks=0). */
export type FrameResponse = readonly MessagePart[] | null;
