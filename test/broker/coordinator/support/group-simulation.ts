/**
 * Simulates one group. Its members join, leave, restart, crash and lose responses, while topics and configs change, and
 * the coordinator goes through stalled and failed writes and failovers. A consumer group also has classic members and
 * changing subscriptions, so it is upgraded and downgraded in every phase of a rebalance.
 *
 * - A partition or task never has two owners.
 * - No member gets a fatal error. In a run without faults, no member is fenced either.
 * - Once the faults stop, every subscribed partition gets an owner, and the log holds the same group as the memory.
 */
import { isDeepStrictEqual } from 'node:util';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { GroupCoordinatorConfig } from '../../../../src/broker/coordinator/group/config.ts';
import { type Random, seededRandom } from '../../../../src/common/platform/random.ts';
import { Violation } from '../../raft/simulation/safety.ts';
import { COOPERATIVE } from './classic-client.ts';
import { ConsumerFixture } from './consumer-fixture.ts';
import { settled } from './counters.ts';
import { SimulatedClassicConsumer } from './simulated-classic-consumer.ts';
import { SimulatedConsumer } from './simulated-consumer.ts';
import { consumerProtocol, type Protocol } from './simulated-protocols.ts';
import {
  parsePartition,
  type Sender,
  type SimulatedMember,
  SimulatedTopics,
  type Subscription,
  type Troubles,
  type World,
} from './simulated-world.ts';

const STEPS = 30;
/** Longer than a session and than the rebalance timeout, so every timer that is pending at its start fires. */
const TIMEOUTS_MS = 65_000;
/** Dead members can delay a classic rebalance in its join phase and again in its sync phase. */
const SETTLING_ROUNDS = 4;
/** With this many partitions, the target assignment is computed in the background. */
const MANY_PARTITIONS = 500;

const SUBSCRIPTIONS: readonly Subscription[] = [
  ['orders', 'payments'],
  ['orders'],
  ['payments', 'refunds'],
  'orders|payments',
  '.*s',
  'nothing',
];

/** The assignor lists of the classic members of one run. Those in a row have an assignor in common. */
const ASSIGNOR_LISTS: readonly (readonly (readonly string[])[])[] = [
  [[COOPERATIVE]],
  [[COOPERATIVE], [COOPERATIVE], ['range', COOPERATIVE], [COOPERATIVE, 'range']],
  [['range'], ['range', COOPERATIVE], ['roundrobin', 'range']],
];

export interface GroupOptions {
  /** Injects a bug into the members: they keep reading partitions that they report as revoked. */
  readonly keepsPartitions?: boolean;
}

/** Throws a `Violation` if an invariant is broken. Its `cause` lists the events of the run. */
export function runGroup(protocol: Protocol, seed: number, options: GroupOptions = {}): Promise<void> {
  return new GroupSimulation(protocol, seed, options).run();
}

export function runConsumerGroup(seed: number): Promise<void> {
  return runGroup(consumerProtocol(), seed);
}

class GroupSimulation implements World {
  readonly fixture: ConsumerFixture;
  readonly topics: SimulatedTopics;
  readonly random: Random;
  readonly troubles: Troubles;
  readonly heldInstances = new Set<string>();
  readonly #protocol: Protocol;
  readonly #options: GroupOptions;
  readonly #hasFaults: boolean;
  /** The probability that a new member uses the classic protocol. */
  readonly #classicShare: number;
  readonly #assignorLists: readonly (readonly string[])[];
  readonly #subscriptions: readonly Subscription[];
  readonly #members: SimulatedMember[] = [];
  readonly #events: string[] = [];
  #violation: Violation | undefined;
  #leaderEpoch = 0;

  constructor(protocol: Protocol, seed: number, options: GroupOptions) {
    const isConsumer = protocol.type === 'consumer';
    this.#protocol = protocol;
    this.#options = options;
    this.random = seededRandom(seed);
    this.#hasFaults = this.#below(4) > 0;
    this.#classicShare = isConsumer ? this.#pick([0, 0.5, 0.7, 0.7, 0.9]) : 0;
    this.#assignorLists = this.#pick(ASSIGNOR_LISTS);
    this.#subscriptions = SUBSCRIPTIONS.slice(0, isConsumer && this.#below(3) > 0 ? undefined : 1);
    this.troubles = {
      lostResponses: this.#hasFaults ? this.#below(3) * 0.1 : 0,
      revocationMs: this.#below(8000),
      latencyMs: this.#pick([0, 100, 1500]),
    };

    const orders = 1 + this.#below(6);
    const payments = isConsumer && this.#below(20) === 0 ? MANY_PARTITIONS : 1 + this.#below(4);
    // `store` is the changelog topic of the streams tasks that read `orders`.
    this.topics = new SimulatedTopics({ orders, payments, store: orders });
    const config: Partial<GroupCoordinatorConfig> = {
      ...protocol.config,
      groupInitialRebalanceDelayMs: this.#pick([0, 3000]),
      consumerMigrationPolicy: this.#below(5) === 0 ? 'upgrade' : 'bidirectional',
    };
    this.fixture = new ConsumerFixture(config);

    // Time must not pass while the coordinator continues its work in the next iteration of the event loop.
    const { clock } = this.fixture;
    clock.nextIteration = (callback) => {
      setImmediate(callback);
      clock.after(0, () => {});
    };
  }

