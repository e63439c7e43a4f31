import { type ErrorName, type KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import type { Timer } from '../../../../src/common/platform/clock.ts';
import type { HandlerResponse, Protocol } from './simulated-protocols.ts';
import type { Sender, SimulatedMember, Subscription, World } from './simulated-world.ts';

const SESSION_MS = 45_000;
const RETRY_MS = 100;
/** Errors after which the member must drop its partitions and rejoin. */
const FENCED: ReadonlySet<ErrorName> = new Set(['FENCED_MEMBER_EPOCH', 'UNKNOWN_MEMBER_ID']);
const RETRIABLE: ReadonlySet<ErrorName> = new Set([
  'COORDINATOR_LOAD_IN_PROGRESS',
  'COORDINATOR_NOT_AVAILABLE',
  'NOT_COORDINATOR',
]);

/**
 * Simulates a Java consumer or Kafka Streams member. Like them, it gives up revoked partitions before it takes
 * ownership of new ones, and reports each change to the coordinator.
 */
export class SimulatedConsumer implements SimulatedMember {
  readonly sender: Sender;
  readonly owned = new Set<string>();
  isAlive = true;
  /** Injects a bug: if true, the member reports that it has given up revoked partitions, but keeps reading them. */
  keepsPartitions = false;
  readonly #protocol: Protocol;
  readonly #world: World;
  /** Whether the member's predecessor may still hold the instance ID, in which case the broker must refuse the join. */
  readonly #mayBeRefused: boolean;
  #epoch = 0;
  #assigned: readonly string[] = [];
  #isRevoking = false;
  #sendsAll = true;
  #isWaiting = false;
  #heardMs: number;
  #timer: Timer | undefined;

  constructor(sender: Sender, protocol: Protocol, world: World) {
    this.sender = sender;
    this.#protocol = protocol;
    this.#world = world;
    this.#mayBeRefused = sender.instanceId !== null && world.heldInstances.has(sender.instanceId);
    if (sender.instanceId !== null) world.heldInstances.add(sender.instanceId);
    this.#heardMs = world.fixture.clock.monotonic();
    this.#beatAfter(0);
  }

  get isInSession(): boolean {
    return this.isAlive && this.#world.fixture.clock.monotonic() - this.#heardMs < SESSION_MS;
  }

  die(): void {
    this.isAlive = false;
    this.owned.clear();
    this.#timer?.cancel();
  }

  subscribe(subscription: Subscription): void {
    this.sender.subscription = subscription;
    this.#sendsAll = true;
  }

  async leave(willReturn: boolean): Promise<void> {
    const { instanceId } = this.sender;
    const epoch = willReturn && instanceId !== null ? -2 : -1;
    this.die();
    await this.#protocol.beat(this.#world.fixture, this.sender, epoch, null).then(
      () => this.#world.heldInstances.delete(instanceId ?? ''),
      () => {},
    );
  }

  #beatAfter(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#world.fixture.clock.after(delayMs, () => void this.#beat());
  }

  async #beat(): Promise<void> {
    if (this.#isWaiting) return;
    const { fixture, random, troubles } = this.#world;
    const sentMs = fixture.clock.monotonic();
    const reported = this.keepsPartitions ? this.#assigned : this.owned;
    const sentAll = this.#sendsAll;
    let response: HandlerResponse;
    this.#sendsAll = false;
    this.#isWaiting = true;
    try {
      response = await this.#protocol.beat(fixture, this.sender, this.#epoch, sentAll ? reported : null);
    } catch (failure) {
      if (this.isAlive) this.#refused(toKafkaError(failure));
      return;
    } finally {
      this.#isWaiting = false;
    }
    if (!this.isAlive) return;
    this.#heardMs = sentMs;
    const isLost = random.float() < troubles.lostResponses;
    if (response.assigned !== null) {
      this.#world.log(
        `${this.sender.memberId} gets [${response.assigned}] in epoch ${response.memberEpoch}${isLost ? ', lost' : ''}`,
      );
    }
    if (isLost) {
      // Simulate both kinds of client: after a timeout, the Java client sends all heartbeat fields again, whereas
      // librdkafka resends the same request.
      this.#sendsAll ||= sentAll || random.float() < 0.5;
      this.#beatAfter(RETRY_MS);
      return;
    }
    this.#epoch = response.memberEpoch;
    this.#beatAfter(this.#sendsAll ? 0 : response.heartbeatIntervalMs);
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
    this.#world.onChange();
    this.#sendsAll = true;
  }

  #refused({ error, message }: KafkaError): void {
    this.#world.log(`${this.sender.memberId} heartbeat in epoch ${this.#epoch}: ${error}`);
    if (FENCED.has(error)) {
      this.#world.onFenced(this, error);
      this.owned.clear();
      this.#assigned = [];
      this.#epoch = 0;
    } else if (!RETRIABLE.has(error) && !(error === 'UNRELEASED_INSTANCE_ID' && this.#mayBeRefused)) {
      this.#world.onFatal(this, `${error}: ${message}`);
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
    this.#world.fixture.clock.after(Math.floor(this.#world.random.float() * this.#world.troubles.revocationMs), () => {
      this.#isRevoking = false;
      if (!this.isAlive) return;
      if (!this.keepsPartitions) for (const partition of revoked) this.owned.delete(partition);
      this.#take();
    });
  }

  /** Takes ownership of newly assigned partitions, and reports the full assignment to the coordinator. */
  #take(): void {
    for (const partition of this.#assigned) this.owned.add(partition);
    this.#world.onChange();
    this.#sendsAll = true;
    this.#beatAfter(0);
  }
}
