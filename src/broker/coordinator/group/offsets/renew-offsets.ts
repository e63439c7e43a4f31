/**
 * Keeps offsets from expiring that are in use, although no member subscribes to their topic: those of a group that polls
 * over HTTP, and those of mirror topics, so that most of their retention period is left at a promotion (ADR 0094). Each
 * step reads and rewrites offsets in one operation, so it cannot overwrite a consumer's commit.
 */
import { ConfigResourceType } from '../../../../../protocol/constants.ts';
import { MIRROR_TOPIC_KEYS } from '../../../../common/config/mirror-keys.ts';
import type { GroupRecord } from '../group-records.ts';
import type { GroupState, GroupWrite } from '../group-state.ts';
import { storedValue } from './offset-store.ts';

const RENEWALS_PER_RETENTION = 10;
/** Limits one step to 2,000 records, or fewer if they have long group IDs or metadata. */
const STEP_CHARS = 512_000;
const RECORD_CHARS = 256;

export function isMirrorTopic(state: GroupState, topic: string): boolean {
  return state.image().configs(ConfigResourceType.TOPIC, topic).has(MIRROR_TOPIC_KEYS.name);
}

/** Renews a group's offsets in `topics`. Frequent polls cause only one write per retention check. */
export function renewPolledOffsets(state: GroupState, group: string, topics: ReadonlySet<string>): GroupWrite<void> {
  const { offsetsRetentionMs, offsetsRetentionCheckIntervalMs } = state.config;
  const dueMs =
    state.clock.now() - Math.min(offsetsRetentionCheckIntervalMs, offsetsRetentionMs / RENEWALS_PER_RETENTION);
  const records = [...renewalsOf(state, group, dueMs, (topic) => topics.has(topic))];
  return { records, response: undefined, isDivisible: true };
}

/** Starts renewing the offsets of mirror topics that are due. If a write fails, the next call resumes. */
export function renewOffsets(state: GroupState): void {
  const dueMs = state.clock.now() - state.config.offsetsRetentionMs / RENEWALS_PER_RETENTION;
  const schedule = (): void => state.timers.schedule('renew-mirrored-offsets', 0, step);
  const step = (): GroupWrite<void> => {
    const records: GroupRecord[] = [];
    let chars = 0;
    for (const groupId of state.groups.keys()) {
      for (const record of renewalsOf(state, groupId, dueMs, (topic) => isMirrorTopic(state, topic))) {
        records.push(record);
        chars += RECORD_CHARS + groupId.length + (record.kind === 'offsetCommit' ? record.value!.metadata.length : 0);
        if (chars < STEP_CHARS) continue;
        return { records, response: undefined, isDivisible: true, onCompleted: (error) => error ?? schedule() };
      }
    }
    return { records, response: undefined, isDivisible: true };
  };
  if (hasMirroredOffsets(state)) schedule();
}

function hasMirroredOffsets(state: GroupState): boolean {
  for (const groupId of state.groups.keys()) {
    for (const [topic] of state.offsets.ofGroup(groupId)) if (isMirrorTopic(state, topic)) return true;
  }
  return false;
}

/** Yields the records that restart a group's retention periods in some topics, if they began before `dueMs`. */
function* renewalsOf(
  state: GroupState,
  group: string,
  dueMs: number,
  isInUse: (topic: string) => boolean,
): Generator<GroupRecord> {
  const nowMs = state.clock.now();
  // After the clock has jumped back, a renewed offset would be due again.
  if (nowMs < dueMs) return;
  let hasTopicInUse = false;
  for (const [topic, partitions] of state.offsets.ofGroup(group)) {
    if (!isInUse(topic)) continue;
    hasTopicInUse = true;
    for (const [partition, committed] of partitions) {
      const { commitTimestampMs, expireTimestampMs } = committed;
      if (commitTimestampMs >= dueMs || expireTimestampMs !== null) continue;
      // The later record wins, so a renewal would discard the offset of an open transaction.
      if (state.offsets.hasPending(group, topic, partition)) continue;
      const value = storedValue({ ...committed, commitTimestampMs: nowMs });
      yield { kind: 'offsetCommit', key: { group, topic, partition }, value };
    }
  }
  // A classic group that has had members counts from when it became empty, whatever its commit timestamps are.
  const saved = hasTopicInUse ? state.classic.saved(group) : null;
  if (!saved?.protocolType || saved.currentStateTimestamp >= dueMs) return;
  const classic = state.classic.peek(group, saved);
  if (!classic.isIn('EMPTY')) return;
  classic.stateTimestampMs = nowMs;
  yield { kind: 'groupMetadata', key: { group }, value: { ...saved, currentStateTimestamp: nowMs } };
}
