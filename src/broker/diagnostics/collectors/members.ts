import { JOIN_GROUP_MEMBER_EPOCH } from '../../../../protocol/constants.ts';
import type { ErrorName } from '../../../../protocol/errors.ts';
import type { RequestSummary } from '../../../../protocol/samsa/diagnostics.ts';
import type { GroupFetcher } from '../../../../protocol/samsa/schema/read-trace.ts';
import { OFFSET_COMMIT } from '../../../../protocol/schema/08-offset-commit.ts';
import { OFFSET_FETCH } from '../../../../protocol/schema/09-offset-fetch.ts';
import { JOIN_GROUP } from '../../../../protocol/schema/11-join-group.ts';
import { HEARTBEAT } from '../../../../protocol/schema/12-heartbeat.ts';
import { LEAVE_GROUP } from '../../../../protocol/schema/13-leave-group.ts';
import { CONSUMER_GROUP_HEARTBEAT } from '../../../../protocol/schema/68-consumer-group-heartbeat.ts';
import type { TopicPartition } from '../../../../protocol/topic-partition.ts';
import { readSubscription } from '../../../client/groups/consumer-protocol.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { javaStringHash } from '../../../common/collections/java-hash.ts';
import type { ExchangeOf, ObservedRequest } from '../../dispatch/observation.ts';
import type { GroupHistory, Membership, Start, Timeout } from '../evidence.ts';
import { type Family, isSameClient, recognizeKafkajs, type Sender } from '../libraries.ts';
import type { Link } from './clients.ts';
import { MAX_NAME_CHARS, recent } from './recent.ts';

const MAX_GROUPS = 1000;
const MAX_STARTS = 20_000;
/** These limit the former members and the recently assigned partitions that are remembered per group. */
const MAX_ENDED = 16;
const MAX_STARTED = 64;
const MAX_GROUPS_PER_LINK = 16;
const MAX_TOPICS_PER_MEMBER = 50;
/** Larger subscriptions are not decoded. */
const MAX_SUBSCRIPTION_BYTES = 8192;
/** The default `auto.commit.interval.ms`, and a second for timers: how far a commit can be from the last poll. */
const COMMIT_SLACK_MS = 6000;
const COMMIT_WINDOW_MS = 5000;
/** The reason in the LeaveGroup request of a Java consumer that has exceeded `max.poll.interval.ms` (KIP-800). */
const POLL_TIMEOUT_REASON = 'poll timeout';
/** The name of kafkajs' only built-in assignor. */
const KAFKAJS_ASSIGNOR = 'RoundRobinAssigner';
const WITHOUT_POLL_TIMER: ReadonlySet<Family> = new Set(['kafkajs', 'sarama', 'kafka-go'] as const);
const ACCEPTED: ReadonlySet<ErrorName | null> = new Set([null, 'MEMBER_ID_REQUIRED', 'REBALANCE_IN_PROGRESS'] as const);

export interface Member extends Membership {
  readonly group: TrackedGroup;
  /** Null once the connection has closed. */
  link: Link | null;
  /** Null if unknown, as after a coordinator failover. */
  sessionTimeoutMs: number | null;
  pollIntervalMs: number | null;
  /** The time between its last two requests. */
  silenceMs: number;
  /** Whether it left one poll interval after its last progress. If the client keeps running, that suggests a poll timeout. */
  isPollSuspect: boolean;
  /** The timeout that has ended this membership. */
  timeout: Timeout | null;
  /** The timeout that ended the previous membership on its connection. */
  previousTimeout: Timeout | null;
  /** Some of the partitions that it was last assigned. */
  started: readonly TopicPartition[];
  /** Some of the topics that it has subscribed to or been assigned. */
  readonly topics: Set<string>;
  /** Hashes of its last three subscriptions, newest first. */
  subscriptions: readonly number[];
}

type Writable<T> = { -readonly [K in keyof T]: T[K] };

export interface TrackedGroup extends Writable<Omit<GroupHistory, 'memberships'>> {
  readonly groupId: string;
  readonly members: Map<string, Member>;
  /** The partitions of the latest OffsetFetch. They stand in for the assignment if the only member keeps crashing. */
  started: readonly TopicPartition[];
  commits: { readonly startMs: number; all: number; single: number };
}

/**
 * Follows group members through their requests, in the classic and the consumer protocol. Only requests that the
 * coordinator has accepted create state, so a client cannot claim somebody else's membership.
 */
export class MemberCollector {
  readonly #groups = recent<string, TrackedGroup>(MAX_GROUPS);
  readonly #starts = recent<string, Start>(MAX_STARTS);
  /** The latest member of each group on a connection. */
  #ofLink = new WeakMap<Link, Map<string, Member>>();

