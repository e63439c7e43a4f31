import { ConfigError } from '../../common/config/config-error.ts';
import type { Settings } from '../../common/config/settings.ts';
import { splitList } from '../../common/config/value.ts';
import { checkAssignors } from './assignors.ts';
import type { PlainFields } from './broker-config.ts';
import { authorizerConfig } from './security/authorizer-config.ts';

const MIN_DEDUPE_BYTES = 1024 ** 2;
/** The only `replica.selector.class` implementation that Apache Kafka ships. */
const RACK_AWARE_SELECTOR = 'org.apache.kafka.common.replica.RackAwareReplicaSelector';

/**
 * Validates the constraints that involve more than one key, and rejects settings that Samsa does not support yet.
 * Throws `ConfigError`.
 */
export function checkLimits(config: PlainFields, settings: Settings): void {
  checkNodeId(config.nodeId, settings);
  checkSecurity(settings);
  checkTimes(settings);
  checkAssignors(settings);
  checkShareLimits(settings);
  checkNetworkLimits(config, settings);
  checkNotAbove(settings, 'group.min.session.timeout.ms', 'group.max.session.timeout.ms');
  checkReplication(config, settings);
  checkAllowedOrigins(config);
  checkInternalTopicCodecs(config);
  checkLogCleaner(config, settings);
}

function checkNetworkLimits(config: PlainFields, settings: Settings): void {
  const { queuedMaxRequestBytes, socketRequestMaxBytes } = config;
  if (queuedMaxRequestBytes > 0 && queuedMaxRequestBytes < socketRequestMaxBytes) {
    throw new ConfigError(
      `queued.max.request.bytes=${queuedMaxRequestBytes} must be at least socket.request.max.bytes ` +
        `(${socketRequestMaxBytes}), or -1 for Samsa's default limit.`,
    );
  }

  if (
    config.maxConnectionsPerIp === 0 &&
    splitList(settings.text('max.connections.per.ip.overrides') ?? '').length === 0
  ) {
    throw new ConfigError(
      'max.connections.per.ip=0 rejects every connection; it is allowed only with max.connections.per.ip.overrides.',
    );
  }
}

function checkNotAbove(settings: Settings, key: string, limit: string, consequence = ''): void {
  if (Number(settings.value(key)) <= Number(settings.value(limit))) return;
  throw new ConfigError(
    `${key}=${settings.text(key)} must not be above ${limit} (${settings.text(limit)})${consequence}.`,
  );
}

function checkReplication(config: PlainFields, settings: Settings): void {
  const consequence = ', or followers of idle partitions will drop out of the ISR';
  checkNotAbove(settings, 'replica.fetch.wait.max.ms', 'replica.lag.time.max.ms', consequence);

  if (config.replicaSelectorClass && config.replicaSelectorClass !== RACK_AWARE_SELECTOR) {
    throw new ConfigError(
      `replica.selector.class=${config.replicaSelectorClass} is not supported. Samsa supports only Kafka's built-in selector, ` +
        `${RACK_AWARE_SELECTOR}; set that, or remove the key.`,
    );
  }
}

function checkAllowedOrigins(config: PlainFields): void {
  const notAnOrigin = config.accessControlAllowOrigin.find((entry) => entry !== '*' && !isOrigin(entry));
  if (notAnOrigin !== undefined) {
    throw new ConfigError(
      `access.control.allow.origin: ${notAnOrigin} is invalid; use http://host:port as shown in a browser, ` +
        'without a path, or * for any origin.',
    );
  }
}

function checkInternalTopicCodecs(config: PlainFields): void {
  const codecs = {
    'offsets.topic.compression.codec': config.offsetsTopicCompressionCodec,
    'share.coordinator.state.topic.compression.codec': config.shareCoordinatorStateTopicCompressionCodec,
  };
  for (const [key, codec] of Object.entries(codecs)) {
    if (codec >= 0 && codec <= 4) continue;
    throw new ConfigError(
      `${key}=${codec} is not allowed. Valid values are 0 (none), 1 (gzip), 2 (snappy), 3 (lz4) and 4 (zstd).`,
    );
  }
}

function checkLogCleaner(config: PlainFields, settings: Settings): void {
  const { logCleanerThreads, logCleanerDedupeBufferSize } = config;
  if (config.logCleanerEnable && logCleanerThreads < 1) {
    throw new ConfigError('log.cleaner.threads must be at least 1; log.cleaner.enable=false turns compaction off.');
  }
  if (config.logCleanerEnable && logCleanerDedupeBufferSize / logCleanerThreads <= MIN_DEDUPE_BYTES) {
    throw new ConfigError(
      `log.cleaner.dedupe.buffer.size=${logCleanerDedupeBufferSize} must be above 1 MiB for each of log.cleaner.threads ` +
        `(${logCleanerThreads}).`,
    );
  }

  checkNotAbove(settings, 'log.cleaner.min.compaction.lag.ms', 'log.cleaner.max.compaction.lag.ms');
}

function isOrigin(text: string): boolean {
  return /^https?:[^*]+$/.test(text) && URL.canParse(text) && new URL(text).origin === text;
}

function checkNodeId(nodeId: number, settings: Settings): void {
  const brokerId = settings.originals.get('broker.id');
  if (brokerId !== undefined && settings.value('broker.id') !== nodeId) {
    throw new ConfigError(`broker.id=${brokerId} and node.id=${nodeId} must be the same; node.id alone is enough.`);
  }
}

/**
 * Prevents startup if the security settings require an unsupported feature, because the broker would otherwise run
 * unprotected.
 */
function checkSecurity(settings: Settings): void {
  authorizerConfig(settings);
  const providers = settings.text('config.providers');
  if (providers) {
    throw new ConfigError(
      `config.providers=${providers}: Samsa does not support config providers yet. Remove the key and set the values directly.`,
    );
  }
}

function checkTimes(settings: Settings): void {
  for (const key of ['log.roll.ms', 'log.retention.ms', 'log.retention.minutes', 'log.retention.hours']) {
    const value = settings.value(key);
    // As in Kafka, any negative retention means no limit.
    const isRetention = key !== 'log.roll.ms';
    if (typeof value === 'number' && (isRetention ? value === 0 : value < 1) && settings.originals.has(key)) {
      const unlimited = isRetention ? ', or -1 for no limit' : '';
      throw new ConfigError(`${key}=${settings.text(key)} is not allowed. It must be at least 1${unlimited}.`);
    }
  }
  // These broker configs must not be negative, because they provide the defaults for topic configs that have the same
  // lower bound.
  for (const key of ['log.roll.jitter.ms', 'log.flush.interval.ms', 'log.flush.scheduler.interval.ms']) {
    const value = settings.value(key);
    if (typeof value === 'number' && value < 0) {
      throw new ConfigError(`${key}=${settings.text(key)} is not allowed. It must be at least 0.`);
    }
  }
}

/**
 * Checks that the broker's default for each share group config lies within the range that the broker allows for
 * per-group overrides.
 */
function checkShareLimits(settings: Settings): void {
  for (const name of ['delivery.count.limit', 'partition.max.record.locks', 'record.lock.duration.ms']) {
    const keys = [`group.share.min.${name}`, `group.share.${name}`, `group.share.max.${name}`];
    const [lowerBound, value, upperBound] = keys.map((key) => Number(settings.value(key)));
    if (lowerBound! <= value! && value! <= upperBound!) continue;
    throw new ConfigError(
      `${keys[1]}=${value} must be between ${keys[0]} (${lowerBound}) and ${keys[2]} (${upperBound}).`,
    );
  }
}
