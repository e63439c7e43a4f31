import type { MessagePart } from '../../../protocol/wire/message-part.ts';
import type { ListenerTls } from '../platform/network/tls-front.ts';

export type SecurityProtocol = 'PLAINTEXT' | 'SSL' | 'SASL_PLAINTEXT' | 'SASL_SSL';

export interface ListenerConfig {
  readonly name: string;
  /** A name or address. Null or empty means all addresses, including IPv6. */
  readonly host: string | null;
  /** 0 picks a free port. */
  readonly port: number;
  readonly securityProtocol: SecurityProtocol;
  /** Whether brokers and controllers use this listener. They can connect even after `max.connections` is reached. */
  readonly isPrivileged?: boolean;
  /** Whether this is a dedicated inter-broker listener, which is exempt from `max.connections`. */
  readonly isOnlyForBrokers?: boolean;
  /** Default: plaintext. */
  readonly tls?: ListenerTls;
  /** The maximum frame size before `Connection.admit` is called, on listeners that require authentication. */
  readonly unauthenticatedFrameMaxBytes?: number;
}

/**
 * Whether the listener carries traffic between nodes, which clients must not be able to block by using up the
 * connection limits.
 */
export function isForNodes({ isPrivileged, isOnlyForBrokers }: ListenerConfig): boolean {
  return isPrivileged === true || isOnlyForBrokers === true;
}

/** A listener with its actual bound port. */
export interface BoundListener extends ListenerConfig {
  readonly port: number;
}

/** Connection details available to request handlers. */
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
   * Calls back once when the connection closes, or asynchronously if it is already closed. Returns an unsubscribe
   * function.
   */
  onClose(callback: () => void): () => void;
  /**
   * Marks the client as authenticated. Its frames may now be as large as `socket.request.max.bytes`, and their memory
   * is charged to `principal` instead of the client's address.
   */
  admit(principal?: string): void;
  /** Sends completed responses, drops the rest, and closes the connection. */
  close(reason: string): void;
}

/**
 * A request's position in the connection's response order. A handler can use it to put off building a large response
 * until that response can be sent.
 */
export interface ResponseTurn {
  /**
   * Waits until all earlier responses on the connection have been sent and at most `NetLimits.writeHighWaterBytes`
   * remain buffered. Returns false if the connection closes first.
   */
  comes(): boolean | Promise<boolean>;
  /** Whether the response may contain file regions, which the operating system sends directly to the socket. */
  readonly acceptsFileRegions: boolean;
  /** Calls back once when the response has been handed to the operating system or dropped. */
  onSent(callback: () => void): void;
  /**
   * Delays the connection's next request until this one completes. A request that is processed in slices calls this so
   * that later requests cannot overtake it. It is never needed for in-process clients.
   */
  holdNext(): void;
  /**
   * Throttles a client that has exceeded its quota. The connection starts no more requests, and stays muted for `ms`
   * after this response is sent. Call this before responding. It has no effect while the listener is shutting down, or
   * on in-process clients, which throttle themselves (see `PacedLink`).
   */
  pause(ms: number): void;
}

/**
 * Handles a frame (without its size prefix). Called synchronously in arrival order, even while earlier frames are in
 * flight. It must settle eventually, even if the connection has closed. If it throws or rejects, the connection is
 * closed after the earlier responses have been sent.
 */
export type FrameHandler = (
  frame: Buffer,
  connection: Connection,
  turn: ResponseTurn,
) => PromiseLike<FrameResponse> | FrameResponse;

/** A response including its header but not its size prefix; null for no response (acks=0). */
export type FrameResponse = readonly MessagePart[] | null;
