import type { MessagePart } from '../../../protocol/wire/message-part.ts';
import type { ListenerTls } from '../platform/network/tls-front.ts';

export type SecurityProtocol = 'PLAINTEXT' | 'SSL' | 'SASL_PLAINTEXT' | 'SASL_SSL';

export interface ListenerConfig {
  readonly name: string;
  /**
   * The host name or IP address to bind to. If it is null or empty, the listener binds to all addresses, including IPv6
   * addresses.
   */
  readonly host: string | null;
  /** The port to bind to, or 0 to pick a free port. */
  readonly port: number;
  readonly securityProtocol: SecurityProtocol;
  /**
   * Whether brokers and controllers connect through this listener. If so, it accepts connections even after
   * `max.connections` has been reached.
   */
  readonly isPrivileged?: boolean;
  /** Whether this is a dedicated inter-broker listener, which is exempt from `max.connections`. */
  readonly isOnlyForBrokers?: boolean;
  /** The listener's TLS settings. If omitted, the listener uses plaintext. */
  readonly tls?: ListenerTls;
  /**
   * On listeners that require authentication, the maximum frame size for a client that has not authenticated yet (see
   * `Connection.admit`).
   */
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
  /** The connection ID, in Kafka's format: `localHost:localPort-remoteHost:remotePort-0-n`. */
  readonly id: string;
  readonly listenerName: string;
  readonly securityProtocol: SecurityProtocol;
  readonly isPrivileged: boolean;
  /** The client's IP address, formatted as in Java, for example `127.0.0.1` or `0:0:0:0:0:0:0:1`. */
  readonly clientHost: string;
  readonly clientPort: number;
  readonly localHost: string;
  readonly localPort: number;
  /** The client's certificate in DER format, if the client sent one and it is trusted. */
  readonly peerCertificate?: Buffer | undefined;
  /** Whether the connection was closed by either side. Earlier requests may still be in progress. */
  readonly isClosed: boolean;
  /**
   * Registers a callback that runs once when the connection closes. If it is already closed, the callback runs
   * asynchronously. Returns a function that unregisters the callback.
   */
  onClose(callback: () => void): () => void;
  /**
   * Marks the client as authenticated. Its frames may now be as large as `socket.request.max.bytes`, and their memory
   * is charged to `principal` instead of the client's address.
   */
  admit(principal?: string): void;
  /** Sends the responses that are ready, discards those that are not, and closes the connection. */
  close(reason: string): void;
}

/**
 * A request's position in the connection's response order. A handler can use it to put off building a large response
 * until that response can be sent.
 */
export interface ResponseSlot {
  /**
   * Waits until all earlier responses on the connection have been sent and at most `NetLimits.writeHighWaterBytes`
   * remain buffered. Returns false if the connection closes first.
   */
  whenNext(): boolean | Promise<boolean>;
  /** Whether the response may contain file regions, which the operating system sends directly to the socket. */
  readonly acceptsFileRegions: boolean;
  /** Registers a callback that runs once, when the response has been handed to the operating system or discarded. */
  onSent(callback: () => void): void;
  /**
   * Registers a callback that runs once if the response can no longer be delivered, which is not yet so on a half-closed
   * connection. It may also run after the response has been sent.
   */
  onDiscarded(callback: () => void): void;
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
  slot: ResponseSlot,
) => PromiseLike<FrameResponse> | FrameResponse;

/** A response including its header but not its size prefix; null for no response (acks=0). */
export type FrameResponse = readonly MessagePart[] | null;

/** Whether the connection belongs to a client inside this process, such as the HTTP API. */
export function isLocal({ id }: Connection): boolean {
  return id.startsWith('local-');
}
