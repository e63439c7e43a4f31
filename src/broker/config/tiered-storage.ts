/** Tiered storage configs (KIP-405, KIP-950, KIP-1241): effective values and Kafka's validation rules. */

import { KafkaError } from '../../../protocol/errors.ts';
import type { topicKeys } from '../../common/config/catalogue/topic.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import type { Settings } from '../../common/config/settings.ts';
import { holdsBrokerState } from '../../common/config/system-topics.ts';
import { splitList } from '../../common/config/value.ts';
import type { TieringConfig } from '../log/log-config.ts';
import type { BrokerConfig } from './broker-config.ts';

export const REMOTE_STORAGE_ENABLE = 'remote.storage.enable';
/**
 * The value stored for `remote.storage.enable` when it comes from the broker default rather than from the user. The
 * unusual capitalization marks it as a default. Kafka parses booleans case-insensitively, so it reads this as `true`
 * (ADR 0058).
 */
export const TIERED_BY_DEFAULT = 'tRuE';

/** Whether a stored topic config value was filled in from the broker's default, as opposed to being set by the user. */
export function isStoredDefault(name: string, value: string | undefined): boolean {
  return name === REMOTE_STORAGE_ENABLE && value === TIERED_BY_DEFAULT;
}

/** Returns a topic config's effective value as Kafka formats it. */
export type TopicText = (name: keyof typeof topicKeys) => string;

const AS_RETENTION = -2;
const NO_LIMIT = -1;
const UNITS = ['bytes', 'ms'] as const;
const SYSTEM_ENABLE = 'remote.log.storage.system.enable';

/**
 * Whether this node has remote storage. Setting `remote.log.storage.system.enable` is optional, but setting it to
 * `false` disables remote storage.
 */
export function hasRemoteStorage(config: BrokerConfig): boolean {
  const isOff = config.original(SYSTEM_ENABLE) !== undefined && !config.remoteLogStorageSystemEnable;
  return Boolean(config.samsaRemoteStorage) && !isOff;
}

/**
 * Whether this node allows topics to enable tiered storage. A controller-only node does not need remote storage to be
 * configured; it is enough to set `remote.log.storage.system.enable`.
 */
export function allowsTieredTopics(config: BrokerConfig): boolean {
  return hasRemoteStorage(config) || (config.remoteLogStorageSystemEnable && !config.roles.broker);
}

export function tieringOf(text: TopicText): TieringConfig | null {
  if (text(REMOTE_STORAGE_ENABLE) !== 'true') return null;
  const lag = (unit: 'ms' | 'bytes'): number => {
    const own = Number(text(`remote.copy.lag.${unit}`));
    return own === NO_LIMIT ? localRetention(text, unit) : own;
  };
  return {
    isCopying: text('remote.log.copy.disable') !== 'true',
    localRetentionMs: localRetention(text, 'ms'),
    localRetentionBytes: localRetention(text, 'bytes'),
    copyLagMs: lag('ms'),
    copyLagBytes: lag('bytes'),
  };
}

function localRetention(text: TopicText, unit: 'ms' | 'bytes'): number {
  const own = Number(text(`local.retention.${unit}`));
  return own === AS_RETENTION ? Math.max(Number(text(`retention.${unit}`)), NO_LIMIT) : own;
}

function isCompacted(text: TopicText): boolean {
  return splitList(text('cleanup.policy')).includes('compact');
}

/**
 * Validates a topic's tiered storage configs. Throws INVALID_CONFIG with the same message as Kafka's
 * `LogConfig.validateTopicLogConfigValues`.
 * @param wasTiered whether `remote.storage.enable` was enabled for the topic before the change
 */
export function validateTiering(
  broker: BrokerConfig,
  topic: string,
  text: TopicText,
  { overrides, wasTiered }: { readonly overrides: ReadonlyMap<string, string>; readonly wasTiered: boolean },
): void {
  const isByDefault = wasTiered && overrides.get(REMOTE_STORAGE_ENABLE) === TIERED_BY_DEFAULT;
  const limits = isByDefault ? withoutBrokerLimits(text, overrides) : text;
  const fault =
    text(REMOTE_STORAGE_ENABLE) === 'true'
      ? tieredTopicError(broker, topic, text, limits)
      : localTopicError(text, wasTiered);
  if (fault !== undefined) throw new KafkaError('INVALID_CONFIG', isByDefault ? `${fault} ${TIERED_BY_BROKER}` : fault);
}

