/** `samsa group`: lists and deletes groups, and resets or deletes their offsets. */

import { KafkaError } from '../../../protocol/errors.ts';
import { planOfReset } from '../../admin/plans/group-plans.ts';
import { NO_PINS } from '../../admin/plans/plan.ts';
import { summarizeGroups } from '../../client/groups/group-summaries.ts';
import { deleteGroup } from '../../client/groups/groups.ts';
import {
  deleteOffsets,
  moveOffsets,
  parseTopicSelection,
  planReset,
  selectedPartitions,
} from '../../client/groups/reset-offsets.ts';
import { parseOffset, UsageError } from './arguments.ts';
import { showConsequences } from './confirm.ts';
import { byText } from './output.ts';
import type { Session } from './session.ts';

export interface ListFlags {
  readonly type?: readonly string[];
  readonly state?: readonly string[];
}

export async function listGroups({ cluster, output }: Session, flags: ListFlags): Promise<void> {
  const passes = (wanted: readonly string[] | undefined, value: string): boolean =>
    wanted?.some((each) => each.toLowerCase() === value.toLowerCase()) ?? true;
  const rows = (await summarizeGroups(cluster))
    .filter(({ type, state }) => passes(flags.type, type) && passes(flags.state, state))
    .map(({ groupId: group, type, protocolType: protocol, state, coordinator, members, lag }) => ({
      group,
      type,
      protocol,
      state,
      coordinator,
      members,
      lag,
    }));
  output.table(rows.sort(byText('group')), ['group', 'type', 'protocol', 'state', 'coordinator', 'members', 'lag']);
}

export async function deleteGroups({ cluster, output }: Session, groupIds: readonly string[]): Promise<void> {
  let missing: KafkaError | undefined;
  for (const groupId of groupIds) {
    try {
      await deleteGroup(cluster, groupId);
      output.line(`${groupId} deleted`);
    } catch (failure) {
      // An interrupted run may have deleted the first groups, and its rerun must still reach the others.
      if (!(failure instanceof KafkaError) || failure.error !== 'GROUP_ID_NOT_FOUND') throw failure;
      missing ??= failure;
    }
  }
  if (missing !== undefined) throw missing;
  output.json(groupIds.map((group) => ({ group, deleted: true })));
}

export interface ResetFlags {
  /** The reset target: `earliest`, `latest`, an offset, `-N` (N records before the end), or a time. */
  readonly to: string;
  readonly topic?: readonly string[];
  readonly dryRun?: boolean;
}

/** Parses the values of `--topic`. */
export function parseTopics(texts: readonly string[] = []) {
  return texts.map((text) => {
    const selection = parseTopicSelection(text);
    if (selection === undefined) throw new UsageError(`--topic ${text} is not of the form orders or orders:0,2`);
    return selection;
  });
}

export async function resetGroup(session: Session, groupId: string, flags: ResetFlags): Promise<void> {
  const { cluster, output } = session;
  const moves = await planReset(cluster, groupId, parseOffset(flags.to), parseTopics(flags.topic));
  if (flags.dryRun === true) showConsequences(session, (await planOfReset(cluster, moves, NO_PINS)).plan);
  else await moveOffsets(cluster, groupId, moves);
  output.table(
    moves.map((move) => ({ ...move })),
    ['topic', 'partition', 'from', 'to'],
  );
  if (flags.dryRun === true) output.line('nothing was changed (--dry-run)');
}

export async function deleteGroupOffsets({ cluster, output }: Session, groupId: string, flags: { topic: string[] }) {
  const results = await deleteOffsets(cluster, groupId, await selectedPartitions(cluster, parseTopics(flags.topic)));
  const rows = results.map(({ error, ...partition }) => ({ ...partition, deleted: error === null }));
  output.table(rows, ['topic', 'partition', 'deleted']);
  for (const { error } of results) if (error !== null) throw error;
}
