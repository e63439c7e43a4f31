/** Works out which topic configs were inherited, for a backup that does not record all of them. */
import { GROUP_METADATA_TOPIC, TRANSACTION_STATE_TOPIC } from '../../common/config/system-topics.ts';
import { type Configs, INHERITED_KEYS, RETENTION_KEYS, type TopicConfigs } from '../copy/topic-configs.ts';

interface StoredTopic {
  readonly name: string;
  readonly configs: Configs;
  readonly inherited?: readonly string[];
  /** What an older backup has instead: the inherited ones of the `RETENTION_KEYS`, if any. */
  readonly inheritedLimits?: readonly string[];
}

/** Of the `INHERITED_KEYS`, the coordinators' topics set only `cleanup.policy` themselves. */
const SHOWN_BY_COORDINATORS = INHERITED_KEYS.filter((key) => key !== 'cleanup.policy' && !RETENTION_KEYS.includes(key));

/**
 * A value is the brokers' if the coordinators' topics have it, and no topic lacks its key. Any other counts as the
 * topic's own, so that a restore keeps it.
 */
export function withInherited<Topic extends StoredTopic>(topics: readonly Topic[]): (Topic & TopicConfigs)[] {
  const coordinators = topics.filter(({ name }) => name === GROUP_METADATA_TOPIC || name === TRANSACTION_STATE_TOPIC);
  const common = SHOWN_BY_COORDINATORS.filter(
    (key) => coordinators.length > 0 && topics.every(({ configs }) => key in configs),
  );

  return topics.map((topic) => {
    const shared = common.filter((key) => coordinators.every(({ configs }) => configs[key] === topic.configs[key]));
    return { ...topic, inherited: topic.inherited ?? [...(topic.inheritedLimits ?? []), ...shared] };
  });
}
