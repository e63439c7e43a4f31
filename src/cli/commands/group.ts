/** `samsa group`: lists and deletes groups, and resets or deletes their offsets. */

import { NO_PINS } from '../../admin/changes/change.ts';
import { prepareGroupDeletion, prepareOffsetDeletion } from '../../admin/changes/groups.ts';
import { prepareReset } from '../../admin/changes/reset.ts';
import { summarizeGroups } from '../../client/groups/group-summaries.ts';
import { shellCommand } from '../../common/text/wording.ts';
import { parseOffset, parseTopicSelection } from './arguments.ts';
import { type ChangeFlags, runChange } from './change-command.ts';
import { prepareEach, throwFailures } from './each-name.ts';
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

export function deleteGroups(session: Session, groupIds: readonly string[], flags: ChangeFlags): Promise<number> {
  const { cluster, output } = session;
  return runChange(session, flags, {
    prepare: () => prepareEach(groupIds, (groupId) => prepareGroupDeletion(cluster, groupId)),
    done: null,
    report({ outcomes }, isApplied) {
      const rows = outcomes.map(({ name, error }) => ({
        group: name,
        deleted: isApplied && !error,
        error: error?.error,
      }));
      output.json(rows);
      for (const { group, deleted } of rows) if (deleted) output.line(`${group} deleted`);
      throwFailures(outcomes);
    },
  });
}

interface ResetFlags extends ChangeFlags {
  /** The reset target: `earliest`, `latest`, an offset, `-N` (N records before the end), or a time. */
  readonly to: string;
  readonly topic?: readonly string[];
}

export async function resetGroup(session: Session, groupId: string, flags: ResetFlags): Promise<number> {
  const { cluster, output, stderr } = session;
  const request = { to: parseOffset(flags.to), selections: (flags.topic ?? []).map(parseTopicSelection) };
  const change = await prepareReset(cluster, groupId, request, NO_PINS);
  if (change.topics.length > 0) {
    const topicFlags = change.topics.map((topic) => shellCommand`--topic ${topic}`);
    stderr.write(`samsa: to cover all topics once the members have stopped, add ${shellCommand`${topicFlags}`}\n`);
  }

  return runChange(session, flags, {
    prepare: () => change,
    report: ({ offsets }) => output.table(offsets, ['topic', 'partition', 'from', 'to']),
  });
}

export async function deleteGroupOffsets(session: Session, groupId: string, flags: ChangeFlags & { topic: string[] }) {
  const { cluster, output } = session;
  return runChange(session, flags, {
    prepare: () => prepareOffsetDeletion(cluster, groupId, flags.topic.map(parseTopicSelection)),
    report({ results }, isApplied) {
      const rows = results.map(({ error, ...partition }) => ({ ...partition, deleted: isApplied && error === null }));
      output.table(rows, ['topic', 'partition', 'deleted']);
      for (const { error } of results) if (error !== null) throw error;
    },
  });
}