  group(groupId: string): TrackedGroup | undefined {
    return this.#groups.peek(groupId);
  }

  /** Whether a client has joined any group between two times. */
  hasJoined(client: Sender, afterMs: number, untilMs: number): boolean {
    for (const { members } of this.#groups.values()) {
      for (const member of members.values()) {
        const isInRange = member.joinedMs > afterMs && member.joinedMs <= untilMs;
        if (isInRange && isSameClient(member.client, client)) return true;
      }
    }
    return false;
  }

  /** The members that a group has had since `sinceMs`, with their topics. */
  fetchers(groupId: string, sinceMs: number): GroupFetcher[] {
    const members = [...(this.group(groupId)?.members.values() ?? [])];
    return members
      .filter(({ endedMs }) => endedMs === null || endedMs >= sinceMs)
      .flatMap(({ client: { clientId, host }, topics }) => Array.from(topics, (topic) => ({ clientId, host, topic })));
  }

  /** The client IDs of current and recent members. */
  clientIds(): Set<string> {
    const all = [...this.#groups.values()].flatMap(({ members }) => [...members.values()]);
    return new Set(all.map(({ client }) => client.clientId));
  }

  start(groupId: string, partition: TopicPartition): Start | undefined {
    return this.#starts.peek(startKey(groupId, partition));
  }

  /** The member that a connection belongs to. Some clients look up offsets on another connection than they join on. */
  memberOf(groupId: string, link: Link): Member | undefined {
    const own = this.#ofLink.get(link)?.get(groupId);
    if (own !== undefined) return own.end === null ? own : undefined;
    const members = this.group(groupId)?.members.values();
    return members?.find(({ client, end }) => end === null && isSameClient(client, link.client.sender));
  }

  /** Call this when a request that names a group arrives. */
  received(groupId: string, link: Link, nowMs: number): void {
    const member = this.#ofLink.get(link)?.get(groupId);
    if (member === undefined) return;
    member.silenceMs = nowMs - member.lastRequestMs;
    member.lastRequestMs = nowMs;
  }

  completed(observed: ObservedRequest, summary: RequestSummary, link: Link, nowMs: number): void {
    const { groupId, memberId, error } = summary;
    if (groupId === null || groupId.length > MAX_NAME_CHARS) return;

    const own = this.#ofLink.get(link)?.get(groupId);
    if (own !== undefined) {
      own.lastRequestMs = nowMs;
      if (error === 'UNKNOWN_MEMBER_ID') this.#wasRemoved(own, nowMs, observed.is(OFFSET_COMMIT));
    }

    const accept = (): Member | undefined =>
      memberId === null || !ACCEPTED.has(error) ? undefined : this.#accept(groupId, memberId, link, nowMs);

    if (observed.is(JOIN_GROUP)) {
      this.#joinedClassic(observed, accept(), nowMs);
    } else if (observed.is(HEARTBEAT)) {
      accept();
    } else if (observed.is(LEAVE_GROUP)) {
      const reason = observed.request.members[0]?.reason ?? null;
      if (own?.memberId === memberId && error === null) this.#left(own, reason, nowMs);
    } else if (observed.is(CONSUMER_GROUP_HEARTBEAT)) {
      const isLeaving = observed.request.memberEpoch < 0;
      if (!isLeaving) this.#heartbeat(observed, accept(), nowMs);
      else if (own !== undefined && error === null) this.#left(own, null, nowMs);
    } else if (own?.end === null && error === null) {
      if (observed.is(OFFSET_FETCH)) this.#started(own, summary, nowMs);
      else if (observed.is(OFFSET_COMMIT)) this.#committed(own, summary, nowMs);
    }
  }

  /** Returns the members that were using this connection and have not left their groups. */
  closed(link: Link, nowMs: number): Member[] {
    const members = [...(this.#ofLink.get(link)?.values() ?? [])].filter((member) => member.link === link);
    for (const member of members) {
      member.link = null;
      this.#end(member, 'disconnected', nowMs);
    }
    return members.filter(({ end }) => end === 'disconnected');
  }

  #accept(groupId: string, memberId: string, link: Link, nowMs: number): Member | undefined {
    const ofLink = getOrInsert(this.#ofLink, link, () => new Map());
    const previous = ofLink.get(groupId);
    const isFull = previous === undefined && ofLink.size >= MAX_GROUPS_PER_LINK;
    if (isFull || link.isClosed || memberId.length > 2 * MAX_NAME_CHARS) return undefined;

    const group = this.#groups.get(groupId) ?? newGroup(groupId, nowMs);
    this.#groups.set(groupId, group);

    let member = group.members.get(memberId);
    if (member === undefined || member.end === 'left') {
      // In the consumer protocol, a client keeps its member ID when it joins again.
      group.members.delete(memberId);
      member = newMember(group, memberId, link, nowMs);
      group.members.set(memberId, member);
      group.changedMs = nowMs;
    }

    if (previous !== undefined && previous !== member) {
      this.#wasRemoved(previous, nowMs, false);
      this.#end(previous, 'replaced', nowMs);
      member.previousTimeout = previous.timeout;
    }

    member.link = link;
    member.end = null;
    member.endedMs = null;
    ofLink.set(groupId, member);
    link.client.uses(link.client.groups, groupId);
    return member;
  }

  #joinedClassic({ request }: ExchangeOf<typeof JOIN_GROUP>, member: Member | undefined, nowMs: number): void {
    const [protocol] = request.protocols;
    if (member === undefined || protocol === undefined) return;

    if (protocol.name === KAFKAJS_ASSIGNOR) recognizeKafkajs(member.client);
    member.isStatic = request.groupInstanceId !== null;
    member.sessionTimeoutMs = request.sessionTimeoutMs;
    member.pollIntervalMs = request.rebalanceTimeoutMs;
    member.progressMs = nowMs;
    member.group.changedMs = nowMs;

    if (request.protocolType === 'consumer' && protocol.metadata.length <= MAX_SUBSCRIPTION_BYTES) {
      subscribed(member, readSubscription(protocol.metadata), nowMs);
    }
  }

  #heartbeat(observed: ExchangeOf<typeof CONSUMER_GROUP_HEARTBEAT>, member: Member | undefined, nowMs: number): void {
    if (member === undefined) return;
    const { request, response } = observed;
    if (request.memberEpoch === JOIN_GROUP_MEMBER_EPOCH) member.isStatic = request.instanceId !== null;
    if (request.rebalanceTimeoutMs > 0) member.pollIntervalMs = request.rebalanceTimeoutMs;
    if (response?.memberEpoch !== request.memberEpoch) member.group.changedMs = nowMs;
    if (request.subscribedTopicNames !== null) subscribed(member, request.subscribedTopicNames, nowMs);
  }

  #left(member: Member, reason: string | null, nowMs: number): void {
    const { pollIntervalMs, progressMs, client } = member;
    this.#end(member, 'left', nowMs);
    if (pollIntervalMs === null) return;

    if (reason?.includes(POLL_TIMEOUT_REASON)) {
      timedOut(member, 'poll', pollIntervalMs, nowMs);
      return;
    }

    // Other clients give no reason. kafkajs and the Go clients have no poll timer.
    const hasPollTimer = !WITHOUT_POLL_TIMER.has(client.family);
    const hasLivedLongEnough = nowMs - member.joinedMs >= pollIntervalMs - 1000;
    const isOnTime = Math.abs(nowMs - progressMs - pollIntervalMs) <= COMMIT_SLACK_MS;
    member.isPollSuspect = reason === null && hasPollTimer && hasLivedLongEnough && isOnTime;
  }