  async run(): Promise<void> {
    await this.topics.publish(this.fixture);
    await this.fixture.coordinator.elect(0, 0);
    const moves = [
      ...this.#memberMoves(),
      ...this.#topicMoves(),
      ...(this.#hasFaults ? this.#faults() : []),
      () => this.#protocol.reconfigure(this.#below(3)),
      () => this.#advance(this.#below(60_000)),
    ];

    this.#join();
    // A later change often repairs a group by accident, so short bursts follow the long one, each with its own check.
    for (const steps of [STEPS, 1, 2, 3, 4]) {
      for (let step = 0; step < steps; step++) {
        await this.#pick(moves)();
        await this.#advance(this.#below(this.#pick([100, 3000, 6000])));
      }
      await this.#settle();
    }
    await this.#checkLog();
  }

  // Moves

  #memberMoves(): (() => unknown)[] {
    const withSome = (what: string, act: (member: SimulatedMember) => unknown) => () => {
      const member = this.#pick(this.#alive());
      if (member === undefined) return;
      this.log(`${member.sender.memberId} ${what}`);
      act(member);
    };
    const join = () => this.#join();
    const leave = withSome('leaves', (member) => member.leave(false));
    const restart = withSome('restarts', async (member) => {
      await member.leave(true);
      if (this.#below(5) === 0) await this.#grow();
      this.fixture.clock.after(this.#below(3000), () => this.#join(member.sender));
    });
    const resubscribe = withSome('changes its subscription', (member) => {
      member.subscribe(this.#pick(this.#subscriptions));
      this.log(`${member.sender.memberId} subscribes to ${JSON.stringify(member.sender.subscription)}`);
    });
    return [join, join, join, leave, leave, restart, restart, restart, resubscribe, withSome('dies', (it) => it.die())];
  }

  #topicMoves(): (() => unknown)[] {
    const { counts } = this.topics;
    const grow = () => this.#grow();
    const recreate = async () => {
      const name = this.#pick(['orders', 'refunds']);
      this.topics.delete(name);
      await this.#publishTopics();
      await this.#advance(this.#pick([0, 0, 5000]));
      counts[name] = 1 + this.#below(6);
      await this.#publishTopics();
    };
    return this.#protocol.type === 'consumer' ? [grow, recreate] : [grow];
  }

  #grow(): Promise<void> {
    const { counts } = this.topics;
    counts.orders = (counts.orders ?? 0) + 1;
    // A streams group is not ready until its changelog topic has as many partitions as its source.
    if (this.#below(4) > 0) counts.store = counts.orders;
    return this.#publishTopics();
  }

  #faults(): (() => unknown)[] {
    const { clock, coordinator, writer } = this.fixture;
    const failWrite = () => {
      this.log('the next write fails');
      writer.nextFailure = new KafkaError('NOT_ENOUGH_REPLICAS', 'alone');
    };
    const stallReplication = () => {
      this.log('replication stalls');
      writer.commitsAtOnce = false;
      clock.after(this.#below(8000), () => {
        this.log('replication resumes');
        writer.commitsAtOnce = true;
        writer.commit(0);
      });
    };
    const endHeldWrites = (fails: boolean) => {
      writer.holdsAppends = false;
      while (writer.numHeld > 0) {
        if (fails) writer.failNext(new KafkaError('NOT_ENOUGH_REPLICAS', 'alone'));
        else writer.releaseNext();
      }
    };
    const stallWrites = () => {
      this.log('writes stall');
      writer.holdsAppends = true;
      clock.after(this.#below(8000), () => {
        const fails = this.#below(3) > 0;
        this.log(fails ? 'the stalled writes fail' : 'writes resume');
        endHeldWrites(fails);
      });
    };
    const failOver = async () => {
      this.log('the coordinator fails over');
      coordinator.resign(0, null);
      endHeldWrites(this.#below(2) === 0);
      await settled();
      if (this.#below(2) === 0) writer.truncate(0, writer.log(0).highWatermark);
      writer.commit(0);

      const loadable = Promise.withResolvers<void>();
      const { read } = writer;
      writer.read = (...args) => loadable.promise.then(() => read.apply(writer, args));
      const elected = coordinator.elect(0, ++this.#leaderEpoch);
      await this.#advance(this.#pick([0, 1000]));
      writer.read = read;
      loadable.resolve();
      await elected;
    };
    return [failWrite, stallWrites, stallReplication, failOver];
  }

  /** @param before the member whose process the new member restarts, possibly with another protocol or subscription */
  #join(before?: Sender): void {
    const memberId = `c${this.#members.length}`;
    const place = before ?? { instanceId: this.#below(2) === 0 ? memberId : null, processId: `p${this.#below(4)}` };
    const keepsSubscription = before !== undefined && this.#below(4) > 0;
    const subscription = keepsSubscription ? before.subscription : this.#pick(this.#subscriptions);
    const sender = { ...place, memberId, subscription };
    const assignors = this.random.float() < this.#classicShare ? this.#pick(this.#assignorLists) : null;
    this.log(`${memberId} starts: ${JSON.stringify({ instanceId: sender.instanceId, subscription, assignors })}`);

    if (assignors !== null) this.#members.push(new SimulatedClassicConsumer(sender, assignors, this));
    else {
      const consumer = new SimulatedConsumer(sender, this.#protocol, this);
      consumer.keepsPartitions = this.#options.keepsPartitions ?? false;
      this.#members.push(consumer);
    }
  }

  /** The coordinator's work is not awaited, because it waits for replication, which may have stalled. */
  async #publishTopics(): Promise<void> {
    this.log(`topics: ${Object.entries(this.topics.counts).map(([name, n]) => `${this.topics.label(name)} ${n}`)}`);
    void this.topics.publish(this.fixture);
    await settled();
  }

  // Checks

  onChange(): void {
    const owners = new Map<string, string>();
    for (const { sender, owned, isInSession } of this.#members) {
      if (!isInSession) continue;
      for (const claim of new Set([...owned].flatMap((item) => this.#protocol.claimsOf(sender, item)))) {
        const other = owners.get(claim);
        if (other !== undefined) this.#fail(`${claim} belongs to ${other} and ${sender.memberId}`);
        owners.set(claim, sender.memberId);
      }
    }
  }

  onFenced({ sender, owned }: SimulatedMember, error: string): void {
    if (!this.#hasFaults && owned.size > 0) this.#fail(`${sender.memberId} is fenced without a fault: ${error}`);
  }

  onFatal({ sender }: SimulatedMember, error: string): void {
    this.#fail(`${sender.memberId} gets a fatal error: ${error}`);
  }

  /** Pauses the faults until the group is stable, which it must become. */
  async #settle(): Promise<void> {
    const { troubles, topics } = this;
    const { lostResponses } = troubles;
    this.log('the faults stop');
    troubles.lostResponses = 0;
    topics.counts.store = topics.counts.orders!;
    await this.#publishTopics();
    if (this.#alive().length === 0) this.#join();

    let flaw: string | undefined;
    for (let round = 0; round < SETTLING_ROUNDS; round++) {
      await this.#advance(TIMEOUTS_MS);
      flaw = await this.#findFlaw();
      if (flaw === undefined) break;
    }
    if (flaw !== undefined) throw this.#fail(flaw);
    troubles.lostResponses = lostResponses;
  }

  async #findFlaw(): Promise<string | undefined> {
    const alive = this.#alive();
    const missing = this.#protocol.allItems(
      this.topics,
      alive.map(({ sender }) => sender),
    );
    for (const member of alive) {
      const { memberId, subscription } = member.sender;
      for (const item of this.#itemsOf(member)) {
        const isSubscribed =
          this.#protocol.type === 'streams' || this.topics.resolve(subscription).includes(parsePartition(item).topic);
        const index = missing.indexOf(item);
        if (index < 0 || !isSubscribed) return `${memberId} owns ${item}, which it should not`;
        missing.splice(index, 1);
      }
    }
    if (missing.length > 0) return `${missing[0]} has no owner`;

    const { groupState, members } = await this.#protocol.describe(this.fixture).catch((failure: unknown) => {
      throw this.#fail(`the group cannot be described: ${failure}`);
    });
    if (groupState === 'Stable' && members.length === alive.length) return undefined;
    return `the group is ${groupState} with ${members.length} members, and ${alive.length} are alive`;
  }

  /** A classic member knows only topic names, so it goes on to read a recreated topic without a rebalance. */
  #itemsOf(member: SimulatedMember): Iterable<string> {
    if (!(member instanceof SimulatedClassicConsumer)) return member.owned;
    return [...member.owned].map(parsePartition).map((it) => `${this.topics.label(it.topic)}-${it.partition}`);
  }

  async #checkLog(): Promise<void> {
    const group = await this.#protocol.describe(this.fixture);
    const reader = new ConsumerFixture({}, this.fixture.writer);
    reader.image = this.fixture.image;
    await reader.coordinator.elect(0, ++this.#leaderEpoch);
    const loaded = await this.#protocol.describe(reader);
    if (!isDeepStrictEqual(loaded, group)) {
      throw this.#fail(`the log holds ${JSON.stringify(loaded)}, but the memory ${JSON.stringify(group)}`);
    }
  }

  #fail(message: string): Violation {
    this.#violation ??= new Violation(message, { cause: this.#events.slice(-99) });
    return this.#violation;
  }

  log(event: string): void {
    this.#events.push(`${this.fixture.clock.monotonic()} ${event}`);
  }

  async #advance(ms: number): Promise<void> {
    await settled();
    await this.fixture.clock.advance(ms);
    if (this.#violation !== undefined) throw this.#violation;
  }

  #alive(): SimulatedMember[] {
    return this.#members.filter(({ isAlive }) => isAlive);
  }

  #below(limit: number): number {
    return Math.floor(this.random.float() * limit);
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#below(choices.length)]!;
  }
}
