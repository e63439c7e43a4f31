import type { Windows } from '../collections/sampled-rate.ts';

/** Limits of the network layer: Kafka's keys, and our own where Kafka has no limit. */
export interface NetLimits {
  /** `socket.request.max.bytes`: a larger request closes its connection. */
  readonly socketRequestMaxBytes: number;
  /**
   * `queued.max.request.bytes`: the memory for requests that were received and not answered. When it is used up,
   * connections are read only if they use less than `ALWAYS_BYTES`, or to complete requests that have begun, of at most
   * `socketRequestMaxBytes` together. One read of each connection (512 KiB) may exceed the limit. Below zero:
   * `DEFAULT_QUEUED_REQUEST_BYTES`; Kafka has no limit then.
   */
  readonly queuedMaxRequestBytes: number;
  /** Simultaneous requests of a connection. At the limit it is no longer read. */
  readonly maxInFlightPerConnection: { readonly requests: number; readonly bytes: number };
  /** `connections.max.idle.ms`: closes connections without activity after this time. Below zero: never. */
  readonly connectionsMaxIdleMs: number;
  /** `max.connections`: more connections are closed at once, except on listeners for other nodes. */
  readonly maxConnections: number;
  /** `max.connections.per.ip`. */
  readonly maxConnectionsPerIp: number;
  /** `max.connections.per.ip.overrides`: limits for single addresses, in the form of `Connection.clientHost`. */
  readonly maxConnectionsPerIpOverrides?: ReadonlyMap<string, number>;
  /** `max.connection.creation.rate`: more connections a second wait, except on listeners for other nodes. */
  readonly maxCreationRate?: number;
  /** `listener.name.<listener>.max.connections` and `….max.connection.creation.rate`, by listener. */
  readonly ofListeners?: ReadonlyMap<
    string,
    Readonly<Record<'maxConnections' | 'maxCreationRate', number | undefined>>
  >;
  /** The windows in which rates of connections are measured. */
  readonly rateWindows: Windows;
  /** Bytes of answers that a client has not taken. Above this limit no further request of the connection starts. */
  readonly writeHighWaterBytes: number;
}

/** The limits for new connections, which can change while the server runs. */
export type ConnectionLimits = Pick<
  NetLimits,
  'maxConnections' | 'maxConnectionsPerIp' | 'maxConnectionsPerIpOverrides' | 'maxCreationRate' | 'ofListeners'
>;

/** Replaces `queued.max.request.bytes=-1`. Somewhat larger than the default maximum of a request. */
export const DEFAULT_QUEUED_REQUEST_BYTES = 128 * 1024 * 1024;

/** Memory for requests that each connection may use even if others have used up the limit. Enough for small requests. */
export const ALWAYS_BYTES = 32 * 1024;

/**
 * The memory for requests of all clients that have not authenticated. It is separate, so that they cannot block other
 * clients. When it is used up, those with more than `UNAUTHENTICATED_ALWAYS_BYTES` are disconnected, which is more than a
 * login needs.
 */
export const UNAUTHENTICATED_REQUEST_BYTES = 16 * 1024 * 1024;
export const UNAUTHENTICATED_ALWAYS_BYTES = 16 * 1024;

/** Kafka's defaults, and our own for the other limits. */
export const defaultNetLimits: NetLimits = {
  socketRequestMaxBytes: 104_857_600,
  queuedMaxRequestBytes: -1,
  maxInFlightPerConnection: { requests: 64, bytes: 16 * 1024 * 1024 },
  connectionsMaxIdleMs: 600_000,
  maxConnections: 2 ** 31 - 1,
  maxConnectionsPerIp: 2 ** 31 - 1,
  rateWindows: { windows: 11, windowMs: 1000 },
  writeHighWaterBytes: 1024 * 1024,
};
