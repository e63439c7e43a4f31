/** Topic configuration: topic overrides layered over broker defaults, which use different names and units. */

import { KafkaError } from '../../../protocol/errors.ts';
import type { ImplementedTopicKey } from '../../common/config/catalogue/implemented.ts';
import { topicKeys } from '../../common/config/catalogue/topic.ts';
import { mirrorTopicState } from '../../common/config/mirror-keys.ts';
import type { Settings } from '../../common/config/settings.ts';
import { findTopicKey, inMilliseconds } from '../../common/config/topic-keys.ts';
import { type ParsedValue, parseValue, splitList } from '../../common/config/value.ts';
import { abridged } from '../../common/text/wording.ts';
import type { LogConfig } from '../log/log-config.ts';
import type { BrokerConfig } from './broker-config.ts';
import { checkParses } from './check-parses.ts';
import {
  allowsTieredTopics,
  REMOTE_STORAGE_ENABLE,
  TIERED_BY_DEFAULT,
  type TopicText,
  tieringOf,
  validateTiering,
} from './tiered-storage.ts';

type TopicKey = keyof typeof topicKeys;

/**
 * Returns the effective value of a topic config: the topic's override if there is one, and otherwise the broker's
 * default. Throws `InvalidValueError` if the override is invalid.
 */
export function topicValue(settings: Settings, overrides: ReadonlyMap<string, string>, name: TopicKey): ParsedValue {
  const key = topicKeys[name];
  const override = overrides.get(name);
  const text = override ?? brokerDefault(settings, name);
  return text === null ? { value: null, text: '' } : parseValue(name, key, text);
}

/**
 * Returns the default for the topic config `name` as a string. This is the value of the first equivalent broker config
 * that is set, with durations converted to milliseconds.
 */
export function brokerDefault(settings: Settings, name: TopicKey): string | null {
  for (const synonym of findTopicKey(name)?.brokerKeys ?? []) {
    const text = settings.text(synonym);
    if (text === null || text === undefined) continue;
    const inMs = inMilliseconds(synonym, text);
    return name === 'retention.ms' && inMs.startsWith('-') ? '-1' : inMs;
  }
  return findTopicKey(name)?.default ?? null;
}

/** @param derivesMinIsr whether the broker derives the minimum ISR of topics that do not set their own */
export function logConfigFor(
  broker: BrokerConfig,
  overrides: ReadonlyMap<string, string>,
  derivesMinIsr = false,
): LogConfig {
  const { settings } = broker;
  const number = (name: ImplementedTopicKey): number => Number(topicValue(settings, overrides, name).value);
  const text = (name: ImplementedTopicKey): string => topicValue(settings, overrides, name).text;
  const ownLimit = (name: ImplementedTopicKey): number => (overrides.has(name) ? number(name) : -1);

  const internalSegmentBytes = topicValue(settings, overrides, 'internal.segment.bytes').value;
  const tiering = tieringOf(topicTexts(settings, overrides));
  // The cleanup policy of a tiered topic can include `compact` only if the broker default was changed later. Ignore
  // `compact` in that case, so that the topic stays tiered.
  const policies = text('cleanup.policy')
    .split(',')
    .filter((policy) => tiering === null || policy !== 'compact');

  return {
    segmentBytes: internalSegmentBytes === null ? number('segment.bytes') : Number(internalSegmentBytes),
    segmentMs: number('segment.ms'),
    segmentJitterMs: number('segment.jitter.ms'),
    segmentIndexBytes: number('segment.index.bytes'),
    retentionMs: number('retention.ms'),
    retentionBytes: number('retention.bytes'),
    ownRetention: { retentionMs: ownLimit('retention.ms'), retentionBytes: ownLimit('retention.bytes') },
    indexIntervalBytes: number('index.interval.bytes'),
    maxMessageBytes: number('max.message.bytes'),
    maxDecompressedMessageBytes: number('max.decompressed.message.bytes'),
    cleanupPolicy: new Set(CLEANUP_POLICIES.filter((policy) => policies.includes(policy))),
    minCleanableDirtyRatio: number('min.cleanable.dirty.ratio'),
    minCompactionLagMs: number('min.compaction.lag.ms'),
    maxCompactionLagMs: number('max.compaction.lag.ms'),
    deleteRetentionMs: number('delete.retention.ms'),
    compressionType: COMPRESSION_TYPES.find((type) => type === text('compression.type')) ?? 'producer',
    compressionLevels: {
      gzip: number('compression.gzip.level'),
      zstd: number('compression.zstd.level'),
    },
    maxDelayMs: broker.samsaSchedulerMaxDelayMs,
    maxDecompressedBatchBytes: broker.samsaMaxDecompressedBatchBytes,
    checkCompressedRecords: broker.samsaLogCheckCompressedRecords,
    messageTimestampType: text('message.timestamp.type') === 'LogAppendTime' ? 'LogAppendTime' : 'CreateTime',
    messageTimestampBeforeMaxMs: number('message.timestamp.before.max.ms'),
    messageTimestampAfterMaxMs: number('message.timestamp.after.max.ms'),
    // Durability is not a value of `flush.messages`, because tools would copy that to Kafka clusters (ADR 0090).
    flushMessages: broker.samsaDurable ? 1 : number('flush.messages'),
    flushMs: number('flush.ms'),
    fileDeleteDelayMs: number('file.delete.delay.ms'),
    preallocate: topicValue(settings, overrides, 'preallocate').value === true,
    minInsyncReplicas: number('min.insync.replicas'),
    derivesMinIsr: derivesMinIsr && !overrides.has('min.insync.replicas'),
    throttledReplicas: {
      leader: splitList(text('leader.replication.throttled.replicas')),
      follower: splitList(text('follower.replication.throttled.replicas')),
    },
    tiering,
    mirror: mirrorTopicState(overrides),
  };
}

