import { FETCH } from '../../protocol/schema/01-fetch.ts';
import { JOIN_GROUP } from '../../protocol/schema/11-join-group.ts';
import { SYNC_GROUP } from '../../protocol/schema/14-sync-group.ts';
import { recent } from '../broker/diagnostics/collectors/recent.ts';
import type { InterceptedRequest, Interceptor } from '../broker/dispatch/dispatcher.ts';
import { consumerWaitMs } from '../broker/handlers/shared/consumer-wait.ts';
import { type Connection, isLocal } from '../common/net/connection.ts';
import type { Clock } from '../common/platform/clock.ts';
import type { MemberGrace } from '../common/platform/member-grace.ts';
import { HEARTBEAT_TIMEOUT_MS, isKafkajsJoin, MEMBER_APIS, REACTION_TIMEOUT_MS } from './connected-consumers.ts';
import type { Faults } from './faults/faults.ts';

const MAX_MEMBERS = 10_000;
const REFUSALS = ['UNKNOWN_MEMBER_ID', 'FENCED_MEMBER_EPOCH', 'FENCED_INSTANCE_ID'];

interface Member {
  readonly clientId: string;
  readonly isKafkajs: boolean;
  readonly connection: Pick<Connection, 'isClosed'>;
  /** Whether an injected fault stops its heartbeats. */
  isBlocked(): boolean;
  readonly seenAtMs: number;
  /** The longest wait for one of its heartbeats so far. Undefined before the first. */
  readonly intervalMs: number | undefined;
  /** Since when the broker has been responding that it is no longer a member. */
  refusedAtMs: number | undefined;
}

/**
 * Tracks which group members are running in real time. `clock.advance` expires only the others, and `expireMembers`
 * does not wait for them.
 */
export class Heartbeats {
  readonly #clock: Clock;
  readonly #members = recent<string, Member>(MAX_MEMBERS);
  /** When the latest fetch of each client ID returns at the latest. */
  readonly #fetchEndsAtMs = recent<string, number>(MAX_MEMBERS);

  /** @param clock real time, since that is what clients run on */
  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The interceptor for a broker with these faults. Place it after them, so that a blocked heartbeat does not count. */
  behind(scopes: readonly Faults[]): { readonly intercept: Interceptor } {
    return { intercept: (intercepted) => this.#track(intercepted, scopes) };
  }

  #track(intercepted: InterceptedRequest, scopes: readonly Faults[]): undefined {
    const { observed, context, broker, afterwards } = intercepted;
    const { connection } = observed;
    const { clientId } = context;
    // In-process clients run on the broker's clock.
    if (isLocal(connection)) return;
    if (observed.is(FETCH)) {
      this.#fetchEndsAtMs.set(clientId, this.#clock.monotonic() + consumerWaitMs(observed.request, broker.config));
    }
    if (!MEMBER_APIS.some(([request]) => request === observed.api.request)) return;

    const { groupId, memberId } = observed.summary();
    const key = JSON.stringify([groupId, memberId]);
    const last = this.#members.get(key);
    const seenAtMs = this.#clock.monotonic();
    const isHeartbeat = last !== undefined && !observed.is(JOIN_GROUP) && !observed.is(SYNC_GROUP);
    const intervalMs = isHeartbeat ? Math.max(last.intervalMs ?? 0, seenAtMs - last.seenAtMs) : last?.intervalMs;
    const isBlocked = () => scopes.some((faults) => faults.blocksHeartbeats(clientId, groupId));
    const isKafkajs = observed.is(JOIN_GROUP) ? isKafkajsJoin(observed.request) : last?.isKafkajs === true;
    const refusedAtMs = last?.refusedAtMs;
    const member: Member = { clientId, isKafkajs, connection, isBlocked, seenAtMs, intervalMs, refusedAtMs };
    this.#members.set(key, member);
    afterwards.push(() => {
      const isRefused = REFUSALS.includes(observed.summary().error ?? '');
      member.refusedAtMs = isRefused ? (refusedAtMs ?? this.#clock.monotonic()) : undefined;
      return undefined;
    });
  }

  /**
   * Whether a member that has been removed from its group is about to rejoin it. It is not if it has stopped, or if it
   * knows of its removal but is not being polled. kafkajs sends nothing at all while its handler runs.
   */
  willRejoin(groupId: string, memberId: string): boolean {
    if (!this.#isRunning(groupId, memberId, 0)) return false;
    const { clientId, isKafkajs, seenAtMs, refusedAtMs } = this.#members.get(JSON.stringify([groupId, memberId]))!;
    const activeAtMs = isKafkajs ? Math.max(seenAtMs, this.#fetchEndsAtMs.get(clientId) ?? 0) : refusedAtMs;
    return activeAtMs === undefined || this.#clock.monotonic() < activeAtMs + REACTION_TIMEOUT_MS;
  }

  readonly grace: MemberGrace = (groupId, timeoutMs, memberIds) => {
    const endMs = this.#clock.monotonic() + timeoutMs;
    return () =>
      this.#clock.monotonic() < endMs && [...memberIds()].some((id) => this.#isRunning(groupId, id, timeoutMs));
  };

  /** Whether the member is connected, and has not missed a heartbeat. */
  #isRunning(groupId: string, memberId: string, timeoutMs: number): boolean {
    const member = this.#members.get(JSON.stringify([groupId, memberId]));
    if (member === undefined || member.connection.isClosed || member.isBlocked()) return false;
    // Clients do not send their heartbeat interval, but are advised to keep it below a third of the session timeout.
    const maxSilenceMs = member.intervalMs === undefined ? timeoutMs / 2 : 2 * member.intervalMs;
    return this.#clock.monotonic() - member.seenAtMs < Math.max(maxSilenceMs, HEARTBEAT_TIMEOUT_MS);
  }
}
