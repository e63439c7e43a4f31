import type { ErrorName } from '../../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../../protocol/topic-partition.ts';
import type { Generation } from '../../../../src/broker/coordinator/group/requests.ts';
import { COOPERATIVE } from './classic-client.ts';
import { assignmentBytes, parseAssignment, parseSubscription, subscriptionBytes } from './classic-payloads.ts';
import { GROUP } from './group-fixture.ts';
import { parsePartition, type Sender, type SimulatedMember, type Subscription, type World } from './simulated-world.ts';

const SESSION_MS = 45_000;
const HEARTBEAT_MS = 3000;
const RETRY_MS = 500;
const NO_GENERATION = -1;

/** The errors that the Java consumer retries after any of its requests. A timeout stands for a lost response. */
const RETRIABLE: ReadonlySet<ErrorName> = new Set([
  'REQUEST_TIMED_OUT',
  'COORDINATOR_NOT_AVAILABLE',
  'NOT_COORDINATOR',
  'REBALANCE_IN_PROGRESS',
]);

/**
 * Simulates a Java consumer with the classic protocol. It is cooperative if its only assignor is, and eager otherwise.
 * Its leader rejoins when a partition count changes.
 */
export class SimulatedClassicConsumer implements SimulatedMember {
  readonly sender: Sender;
  readonly owned = new Set<string>();
  isAlive = true;
  readonly #assignors: readonly string[];
  readonly #world: World;
  /** Older clients omit the generation, so their subscription can be the same in consecutive joins. */
  readonly #sendsGeneration: boolean;
  #memberId = '';
  #generationId = NO_GENERATION;
  #mustJoin = true;
  #joinedTopics: readonly string[] = [];
  /** The partition counts that this member watches as the leader. */
  #watched: ReadonlyMap<string, number> = new Map();
  #countsAtJoin: Readonly<Record<string, number>> = {};

  constructor(sender: Sender, assignors: readonly string[], world: World) {
    this.sender = sender;
    this.#assignors = assignors;
    this.#world = world;
    this.#sendsGeneration = world.random.float() < 0.5;
    this.#run().catch((failure: unknown) => world.onFatal(this, String(failure)));
  }

  /** The member never pauses for long, so the broker has no reason to end its session. */
  get isInSession(): boolean {
    return this.isAlive;
  }

  subscribe(subscription: Subscription): void {
    this.sender.subscription = subscription;
  }

  die(): void {
    this.isAlive = false;
    this.owned.clear();
  }

  async leave(willReturn: boolean): Promise<void> {
    const { instanceId } = this.sender;
    this.die();
    if (willReturn && instanceId !== null) return;
    const leaver = { memberId: this.#memberId, ...(instanceId !== null && { instanceId }) };
    await this.#world.fixture.leave(leaver).catch(() => {});
  }

  async #run(): Promise<void> {
    for (;;) {
      if (this.#mustJoin || this.#hasNewMetadata()) await this.#rebalance();
      else await this.#heartbeat();
    }
  }

  #hasNewMetadata(): boolean {
    const { topics } = this.#world;
    if (String(topics.resolve(this.sender.subscription)) !== String(this.#joinedTopics)) return true;
    return [...this.#watched].some(([name, count]) => (topics.counts[name] ?? 0) !== count);
  }

  async #heartbeat(): Promise<void> {
    const { fixture } = this.#world;
    await this.#sleep(HEARTBEAT_MS);
    const { error } = await this.#send('Heartbeat', async () => ({
      error: await fixture.heartbeat(this.#memberId, this.#generationId, this.sender.instanceId),
    }));
    if (error === 'REBALANCE_IN_PROGRESS') this.#mustJoin = true;
    if (error !== 'NONE') await this.#refused('Heartbeat', error);
  }

  async #rebalance(): Promise<void> {
    const isCooperative = this.#assignors.every((name) => name === COOPERATIVE);
    this.#mustJoin = true;
    this.#watched = new Map();
    this.#joinedTopics = this.#world.topics.resolve(this.sender.subscription);
    await this.#revoke(({ topic }) => !isCooperative || !this.#joinedTopics.includes(topic));

