/**
 * The configs that hold the state of mirrors (ADR 0093). Kafka's metadata records have no other place for it. Promotion
 * removes all of them.
 */
import type { MirrorTopicState } from '../../../protocol/mirror.ts';
import type { ConfigKey } from './catalogue/key.ts';

const PREFIX = 'samsa.mirror.';

export const MIRROR_TOPIC_KEYS = {
  /** The mirror that the topic belongs to. Set when the topic is created; the topic is read-only until it is removed. */
  name: `${PREFIX}name`,
  /** Identifies what is being copied, such as the source's topic ID. */
  source: `${PREFIX}source`,
  /** Set once promotion has begun. Nothing is copied from then on. */
  stopping: `${PREFIX}stopping`,
  /** Why copying has stopped for good. */
  error: `${PREFIX}error`,
} as const;

/** Kept apart from Kafka's catalogue. DescribeConfigs lists these keys only where they are set. */
export const mirrorTopicCatalogue: readonly (readonly [name: string, key: ConfigKey])[] = Object.values(
  MIRROR_TOPIC_KEYS,
).map((name) => [name, { type: 'STRING', default: null, importance: 'LOW', internal: true }]);

/** Whether a topic or broker config belongs to a mirror. Changing it requires ALTER on the cluster. */
export function isMirrorKey(name: string): boolean {
  return name.startsWith(PREFIX);
}

/** Null unless these are the configs of a mirror topic. */
export function mirrorTopicState(configs: ReadonlyMap<string, string>): MirrorTopicState | null {
  const mirror = configs.get(MIRROR_TOPIC_KEYS.name);
  if (mirror === undefined) return null;
  return {
    mirror,
    source: configs.get(MIRROR_TOPIC_KEYS.source) ?? '',
    isStopping: configs.has(MIRROR_TOPIC_KEYS.stopping),
    error: configs.get(MIRROR_TOPIC_KEYS.error) ?? null,
  };
}
