/** Keeps retention and compaction from deleting the contents of system topics, whoever configures them (ADR 0069). */
import { hasSafeguard } from '../../common/config/safeguards.ts';
import { holdsBrokerState, REMOTE_METADATA_TOPIC, RETAINED, SystemTopics } from '../../common/config/system-topics.ts';
import type { BrokerConfig } from './broker-config.ts';
import { REMOTE_STORAGE_ENABLE } from './tiered-storage.ts';
import { topicTexts } from './topic-config.ts';

type Configs = ReadonlyMap<string, string>;

/** Whether the topic is a system topic, and the safeguard for those is on. */
export function isProtectedTopic(broker: BrokerConfig, topic: string): boolean {
  return hasSafeguard(broker, 'system-topics') && new SystemTopics(broker.schemaRegistryTopic).has(topic);
}

/** The required values of those configs that a topic with these overrides has wrong. Empty for an ordinary topic. */
export function configCorrections(broker: BrokerConfig, topic: string, overrides: Configs): Configs {
  const corrections = new Map<string, string>();
  if (!isProtectedTopic(broker, topic)) return corrections;

  const text = topicTexts(broker.settings, overrides);
  // A schemas topic that is already tiered cannot be compacted, so only unlimited retention preserves it.
  const isTiered = !holdsBrokerState(topic) && text(REMOTE_STORAGE_ENABLE) === 'true';
  const required = isTiered ? RETAINED : new SystemTopics(broker.schemaRegistryTopic).requiredConfigs(topic);
  for (const key of ['cleanup.policy', 'retention.ms', 'retention.bytes'] as const) {
    const value = required[key];
    const isUnlimited = value === '-1' && Number(text(key)) < 0;
    if (value !== undefined && text(key) !== value && !isUnlimited) corrections.set(key, value);
  }

  // Kafka has a broker config for the retention of this topic, which keeps its meaning.
  const retentionKey = `${broker.remoteLogMetadataManagerImplPrefix}remote.log.metadata.topic.retention.ms`;
  if (topic === REMOTE_METADATA_TOPIC && broker.original(retentionKey) !== undefined) {
    corrections.delete('retention.ms');
  }
  return corrections;
}
