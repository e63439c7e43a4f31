import { KafkaError } from '../../../protocol/errors.ts';
import { didYouMean } from '../collections/closest-name.ts';
import type { ConfigKey } from './catalogue/key.ts';
import { topicKeys } from './catalogue/topic.ts';
import { mirrorTopicCatalogue } from './mirror-keys.ts';

const catalogue: ReadonlyMap<string, ConfigKey> = new Map<string, ConfigKey>([
  ...Object.entries(topicKeys),
  ...mirrorTopicCatalogue,
]);

const MS_PER_UNIT: readonly (readonly [suffix: string, ms: number])[] = [
  ['.hours', 3_600_000],
  ['.minutes', 60_000],
];

export function findTopicKey(name: string): ConfigKey | undefined {
  return catalogue.get(name);
}

/**
 * Rejects unknown topic config names, as `validateTopicConfigs` does, but appends a "Did you mean …?" suggestion to
 * Kafka's error message.
 */
export function rejectUnknownTopicConfigs(configs: object = {}): void {
  const unknown = Object.keys(configs).find((name) => !catalogue.has(name));
  if (unknown === undefined) return;
  throw new KafkaError(
    'INVALID_CONFIG',
    `Unknown topic config name: ${unknown}.${didYouMean(unknown, [...catalogue.keys()])}`,
  );
}

/** Converts a value in hours or minutes to milliseconds. Negative values mean no limit. */
export function inMilliseconds(name: string, text: string): string {
  const unit = MS_PER_UNIT.find(([suffix]) => name.endsWith(suffix));
  if (unit === undefined) return text;
  return text.startsWith('-') ? '-1' : String(Number(text) * unit[1]);
}
