import { CoordinatorType } from '../../../protocol/constants.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { METADATA } from '../../../protocol/schema/03-metadata.ts';
import { FIND_COORDINATOR } from '../../../protocol/schema/10-find-coordinator.ts';
import { senderOf } from '../../broker/diagnostics/collectors/clients.ts';
import { recent } from '../../broker/diagnostics/collectors/recent.ts';
import type { UnmetNeed } from '../../broker/diagnostics/evidence.ts';
import type { ObservedRequest } from '../../broker/dispatch/observation.ts';
import type { Clock } from '../../common/platform/clock.ts';

const MAX_ENTRIES = 500;
/** A consumer that can join its group does so as soon as it has found the coordinator. */
const JOIN_TIMEOUT_MS = 2_000;

export type Lack = UnmetNeed['lacks'][number];

/** What a client has done so far towards joining a group. */
interface Progress {
  hasSubscribed?: boolean;
  lookup?: { readonly need: UnmetNeed; readonly atMs: number };
  hasWorked?: boolean;
}

/** Collects what clients have needed of a later release, for the finding `needs-newer-kafka`. */
export class UnmetNeeds {
  readonly #version: string;
  readonly #hiddenProtocols: readonly Lack[];
  readonly #clock: Clock;
  readonly #refused = recent<string, UnmetNeed>(MAX_ENTRIES);
  readonly #progress = recent<string, Progress>(MAX_ENTRIES);

  /**
   * @param hiddenProtocols the group protocols whose APIs the release does not offer. A client that needs one gives up
   * without sending a request for it.
   * @param clock real time
   */
  constructor(version: string, hiddenProtocols: readonly Lack[], clock: Clock) {
    this.#version = version;
    this.#hiddenProtocols = hiddenProtocols;
    this.#clock = clock;
  }

  refused(observed: ObservedRequest, lack: Lack): void {
    // The finding `request-failed` would report the same error, with advice that does not apply.
    observed.isFaulted = true;
    const need = this.#needOf(observed, observed.summary().groupId, [lack], true);
    this.#refused.set(JSON.stringify([need.client.clientId, need.groupId, lack.what]), need);
  }

  /** Looks for consumers that find their coordinator, and then neither use their group nor fetch. */
  watch(observed: ObservedRequest): void {
    if (this.#hiddenProtocols.length === 0) return;
    const { clientId } = observed.context;
    const progress = this.#progress.get(clientId) ?? {};
    if (progress.hasWorked) return;
    this.#progress.set(clientId, progress);

    if (observed.is(METADATA)) {
      progress.hasSubscribed ||= (observed.request.topics?.length ?? 0) > 0;
    } else if (observed.is(FIND_COORDINATOR)) {
      const { keyType, key, coordinatorKeys } = observed.request;
      if (keyType !== CoordinatorType.GROUP) return;
      const need = this.#needOf(observed, coordinatorKeys[0] ?? key, this.#hiddenProtocols, false);
      progress.lookup ??= { need, atMs: this.#clock.monotonic() };
    } else {
      progress.hasWorked = observed.is(FETCH) || observed.summary().groupId !== null;
    }
  }

  /** @param isFinal see `Evidence.isFinal` */
  all(isFinal: boolean): UnmetNeed[] {
    const dueMs = this.#clock.monotonic() - (isFinal ? 0 : JOIN_TIMEOUT_MS);
    const suspected = [...this.#progress.values()].flatMap(({ hasSubscribed, lookup, hasWorked }) =>
      hasSubscribed && !hasWorked && lookup !== undefined && lookup.atMs <= dueMs ? [lookup.need] : [],
    );
    return [...this.#refused.values(), ...suspected];
  }

  clear(): void {
    this.#refused.clear();
    this.#progress.clear();
  }

  #needOf({ context }: ObservedRequest, groupId: string | null, lacks: readonly Lack[], isCertain: boolean): UnmetNeed {
    const client = senderOf(context.clientId, context.clientHost, context.session);
    return { client, groupId, version: this.#version, lacks, isCertain };
  }
}
