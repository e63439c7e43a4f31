/**
 * The config keys that store the state of mirrors (ADR 0093). Configs are used because Kafka's metadata records have no
 * other place for this state. Promoting a mirror removes all of these configs.
 */
import type { MirrorTopicState } from '../../../protocol/samsa/mirror.ts';
import type { ConfigKey } from './catalogue/key.ts';

const PREFIX = 'samsa.mirror.';

export const MIRROR_TOPIC_KEYS = {
  /**
   * The mirror that the topic belongs to. Set when the topic is created; the topic is read-only until this config is
   * removed.
   */
  name: `${PREFIX}name`,
  /** Identifies the source that the topic is copied from, for example by its topic ID. */
  source: `${PREFIX}source`,
  /** Set once promotion of the mirror has begun. From then on, no more records are copied. */
  stopping: `${PREFIX}stopping`,
  /** The error that caused mirroring of this topic to stop permanently. */
  error: `${PREFIX}error`,
  /** The source's log start offsets when the topic was created, in partition order and separated by commas. */
  startOffsets: `${PREFIX}start.offsets`,
  /** The offsets that the source deleted before they were copied, as `PARTITION:START-END`, separated by commas. */
  gaps: `${PREFIX}gaps`,
  /** Set if the source's compaction may have removed tombstones or transaction markers before they were copied. */
  overtaken: `${PREFIX}overtaken`,
} as const;

/**
 * The definitions of the mirror topic keys, which are kept separate from Kafka's config catalogue. DescribeConfigs
 * lists them only for topics on which they are set.
 */
export const mirrorTopicCatalogue: readonly (readonly [name: string, key: ConfigKey])[] = Object.values(
  MIRROR_TOPIC_KEYS,
).map((name) => [name, { type: 'STRING', default: null, internal: true }]);

/**
 * Whether a topic or broker config is one of the mirror configs. Changing such a config requires the ALTER permission
 * on the cluster.
 */
export function isMirrorKey(name: string): boolean {
  return name.startsWith(PREFIX);
}

/** Reads the mirror state from a topic's configs. Returns null if the topic does not belong to a mirror. */
export function mirrorTopicState(configs: ReadonlyMap<string, string>): MirrorTopicState | null {
  const mirror = configs.get(MIRROR_TOPIC_KEYS.name);
  if (mirror === undefined) return null;
  return {
    mirror,
    source: configs.get(MIRROR_TOPIC_KEYS.source) ?? '',
    isStopping: configs.has(MIRROR_TOPIC_KEYS.stopping),
    error: configs.get(MIRROR_TOPIC_KEYS.error) ?? null,
    startOffsets: configs.get(MIRROR_TOPIC_KEYS.startOffsets),
    gaps: configs.get(MIRROR_TOPIC_KEYS.gaps),
    overtaken: configs.get(MIRROR_TOPIC_KEYS.overtaken),
  };
}

export const MIRROR_CLIENT_ID = 'samsa-mirror';

export const MIRROR_NAME = /^[\w-]{1,64}$/;

/**
 * The cluster-wide broker configs that describe a mirror (ADR 0094). They are not in the config catalogue, so
 * DescribeConfigs treats them as sensitive and never returns their values. Setting `promoting` requests a promotion;
 * its value may be the required idle time in milliseconds. The requesting command keeps changing `heartbeat` while it
 * waits. Once `stopping` is set, the promotion can no longer be cancelled; its value is the coordinator's decision as
 * JSON, or `true` for a forced promotion.
 */
export const MIRROR_FIELDS = ['definition', 'promoting', 'heartbeat', 'stopping'] as const;
export type MirrorField = (typeof MIRROR_FIELDS)[number];

/** A promotion request expires if its heartbeat does not change for this long. */
export const PROMOTION_EXPIRY_MS = 15_000;

/** The prefix of the numbered cluster-wide broker configs that list what a mirror has created (ADR 0094). */
export function ledgerPrefix(mirror: string): string {
  return `${PREFIX}${mirror}.ledger.`;
}

export function mirrorKey(mirror: string, field: MirrorField): string {
  return `${PREFIX}${mirror}.${field}`;
}

/** Extracts the mirror configs from the cluster-wide broker configs, and groups them by mirror name. */
export function mirrorFields<V>(configs: Iterable<readonly [string, V]>): Map<string, Map<MirrorField, V>> {
  const mirrors = new Map<string, Map<MirrorField, V>>();
  for (const [key, value] of configs) {
    const [mirror = ''] = key.slice(PREFIX.length).split('.');
    const field = MIRROR_FIELDS.find((each) => key === mirrorKey(mirror, each));
    if (field !== undefined) mirrors.set(mirror, (mirrors.get(mirror) ?? new Map()).set(field, value));
  }
  return mirrors;
}
