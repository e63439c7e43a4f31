/** Describes config changes, and the messages that they would delete. */
import { ConfigSource } from '../../../protocol/constants.ts';
import type { DescribedConfig } from '../../client/resources/configs.ts';
import { findTopicKey, inMilliseconds } from '../../common/config/topic-keys.ts';
import { unitOf, withUnit } from '../../common/config/units.ts';
import { newPlan, type Plan } from './plan.ts';

interface ConfigChange {
  readonly name: string;
  readonly from: string | null;
  readonly to: string | null;
}

const RETENTION = /^(log\.)?retention\.(ms|bytes)$/;

/**
 * @param owner identifies the topic or broker
 * @param changes the effective values, which are null for a secret
 */
export function planOfConfigs(owner: string, changes: readonly ConfigChange[]): Plan {
  const steps = changes.map((change) =>
    (change.from ?? change.to) === null ? `${change.name} is overwritten` : configStep(change, 'none'),
  );
  return newPlan({ scope: [owner, changes], steps, losses: changes.flatMap((change) => lossBy(change) ?? []) });
}

/** @param absent the word for a null value */
export function configStep({ name, from, to }: ConfigChange, absent: string): string {
  const shown = (value: string | null): string => {
    if (value === '-1' && RETENTION.test(name)) return 'no limit';
    return value === null ? absent : withUnit(value, unitOf(name)) || 'empty';
  };
  return `${name} ${shown(from)} → ${shown(to)}`;
}

/**
 * What setting or removing these configs of a topic or broker would destroy.
 * @param described the current configs, with their synonyms
 */
export function configLosses(
  described: readonly DescribedConfig[],
  changes: readonly Omit<ConfigChange, 'from'>[],
): string[] {
  return changes.flatMap(({ name, to }) => {
    const config = described.find((each) => each.name === name);
    return (config && lossBy({ name, from: config.value, to: to ?? inheritedValue(config) })) ?? [];
  });
}

function inheritedValue({ name, synonyms }: DescribedConfig): string | null {
  const inherited = synonyms.find(({ source }) => source !== ConfigSource.TOPIC_CONFIG);
  // Kafka lists no synonym for some defaults, such as that of `retention.ms`.
  if (inherited === undefined || inherited.value === null) return findTopicKey(name)?.default ?? null;
  return unitOf(name) === 'ms' ? inMilliseconds(inherited.name, inherited.value) : inherited.value;
}

function lossBy({ name: fullName, from, to }: ConfigChange): string | undefined {
  const name = fullName.replace(/^log\./, '');
  if (from === to || to === null) return undefined;

  const limitOf = (value: string | null): number => (value === null || Number(value) < 0 ? Infinity : Number(value));
  if (RETENTION.test(name) && limitOf(to) < limitOf(from)) {
    const which = name === 'retention.ms' ? 'Messages older than' : 'The oldest messages of partitions larger than';
    return `${which} ${withUnit(to, unitOf(name))} will be deleted. They cannot be restored.`;
  }

  const isAdded = (word: string): boolean =>
    to.toLowerCase().includes(word) && from?.toLowerCase().includes(word) !== true;
  if (name === 'cleanup.policy' && isAdded('compact')) {
    return 'All but the last message of each key will be deleted, and messages without a key will be rejected.';
  }
  if (name === 'cleanup.policy' && isAdded('delete')) {
    return 'Messages past the retention limit will be deleted, even the latest message for a key.';
  }
  if (name === 'remote.storage.enable' && isAdded('false')) {
    return 'Messages that are only in remote storage will be deleted.';
  }
  const isUnclean = name === 'unclean.leader.election.enable' && isAdded('true');
  return isUnclean ? 'Acknowledged messages can be lost when brokers fail.' : undefined;
}