  /**
   * The client is still running, although it is no longer this member.
   * @param isCommitting whether it is committing, and so was still processing records
   */
  #wasRemoved(member: Member, atMs: number, isCommitting: boolean): void {
    const { sessionTimeoutMs } = member;
    const hasSessionExpired = sessionTimeoutMs !== null && member.silenceMs >= sessionTimeoutMs;
    if (member.isPollSuspect) {
      timedOut(member, isCommitting ? 'poll' : 'suspected poll', member.pollIntervalMs!, atMs);
    } else if (member.end === null && hasSessionExpired) {
      timedOut(member, 'session', sessionTimeoutMs, atMs);
    }
    member.isPollSuspect = false;
  }

  #end(member: Member, end: NonNullable<Membership['end']>, nowMs: number): void {
    if (member.end !== null) return;
    member.end = end;
    member.endedMs = nowMs;
    const { group } = member;
    group.changedMs = nowMs;

    const ended = [...group.members.values()].filter(({ endedMs }) => endedMs !== null);
    if (ended.length <= MAX_ENDED) return;
    const oldest = ended.reduce((a, b) => (b.endedMs! < a.endedMs! ? b : a));
    group.members.delete(oldest.memberId);
  }

  #started(member: Member, { partitions }: RequestSummary, atMs: number): void {
    const valid = partitions.filter(({ topic }) => topic.length <= MAX_NAME_CHARS);
    member.group.started = valid.slice(0, MAX_STARTED).map(({ topic, partition }) => ({ topic, partition }));
    member.started = member.group.started.slice(0, 4);
    addTopics(
      member,
      valid.map(({ topic }) => topic),
    );

    for (const partition of valid) {
      const key = startKey(member.group.groupId, partition);
      const offset = partition.offset ?? -1;
      const earlier = this.#starts.get(key);
      // kafkajs recovers from OFFSET_OUT_OF_RANGE by committing a negative offset and looking it up again.
      if (earlier?.member === member && earlier.offset >= 0 && offset < 0) continue;

      // A group that crashes goes on from its last commit. Any other offset is somebody else's doing.
      const isReset = earlier !== undefined && Math.max(-1, earlier.committed) !== Math.max(-1, offset);
      const resetMs = isReset ? atMs : (earlier?.resetMs ?? Number.NEGATIVE_INFINITY);

      let rejoins = 0;
      let restarts = 0;
      if (earlier?.offset === offset && !isReset) {
        const { end } = earlier.member;
        // An application that never commits and shuts down cleanly may intend to read everything again.
        const isRestart = end === 'disconnected' || (end === 'left' && offset >= 0);
        const isRejoin = end === null || end === 'replaced';
        rejoins = earlier.rejoins + Number(isRejoin);
        restarts = earlier.restarts + Number(isRestart);
      }

      // Clients also look up committed offsets while they consume, which is no sign of progress.
      if (earlier?.member !== member) member.progressMs = atMs;
      this.#starts.set(key, { member, offset, atMs, rejoins, restarts, resetMs, committed: offset });
    }
  }

  #committed(member: Member, { partitions }: RequestSummary, nowMs: number): void {
    const { group, client } = member;
    let advance = 0;
    for (const partition of partitions) {
      const start = this.#starts.get(startKey(group.groupId, partition));
      if (start === undefined || partition.offset === null) continue;
      advance += Math.abs(partition.offset - start.committed);
      member.hasCommitted ||= partition.offset > Math.max(start.committed, 0);
      // Some tools join a group in order to rewind it.
      if (partition.offset >= 0 && partition.offset < start.committed) start.resetMs = nowMs;
      start.committed = partition.offset;
    }
    if (advance > 0) member.progressMs = nowMs;

    const { startMs, all, single } = group.commits;
    if (nowMs - startMs >= COMMIT_WINDOW_MS) {
      const perSecond = (1000 * single) / (nowMs - startMs);
      const isMostlySingle = single > 0.9 * all;
      group.singleCommits = isMostlySingle ? { client, perSecond, atMs: nowMs } : null;
      group.commits = { startMs: nowMs, all: 0, single: 0 };
    }

    group.commits.all++;
    if (advance === 1) group.commits.single++;
  }

  reset(): void {
    this.#groups.clear();
    this.#starts.clear();
    this.#ofLink = new WeakMap();
  }
}

