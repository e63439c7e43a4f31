/** `samsa group describe`: shows whether a group keeps up, with its offsets, members and findings. */

import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { Member } from '../../client/groups/descriptions.ts';
import { groupNotes, shownState } from '../../client/groups/group-notes.ts';
import { findGroup, type Lag } from '../../client/groups/groups.ts';
import { hotKeyOf } from '../../client/groups/hot-key.ts';
import { age, describeWorst, FALLING_BEHIND, outlookOf } from '../../client/groups/outlook.ts';
import { formatPartitions } from '../../client/groups/partition-ranges.ts';
import { progressOf } from '../../client/groups/progress.ts';
import { totalLag } from '../../client/groups/total-lag.ts';
import { applicationFindings } from '../../client/samsa/diagnostics.ts';
import { rebalancesOf } from '../../client/samsa/rebalances.ts';
import { describeQueue, type QueueState } from '../../client/share/queue-state.ts';
import { sleep } from '../../common/async/sleep.ts';
import { commandLines } from '../../common/text/advice.ts';
import { count, perSecond } from '../../common/text/wording.ts';
import { AgeMeter } from './group-ages.ts';
import { type MemberChange, MemberChanges } from './group-changes.ts';
import { RateMeter } from './group-rates.ts';
import type { Output } from './output.ts';
import type { Session } from './session.ts';

const MAX_FAILING = 5;
const REFRESH_MS = 2000;
const CLEAR_SCREEN = '\x1b[H\x1b[J';

type Described = Awaited<ReturnType<typeof describe>>;

/** What the command remembers about a group between its refreshes. */
interface Meters {
  readonly ages: AgeMeter;
  readonly rates: RateMeter;
  readonly members: MemberChanges;
}

export async function describeGroups(session: Session, groupIds: readonly string[], flags: { watch?: boolean }) {
  const { cluster, output, stdout } = session;
  const stopped = flags.watch ? session.printSignal() : AbortSignal.abort();
  const meters = new Map(groupIds.map((groupId) => [groupId, newMeters()]));
  do {
    const described: Described[] = [];
    for (const [groupId, meter] of meters) described.push(await describe(cluster, groupId, meter));

    if (flags.watch && !output.isJson) stdout.write(stdout.isTTY ? CLEAR_SCREEN : '\n');
    output.json(
      described.map((each) => ({
        ...each,
        leftOver: output.runnable(each.leftOver),
        findings: output.runnable(each.findings),
      })),
    );
    if (!output.isJson) for (const each of described) print(output, each);
    // The sleep fails only when the command is stopped.
    await sleep(cluster.ports.clock, REFRESH_MS, stopped).catch(() => {});
  } while (!stopped.aborted);
}

function newMeters(): Meters {
  return { ages: new AgeMeter(), rates: new RateMeter(), members: new MemberChanges() };
}

async function describe(cluster: Cluster, groupId: string, meters: Meters) {
  const { clock } = cluster.ports;
  const group = await findGroup(cluster, groupId);
  const reported = await progressOf(cluster, group);
  const measuredMs = clock.monotonic();
  const progress = reported.isSampled
    ? reported
    : meters.rates.withRates(await meters.ages.withAges(cluster, reported), measuredMs);
  const offsets = progress.partitions.map(({ member, ...rest }) => ({
    ...rest,
    outlook: outlookOf(rest),
    member: member?.memberId ?? null,
    host: member?.host ?? null,
  }));

  const { type, state, epoch, assignor, members } = group;
  const queue = type === 'share' ? await describeQueue(cluster, groupId) : undefined;
  // Findings about a group come from its coordinator, and most of those about a queue from its partition leaders.
  const all = await applicationFindings(cluster, type === 'share' ? undefined : [group.coordinator]);
  const findings = all.filter((each) => each.groupId === groupId);

  const rebalances = await rebalancesOf(cluster, groupId);
  const hotKey = type === 'share' ? null : await hotKeyOf(cluster, progress.partitions);
  const memberChanges = meters.members.update(members, clock.now());

  const { lag, ageMs, inPerSecond, outPerSecond } = progress;
  const total = {
    lag,
    ageMs,
    inPerSecond,
    outPerSecond,
    outlook: outlookOf(progress),
    worstPartition: describeWorst(progress.partitions),
    leftOver: progress.leftOver,
  };
  return {
    group: groupId,
    type,
    state,
    epoch,
    assignor,
    ...total,
    members,
    offsets,
    queue,
    hotKey,
    rebalances,
    memberChanges,
    findings,
  };
}

