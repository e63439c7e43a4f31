/**
 * Finds the leaders that this broker cannot reach, for its heartbeats to report (ADR 0084). A leader whose fetches go
 * unanswered is probed, so that slow fetches do not count. Probing continues after its partitions have other leaders.
 */
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { BrokerRegistration } from '../../metadata/image/image.ts';

export interface LeaderReachabilityOptions {
  readonly clock: Clock;
  /** `broker.session.timeout.ms`. Probing starts after a quarter of it, and may go unanswered for half of it. */
  readonly timeoutMs: number;
  readonly broker: (brokerId: number) => Pick<BrokerRegistration, 'epoch' | 'fenced'> | undefined;
  /** Sends a request that a broker can respond to immediately. */
  readonly probe: (brokerId: number) => Promise<unknown>;
}

interface Contact {
  readonly brokerEpoch: number | undefined;
  pendingFetches: number;
  /** Since when a response is outstanding, in monotonic time. */
  silentSinceMs?: number | undefined;
  probedSinceMs?: number | undefined;
  isProbing: boolean;
}

export class LeaderReachability {
  readonly #options: LeaderReachabilityOptions;
  readonly #contacts = new Map<number, Contact>();

  constructor(options: LeaderReachabilityOptions) {
    this.#options = options;
  }

  /** Observes a fetch from a leader, and returns its response. */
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

  /** Probes the silent brokers, and returns those that have not responded to earlier probes. Call it periodically. */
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
      // The broker is still silent, so the next check probes it again.
    }
    contact.isProbing = false;
  }

  #responded(contact: Contact): void {
    contact.silentSinceMs = contact.pendingFetches > 0 ? this.#options.clock.monotonic() : undefined;
    contact.probedSinceMs = undefined;
  }
}
