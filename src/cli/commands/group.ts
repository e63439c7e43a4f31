/** `samsa group`: lists, describes and deletes groups, and resets or deletes their offsets. */

import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { planOfReset } from '../../admin/plans/group-plans.ts';
import { NO_PINS } from '../../admin/plans/plan.ts';
import type { Member } from '../../client/groups/descriptions.ts';
import { summarizeGroups } from '../../client/groups/group-summaries.ts';
import { deleteGroup, findGroup, type Lag, lagsOf } from '../../client/groups/groups.ts';
import { formatPartitions } from '../../client/groups/partition-ranges.ts';
import {
  deleteOffsets,
  moveOffsets,
  parseTopicSelection,
  planReset,
  selectedPartitions,
} from '../../client/groups/reset-offsets.ts';
import { totalLag } from '../../client/groups/total-lag.ts';
import { applicationFindings } from '../../client/samsa/diagnostics.ts';
import { describeQueue, type QueueState } from '../../client/share/queue-state.ts';
import { count } from '../../common/text/wording.ts';
import { parseOffset, UsageError } from './arguments.ts';
import { showConsequences } from './confirm.ts';
import { byText, type Output } from './output.ts';
import type { Session } from './session.ts';

const MAX_FAILING = 5;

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

export async function describeGroups(session: Session, groupIds: readonly string[]): Promise<void> {
  const { cluster, output } = session;
  const described = [];
  for (const groupId of groupIds) {
    const group = await findGroup(cluster, groupId);
    const offsets = (await lagsOf(cluster, group)).map(({ member, ...lag }) => ({
      ...lag,
      member: member?.memberId ?? null,
      host: member?.host ?? null,
    }));

    const { type, state, epoch, assignor, members } = group;
    const queue = type === 'share' ? await describeQueue(cluster, groupId) : undefined;
    // Findings about a group come from its coordinator, and those about a queue from its partition leaders.
    const findings = (await applicationFindings(cluster, type === 'share' ? undefined : [group.coordinator])).filter(
      (each) => each.groupId === groupId,
    );
    described.push({ group: groupId, type, state, epoch, assignor, members, offsets, queue, findings });
  }

  output.json(described.map((each) => ({ ...each, findings: output.runnable(each.findings) })));
  if (output.isJson) return;

  for (const { group, type, state, epoch, members, offsets, queue, findings } of described) {
    const facts = [type, state, ...(epoch === null ? [] : [`epoch ${epoch}`]), count(members.length, 'member')];
    output.line(`${output.style('bold', group)}  ${facts.join('  ')}  lag ${lagText(offsets)}`);
    if (queue !== undefined && offsets.length > 0) printQueue(output, queue);
    else if (offsets.length > 0) {
      output.table(offsets, ['topic', 'partition', 'offset', 'end', 'lag', 'member', 'host']);
    } else output.line('  no offsets');

    if (members.length > 0) printMembers(output, members);
    if (findings.length > 0) output.line();
    for (const finding of findings) output.finding(finding);
  }
}

function lagText(offsets: readonly Pick<Lag, 'offset' | 'lag'>[]): string {
  const known = offsets.filter(({ lag }) => lag !== null);
  const unknown = offsets.length - known.length;
  const uncommitted = known.filter(({ offset, lag }) => offset === null && lag !== 0).length;
  const ahead = known.filter(({ lag }) => lag! < 0).length;
  const notes = [
    ...(ahead > 0 ? [`committed beyond the end of ${count(ahead, 'partition')}`] : []),
    ...(unknown > 0 ? [`unknown in ${count(unknown, 'partition')}`] : []),
    ...(uncommitted > 0
      ? [`${count(uncommitted, 'partition')} without a committed offset counted from the start`]
      : []),
  ];
  return `${unknown > 0 ? 'at least ' : ''}${totalLag(known) ?? 0}${notes.length > 0 ? ` (${notes.join('; ')})` : ''}`;
}

/**
 * Prints the state of a share group's queue. If the cluster runs Apache Kafka, in-flight records are counted as
 * waiting.
 */
function printQueue(output: Output, queue: QueueState): void {
  const { partitions, deliveredOften, delayed, retrying, deadLetterTopic, deadLetters, deadLetterProblem } = queue;
  const rows = partitions.map(({ inFlight, ...rest }) => ({ ...rest, 'in-flight': inFlight }));
  output.table(rows, ['topic', 'partition', 'offset', 'waiting', 'in-flight', 'retrying']);
  for (const { topic, partition, offset, deliveryCount } of deliveredOften.slice(0, MAX_FAILING)) {
    const where = partitionName({ topic, partition });
    output.line(`offset ${offset} of ${where} is still unacknowledged after ${count(deliveryCount, 'attempt')}`);
  }
  if (delayed) output.line(`${count(delayed, 'message')} not due yet`);
  if (retrying) output.line(`${count(retrying, 'message')} being retried`);
  if (deadLetters !== null) output.line(`${count(deadLetters, 'dead letter')} in ${deadLetterTopic}`);
  if (queue.approximate) output.line('these counts are approximate, and may be too high');
  if (queue.deleted) output.line(`retention has deleted ${count(queue.deleted, 'unfinished message')}`);
  if (deadLetterProblem !== null) output.line(`dead letters cannot be written: ${deadLetterProblem}`);
}

/** Omits columns that are empty for every member, such as the task columns for non-streams groups. */
function printMembers(output: Output, members: readonly Member[]): void {
  const rows = members.map(({ memberId, instanceId, clientId, epoch, partitions, target, tasks }) => {
    const now = formatPartitions(partitions);
    const later = formatPartitions(target ?? partitions);
    return {
      member: memberId,
      instance: instanceId,
      client: clientId,
      epoch,
      partitions: now || 'none',
      target: later === now ? null : later || 'none',
      active: tasks?.active.join(',') || null,
      standby: tasks?.standby.join(',') || null,
      warmup: tasks?.warmup.join(',') || null,
    };
  });
  const filled = new Set(
    rows.flatMap((row) => Object.entries(row).flatMap(([name, cell]) => (cell === null ? [] : [name]))),
  );
  output.line();
  output.table(
    rows,
    Object.keys(rows[0]!).filter((name) => filled.has(name)),
  );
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
