/**
 * Manages the members' subscriptions. A subscription can have a list of topic names and a regular expression, which is
 * resolved to topic names in the background.
 */

import { isDeepStrictEqual } from 'node:util';
import { JOIN_GROUP_MEMBER_EPOCH } from '../../../../../protocol/constants.ts';
import type { MetadataImage } from '../../../metadata/image/image.ts';
import type { GroupState } from '../group-state.ts';
import { idsOfTopics } from '../modern/members.ts';
import type { ModernRecord } from '../modern/modern-records.ts';
import { triggeredBy } from '../modern/triggers.ts';
import type { Trigger } from '../rebalance-history.ts';
import {
  type ConsumerGroup,
  type ConsumerMember,
  NEW_SUBSCRIPTION,
  type Patterns,
  topicsOf,
} from './consumer-group.ts';
import { epochRecord, patternRecord, type ResolvedPattern, type Subscription } from './consumer-records.ts';
import type { Heartbeat, HeartbeatClient } from './request.ts';
import { resolvePatterns } from './topic-patterns.ts';

/**
 * The minimum interval between re-evaluations of a regular expression. Topics may be created frequently, and each
 * re-evaluation scans all topics.
 */
const MIN_REFRESH_INTERVAL_MS = 10_000;
/**
 * The version assigned to a regular expression that still needs to be resolved. It is lower than any metadata offset.
 */
const NO_VERSION = -1;

/**
 * Returns the member's updated subscription, or the same object if nothing changed. Request fields that are null or −1
 * keep their previous values, but a member that joins states all of its topics. It may be replacing a static member
 * that had others.
 */
export function updatedSubscription(old: Subscription, request: Heartbeat, client: HeartbeatClient): Subscription {
  const names = request.subscribedTopicNames;
  const before = request.memberEpoch === JOIN_GROUP_MEMBER_EPOCH ? NEW_SUBSCRIPTION : old;
  const updated: Subscription = {
    instanceId: request.instanceId ?? old.instanceId,
    rackId: request.rackId ?? old.rackId,
    clientId: client.clientId,
    clientHost: client.clientHost,
    subscribedTopicNames: names === null ? before.subscribedTopicNames : [...new Set(names)].sort(),
    subscribedTopicRegex: request.subscribedTopicRegex ?? before.subscribedTopicRegex,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs === -1 ? old.rebalanceTimeoutMs : request.rebalanceTimeoutMs,
    serverAssignor: request.serverAssignor ?? old.serverAssignor,
    classicMemberMetadata: null,
  };
  return isDeepStrictEqual(updated, old) ? old : updated;
}

/** Returns the IDs of the topics that the member subscribes to, skipping topics that do not exist. */
export function topicIdsOf(image: MetadataImage, patterns: Patterns, subscription: Subscription): Set<string> {
  return idsOfTopics(image, topicsOf(patterns, [{ subscription }]));
}

/** The hash of all subscribed topics. If it changes, the group needs a new assignment. */
export function metadataHashOf(state: GroupState, patterns: Patterns, members: Iterable<ConsumerMember>): bigint {
  return state.metadataHash(topicsOf(patterns, members));
}

/** Whether subscribed topics were created, changed or deleted since the group epoch was last bumped. */
export function hasNewTopicMetadata(state: GroupState, group: ConsumerGroup): boolean {
  if (group.checkedTopicsVersion === state.topicsVersion) return false;
  if (state.metadataHash(group.overview().topics) !== group.epochs().metadataHash) return true;
  group.checkedTopicsVersion = state.topicsVersion;
  return false;
}

/**
 * Handles a change to a member's regular expression, and appends a tombstone for the old expression if no other member
 * uses it. Returns whether the member's subscribed topics change immediately. They do not if the new expression has not
 * been resolved yet.
 */
export function changePattern(
  group: ConsumerGroup,
  old: string | null,
  next: string | null,
  records: ModernRecord[],
): boolean {
  if ((old ?? '') === (next ?? '')) return false;
  const { patterns } = group.overview();
  if (old && patterns.get(old) === 1) records.push(patternRecord(group.groupId, old, null));
  if (!next) return true;
  return group.patterns.has(next);
}

/**
 * Resolves the group's regular expressions in the background if one is new, topics were created, or the refresh
 * interval has elapsed.
 */
export function refreshPatterns(
  state: GroupState,
  group: ConsumerGroup,
  pattern: string | null,
  { match, mayDescribe }: HeartbeatClient,
): void {
  const { groupId } = group;
  const key = `patterns-${groupId}`;
  const patterns = new Set(group.overview().patterns.keys());
  if (pattern) patterns.add(pattern);
  if (patterns.size === 0 || state.background.isRunning(key)) return;
  const resolved = Array.from(patterns, (each) => group.patterns.get(each));
  if (resolved.every((each) => each !== undefined && !isRefreshDue(state, each))) return;
  const { offset: version, topicsByName } = state.image();
  const resolve = () => resolvePatterns(match, patterns, topicsByName);
  state.background.start(key, resolve, (matching) => {
    const timestamp = state.clock.now();
    const found = new Map<string, ResolvedPattern>();
    for (const [each, names] of matching) {
      // If matching exceeded the limits of the regular expression sandbox, keep the previous topics and retry later,
      // because the pattern itself may not be at fault.
      const topics = names?.filter(mayDescribe).sort() ?? group.patterns.get(each)?.topics ?? [];
      found.set(each, { topics, version: names === null ? NO_VERSION : version, timestamp });
    }
    return { records: resolvedRecords(state, groupId, found), response: undefined };
  });
}

function isRefreshDue(
  { clock, config, newTopicsOffset }: GroupState,
  { timestamp, version }: ResolvedPattern,
): boolean {
  // Use the absolute value, because the timestamp is in the future if the system clock has moved backwards.
  const ageMs = Math.abs(clock.now() - timestamp);
  return (
    ageMs > config.groupConsumerRegexRefreshIntervalMs || (ageMs > MIN_REFRESH_INTERVAL_MS && version < newTopicsOffset)
  );
}

function resolvedRecords(state: GroupState, groupId: string, found: Map<string, ResolvedPattern>): ModernRecord[] {
  const group = state.find('consumer', groupId);
  if (group === undefined) return [];
  const { epoch, metadataHash: oldHash } = group.epochs();
  const { patterns } = group.overview();
  const records: ModernRecord[] = [];
  let hasChanged = false;
  for (const [pattern, resolved] of found) {
    if (!patterns.has(pattern)) continue;
    // A new pattern is a change even if it matches nothing, because its members may have given up other topics for it.
    hasChanged ||= !isDeepStrictEqual(group.patterns.get(pattern)?.topics, resolved.topics);
    records.push(patternRecord(groupId, pattern, resolved));
  }
  const next = { get: (pattern: string) => found.get(pattern) ?? group.patterns.get(pattern) };
  const metadataHash = metadataHashOf(state, next, group.members.values());
  if (hasChanged || metadataHash !== oldHash) {
    records.push(epochRecord(groupId, { epoch: epoch + 1, metadataHash }));
    state.rebalances.add(groupId, triggerOfPatterns(group, found.keys()));
  }
  return records;
}

/** A pattern that has never been resolved comes from a member that has just subscribed to it. */
function triggerOfPatterns(group: ConsumerGroup, resolved: Iterable<string>): Trigger {
  const added = new Set<string | null>([...resolved].filter((pattern) => !group.patterns.has(pattern)));
  const member = [...group.members.values()].find(({ subscription }) => added.has(subscription.subscribedTopicRegex));
  return member === undefined ? { cause: 'topics-changed' } : triggeredBy(member, 'subscription-changed');
}
