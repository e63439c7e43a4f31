/**
 * What all detectors share. A detector is a pure function, and finds nothing where its evidence is incomplete. It first
 * decides whether there is a mistake, and then passes the facts to a separate function that words the finding.
 */
import type { Advice, FindingAction, SuggestedCommand } from '../../../../protocol/samsa/advice.ts';
import type { ApplicationFinding } from '../../../../protocol/samsa/diagnostics.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import { suggest } from '../../../common/text/advice.ts';
import { shellCommand, someOf } from '../../../common/text/wording.ts';
import {
  type Evidence,
  type FetchHistory,
  type GroupPartition,
  type GroupView,
  type Incident,
  RECENT_MS,
} from '../evidence.ts';
import { isSameClient, type Sender } from '../libraries.ts';

/** The first uncommitted offset of a consumer that is no longer running. */
export interface Stop extends TopicPartition {
  readonly offset: number;
  /** The offset at which its last run began. */
  readonly firstOffset: number;
  /** Whether it disconnected without leaving its group, and therefore without a final commit. */
  readonly wasKilled: boolean;
}

/** `stops` is set only at the end of a test, which then looks for malformed records there (ADR 0135). */
export type Detection = Omit<ApplicationFinding, 'sinceMs'> & { readonly stops?: readonly Stop[] };
export type Detector = (evidence: Evidence) => Detection[];

/** Advice that may come with a fix that the console can apply. */
export type Remedy = Advice & { readonly action?: FindingAction };

type Subject = 'groupId' | 'transactionalId' | 'topic' | 'partition' | 'offset' | 'topics';

/** The clocks of two brokers are compared through a request, so their times can differ by this much. */
export const SKEW_MS = 1000;

/**
 * After this long, a commit or fetch is overdue: it exceeds two default auto-commit intervals and any default fetch
 * wait.
 */
export const UNCOMMITTED_MS = 12_000;

/** Skipped records do not come back by themselves, so they are reported for longer than other events. */
export const LOSS_MS = 10 * RECENT_MS;

export function found(
  client: Sender | undefined,
  fields: Pick<Detection, 'code' | 'status' | 'text'> & Remedy & Partial<Pick<Detection, Subject>>,
): Detection {
  const { groupId = null, transactionalId = null, topic = null, partition = null, offset = null } = fields;
  const { code, status, text, topics = topic === null ? [] : [topic] } = fields;
  const { advice, commands = [], action = null } = fields;
  const { clientId = null, library = null } = client ?? {};
  return {
    code,
    status,
    text,
    advice,
    commands,
    action,
    clientId,
    library,
    groupId,
    transactionalId,
    topic,
    partition,
    offset,
    topics,
  };
}

export type IncidentOf<Kind extends Incident['kind']> = Incident & { readonly kind: Kind };

export function incidentsOf<Kind extends Incident['kind']>({ incidents }: Evidence, kind: Kind) {
  return incidents.filter((incident): incident is IncidentOf<Kind> => incident.kind === kind);
}

/** The open connections on which the partition's owner may be fetching it. */
export function ownerReads({ owner, log }: GroupPartition): FetchHistory[] {
  if (owner === undefined || log === undefined) return [];
  return log.reads.filter(({ client, closedMs }) => closedMs === null && isSameClient(client, owner.client));
}

/**
 * Pairs each partition with the reads of the group's current and recent members. Other applications with the same
 * client ID are included.
 */
export function withMemberReads({ history, partitions }: GroupView): (readonly [GroupPartition, FetchHistory[]])[] {
  const keyOf = ({ client }: { readonly client: Sender }): string => `${client.host} ${client.clientId}`;
  const members = new Set(history.memberships.map(keyOf));
  return partitions.map((each) => [each, each.log?.reads.filter((read) => members.has(keyOf(read))) ?? []] as const);
}

export function isFetching({ fetchedMs }: FetchHistory, nowMs: number, withinMs = UNCOMMITTED_MS - SKEW_MS): boolean {
  return nowMs - fetchedMs < withinMs;
}

/** Whether the members' progress is known. It is not if offsets are committed in transactions, or by a framework. */
export function hasSeenCommits({ groupId, isManaged, partitions }: GroupView): boolean {
  const areSeen = partitions.every(
    ({ start, committed }) => start === undefined || start.committed === (committed ?? -1),
  );
  return areSeen && !isManaged && !groupId.startsWith('console-consumer-');
}

/** Whether the group has had the same members and assignment for a while. */
export function isSettled({ isStable, history }: GroupView, { nowMs, settleMs }: Evidence): boolean {
  return isStable && nowMs - history.changedMs >= settleMs;
}

/** How long a consumer may go without progress: 30 seconds, or 3 for a test whose wait has already failed. */
export function stallMs({ settleMs }: Evidence): number {
  return Math.max(6 * settleMs, 3000);
}

export function seconds(ms: number): string {
  return ms < 120_000 ? `${Math.round(ms / 1000)} s` : `${Math.round(ms / 60_000)} min`;
}

export function showRecord(
  description: string,
  { topic, partition }: TopicPartition,
  offset: number,
): SuggestedCommand {
  return suggest(description, shellCommand`samsa consume ${topic} -p ${partition} -o ${offset} -c 1`);
}

export function rewindTo(groupId: string, { topic, partition }: TopicPartition, offset: number): SuggestedCommand {
  return suggest(
    'To read them, stop the group and rewind it',
    shellCommand`samsa group reset ${groupId} --topic ${`${topic}:${partition}`} --to ${offset}`,
  );
}

/** The fix for a record that may be a poison pill. Clients fetch ahead, so the user has to confirm that it is. */
export function showAndSkip(
  groupId: string,
  { topic, partition }: TopicPartition,
  offset: number,
): Required<Omit<Remedy, 'advice'>> {
  const show = showRecord('See the record', { topic, partition }, offset);
  const skip = suggest(
    'If it is the cause, stop the group and skip it',
    shellCommand`samsa group reset ${groupId} --topic ${`${topic}:${partition}`} --to ${offset + 1}`,
  );
  return { commands: [show, skip], action: { type: 'skip-record', groupId, topic, partition, offset } };
}

/** Limits the topics that a finding is linked to, because a member can subscribe to any number of names. */
export const MAX_TOPICS = 20;

/** Lists a few names. */
export function some(names: readonly string[]): string {
  return someOf(names, 3);
}