function timedOut(member: Member, kind: Timeout['kind'], timeoutMs: number, atMs: number): void {
  const times = (member.previousTimeout?.times ?? 0) + 1;
  member.timeout = { client: member.client, kind, timeoutMs, atMs, times };
  member.group.timeout = member.timeout;
}

function subscribed(member: Member, topics: readonly string[], atMs: number): void {
  const hash = topics.reduce((sum, topic) => sum ^ javaStringHash(topic), topics.length);
  const [current, previous, oldest] = member.subscriptions;
  if (hash === current) return;
  addTopics(member, topics);

  const { group, client } = member;
  // A pattern subscription also returns to an earlier state whenever a temporary topic is deleted.
  const isAlternating = hash === previous && current === oldest;
  if (isAlternating) group.flaps = [...group.flaps.slice(-MAX_ENDED), { client, atMs }];
  member.subscriptions = [hash, ...member.subscriptions.slice(0, 2)];
}

function addTopics({ topics }: Member, names: readonly string[]): void {
  for (const name of names) {
    if (topics.size < MAX_TOPICS_PER_MEMBER && name.length <= MAX_NAME_CHARS) topics.add(name);
  }
}

function newGroup(groupId: string, nowMs: number): TrackedGroup {
  const commits = { startMs: nowMs, all: 0, single: 0 };
  return {
    groupId,
    members: new Map(),
    changedMs: nowMs,
    timeout: null,
    flaps: [],
    singleCommits: null,
    started: [],
    commits,
  };
}

function newMember(group: TrackedGroup, memberId: string, link: Link, nowMs: number): Member {
  return {
    group,
    memberId,
    link,
    client: link.client.sender,
    joinedMs: nowMs,
    endedMs: null,
    end: null,
    // A member whose join was not seen counts as static, so that it is never removed early or blamed.
    isStatic: true,
    sessionTimeoutMs: null,
    pollIntervalMs: null,
    lastRequestMs: nowMs,
    silenceMs: 0,
    progressMs: nowMs,
    hasCommitted: false,
    isPollSuspect: false,
    timeout: null,
    previousTimeout: null,
    started: [],
    topics: new Set(),
    subscriptions: [],
  };
}

function startKey(groupId: string, { topic, partition }: TopicPartition): string {
  return `${partition} ${topic} ${groupId}`;
}
