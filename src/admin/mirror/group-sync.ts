/** Makes the offsets and configs of mirrored groups match the source (ADR 0094). */

import { ConfigResourceType, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { retryTopicOf } from '../../../protocol/samsa/scheduling.ts';
import { OFFSET_DELETE } from '../../../protocol/schema/47-offset-delete.ts';
import { DELETE_SHARE_GROUP_OFFSETS } from '../../../protocol/schema/92-delete-share-group-offsets.ts';
import { groupByTopic, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { listOffsetsOnce } from '../../client/consume/offsets.ts';
import { isError, throwIfFailed } from '../../client/errors.ts';
import { committedOffsets } from '../../client/groups/committed-offsets.ts';
import { findGroup, listGroups } from '../../client/groups/groups.ts';
import { alterConfigs, type ConfigChange } from '../../client/resources/configs.ts';
import { CONFIG_OF, declaredQueues } from '../../client/share/queue-settings.ts';
import { consumedTopics } from '../../client/share/share-offsets.ts';
import { textKey } from '../../common/collections/safe-keys.ts';
import { someOf } from '../../common/text/wording.ts';
import {
  configsOfGroup,
  type GroupConfigs,
  incompleteQueues,
  topicsWithJobs,
  withKnownConfigs,
  withoutLocalDeadLetters,
} from '../copy/group-configs.ts';
import {
  clampedTo,
  type GroupOffset,
  readGroupOffsets,
  runningGroups,
  writeGroupOffsets,
} from '../copy/group-offsets.ts';
import { mapInSlices } from '../copy/limits.ts';
import type { Ledger } from './ledger.ts';

/** The epoch of a share group that no member has ever joined. */
const NEW_GROUP_EPOCH = 1;

const IF_REFUSED = "Raise this cluster's limit, delete large groups in the source, or promote with --force";

interface GroupSync {
  readonly source: Cluster;
  readonly destination: Cluster;
  readonly ledger: Ledger;
  /** The topics that are being copied, with their numbers of partitions in the source. */
  readonly topics: ReadonlyMap<string, number>;
  /** All of the destination's topics that belong to the mirror. */
  readonly ownTopics: ReadonlySet<string>;
  readonly localTopics: ReadonlySet<string>;
  /** Whether the source has a topic of this name that the mirror does not select. */
  readonly isLeftOut: (topic: string) => boolean;
  /** Receives a sentence for each thing that is not copied. */
  readonly notes: string[];
  /** Receives the failures that hold up a promotion, but not the other groups. */
  readonly problems: string[];
}

/**
 * Copies group configs and offsets. A copied offset never points past the mirrored records.
 * @returns the groups that belong to the mirror, separately the groups that consume other topics in this cluster, and the
 * topics of the source's queues
 */
export async function syncGroups(
  sync: GroupSync,
): Promise<{ groups: string[]; shared: ReadonlySet<string>; queueTopics: ReadonlySet<string> }> {
  const { source, destination, ledger, topics, notes } = sync;
  const offsets = await readGroupOffsets(source, topics, (sentence) => notes.push(sentence));
  const localOffsets = await readGroupOffsets(destination, sync.localTopics);
  const listed = await listGroups(source);
  // A queue that awaits its first worker has no offsets, and belongs to the topic with its name.
  const declared = (await declaredQueues(source, listed)).filter((name) => topics.has(name));
  const groups = new Set([...offsets.map(({ group }) => group), ...declared]);
  const shared = new Set(localOffsets.filter(({ topic }) => !sync.ownTopics.has(topic)).map(({ group }) => group));
  // Warn if a local group uses a retry or dead-letter topic that the mirror had created earlier (ADR 0130).
  const claimed = [...shared].filter(
    (group) => sync.ownTopics.has(retryTopicOf(group)) || ledger.has(configItem(group, CONFIG_OF.deadLetterTopic)),
  );
  if (claimed.length > 0) {
    notes.push(
      `the source supplies the retry or dead-letter topic of groups that also consume this cluster's own topics; unless you trust it, use other group IDs for ${someOf(claimed)}`,
    );
  }
  // Classic groups have no configs, and clusters that have only classic groups reject the request.
  const configurable = listed.filter(({ groupId, type }) => type !== 'classic' && groups.has(groupId));
  // Configs come first, so that a queue never exists without its isolation level.
  const configs = await syncConfigs(
    sync,
    new Set([...configurable.map(({ groupId }) => groupId), ...declared]),
    shared,
  );
  for (const sentence of incompleteQueues(offsets, configs, sync.isLeftOut)) notes.push(sentence);
  await deleteVanished(sync, offsets, localOffsets);

  const local = new Map<string, GroupOffset>();
  const partitions = new Map<string, TopicPartition>();
  await mapInSlices(source, localOffsets, (each) => local.set(offsetKey(each), each));
  await mapInSlices(source, offsets, (each) => partitions.set(partitionName(each), each));
  const ends = await listOffsetsOnce(destination, [...partitions.values()], LATEST_TIMESTAMP);
  const compared = await mapInSlices(source, offsets, (original) => {
    const endOffset = ends.found.get(partitionName(original));
    const wanted = endOffset === undefined ? undefined : clampedTo(endOffset, original);
    return wanted === undefined || isSame(wanted, local.get(offsetKey(wanted))) ? undefined : wanted;
  });
  const different = compared.filter((each) => each !== undefined);
  const ahead = new Set<GroupOffset>();
  await mapInSlices(source, different, (each) => {
    if (each.offset > (local.get(offsetKey(each))?.offset ?? -1)) ahead.add(each);
  });
  const used = await groupsUsedIn(
    destination,
    new Set(different.filter((each) => !ahead.has(each)).map(({ group }) => group)),
  );
  for (const group of used) {
    notes.push(`group ${group} has consumed in this cluster, so it is not rewound to its position in the source`);
  }
  const changes = different.filter((each) => ahead.has(each) || !used.has(each.group));
  await ledger.add(await mapInSlices(source, changes, ledgerItem));
  for (const { group, reason, isRefused } of await writeGroupOffsets(destination, changes)) {
    groups.delete(group);
    if (isRefused) sync.problems.push(`the offsets of group ${group} are incomplete, because ${reason}. ${IF_REFUSED}`);
    else notes.push(`the offsets of group ${group} are not copied, because ${reason} in this cluster`);
  }
  if (ends.failure !== undefined) throw ends.failure;
  return {
    groups: [...groups].filter((group) => !shared.has(group)),
    shared,
    queueTopics: topicsWithJobs(configs, offsets),
  };
}

/** Returns the groups that have ever had members in a cluster. The others were only given offsets. */
async function groupsUsedIn(cluster: Cluster, groups: ReadonlySet<string>): Promise<Set<string>> {
  const used = new Set<string>();
  for (const { groupId, type, protocolType } of groups.size === 0 ? [] : await listGroups(cluster)) {
    if (!groups.has(groupId)) continue;
    const isUsed =
      type === 'share' ? (await findGroup(cluster, groupId)).epoch !== NEW_GROUP_EPOCH : protocolType !== '';
    if (isUsed) used.add(groupId);
  }
  return used;
}

/** Deletes copied offsets that the source no longer has. A share group's can be deleted only for a whole topic. */
async function deleteVanished(sync: GroupSync, offsets: readonly GroupOffset[], localOffsets: readonly GroupOffset[]) {
  const { source, destination, ledger, topics } = sync;
  const present = new Set<string>();
  const presentOffsets = new Set<string>();
  await mapInSlices(source, offsets, (each) => {
    present.add(ledgerItem(each));
    presentOffsets.add(offsetKey(each));
  });

  const unlisted: (readonly [item: string, copy: GroupOffset])[] = [];
  await mapInSlices(source, localOffsets, (each) => {
    const item = ledgerItem(each);
    const isListed = each.isShareGroup ? present.has(item) : presentOffsets.has(offsetKey(each));
    if (topics.has(each.topic) && !isListed && ledger.has(item)) unlisted.push([item, each]);
  });

  const used = await groupsUsedIn(destination, new Set(unlisted.map(([, { group }]) => group)));
  const deleted: string[] = [];
  try {
    for (const [item, copies] of groupByTopic(unlisted)) {
      const { group: groupId, topic, isShareGroup } = copies[0]!;
      if (used.has(groupId) || (await mayHaveOffsets(source, copies))) continue;

      const check = (response: { errorCode: number }): void => throwIfFailed(response, `group ${groupId}`);
      const partitions = copies.map(({ partition: partitionIndex }) => ({ partitionIndex }));
      await (isShareGroup
        ? destination.toCoordinator(
            groupId,
            DELETE_SHARE_GROUP_OFFSETS,
            { groupId, topics: [{ topicName: topic }] },
            check,
          )
        : destination.toCoordinator(groupId, OFFSET_DELETE, { groupId, topics: [{ name: topic, partitions }] }, check));
      if (!present.has(item)) deleted.push(item);
    }
  } finally {
    await ledger.remove(deleted);
  }
}

/** Asks the group's coordinator, because a listing also omits the groups that are hidden from the user. */
async function mayHaveOffsets(source: Cluster, copies: readonly GroupOffset[]): Promise<boolean> {
  const { group, topic, isShareGroup } = copies[0]!;
  try {
    if (isShareGroup) return (await consumedTopics(source, group)).includes(topic);
    const committed = await committedOffsets(source, group, null, { isStable: false });
    return copies.some((each) => committed.has(partitionName(each)));
  } catch (failure) {
    if (isError(failure, 'GROUP_ID_NOT_FOUND')) return false;
    if (isError(failure, 'GROUP_AUTHORIZATION_FAILED')) return true;
    throw failure;
  }
}

/**
 * Copies group configs unless this cluster has set them itself, and returns the source's configs.
 * @param shared the groups that also consume other topics. A config could send their records to a dead-letter topic
 * of the source's choice.
 */
async function syncConfigs(sync: GroupSync, groups: ReadonlySet<string>, shared: ReadonlySet<string>) {
  const { source, destination, ledger, notes } = sync;
  const found: GroupConfigs[] = [];
  const hidden: string[] = [];

  const attempt = (group: string, step: () => Promise<unknown>) =>
    step().catch((failure: unknown) => {
      if (isError(failure, 'GROUP_AUTHORIZATION_FAILED')) hidden.push(group);
      else if (!isError(failure, 'INVALID_CONFIG', 'INVALID_REQUEST')) throw failure;
      else notes.push(`the configs of group ${group} are not copied: ${failure.message}`);
    });

  // Read the source first, so that the local members and configs are still current when the changes are applied.
  for (const group of groups) {
    await attempt(group, async () => {
      const configs = await configsOfGroup(source, group);
      found.push(withKnownConfigs({ group, configs }, (sentence) => notes.push(sentence)));
    });
  }

  const foreign = [...sync.localTopics].filter((topic) => !sync.ownTopics.has(topic));
  const wanted = await withoutLocalDeadLetters(destination, found, foreign, [], (sentence) => notes.push(sentence));
  const running = found.length === 0 ? new Set() : await runningGroups(destination);

  const changed = new Map<string, ConfigChange[]>();
  for (const { group, configs } of wanted) {
    await attempt(group, async () => {
      const local = await configsOfGroup(destination, group);
      const different = Object.keys({ ...configs, ...local }).filter((name) => configs[name] !== local[name]);
      const mayAdd = (name: string) => local[name] === undefined && !running.has(group);
      const mayChange = (name: string) => !shared.has(group) && (mayAdd(name) || ledger.has(configItem(group, name)));

      const kept = different.filter((name) => !mayChange(name) && configs[name] !== undefined);
      if (kept.length > 0) {
        notes.push(
          `group ${group} has its own topics, members or configs in this cluster, so it does not get ${someOf(kept)}`,
        );
      }

      const changes = different.filter(mayChange).map((name) => ({ name, value: configs[name] ?? null }));
      if (changes.length > 0) changed.set(group, changes);
    });
  }

  await ledger.add(configItems(changed));
  const deleted = new Map<string, ConfigChange[]>();
  try {
    for (const [group, changes] of changed) {
      await attempt(group, async () => {
        await alterConfigs(destination, { type: ConfigResourceType.GROUP, name: group }, changes);
        const deletions = changes.filter(({ value }) => value === null);
        deleted.set(group, deletions);
      });
    }
  } finally {
    await ledger.remove(configItems(deleted));
  }

  if (hidden.length > 0) {
    notes.push(`group configs are not copied, because the source's user lacks DESCRIBE_CONFIGS on ${someOf(hidden)}`);
  }
  return found;
}

function isSame(wanted: GroupOffset, current: GroupOffset | undefined): boolean {
  const stateOf = ({ offset, metadata, states = [] }: GroupOffset): string =>
    JSON.stringify([
      offset,
      metadata,
      states.map((each) => [each.firstOffset, each.lastOffset, each.deliveryState, each.deliveryCount]),
    ]);
  return current !== undefined && stateOf(wanted) === stateOf(current);
}

function offsetKey(offset: GroupOffset): string {
  return `${partitionName(offset)} ${offset.group}`;
}

function ledgerItem({ group, topic }: GroupOffset): string {
  return textKey(JSON.stringify(['offsets', group, topic]));
}

function configItem(group: string, name: string): string {
  return JSON.stringify(['config', group, name]);
}

function* configItems(changed: ReadonlyMap<string, readonly ConfigChange[]>): Generator<string> {
  for (const [group, changes] of changed) for (const { name } of changes) yield configItem(group, name);
}
