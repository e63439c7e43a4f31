/**
 * Defines the group configs (KIP-1240): the allowed keys, their defaults, and the limits that the broker imposes on
 * them.
 */

import { KafkaError } from '../../../protocol/errors.ts';
import { reservedNameProblem } from '../../../protocol/samsa/dead-letters.ts';
import { invalidTopicName } from '../../../protocol/topic-name.ts';
import { groupResourceKeys, laterGroupKeys } from '../../common/config/catalogue/group.ts';
import type { ConfigKey } from '../../common/config/catalogue/key.ts';
import { findBrokerKey, type Settings } from '../../common/config/settings.ts';
import { splitList } from '../../common/config/value.ts';
import { abridged } from '../../common/text/wording.ts';
import { assignorNames } from './assignors.ts';
import { checkParses } from './check-parses.ts';

const keys = { ...groupResourceKeys, ...laterGroupKeys };
export const groupKeys: ReadonlyMap<string, ConfigKey> = new Map(Object.entries(keys));
const RACK_TAGS = 'streams.rack.aware.assignment.tags';
const ASSIGNOR = 'streams.assignor.name';
const DEAD_LETTERS = 'errors.deadletterqueue.topic.name';

/**
 * The numeric group configs whose minimum or maximum is set by a broker config, listed in the order in which Kafka
 * validates them.
 */
const LIMITED = [
  'consumer.heartbeat.interval.ms',
  'consumer.session.timeout.ms',
  'consumer.assignment.interval.ms',
  'share.heartbeat.interval.ms',
  'share.session.timeout.ms',
  'share.record.lock.duration.ms',
  'share.delivery.count.limit',
  'share.partition.max.record.locks',
  'share.assignment.interval.ms',
  'share.release.backoff.ms',
  'share.release.backoff.max.ms',
  'streams.heartbeat.interval.ms',
  'streams.session.timeout.ms',
  'streams.num.standby.replicas',
  'streams.assignment.interval.ms',
  'streams.task.offset.interval.ms',
  'streams.num.warmup.replicas',
] as const satisfies readonly (keyof typeof keys)[];

/**
 * The names of the broker configs that limit a group config, where they do not follow the pattern
 * `group.<kind>.min.<rest>` or `group.<kind>.max.<rest>`.
 */
const LIMIT_NAMES: Readonly<Record<string, string>> = {
  'group.share.max.release.backoff.max.ms': 'group.share.max.release.backoff.ms',
  'group.streams.max.num.standby.replicas': 'group.streams.max.standby.replicas',
  'group.streams.max.num.warmup.replicas': 'group.streams.max.warmup.replicas',
};

/** The broker key that provides the default for `name`; undefined if the default is fixed. */
export function groupSynonym(name: string): string | undefined {
  const synonym = name === ASSIGNOR ? 'group.streams.assignors' : `group.${name}`;
  return findBrokerKey(synonym) === undefined ? undefined : synonym;
}

export function groupDefault(settings: Settings, name: string): string | null {
  if (name === ASSIGNOR) return assignorNames(settings, 'group.streams.assignors')[0]!;
  const synonym = groupSynonym(name);
  return (synonym === undefined ? undefined : settings.text(synonym)) ?? groupKeys.get(name)?.default ?? null;
}

/**
 * Returns the effective value of a numeric group config. This is the group's override, clamped to the broker's limits,
 * or the broker's default if the group has no override.
 */
export function groupNumber(settings: Settings, configs: ReadonlyMap<string, string>, name: string): number {
  const value = Number(configs.get(name) ?? groupDefault(settings, name));
  const least = Math.max(value, limit(settings, name, 'min') ?? value);
  return Math.min(least, limit(settings, name, 'max') ?? least);
}

/**
 * Returns the client tags that members of a streams group must provide for rack-aware assignment. The group's override
 * takes precedence over the broker's default.
 */
export function rackAwareTags(settings: Settings, configs: ReadonlyMap<string, string>): string[] {
  return splitList(configs.get(RACK_TAGS) ?? groupDefault(settings, RACK_TAGS) ?? '');
}

/**
 * Validates a group's overrides in the same order as Kafka; unset keys use the broker's current values. Throws
 * `KafkaError` INVALID_CONFIG with Kafka's message.
 */
export function validateGroupConfigs(settings: Settings, configs: ReadonlyMap<string, string>): void {
  for (const name of configs.keys()) {
    if (!groupKeys.has(name)) throw invalid(`Groups have no config '${abridged(name)}'. Check its spelling.`);
  }

  const tags = splitList(configs.get(RACK_TAGS) ?? '');
  if (new Set(tags).size < tags.length) throw invalid(`${RACK_TAGS} has a repeated tag. List each tag once.`);

  for (const [name, text] of configs) checkParses(name, groupKeys.get(name)!, text);
  for (const name of LIMITED) {
    const text = configs.get(name);
    if (text !== undefined) checkLimits(settings, name, Number(text));
  }

  const assignor = configs.get(ASSIGNOR);
  const registered = assignorNames(settings, 'group.streams.assignors');
  if (assignor !== undefined && !registered.includes(assignor.trim())) {
    throw invalid(
      `${ASSIGNOR}=${abridged(assignor.trim())} is not allowed. ` +
        `Use one of the brokers' group.streams.assignors: ${registered.join(', ')}.`,
    );
  }

  for (const kind of ['consumer', 'share', 'streams']) {
    const session = `${kind}.session.timeout.ms` as const;
    const heartbeat = `${kind}.heartbeat.interval.ms` as const;
    if (!configs.has(session) && !configs.has(heartbeat)) continue;
    const effective = (name: string): number => Number(configs.get(name) ?? groupDefault(settings, name));
    if (effective(session) <= effective(heartbeat)) {
      throw invalid(
        `Members would time out between heartbeats with ${session}=${effective(session)} and ` +
          `${heartbeat}=${effective(heartbeat)}. Make the timeout longer than the interval.`,
      );
    }
  }

  const deadLetters = configs.get(DEAD_LETTERS)?.trim() ?? '';
  if (deadLetters.startsWith('__')) {
    throw invalid(
      `${DEAD_LETTERS}: names that start with '__' are reserved for internal topics. Choose another dead-letter topic.`,
    );
  }
  const problem = deadLetters === '' ? undefined : (invalidTopicName(deadLetters) ?? reservedNameProblem(deadLetters));
  if (problem !== undefined) throw invalid(`${DEAD_LETTERS}: ${problem}`);
}

function checkLimits(settings: Settings, name: string, value: number): void {
  const minimum = limit(settings, name, 'min');
  const maximum = limit(settings, name, 'max');
  if (value >= (minimum ?? value) && value <= (maximum ?? value)) return;
  const bounds = [
    minimum === undefined ? [] : `at least ${minimum}`,
    maximum === undefined ? [] : `at most ${maximum}`,
  ];
  throw invalid(`${name}=${value} is outside the brokers' limits. Use ${bounds.flat().join(' and ')}.`);
}

function limit(settings: Settings, name: string, end: 'min' | 'max'): number | undefined {
  const dot = name.indexOf('.');
  const regular = `group.${name.slice(0, dot)}.${end}${name.slice(dot)}`;
  const value = settings.value(LIMIT_NAMES[regular] ?? regular);
  return typeof value === 'number' ? value : undefined;
}

function invalid(message: string): KafkaError {
  return new KafkaError('INVALID_CONFIG', message);
}