/** Returns a function that looks up the effective config values of a topic with `overrides`. */
export function topicTexts(settings: Settings, overrides: ReadonlyMap<string, string> = new Map()): TopicText {
  return (name) => topicValue(settings, overrides, name).text;
}

const CLEANUP_POLICIES = ['delete', 'compact'] as const;
const COMPRESSION_TYPES = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd', 'producer'] as const;

/**
 * Validates a topic's overrides in the same order as Kafka: names, values, then cross-key constraints. Throws
 * `KafkaError` INVALID_CONFIG with Kafka's message. `before` holds an existing topic's current overrides.
 */
export function validateTopicConfigs(
  broker: BrokerConfig,
  overrides: ReadonlyMap<string, string>,
  { topic = '', before }: { readonly topic?: string; readonly before?: ReadonlyMap<string, string> } = {},
): void {
  for (const name of overrides.keys()) {
    // Karafka's `topics` command recognizes this error by the words before the colon.
    if (findTopicKey(name) === undefined) throw invalid(`Unknown topic config name: ${abridged(name)}`);
  }
  for (const [name, value] of overrides) checkParses(name, findTopicKey(name)!, value);
  const minimum = topicValue(broker.settings, overrides, 'min.compaction.lag.ms');
  const maximum = topicValue(broker.settings, overrides, 'max.compaction.lag.ms');
  if (BigInt(minimum.text) > BigInt(maximum.text)) {
    throw invalid(
      `min.compaction.lag.ms=${minimum.text} exceeds max.compaction.lag.ms=${maximum.text}. ` +
        'Lower the first, or raise the second.',
    );
  }
  const wasTiered = topicTexts(broker.settings, before)(REMOTE_STORAGE_ENABLE) === 'true';
  validateTiering(broker, topic, topicTexts(broker.settings, overrides), { overrides, wasTiered });
}

/**
 * The overrides for a new topic. If remote storage is configured, the topic is tiered unless it opts out or cannot be
 * tiered. The setting is stored with the topic so that Apache Kafka sees it too.
 */
export function newTopicOverrides(
  broker: BrokerConfig,
  topic: string,
  wanted: ReadonlyMap<string, string>,
): ReadonlyMap<string, string> {
  if (wanted.has(REMOTE_STORAGE_ENABLE) || !isTieredByDefault(broker, topic)) return wanted;
  const tiered = new Map([...wanted, [REMOTE_STORAGE_ENABLE, TIERED_BY_DEFAULT]]);
  try {
    validateTopicConfigs(broker, tiered, { topic });
    return tiered;
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error;
    // If the user set `local.retention.*` or `remote.copy.*` configs, leave tiering enabled, so that the later
    // validation fails with the reason instead of silently creating an untiered topic.
    return [...wanted.keys()].some((name) => /^(local\.retention|remote\.copy)\./.test(name)) ? tiered : wanted;
  }
}

/**
 * The value to store when a topic config is deleted; null for most keys. `remote.storage.enable` reverts to the broker
 * default, unless the user enabled tiering and is now disabling it with `remote.log.delete.on.disable`.
 * @param after the topic's configs after the change
 */
export function storedTopicDefault(
  broker: BrokerConfig,
  topic: string,
  key: string,
  { before, after }: { readonly before: ReadonlyMap<string, string>; readonly after: ReadonlyMap<string, string> },
): string | null {
  if (key !== REMOTE_STORAGE_ENABLE) return null;
  if (before.get(key) === TIERED_BY_DEFAULT) return TIERED_BY_DEFAULT;
  const wasTiered = topicTexts(broker.settings, before)(key) === 'true';
  const mayEnd = after.get('remote.log.delete.on.disable')?.trim().toLowerCase() === 'true';
  return wasTiered && !mayEnd && isTieredByDefault(broker, topic) ? TIERED_BY_DEFAULT : null;
}

function isTieredByDefault(broker: BrokerConfig, topic: string): boolean {
  return allowsTieredTopics(broker) && broker.samsaRemoteStorageForNewTopics && !topic.startsWith('__');
}

function invalid(message: string): KafkaError {
  return new KafkaError('INVALID_CONFIG', message);
}
