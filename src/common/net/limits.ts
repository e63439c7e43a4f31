import type { Windows } from '../collections/sampled-rate.ts';

/**
 * The limits of the network layer. They come from Kafka's configs, with Samsa-specific additions where Kafka has no
 * limit.
 */
export interface NetLimits {
  /** `socket.request.max.bytes`: the broker closes any connection that sends a request larger than this. */
  readonly socketRequestMaxBytes: number;
  /**
   * `queued.max.request.bytes`: the memory limit for requests that have been received but not completed. Once the limit
   * is reached, the broker reads from a connection only if that connection holds less than `ALWAYS_BYTES`, or in order
   * to finish receiving a partial request (up to `socketRequestMaxBytes` in total). Each connection may exceed the
   * limit by one read (512 KiB). A negative value means `DEFAULT_QUEUED_REQUEST_BYTES`, whereas in Kafka it means no
   * limit.
   */
  readonly queuedMaxRequestBytes: number;
  /**
   * The maximum number and total size of in-flight requests per connection. When either limit is reached, the broker
   * stops reading from the socket.
   */
  readonly maxInFlightPerConnection: { readonly requests: number; readonly bytes: number };
  /** `connections.max.idle.ms`: idle connections are closed after this time. Negative means never. */
  readonly connectionsMaxIdleMs: number;
  /** `max.connections`: excess connections are closed immediately, except on inter-node listeners. */
  readonly maxConnections: number;
  readonly maxConnectionsPerIp: number;
  /** `max.connections.per.ip.overrides`: per-address limits, keyed like `Connection.clientHost`. */
  readonly maxConnectionsPerIpOverrides?: ReadonlyMap<string, number>;
  /**
   * `max.connection.creation.rate`: the maximum number of new connections per second. Excess connections are delayed,
   * except on inter-node listeners.
   */
  readonly maxCreationRate?: number;
  /** Per-listener overrides of `max.connections` and `max.connection.creation.rate`. */
  readonly ofListeners?: ReadonlyMap<
    string,
    Readonly<Record<'maxConnections' | 'maxCreationRate', number | undefined>>
  >;
  /** The sample windows for measuring connection creation rates. */
  readonly rateWindows: Windows;
  /**
   * The backpressure threshold. The broker starts no new request on a connection while the connection's unsent response
   * data exceeds this many bytes.
   */
  readonly writeHighWaterBytes: number;
}

/** The limits on new connections that can be changed at runtime. */
export type ConnectionLimits = Pick<
  NetLimits,
  'maxConnections' | 'maxConnectionsPerIp' | 'maxConnectionsPerIpOverrides' | 'maxCreationRate' | 'ofListeners'
>;

/**
 * The limit that applies when `queued.max.request.bytes` is -1. It is slightly larger than the default maximum request
 * size.
 */
export const DEFAULT_QUEUED_REQUEST_BYTES = 128 * 1024 * 1024;

/**
 * The amount of request memory that each connection may use even when the pool is exhausted, so that small requests can
 * always be served.
 */
export const ALWAYS_BYTES = 32 * 1024;

/**
 * The request memory shared by all unauthenticated clients. It is a separate pool, so that they cannot block
 * authenticated clients. When it is exhausted, any client that holds more than `UNAUTHENTICATED_ALWAYS_BYTES` is
 * disconnected. That amount is more than enough to authenticate.
 */
export const UNAUTHENTICATED_REQUEST_BYTES = 16 * 1024 * 1024;
export const UNAUTHENTICATED_ALWAYS_BYTES = 16 * 1024;

/** The default limits. They match Kafka's defaults wherever Kafka has an equivalent config. */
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