function print(output: Output, described: Described): void {
  const { group, type, state, epoch, members, offsets, queue, findings } = described;
  const facts = [
    type,
    shownState(state, findings),
    ...(epoch === null ? [] : [`epoch ${epoch}`]),
    count(members.length, 'member'),
  ];
  output.line(`${output.style('bold', group)}  ${facts.join('  ')}  lag ${lagText(offsets)}`);
  printProgress(output, described);
  for (const note of groupNotes(described)) output.line(note);

  if (offsets.length === 0) output.line('  no offsets');
  else if (queue !== undefined) printQueue(output, queue);
  else printOffsets(output, offsets);

  for (const each of output.runnable(described.leftOver)) {
    output.line(`offsets left over in ${each.topic}, which the group no longer reads`);
    for (const line of commandLines(each)) output.line(`  ${line}`);
  }

  if (members.length > 0) printMembers(output, members);
  printChanges(output, described.memberChanges);
  if (findings.length > 0) output.line();
  for (const finding of findings) output.finding(finding);
}

/** Prints nothing until there is more to say than the lag. */
function printProgress(output: Output, { ageMs, inPerSecond, outPerSecond, outlook, worstPartition }: Described): void {
  const parts: string[] = [];
  if (ageMs) parts.push(`${age(ageMs)} behind`);
  if (inPerSecond !== null && outPerSecond !== null) {
    parts.push(`in ${perSecond(inPerSecond)}`, `out ${perSecond(outPerSecond)}`);
  }
  if (parts.length === 0) return;
  if (outlook !== null) parts.push(outlook === FALLING_BEHIND ? output.style('yellow', outlook) : outlook);
  output.line(parts.join('  '));
  if (worstPartition !== null) output.line(`at worst, ${worstPartition}`);
}

/** Omits the age and the rates while no partition has them. */
function printOffsets(output: Output, offsets: Described['offsets']): void {
  const rows = offsets.map((each) => ({
    ...each,
    behind: each.ageMs ? age(each.ageMs) : null,
    in: each.inPerSecond === null ? null : perSecond(each.inPerSecond),
    out: each.outPerSecond === null ? null : perSecond(each.outPerSecond),
  }));
  const known = (['behind', 'in', 'out'] as const).filter((name) => rows.some((row) => row[name] !== null));
  output.table(rows, ['topic', 'partition', 'offset', 'end', 'lag', ...known, 'member', 'host']);
}

function lagText(offsets: readonly Pick<Lag, 'offset' | 'lag'>[]): string {
  const known = offsets.filter(({ lag }) => lag !== null);
  const unknown = offsets.length - known.length;
  const uncommitted = known.filter(({ offset, lag }) => offset === null && lag !== 0).length;
  const ahead = known.filter(({ lag }) => lag! < 0).length;
  const notes = [
    ...(ahead > 0 ? [`committed beyond the end of ${count(ahead, 'partition')}`] : []),
    ...(unknown > 0 ? [`unknown in ${count(unknown, 'partition')}`] : []),
    ...(uncommitted > 0 ? [`${count(uncommitted, 'partition')} without a committed offset`] : []),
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
  if (delayed) output.line(`${count(delayed, 'record')} not due yet`);
  if (retrying) output.line(`${count(retrying, 'record')} being retried`);
  if (deadLetters !== null) output.line(`${count(deadLetters, 'dead letter')} in ${deadLetterTopic}`);
  if (queue.approximate) output.line('these counts are approximate, and may be too high');
  if (queue.deleted) output.line(`retention has deleted ${count(queue.deleted, 'unfinished record')}`);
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

function printChanges(output: Output, changes: readonly MemberChange[]): void {
  if (changes.length > 0) output.line();
  for (const { timeMs, change, clientId, memberId, host } of changes) {
    const time = new Date(timeMs).toISOString().slice(11, 19);
    output.line(`${time} UTC  ${clientId || memberId} at ${host.replace(/^\//, '')} ${change}`);
  }
}
