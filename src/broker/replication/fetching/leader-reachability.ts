import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { BrokerRegistration } from '../../metadata/image/image.ts';

export interface LeaderReachabilityOptions {
  readonly clock: Clock;
  /**
   * `broker.session.timeout.ms`. A leader is probed after it has been silent for a quarter of this time, and counts as
   * unreachable once probes have gone unanswered for half of this time.
   */
  readonly timeoutMs: number;
  readonly broker: (brokerId: number) => Pick<BrokerRegistration, 'epoch' | 'fenced'> | undefined;
  /** Sends a request that a broker can respond to immediately. */
  readonly probe: (brokerId: number) => Promise<unknown>;
}

interface Contact {
  readonly brokerEpoch: number | undefined;
  pendingFetches: number;
  /** The monotonic time at which this broker started waiting for a response from the leader. */
  silentSinceMs?: number | undefined;
  probedSinceMs?: number | undefined;
  isProbing: boolean;
}

/**
 * Detects leaders that this broker cannot reach, so that it can report them in its heartbeats (ADR 0034). When a leader
 * stops responding to fetches, it is sent a separate probe request, to distinguish an unreachable leader from a slow
 * fetch. Probing continues even after that broker's partitions have moved to other leaders.
 */
export class LeaderReachability {
  readonly #options: LeaderReachabilityOptions;
  readonly #contacts = new Map<number, Contact>();

  constructor(options: LeaderReachabilityOptions) {
    this.#options = options;
  }

  /** Tracks a pending fetch to detect whether the leader is responding, and passes the response through. */
  track<T>(leaderId: number, response: Promise<T>): Promise<T> {
    const { clock, broker } = this.#options;
    const contact: Contact = getOrInsert(this.#contacts, leaderId, () => ({
      brokerEpoch: broker(leaderId)?.epoch,
      pendingFetches: 0,
      isProbing: false,
    }));
    contact.pendingFetches++;
    contact.silentSinceMs ??= clock.monotonic();
    response.then(
      () => {
        contact.pendingFetches--;
        this.#responded(contact);
      },
      () => contact.pendingFetches--,
    );
    return response;
  }

  /**
   * Probes the leaders that have stopped responding to fetches, and returns the IDs of those that have not responded to
   * earlier probes either. Call this periodically.
   */
  check(): number[] {
    const { clock, timeoutMs, broker } = this.#options;
    const nowMs = clock.monotonic();
    const unreachable: number[] = [];
    for (const [id, contact] of this.#contacts) {
      const registration = broker(id);
      if (registration?.fenced !== false || registration.epoch !== contact.brokerEpoch) {
        this.#contacts.delete(id);
      } else if (nowMs - (contact.silentSinceMs ?? nowMs) >= timeoutMs / 4) {
        contact.probedSinceMs ??= nowMs;
        if (nowMs - contact.probedSinceMs >= timeoutMs / 2) unreachable.push(id);
        if (!contact.isProbing) void this.#probe(id, contact);
      }
    }
    return unreachable;
  }

  async #probe(brokerId: number, contact: Contact): Promise<void> {
    contact.isProbing = true;
    try {
      await this.#options.probe(brokerId);
      this.#responded(contact);
    } catch {
      // The probe failed, so the next check will probe this broker again.
    }
    contact.isProbing = false;
  }

  #responded(contact: Contact): void {
    contact.silentSinceMs = contact.pendingFetches > 0 ? this.#options.clock.monotonic() : undefined;
    contact.probedSinceMs = undefined;
  }
}