    const generation = await this.#join();
    if (generation !== undefined) await this.#sync(generation);
  }

  async #join(): Promise<Generation | undefined> {
    const { memberId: clientId, instanceId } = this.sender;
    const generationId = this.#sendsGeneration ? this.#generationId : NO_GENERATION;
    const metadata = subscriptionBytes(this.#joinedTopics, [...this.owned].map(parsePartition), generationId);
    const protocols = Object.fromEntries(this.#assignors.map((name) => [name, metadata]));
    const request = { memberId: this.#memberId, clientId, instanceId, protocols, sessionTimeoutMs: SESSION_MS };
    const response = await this.#send('JoinGroup', () => {
      this.#countsAtJoin = { ...this.#world.topics.counts };
      return this.#world.fixture.join(request);
    });

    if (response.error === 'NONE') {
      this.#memberId = response.memberId;
      this.#generationId = response.generationId!;
      return response as Generation;
    }
    if (response.error === 'MEMBER_ID_REQUIRED') this.#memberId = response.memberId;
    else if (response.error === 'COORDINATOR_LOAD_IN_PROGRESS') await this.#sleep(RETRY_MS);
    else await this.#refused('JoinGroup', response.error);
    return undefined;
  }

  async #sync(generation: Generation): Promise<void> {
    const { fixture, topics } = this.#world;
    const { generationId, protocolType, protocolName, leader, skipAssignment } = generation;
    const isLeader = leader === this.#memberId;
    if (isLeader) {
      // A restarted static leader skips the assignment, and notices only the changes since it joined.
      const counts = skipAssignment ? this.#countsAtJoin : topics.counts;
      const names = generation.members.flatMap(({ metadata }) => parseSubscription(metadata).topics);
      this.#watched = new Map(names.map((name) => [name, counts[name] ?? 0]));
    }
    const assignments = isLeader && !skipAssignment ? this.#assign(generation) : new Map();

    const identity = { groupId: GROUP, memberId: this.#memberId, groupInstanceId: this.sender.instanceId };
    let labels = new Map<string, string>();
    const response = await this.#send('SyncGroup', () => {
      labels = new Map(this.#joinedTopics.map((name) => [name, topics.label(name)]));
      return fixture.coordinator.sync({ ...identity, generationId, protocolType, protocolName, assignments });
    });
    if (response.error !== 'NONE') return this.#refused('SyncGroup', response.error);

    const assigned = parseAssignment(response.assignment!);
    if (assigned.some(({ topic }) => !labels.has(topic))) return this.#sleep(RETRY_MS);
    const names = new Set(assigned.map(partitionName));
    this.#mustJoin = await this.#revoke((partition) => !names.has(partitionName(partition)));
    this.owned.clear();
    for (const { topic, partition } of assigned) this.owned.add(`${labels.get(topic)}-${partition}`);
    this.#world.onChange();
  }

  /** Assigns in turns. The cooperative assignor withholds a partition for as long as another member reports it. */
  #assign({ protocolName, members }: Generation): Map<string, Buffer> {
    const plans = members
      .map(({ memberId, metadata }) => {
        const { topics: names, owned } = parseSubscription(metadata);
        return { memberId, names, reported: new Set(owned.map(partitionName)), assigned: [] as TopicPartition[] };
      })
      .sort((a, b) => (a.memberId < b.memberId ? -1 : 1));

    for (const [topic, count] of this.#watched) {
      const subscribers = plans.filter(({ names }) => names.includes(topic));
      for (let partition = 0; partition < count; partition++) {
        const owner = subscribers[partition % subscribers.length]!;
        const name = partitionName({ topic, partition });
        const isHeld = protocolName === COOPERATIVE && plans.some((each) => each !== owner && each.reported.has(name));
        if (!isHeld) owner.assigned.push({ topic, partition });
      }
    }
    return new Map(plans.map(({ memberId, assigned }) => [memberId, assignmentBytes(assigned)]));
  }

  /** Gives up partitions, which takes time. Resolves with whether there were any. */
  async #revoke(isRevoked: (partition: TopicPartition) => boolean): Promise<boolean> {
    const revoked = [...this.owned].filter((item) => isRevoked(parsePartition(item)));
    if (revoked.length === 0) return false;
    await this.#sleepUpTo(this.#world.troubles.revocationMs);
    for (const item of revoked) this.owned.delete(item);
    return true;
  }

  async #refused(api: string, error: ErrorName): Promise<void> {
    if (error === 'UNKNOWN_MEMBER_ID' || (error === 'ILLEGAL_GENERATION' && api !== 'JoinGroup')) {
      this.#world.onFenced(this, `${error} for ${api}`);
      this.owned.clear();
      this.#generationId = NO_GENERATION;
      this.#mustJoin = true;
      if (error === 'UNKNOWN_MEMBER_ID') this.#memberId = '';
    } else if (!RETRIABLE.has(error)) this.#world.onFatal(this, `${error} for ${api}`);
    await this.#sleep(error === 'REBALANCE_IN_PROGRESS' ? 1 : RETRY_MS);
  }

  async #send<T extends { readonly error: ErrorName }>(
    api: string,
    request: () => Promise<T>,
  ): Promise<T | { readonly error: 'REQUEST_TIMED_OUT' }> {
    const { random, troubles } = this.#world;
    await this.#sleepUpTo(troubles.latencyMs);
    const sent = `${this.sender.memberId} ${api} in generation ${this.#generationId}`;
    if (api !== 'Heartbeat') this.#world.log(sent);
    const response = await request();
    await this.#sleepUpTo(troubles.latencyMs);
    const isLost = random.float() < troubles.lostResponses;
    if (api !== 'Heartbeat' || response.error !== 'NONE') {
      this.#world.log(`${sent}: ${response.error}${isLost ? ', lost' : ''}`);
    }
    return isLost ? { error: 'REQUEST_TIMED_OUT' } : response;
  }

  #sleepUpTo(maxMs: number): Promise<void> {
    return this.#sleep(Math.floor(this.#world.random.float() * maxMs));
  }

  /** Never resolves once the member has died. */
  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#world.fixture.clock.after(ms, () => this.isAlive && resolve()));
  }
}