const TIERED_BY_BROKER =
  'The topic is tiered because samsa.remote.storage is set on the broker. To disable tiering and delete its remote data, set ' +
  '`remote.storage.enable=false,remote.log.delete.on.disable=true`.';

/**
 * Returns a config lookup that ignores the broker's defaults for local retention and copy lag. A topic that is tiered
 * by default may have a total retention shorter than those defaults, and the total retention takes precedence.
 */
function withoutBrokerLimits(text: TopicText, overrides: ReadonlyMap<string, string>): TopicText {
  return (name) => {
    if (overrides.has(name)) return text(name);
    if (name.startsWith('local.retention.')) return String(AS_RETENTION);
    return name.startsWith('remote.copy.lag.') ? '0' : text(name);
  };
}

/** Checks the broker's local retention defaults against its total retention. Throws `ConfigError`. */
export function checkLocalRetention(settings: Settings, text: TopicText): void {
  const fault = settings.text('samsa.remote.storage') ? retentionLimitsError(text) : undefined;
  if (fault !== undefined) throw new ConfigError(`The topic defaults (log.…) are inconsistent. ${fault}`);
}

function localTopicError(text: TopicText, wasTiered: boolean): string | undefined {
  if (!wasTiered || text('remote.log.delete.on.disable') === 'true') return undefined;
  return (
    'remote.storage.enable=false would drop the records in remote storage. To confirm that, also set ' +
    'remote.log.delete.on.disable=true. To keep them and only stop uploads, set remote.log.copy.disable=true instead.'
  );
}

function tieredTopicError(broker: BrokerConfig, topic: string, text: TopicText, limits: TopicText): string | undefined {
  if (!allowsTieredTopics(broker)) {
    return 'remote.storage.enable=true is not allowed: the brokers have no remote storage. Set samsa.remote.storage on them first.';
  }
  if (isCompacted(text)) {
    return 'A topic cannot be both compacted and tiered. Remove compact from cleanup.policy, or leave remote.storage.enable off.';
  }
  if (holdsBrokerState(topic)) {
    return `The internal topic ${topic} must stay on local disks. Leave remote.storage.enable off.`;
  }
  const differing = UNITS.find(
    (unit) => localRetention(text, unit) !== Math.max(Number(text(`retention.${unit}`)), NO_LIMIT),
  );
  const fault = retentionLimitsError(limits);
  if (fault !== undefined || differing === undefined || text('remote.log.copy.disable') !== 'true') return fault;
  return (
    `With remote.log.copy.disable=true, new records exist only on local disks, so local.retention.${differing} cannot ` +
    `differ from retention.${differing}=${text(`retention.${differing}`)}. Set it to the same value, or to -2.`
  );
}

function retentionLimitsError(text: TopicText): string | undefined {
  for (const unit of UNITS) {
    const total = `retention.${unit}` as const;
    const local = `local.retention.${unit}` as const;
    const lag = `remote.copy.lag.${unit}` as const;
    const invalid = (name: typeof local | typeof lag, why: string): string =>
      `${name}=${text(name)} is not allowed: ${why}`;
    const localLimit = localRetention(text, unit);
    if (Number(text(total)) >= 0) {
      if (localLimit === NO_LIMIT || localLimit > Number(text(total))) {
        return invalid(
          local,
          `it keeps more than ${total}=${text(total)}. Use at most that, or -2 for the same limit.`,
        );
      }
    }
    if (localLimit >= 0 && Number(text(lag)) > localLimit) {
      return invalid(
        lag,
        `segments would be due for local deletion before their upload. Use at most ${localLimit}, the limit of ${local}.`,
      );
    }
  }
  return undefined;
}
