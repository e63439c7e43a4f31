/**
 * Decides which configs a copy of a topic stores: those that are set on the original, so that the others keep following
 * the brokers' defaults. An inherited value is *pinned*, that is, stored too, only if the destination's default would
 * lose data that the source keeps (ADR 0093).
 */
import type { Cluster } from '../../client/cluster.ts';
import { describeBroker } from '../../client/samsa/reports.ts';
import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { findTopicKey, inMilliseconds } from '../../common/config/topic-keys.ts';
import { someOf } from '../../common/text/wording.ts';

export type Configs = Readonly<Record<string, string>>;

export interface TopicConfigs {
  /** The topic's config overrides, plus those `INHERITED_KEYS` for which the brokers have a non-default value. */
  readonly configs: Configs;
  /** The keys in `configs` that the topic has from its brokers. */
  readonly inherited: readonly string[];
}

interface Rule {
  /** The cleanup policy without which the config has no effect. */
  readonly policy?: 'delete' | 'compact';
  readonly losesData: (source: string, destination: string) => boolean;
}

const RULES: Readonly<Record<string, Rule>> = {
  'cleanup.policy': { losesData: hasFurtherPolicy },
  'retention.ms': { policy: 'delete', losesData: isLower },
  'retention.bytes': { policy: 'delete', losesData: isLower },
  'delete.retention.ms': { policy: 'compact', losesData: isLower },
  'min.compaction.lag.ms': { policy: 'compact', losesData: isLower },
  'max.compaction.lag.ms': { policy: 'compact', losesData: isLower },
  // A topic refuses a copied delayed message that exceeds its limit.
  'max.message.bytes': { losesData: isLower },
  // One type overwrites the producers' timestamps, and with the other, a record with an old timestamp expires at once.
  'message.timestamp.type': { losesData: (source, destination) => source !== destination },
};

/** The configs that determine which data a topic keeps. */
export const INHERITED_KEYS: readonly string[] = Object.keys(RULES);
/** The broker configs that provide their defaults. */
export const DEFAULTING_KEYS = INHERITED_KEYS.flatMap(synonymsOf);
export const RETENTION_KEYS: readonly string[] = ['retention.ms', 'retention.bytes'];
export const KAFKA_DEFAULTS: Configs = Object.fromEntries(
  INHERITED_KEYS.map((key) => [key, String(findTopicKey(key)!.default)]),
);

function synonymsOf(key: string): readonly string[] {
  return findTopicKey(key)!.brokerKeys!;
}

function hasFurtherPolicy(source: string, destination: string): boolean {
  return ['delete', 'compact'].some((policy) => destination.includes(policy) && !source.includes(policy));
}

function isLower(source: string, destination: string): boolean {
  const limitOf = (value: string): number => (Number(value) < 0 ? Number.POSITIVE_INFINITY : Number(value));
  return limitOf(destination) < limitOf(source);
}

/** Reads what a cluster's topics inherit for the `INHERITED_KEYS`. */
export async function readTopicDefaults(cluster: Cluster): Promise<Configs> {
  const described = await cluster.retrying(async () => {
    const { controllerId } = await cluster.metadata([]);
    return describeBroker(cluster, controllerId, DEFAULTING_KEYS);
  });

  const values = new Map(described.map(({ name, value }) => [name, value ?? undefined]));
  const defaultOf = (key: string): string => {
    const synonym = synonymsOf(key).find((each) => values.get(each) !== undefined);
    return synonym === undefined ? KAFKA_DEFAULTS[key]! : inMilliseconds(synonym, values.get(synonym)!);
  };
  return Object.fromEntries(INHERITED_KEYS.map((key) => [key, defaultOf(key)]));
}

/** The configs that are set on the topic itself. */
export function ownConfigs({ configs, inherited }: TopicConfigs): Map<string, string> {
  return new Map(Object.entries(configs).filter(([key]) => !inherited.includes(key)));
}

/**
 * The inherited values that a copy must store.
 * @param defaults those of the destination
 * @param hasJobs whether the topic belongs to a queue. It then gets no limit, because a topic's own limit deletes
 * unfinished jobs (ADR 0335).
 */
export function pinnedConfigs(topic: TopicConfigs, defaults: Configs, hasJobs = false): Map<string, string> {
  const own = ownConfigs(topic);
  const effective = { ...KAFKA_DEFAULTS, ...topic.configs };
  const pinned = new Map<string, string>();
  for (const [key, { policy = '', losesData }] of Object.entries(RULES)) {
    const value = effective[key]!;
    if (own.has(key) || !effective['cleanup.policy']!.includes(policy)) continue;
    if (hasJobs && RETENTION_KEYS.includes(key) && Number(value) >= 0) continue;
    if (losesData(value, defaults[key]!)) pinned.set(key, value);
  }
  return pinned;
}

/** Returns one sentence for each pinned value. */
export function describePinned(byTopic: Iterable<readonly [string, ReadonlyMap<string, string>]>): string[] {
  const topicsOf = new Map<string, string[]>();
  for (const [topic, pinned] of byTopic) {
    for (const [key, value] of pinned) getOrInsert(topicsOf, `${key}=${value}`, () => []).push(topic);
  }
  return Array.from(
    topicsOf,
    ([config, topics]) =>
      `the source's default ${config} is stored as a config of ${someOf(topics)}, because this cluster's default would lose data`,
  );
}
