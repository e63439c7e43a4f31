import { type ErrorName, toKafkaError } from '../../../../protocol/errors.ts';
import type { Timer } from '../../../../src/common/platform/clock.ts';
import type { Random } from '../../../../src/common/platform/random.ts';
import type { ConsumerFixture } from './consumer-fixture.ts';
import type { HandlerResponse, Protocol, Sender } from './simulated-protocols.ts';

const SESSION_MS = 45_000;
const RETRY_MS = 100;
/** Errors after which the member must drop its partitions and rejoin. */
const FENCED: ReadonlySet<ErrorName> = new Set(['FENCED_MEMBER_EPOCH', 'UNKNOWN_MEMBER_ID', 'GROUP_ID_NOT_FOUND']);

export interface Troubles {
  /** The fraction of responses that are lost. */
  lostResponses: number;
  /** The maximum time that a simulated consumer takes to give up revoked partitions. */
  revocationMs: number;
}

/** The state that all simulated members share during one simulation run. */
export interface World {
  readonly fixture: ConsumerFixture;
  readonly protocol: Protocol;
  readonly random: Random;
  readonly troubles: Troubles;
  /** Called when a member has taken ownership of partitions. */
  onChange(): void;
}

/**
 * Simulates a Java consumer or Kafka Streams member. Like them, it gives up revoked partitions before it takes
 * ownership of new ones, and reports each change to the coordinator.
 */
export class SimulatedConsumer {
  readonly sender: Sender;
  /** The partitions or tasks that the member owns. */
  readonly owned = new Set<string>();
  isAlive = true;
  /** Injects a bug: if true, the member reports that it has given up revoked partitions, but keeps reading them. */
  keepsPartitions = false;
  readonly #fixture: ConsumerFixture;
  readonly #protocol: Protocol;
  readonly #random: Random;
  readonly #troubles: Troubles;
  readonly #onChange: () => void;
  #epoch = 0;
  #assigned: readonly string[] = [];
  #isRevoking = false;
  #sendsAll = true;
  #heardMs: number;
  #timer: Timer | undefined;

  constructor(sender: Sender, { fixture, protocol, random, troubles, onChange }: World) {
    this.sender = sender;
    this.#protocol = protocol;
    this.#fixture = fixture;
    this.#random = random;
    this.#troubles = troubles;
    this.#onChange = onChange;
    this.#heardMs = fixture.clock.monotonic();
    this.#beatAfter(0);
  }

  /** Whether the member's session is still alive on the broker. */
  get isInSession(): boolean {
    return this.isAlive && this.#fixture.clock.monotonic() - this.#heardMs < SESSION_MS;
  }

  die(): void {
    this.isAlive = false;
    this.owned.clear();
    this.#timer?.cancel();
  }

  /**
   * Leaves the group.
   * @param leavingEpoch the member epoch to send: -1 to leave permanently, or -2 for a static member that will rejoin
   */
  async leave(leavingEpoch = -1): Promise<void> {
    const epoch = this.#epoch;
    this.die();
    if (epoch > 0) await this.#protocol.beat(this.#fixture, this.sender, leavingEpoch, null).catch(() => {});
  }

  #beatAfter(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#fixture.clock.after(delayMs, () => void this.#beat());
  }

  async #beat(): Promise<void> {
    const sentMs = this.#fixture.clock.monotonic();
    const reported = this.keepsPartitions ? this.#assigned : this.owned;
    let response: HandlerResponse;
    try {
      response = await this.#protocol.beat(this.#fixture, this.sender, this.#epoch, this.#sendsAll ? reported : null);
    } catch (failure) {
      if (this.isAlive) this.#refused(toKafkaError(failure).error);
      return;
    }
    if (!this.isAlive) return;
    this.#heardMs = sentMs;
    if (this.#random.float() < this.#troubles.lostResponses) {
      // Simulate both kinds of client: after a timeout, the Java client sends all heartbeat fields again, whereas
      // librdkafka resends the same request.
      this.#sendsAll ||= this.#random.float() < 0.5;
      this.#beatAfter(RETRY_MS);
      return;
    }
    this.#sendsAll = false;
    this.#epoch = response.memberEpoch;
    this.#beatAfter(response.heartbeatIntervalMs);
    if (response.assigned === null) return;
    this.#assigned = response.assigned;
    this.#promote();
    this.#reconcile();
  }

  /** Promotes standby tasks to active without revoking them first, as Kafka Streams does. */
  #promote(): void {
    const promoted = this.#assigned.filter((item) => item.startsWith('a') && this.owned.has(`s${item.slice(1)}`));
    if (promoted.length === 0) return;
    for (const item of promoted) this.owned.add(item).delete(`s${item.slice(1)}`);
    this.#onChange();
    this.#sendsAll = true;
  }

  #refused(error: ErrorName): void {
    if (FENCED.has(error)) {
      this.owned.clear();
      this.#assigned = [];
      this.#epoch = 0;
    }
    this.#sendsAll = true;
    this.#beatAfter(RETRY_MS);
  }

  #reconcile(): void {
    if (this.#isRevoking) return;
    const revoked = [...this.owned].filter((partition) => !this.#assigned.includes(partition));
    if (revoked.length === 0) {
      if (this.owned.size < this.#assigned.length) this.#take();
      return;
    }
    this.#isRevoking = true;
    this.#fixture.clock.after(Math.floor(this.#random.float() * this.#troubles.revocationMs), () => {
      this.#isRevoking = false;
      if (!this.isAlive) return;
      if (!this.keepsPartitions) for (const partition of revoked) this.owned.delete(partition);
      this.#take();
    });
  }

  /** Takes ownership of newly assigned partitions, and reports the full assignment to the coordinator. */
  #take(): void {
    for (const partition of this.#assigned) this.owned.add(partition);
    this.#onChange();
    this.#sendsAll = true;
    this.#beatAfter(0);
  }
}
