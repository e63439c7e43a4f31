/** Completes the configs of the topics that a restore creates, and checks them against the restored records. */
import { someOf } from '../../common/text/wording.ts';
import { type Configs, describePinned, pinnedConfigs } from '../copy/topic-configs.ts';
import { MIN_ISR, type NewMirrorTopic } from '../mirror/mirror-topics.ts';
import { BackupError } from './archive.ts';
import type { Cut } from './cut.ts';
import type { RestoreContext, Target } from './restore-targets.ts';

export interface Destination {
  readonly defaults: Configs;
  /** The topics in which the default retention deletes only finished jobs. */
  readonly queueTopics: ReadonlySet<string>;
}

/** The inherited values that a restored topic must store. A config from `-c` counts as the topic's own. */
export function pinnedFor({ source, topic }: Target, defaults: Configs, hasJobs = false): Map<string, string> {
  const configs = { ...source.configs, ...Object.fromEntries(topic.configs) };
  const inherited = source.inherited.filter((key) => !topic.configs.has(key));
  return pinnedConfigs({ configs, inherited }, defaults, hasJobs);
}

/**
 * Returns the topics to create, and reports how their configs differ from those that are set on the originals.
 * @param replicationFactors of the topics to create, by name
 */
export function planTopics(
  { targets, summary }: RestoreContext,
  replicationFactors: ReadonlyMap<string, number>,
  { defaults, queueTopics }: Destination,
): NewMirrorTopic[] {
  const pinned = new Map<string, ReadonlyMap<string, string>>();
  const topics: NewMirrorTopic[] = [];
  for (const target of targets) {
    const { name, configs: own } = target.topic;
    const replicationFactor = replicationFactors.get(name);
    if (replicationFactor === undefined) continue;

    const added = pinnedFor(target, defaults, queueTopics.has(name));
    pinned.set(name, added);
    if (added.size < pinnedFor(target, defaults).size) {
      summary.note("the topics of queues get this cluster's default retention, because their own would delete jobs");
    }

    const minIsr = own.get(MIN_ISR);
    const lacksReplicas = Number(minIsr) > replicationFactor;
    if (lacksReplicas) {
      summary.omit(`${name} does not get ${MIN_ISR}=${minIsr}, because its replication factor is ${replicationFactor}`);
    }
    const configs = new Map([...own, ...added]);
    topics.push({ ...target.topic, configs, replicationFactor, minIsr: lacksReplicas ? undefined : minIsr });
  }

  describePinned(pinned).forEach(summary.warn);
  return topics;
}

/**
 * Throws if retention would delete restored records at its next check, unless the operator has accepted that.
 * @param stored the configs that each topic has, or is created with
 * @param isPromoting whether an interrupted run has copied everything. Its topics must become writable in any case.
 */
export function checkRetention(
  { cluster, targets, options, summary }: RestoreContext,
  { scans }: Cut,
  { defaults, queueTopics }: Destination,
  stored: ReadonlyMap<string, ReadonlyMap<string, string>>,
  isPromoting: boolean,
): void {
  const configsOf = ({ topic }: Target) => stored.get(topic.name) ?? topic.configs;
  const nowMs = cluster.ports.clock.now();
  const old = targets.filter((target) => {
    const effective = { ...defaults, ...Object.fromEntries(configsOf(target)) };
    const retentionMs = Number(effective['retention.ms']);
    if (retentionMs < 0 || !effective['cleanup.policy']!.includes('delete')) return false;
    return target.source.partitions.some((each) => {
      const { firstTimestampMs = -1 } = scans.get(each)!;
      return firstTimestampMs >= 0 && nowMs - firstTimestampMs > retentionMs;
    });
  });

  const spared = old.filter((each) => queueTopics.has(each.topic.name) && !configsOf(each).has('retention.ms'));
  if (spared.length > 0) {
    const names = someOf(spared.map(({ topic }) => topic.name));
    summary.warn(
      `retention keeps the old jobs in ${names} only while they are unfinished. To keep all, set retention.ms=-1`,
    );
  }

  const expired = old.filter((each) => !spared.includes(each));
  if (expired.length === 0) return;

  const names = someOf(expired.map(({ topic }) => topic.name));
  const problem = `records of ${names} are older than their topic's retention, which deletes them within minutes`;
  if (options.allowExpired === true || isPromoting) {
    summary.warn(problem);
    return;
  }

  throw new BackupError(
    `${problem}. To keep them, add -c retention.ms=-1, which applies to all restored topics. ` +
      'To let retention delete them, add --allow-expired',
  );
}
