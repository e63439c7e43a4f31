import { partitionKey, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Connection } from '../../common/net/connection.ts';
import type { Timer } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Collectors } from './collectors/collectors.ts';
import type { Member, TrackedGroup } from './collectors/members.ts';
import { isSameClient, nameOf, termsOf } from './libraries.ts';
import type { DiagnosticsPorts } from './ports.ts';

/** The time that a live consumer has to reconnect. */
const GRACE_MS = 1000;
/** How long a join counts as waiting. A member of a KIP-848 group is admitted at once, and then waits for partitions. */
const WAITING_MS = 10_000;

/**
 * Removes a group member whose process has died as soon as another is waiting to join, instead of after its session
 * timeout (ADR 0136). A member that is removed by mistake only rejoins, as after a session timeout.
 */
export class DeadMembers {
  readonly #ports: DiagnosticsPorts;
  readonly #collectors: Collectors;
  readonly #logger: Logger;
  readonly #timers = new Set<Timer>();
  /** The latest attempt to join each group. */
  readonly #joinedMs = new WeakMap<TrackedGroup, number>();
  readonly #removed = new WeakSet<Member>();
  /** The connections on which disconnected members have come back. */
  readonly #returned = new WeakMap<Member, Connection>();

  constructor(ports: DiagnosticsPorts, collectors: Collectors, logger: Logger) {
    this.#ports = ports;
    this.#collectors = collectors;
    this.#logger = logger;
  }

  /** Call this as soon as a request with a member ID arrives, because its response may take a whole rebalance. */
  named(groupId: string, memberId: string, connection: Connection): void {
    const member = this.#collectors.members.group(groupId)?.members.get(memberId);
    if (member?.end === 'disconnected') this.#returned.set(member, connection);
  }

  /** Call this before the join is handled, so that the new member can take over without a second rebalance. */
  joining(groupId: string, memberId: string): void {
    const group = this.#collectors.members.group(groupId);
    if (group === undefined) return;
    this.#joinedMs.set(group, this.#ports.clock.monotonic());
    for (const member of group.members.values()) if (member.memberId !== memberId) this.#removeIfDead(member);
  }

  disconnected(member: Member): void {
    const { clock } = this.#ports;
    // Timers can fire a little early.
    const timer = clock.after(GRACE_MS + 10, () => {
      this.#timers.delete(timer);
      const joinedMs = this.#joinedMs.get(member.group) ?? Number.NEGATIVE_INFINITY;
      const isRecent = (atMs: number): boolean => clock.monotonic() - atMs < WAITING_MS;
      // Look for a recent join by another member. Some hot reloaders start the new process before they stop the old one.
      const hasSuccessor =
        (joinedMs > member.progressMs && isRecent(joinedMs)) ||
        [...member.group.members.values()].some(
          (other) => other.end === null && other.joinedMs > member.joinedMs && isRecent(other.joinedMs),
        );
      if (hasSuccessor) this.#removeIfDead(member);
    });
    this.#timers.add(timer);
  }

  #removeIfDead(member: Member): void {
    const { clock, config, groups } = this.#ports;
    const { end, endedMs, isStatic, memberId, group, client } = member;
    const nowMs = clock.monotonic();
    if (end !== 'disconnected' || isStatic || nowMs - endedMs! < GRACE_MS || this.#removed.has(member)) return;
    if (this.#returned.get(member)?.isClosed === false || this.#mayBeAlive(member, nowMs)) return;
    this.#removed.add(member);
    const { groupId } = group;
    const leftMs = (member.sessionTimeoutMs ?? config.groupConsumerSessionTimeoutMs) - (nowMs - member.lastRequestMs);
    groups.leave(groupId, [{ memberId, groupInstanceId: null, reason: 'its connections have closed' }]).then(
      ([error]) => {
        if (error !== 'NONE') return;
        this.#logger.info(
          { groupId },
          `${nameOf(client)} exited without leaving group ${groupId}, so Samsa has removed it. In production, its ` +
            `successor would have waited another ${Math.max(0, Math.round(leftMs / 1000))} s. Call ${termsOf(client).close} on ` +
            'shutdown. To wait as in production, set samsa.group.remove.disconnected.members=false.',
        );
      },
      (err) => this.#logger.debug({ err, groupId }, 'failed to remove a disconnected member'),
    );
  }

  /**
   * Whether the member has lost only its coordinator connection, or is fetching again before its next heartbeat is due.
   * Another application with the same client ID may be fetching its partitions too, but a process that dies closes a
   * fetch connection at the same moment, and its successor joins a group before it fetches.
   */
  #mayBeAlive({ started, client, endedMs }: Member, nowMs: number): boolean {
    // This broker cannot see fetches from other leaders, so it must assume that such a member is alive.
    const isLedElsewhere = ({ topic, partition }: TopicPartition): boolean => {
      const leader = this.#ports.image().topicsByName.get(topic)?.partitions.get(partition)?.leader;
      return leader !== undefined && leader !== this.#ports.config.nodeId;
    };
    if (started.length > 0 && started.every(isLedElsewhere)) return true;
    const byPartition = this.#collectors.reads.byPartition(nowMs);
    const reads = started
      .flatMap(({ topic, partition }) => {
        const topicId = this.#ports.image().topicsByName.get(topic)?.id ?? '';
        return byPartition.get(partitionKey({ topicId, partition })) ?? [];
      })
      .filter((read) => isSameClient(read.client, client));
    const isSimultaneous = (closedMs: number | null) => closedMs !== null && Math.abs(closedMs - endedMs!) < GRACE_MS;
    if (reads.length === 0) {
      // A member without partitions sends no fetches, so any other open connection of its client shows that it is alive.
      const { links = [], closedMs = [] } = this.#collectors.clients.all(nowMs).find((c) => c.sender === client) ?? {};
      return [...links].some(({ openedMs }) => openedMs <= endedMs!) && closedMs.filter(isSimultaneous).length < 2;
    }
    const hasClosed = reads.some(({ closedMs }) => isSimultaneous(closedMs));
    return reads.some(
      ({ closedMs, firstMs }) =>
        closedMs === null &&
        (firstMs < endedMs! ? !hasClosed : !this.#collectors.members.hasJoined(client, endedMs!, firstMs)),
    );
  }

  close(): void {
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
  }
}
