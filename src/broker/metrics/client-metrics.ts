import { ConfigResourceType } from '../../../protocol/constants.ts';
import { KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import { compressionType, DecompressedTooLargeError, decompress } from '../../../protocol/records/compression.ts';
import { crc32c } from '../../../protocol/records/crc32c.ts';
import { ZERO_UUID } from '../../../protocol/wire/uuid-text.ts';
import { FairPool } from '../../common/collections/fair-pool.ts';
import { keptCopy } from '../../common/collections/kept-copy.ts';
import { PatternError } from '../../common/patterns/pattern-matcher.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { type Random, randomUuid } from '../../common/platform/random.ts';
import { type ClientMetricsSubscription, clientMetricsSubscription } from '../config/client-metrics-config.ts';
import { checkStoredConfigs } from '../config/stored-configs.ts';
import type { ClientDescription, InstanceSubscription, Push } from '../handlers/context.ts';
import { type Configs, configResource, DirectoryId, type MetadataImage } from '../metadata/image/image.ts';
import { ClientMetricTotals, type ClientSample } from './client-metric-totals.ts';
import type { decodeMetrics } from './otlp-metrics.ts';

/** The maximum number of client instances and the default push interval. Both match Kafka's values. */
const MAX_INSTANCES = 16_384;
const DEFAULT_INTERVAL_MS = 300_000;
/** An idle instance expires after this many push intervals or `MIN_SILENCE_MS`, whichever is longer. */
const SILENT_INTERVALS = 3;
const MIN_SILENCE_MS = 60_000;
/**
 * The maximum factor by which pushed metrics may grow when decompressed, and the maximum total size of the stored
 * metrics.
 */
const MAX_EXPANSION = 16;
const MAX_KEPT_BYTES = 64 * 1024 * 1024;
const LAST_COMPRESSION_TYPE = 4;

interface Instance extends InstanceSubscription {
  /**
   * The client that owns this instance. The instance, its stored metrics and its time series all count against that
   * client's share of the resource limits.
   */
  readonly owner: string;
  readonly madeFor: ReadonlyMap<string, ClientMetricsSubscription>;
  lastGetMs: number;
  lastPushMs: number;
  lastError: 'UNKNOWN_SUBSCRIPTION_ID' | 'UNSUPPORTED_COMPRESSION_TYPE' | null;
  isTerminating: boolean;
  last: Buffer | null;
  lastRequestMs: number;
  /** Unregisters the disconnect callback. */
  readonly unwatch: () => void;
}

export interface ClientMetricsOptions {
  readonly image: () => MetadataImage;
  /** `telemetry.max.bytes` */
  readonly maxBytes: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/**
 * Receives client metrics (KIP-714), like Kafka's `ClientMetricsManager`. The matching subscriptions determine which
 * metrics each client instance must push and how often. Each instance's last push (decompressed OTLP) is kept until the
 * instance disconnects or expires. Pushes are decoded and aggregated only after the first call to `samples()`.
 */
export class ClientMetrics {
  readonly maxBytes: number;
  readonly #options: ClientMetricsOptions;
  #configs: MetadataImage['configsByResource'] | undefined;
  /** The subscription configs in serialized form, which is compared with the current configs to detect changes. */
  #described = '[]';
  #subscriptions: ReadonlyMap<string, ClientMetricsSubscription> = new Map();
  /**
   * Subscriptions for which a pattern error has already been logged. Such errors can occur because Apache Kafka may
   * have stored patterns that Samsa cannot evaluate.
   */
  readonly #reported = new WeakSet<ClientMetricsSubscription>();
  /** The known client instances, ordered by the time of their last request, oldest first. */
  readonly #instances = new Map<string, Instance>();
  readonly #slots = new FairPool(MAX_INSTANCES);
  readonly #keptBytes = new FairPool(MAX_KEPT_BYTES);
  readonly #totals = new ClientMetricTotals();
  #decode: typeof decodeMetrics | undefined;
  #wasConfigured = false;

  constructor(options: ClientMetricsOptions) {
    this.#options = options;
    this.maxBytes = options.maxBytes;
  }

  /**
   * Whether any client metrics subscription exists. If there is none, the ApiVersions response omits the telemetry
   * APIs.
   */
  get isConfigured(): boolean {
    const isConfigured = this.#current().size > 0;
    this.#wasConfigured ||= isConfigured;
    return isConfigured;
  }

  /**
   * Throws UNSUPPORTED_VERSION unless a client may have seen the telemetry APIs advertised. Such a client is served also
   * after the last subscription is deleted, because that error would end its telemetry until it is restarted.
   */
  checkAdvertised(): void {
    if (this.isConfigured || this.#wasConfigured) return;
    throw new KafkaError('UNSUPPORTED_VERSION', 'client telemetry is off until a client metrics subscription exists');
  }

  /**
   * The current metric values of all known client instances. Aggregation begins on the first call, starting from each
   * instance's latest push.
   */
  async samples(): Promise<Iterable<ClientSample>> {
    if (this.#decode === undefined) {
      const { decodeMetrics } = await import('./otlp-metrics.ts');
      this.#begin(decodeMetrics);
    }
    return this.#totals.samples();
  }

  #begin(decode: typeof decodeMetrics): void {
    if (this.#decode !== undefined) return;
    this.#decode = decode;
    for (const [id, metrics] of this.latest()) {
      try {
        this.#totals.add(id, this.#instances.get(id)!.owner, decode(metrics));
      } catch {
        // Ignore a malformed push that was accepted before decoding was enabled. From now on, malformed pushes are
        // rejected.
      }
    }
  }

  /**
   * Yields the ID of each known client instance, together with the metrics that it pushed most recently (as OTLP
   * `MetricsData`).
   */
  *latest(): Generator<[clientInstanceId: string, metrics: Buffer]> {
    for (const [id, { last }] of this.#instances) if (last !== null) yield [id, last];
  }

  /**
   * Returns the metrics subscription for a client instance. Throws THROTTLING_QUOTA_EXCEEDED if the client repeats the
   * request too soon or has too many instances.
   */
  async subscribe(askedId: string, client: ClientDescription): Promise<InstanceSubscription> {
    const id = askedId === ZERO_UUID ? randomUuid(this.#options.random) : askedId;
    checkInstanceId(id);
    const instance = await this.#instance(id, client);
    const nowMs = this.#options.clock.monotonic();
    const isDue = nowMs - Math.max(instance.lastGetMs, instance.lastPushMs) >= instance.pushIntervalMs;
    if (!isDue && instance.lastError === null) throw throttled(id);
    instance.lastGetMs = nowMs;
    instance.lastError = null;
    return instance;
  }

  /** Accepts the metrics that a client has pushed, or throws a `KafkaError` to reject them. */
  async push(push: Push, client: ClientDescription): Promise<void> {
    const { clientInstanceId: id, terminating } = push;
    checkInstanceId(id);
    const instance = await this.#instance(id, client);
    this.#check(push, instance);
    instance.isTerminating = terminating;
    instance.lastError = null;
    // Skip instances that disconnected in the meantime; storing their metrics would leak memory.
    if (push.metrics.length === 0 || this.#instances.get(id) !== instance) return;
    try {
      const maxBytes = this.maxBytes * MAX_EXPANSION;
      const metrics = decompress(compressionType(push.compressionType), push.metrics, { maxBytes });
      if (this.#decode !== undefined) this.#totals.add(id, instance.owner, this.#decode(metrics));
      this.#keep(instance, metrics);
    } catch (cause) {
      const { message } = toKafkaError(cause);
      // After INVALID_RECORD, a client stops pushing until it is restarted.
      const error = cause instanceof DecompressedTooLargeError ? 'TELEMETRY_TOO_LARGE' : 'INVALID_RECORD';
      throw new KafkaError(error, `metrics of client ${id} cannot be read: ${message}`, { cause });
    }
  }

  #check({ terminating, subscriptionId, compressionType: code, metrics }: Push, instance: Instance): void {
    const { clientInstanceId: id } = instance;
    if (instance.isTerminating) {
      throw new KafkaError(
        'INVALID_REQUEST',
        `Client instance ${id} has already sent its final metrics. Get a new instance ID to send more.`,
      );
    }

    const nowMs = this.#options.clock.monotonic();
    // Clients wait for a random time before their first push after fetching their subscription, so the push interval is
    // not enforced for that push.
    const isDue = instance.lastGetMs > instance.lastPushMs || nowMs - instance.lastPushMs >= instance.pushIntervalMs;
    if (isDue) instance.lastPushMs = nowMs;
    else if (!terminating) throw throttled(id);

    if (subscriptionId !== instance.subscriptionId) {
      instance.lastError = 'UNKNOWN_SUBSCRIPTION_ID';
      throw new KafkaError(
        'UNKNOWN_SUBSCRIPTION_ID',
        `Subscription ${subscriptionId} of client instance ${id} is out of date. ` +
          'Get the current one with GetTelemetrySubscriptions.',
      );
    }

    if (code < 0 || code > LAST_COMPRESSION_TYPE) {
      instance.lastError = 'UNSUPPORTED_COMPRESSION_TYPE';
      throw new KafkaError(
        'UNSUPPORTED_COMPRESSION_TYPE',
        `Client instance ${id} compressed its metrics with codec ${code}. Use one from 0 to ${LAST_COMPRESSION_TYPE}.`,
      );
    }

    if (metrics.length > this.maxBytes) {
      throw new KafkaError(
        'TELEMETRY_TOO_LARGE',
        `Client instance ${id} sent ${metrics.length} bytes of metrics, above telemetry.max.bytes=${this.maxBytes}. ` +
          'Subscribe to fewer metrics, or raise the limit.',
      );
    }
  }

  #keep(instance: Instance, metrics: Buffer): void {
    this.#keptBytes.release(instance.owner, instance.last?.length ?? 0);
    // Store a copy, because uncompressed metrics are a slice of the request buffer and would keep that whole buffer in
    // memory.
    instance.last = this.#keptBytes.tryTake(instance.owner, metrics.length) ? keptCopy(metrics) : null;
  }

  /** Returns the client instance. Creates it if it is unknown, and recreates it if the subscriptions have changed. */
  async #instance(id: string, client: ClientDescription): Promise<Instance> {
    const subscriptions = this.#current();
    const isCurrent = this.#instances.get(id)?.madeFor === subscriptions;
    const matching = isCurrent ? [] : await this.#matching(subscriptions, id, client);
    const nowMs = this.#options.clock.monotonic();
    for (const [oldest, { lastRequestMs, pushIntervalMs }] of this.#instances) {
      if (oldest === id) continue;
      if (nowMs - lastRequestMs < Math.max(pushIntervalMs * SILENT_INTERVALS, MIN_SILENCE_MS)) break;
      this.#forget(oldest);
    }
    const known = this.#instances.get(id);
    if (known === undefined && !this.#slots.tryTake(client.poolClient)) {
      const message = `this client has used up its share of the broker's ${MAX_INSTANCES} telemetry instances`;
      throw new KafkaError('THROTTLING_QUOTA_EXCEEDED', message);
    }
    this.#instances.delete(id);
    const unwatch = known?.unwatch ?? client.onDisconnect(() => this.#forget(id));
    const instance =
      known?.madeFor === subscriptions
        ? known
        : createInstance(id, client.poolClient, matching, subscriptions, known, unwatch);
    instance.lastRequestMs = nowMs;
    this.#instances.set(id, instance);
    return instance;
  }

  async #matching(subscriptions: Instance['madeFor'], id: string, client: ClientDescription) {
    const matching: ClientMetricsSubscription[] = [];
    for (const [name, subscription] of subscriptions) {
      try {
        if (await isMatch(subscription, id, client)) matching.push(subscription);
      } catch (err) {
        if (!(err instanceof PatternError)) throw err;
        if (err.code === 'BUSY') throw throttled(id);
        if (this.#reported.has(subscription)) continue;
        this.#reported.add(subscription);
        this.#options.logger.error(
          { err },
          `failed to evaluate a pattern of the client metrics subscription ${name}; treating it as not matching`,
        );
      }
    }
    return matching;
  }

  /** Evicts all client instances. */
  reset(): void {
    for (const id of [...this.#instances.keys()]) this.#forget(id);
  }

  #forget(id: string): void {
    const instance = this.#instances.get(id);
    if (instance === undefined) return;
    this.#slots.release(instance.owner);
    this.#keptBytes.release(instance.owner, instance.last?.length ?? 0);
    this.#instances.delete(id);
    this.#totals.forget(id, instance.owner);
    instance.unwatch();
  }

  #current(): ReadonlyMap<string, ClientMetricsSubscription> {
    const { configsByResource } = this.#options.image();
    if (configsByResource === this.#configs) return this.#subscriptions;
    this.#configs = configsByResource;
    const configured = Array.from(configsByResource, ([key, configs]) => ({ ...configResource(key), configs })).filter(
      ({ type }) => type === ConfigResourceType.CLIENT_METRICS,
    );
    // Keep the client instances as they are unless the subscription configs have changed.
    const described = JSON.stringify(configured.map(({ name, configs }) => [name, ...configs]));
    if (described === this.#described) return this.#subscriptions;
    this.#described = described;
    this.#subscriptions = new Map(configured.flatMap(({ name, configs }) => this.#usable(name, configs)));
    return this.#subscriptions;
  }

  /** Ignores the whole subscription if a value is unusable: without its `match`, it would apply to every client. */
  #usable(name: string, configs: Configs): [string, ClientMetricsSubscription][] {
    const { usable, unusable } = checkStoredConfigs(ConfigResourceType.CLIENT_METRICS, name, configs);
    if (unusable.length === 0) return [[name, clientMetricsSubscription(usable)]];
    this.#options.logger.error({ unusable }, `the client metrics subscription ${name} is invalid and was ignored`);
    return [];
  }
}

function createInstance(
  id: string,
  owner: string,
  matching: readonly ClientMetricsSubscription[],
  subscriptions: ReadonlyMap<string, ClientMetricsSubscription>,
  before: Instance | undefined,
  unwatch: () => void,
): Instance {
  const metrics = new Set<string>();
  let pushIntervalMs = DEFAULT_INTERVAL_MS;
  for (const subscription of matching) {
    for (const prefix of subscription.metrics) metrics.add(prefix);
    pushIntervalMs = Math.min(pushIntervalMs, subscription.intervalMs);
  }

  // In the protocol, `*` requests all metrics. Internally, that is represented by an empty prefix.
  const requested = metrics.has('') ? ['*'] : [...metrics].sort();
  return {
    clientInstanceId: id,
    subscriptionId: crc32c(Buffer.from(JSON.stringify([id, requested, pushIntervalMs]))) | 0,
    pushIntervalMs,
    metrics: requested,
    owner: before?.owner ?? owner,
    madeFor: subscriptions,
    lastGetMs: Number.NEGATIVE_INFINITY,
    lastPushMs: Number.NEGATIVE_INFINITY,
    lastError: null,
    isTerminating: false,
    last: before?.last ?? null,
    lastRequestMs: Number.NEGATIVE_INFINITY,
    unwatch,
  };
}

async function isMatch({ match }: ClientMetricsSubscription, id: string, client: ClientDescription): Promise<boolean> {
  for (const [selector, pattern] of match) {
    const matching = await client.match(pattern, [selector === 'client_instance_id' ? id : client[selector]]);
    if (matching.length === 0) return false;
  }
  return true;
}

function checkInstanceId(id: string): void {
  if (!Object.values<string>(DirectoryId).includes(id)) return;
  throw new KafkaError(
    'INVALID_REQUEST',
    `The client instance ID ${id} is reserved. Get an ID by sending GetTelemetrySubscriptions without one.`,
  );
}

function throttled(id: string): KafkaError {
  return new KafkaError(
    'THROTTLING_QUOTA_EXCEEDED',
    `Client instance ${id} sends telemetry requests too often. Wait for the push interval, and retry.`,
  );
}
