/** The keys that have an effect in Samsa: all that the catalogue does not mark as `ignored`. */
import { brokerKeys } from './broker.ts';
import type { ConfigKey } from './key.ts';
import { samsaKeys } from './samsa.ts';
import { topicKeys } from './topic.ts';

/** `BrokerConfig` has one field for each of these. */
export const IMPLEMENTED_KEYS = implementedIn({ ...brokerKeys, ...samsaKeys });
export type ImplementedKey = (typeof IMPLEMENTED_KEYS)[number];

export const IMPLEMENTED_TOPIC_KEYS = implementedIn(topicKeys);
export type ImplementedTopicKey = (typeof IMPLEMENTED_TOPIC_KEYS)[number];

/**
 * Returns the sorted names. The result type has no alias, so that the published declarations list the names instead of
 * including the whole catalogue (ADR 0081).
 */
function implementedIn<Keys extends Record<string, ConfigKey>>(keys: Keys) {
  const names = Object.keys(keys).filter((name) => !keys[name]!.ignored);
  return names.sort() as { [Name in keyof Keys]: Keys[Name] extends { ignored: true } ? never : Name }[keyof Keys][];
}
