import { CoordinatorType } from '../../../protocol/constants.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { METADATA } from '../../../protocol/schema/03-metadata.ts';
import { FIND_COORDINATOR } from '../../../protocol/schema/10-find-coordinator.ts';
import { SASL_HANDSHAKE } from '../../../protocol/schema/17-sasl-handshake.ts';
import { API_VERSIONS } from '../../../protocol/schema/18-api-versions.ts';
import { SASL_AUTHENTICATE } from '../../../protocol/schema/36-sasl-authenticate.ts';
import { senderOf } from '../../broker/diagnostics/collectors/clients.ts';
import { recent } from '../../broker/diagnostics/collectors/recent.ts';
import type { UnmetNeed } from '../../broker/diagnostics/evidence.ts';
import type { ObservedRequest } from '../../broker/dispatch/observation.ts';
import type { Connection } from '../../common/net/connection.ts';
import type { Clock } from '../../common/platform/clock.ts';

const MAX_ENTRIES = 500;
/** A consumer that can join its group does so as soon as it has found the coordinator. */
const JOIN_TIMEOUT_MS = 2_000;

export type Lack = UnmetNeed['lacks'][number];

/** The FindCoordinator requests for a group that nobody has used yet. */
interface Lookups {
  readonly need: UnmetNeed;
  readonly firstMs: number;
  readonly lastMs: number;
  /** The connection of the last request. */
  readonly connection: Connection;
  /** The client's connections since the first request that have done nothing but greet the broker. */
  readonly unused: Set<Connection>;
}

/** Collects what clients have needed of a later release, for the finding `needs-newer-kafka`. */
export class UnmetNeeds {
  readonly #version: string;
  readonly #missingProtocols: readonly Lack[];
  readonly #clock: Clock;
  readonly #refused = recent<string, UnmetNeed>(MAX_ENTRIES);
  readonly #groups = recent<string, Lookups | 'used'>(MAX_ENTRIES);
  readonly #clients = recent<string, 'subscribed' | 'fetching'>(MAX_ENTRIES);

  /**
   * @param missingProtocols the group protocols that the release lacks. A client that needs one usually learns this
   * from ApiVersions, and sends no request for it.
   * @param clock real time
   */
  constructor(version: string, missingProtocols: readonly Lack[], clock: Clock) {
    this.#version = version;
    this.#missingProtocols = missingProtocols;
    this.#clock = clock;
  }

  refused(observed: ObservedRequest, lack: Lack): void {
    // The finding `request-failed` would report the same error, with advice that does not apply.
    observed.isFaulted = true;
    const need = this.#needOf(observed, observed.summary().groupId, [lack], true);
    this.#refused.set(JSON.stringify([need.client.clientId, need.groupId, lack.what]), need);
  }

  /** Looks for consumers that find their coordinator, and then never use their group. */
  watch(observed: ObservedRequest): void {
    if (this.#missingProtocols.length === 0) return;
    const { clientId } = observed.context;
    this.#watchConnection(observed);

    if (observed.is(FETCH)) {
      this.#clients.set(clientId, 'fetching');
    } else if (observed.is(METADATA)) {
      if (observed.request.topics?.length && !this.#clients.has(clientId)) this.#clients.set(clientId, 'subscribed');
    } else if (observed.is(FIND_COORDINATOR)) {
      const { keyType, key, coordinatorKeys } = observed.request;
      if (keyType === CoordinatorType.GROUP) this.#lookedUp(observed, coordinatorKeys[0] ?? key);
    } else {
      const { groupId } = observed.summary();
      if (groupId !== null) this.#groups.set(groupId, 'used');
    }
  }

  #watchConnection(observed: ObservedRequest): void {
    const { connection, context } = observed;
    const isOpening = observed.is(API_VERSIONS);
    if (!isOpening && isGreeting(observed)) return;

    for (const lookups of this.#groups.values()) {
      if (lookups === 'used' || lookups.need.client.clientId !== context.clientId) continue;
      if (!isOpening) lookups.unused.delete(connection);
      else if (lookups.unused.size < MAX_ENTRIES) lookups.unused.add(connection);
    }
  }

  #lookedUp(observed: ObservedRequest, groupId: string): void {
    const earlier = this.#groups.get(groupId);
    if (earlier === 'used') return;
    const lastMs = this.#clock.monotonic();
    const need = this.#needOf(observed, groupId, this.#missingProtocols, false);
    this.#groups.set(groupId, {
      firstMs: lastMs,
      unused: new Set(),
      ...earlier,
      need,
      lastMs,
      connection: observed.connection,
    });
  }

  /** @param isFinal see `Evidence.isFinal` */
  all(isFinal: boolean): UnmetNeed[] {
    const dueMs = this.#clock.monotonic() - (isFinal ? 0 : JOIN_TIMEOUT_MS);
    const suspected = [...this.#groups.values()].flatMap((lookups) => {
      if (lookups === 'used') return [];
      const { need, firstMs, lastMs, connection, unused } = lookups;
      // The Java client asks for its topics and gives up. librdkafka disconnects from the coordinator, and in older
      // releases keeps looking for a better one. A consumer that has not subscribed yet does none of this.
      const hasSubscribed = this.#clients.get(need.client.clientId) === 'subscribed';
      const hasLeftCoordinator = !connection.isClosed && [...unused].some(({ isClosed }) => isClosed);
      const hasGivenUp = (hasSubscribed || hasLeftCoordinator) && firstMs <= dueMs;
      return hasGivenUp || lastMs - firstMs >= JOIN_TIMEOUT_MS ? [need] : [];
    });
    return [...this.#refused.values(), ...suspected];
  }

  clear(): void {
    for (const each of [this.#refused, this.#groups, this.#clients]) each.clear();
  }

  #needOf({ context }: ObservedRequest, groupId: string | null, lacks: readonly Lack[], isCertain: boolean): UnmetNeed {
    const client = senderOf(context.clientId, context.clientHost, context.session);
    return { client, groupId, version: this.#version, lacks, isCertain };
  }
}

function isGreeting(observed: ObservedRequest): boolean {
  if (observed.is(METADATA)) return observed.request.topics?.length === 0;
  return observed.is(SASL_HANDSHAKE) || observed.is(SASL_AUTHENTICATE);
}
