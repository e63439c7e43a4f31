/** The configs that decide whether a broker flushes records before it acknowledges them (ADR 0090). */
import { topicKeys } from './catalogue/topic.ts';

export const DURABLE = 'samsa.durable';

/** Kafka's topic configs for flushing. An explicit value of one of them replaces Samsa's default. */
export const TOPIC_FLUSH_KEYS = ['flush.messages', 'flush.ms'] as const;

/** The broker configs that provide the defaults of `TOPIC_FLUSH_KEYS`. */
export const BROKER_FLUSH_KEYS: readonly string[] = TOPIC_FLUSH_KEYS.flatMap((name) => topicKeys[name].brokerKeys);

/**
 * Whether a Samsa broker flushes the appends to topics that have no flush config of their own.
 * @param explicit the configs that the user has set
 */
export function isDurableBroker(explicit: ReadonlyMap<string, string>): boolean {
  const setting = (key: string): string | undefined => explicit.get(key)?.trim().toLowerCase();
  if (BROKER_FLUSH_KEYS.some((key) => explicit.has(key))) return Number(setting('log.flush.interval.messages')) === 1;
  return setting(DURABLE) !== 'false';
}
