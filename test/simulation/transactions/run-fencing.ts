/**
 * Simulates correct transactional producers while their coordinators are paused, deposed, restarted and killed. A
 * producer that nobody has fenced must get only retriable or abortable errors, and a fenced one must be told so.
 */
import { type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { partitionForKey } from '../../../src/common/collections/java-hash.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import { BrokerCluster, CLIENT, imageOf, type Node } from '../broker-cluster.ts';
import { bootPrepared, SETTINGS, type Variant } from '../cluster/run-cluster.ts';
import { faultsOf, throwIfAny } from './check-history.ts';
import { type RecordedTransaction, Recorder } from './recorder.ts';
import { outcomesOf, readToEnd, type TransactionsRun } from './run-transactions.ts';
import { TransactionClients } from './transaction-clients.ts';
import { TransactionalProducer } from './transactional-producer.ts';

/** Durable, because a coordinator that has lost records cannot tell who is fenced. */
const DURABLE: Variant = { settings: SETTINGS };
const TRANSACTIONAL_IDS = ['a', 'b', 'c', 'd'];
const written = [0, 1].map((partition) => ({ topic: 'orders', partition }));
const TROUBLE_MS = 6000;
/** Long enough for the other brokers to elect a new coordinator. */
const ABSENCE_MS = [2000, 6000] as const;
const CALM_MS = 60_000;
/** Transactions with the short timeout often exceed it, and those with the long one never do. */
const TRANSACTION_TIMEOUTS_MS = [500, 600_000, 600_000];

const FENCING: readonly ErrorName[] = ['PRODUCER_FENCED', 'INVALID_PRODUCER_EPOCH'];
/** The Java producer can abort after any other error of a Produce request. */
const FATAL_FOR_RECORDS: readonly ErrorName[] = ['PRODUCER_FENCED', 'INVALID_PRODUCER_ID_MAPPING'];

/** Throws a `Violation` if a guarantee is broken. */
export async function runFencing(seed: number): Promise<TransactionsRun> {
  const world = new BrokerCluster(seed, [1, 2000]);
  await bootPrepared(world, [1, 2, 3], DURABLE);
  const recorder = new Recorder();

  let isCalm = false;
  const applications = TRANSACTIONAL_IDS.map((id) => new Application(world, recorder, id, () => isCalm));
  const writing = Promise.all(applications.map((application) => application.run()));
  writing.catch((failure) => world.fail(failure));
  world.time.after(world.between([0, 1000]), () => trouble(world));
  world.repeat([500, 6000], () => {
    if (!isCalm) trouble(world);
  });
  await world.run(TROUBLE_MS);
  isCalm = true;
  world.calm();
  await world.settled('all producers end their transactions', writing, CALM_MS);

  await new TransactionClients({ world, recorder, written, copyTopic: '' }).checkStable(written, CALM_MS);
  const finalReads = await readToEnd(world, recorder, written);
  throwIfAny(faultsOf({ transactions: recorder.transactions, reads: [], finalReads, copiedPartitions: [] }));
  return { digest: world.digest, outcomes: outcomesOf(recorder) };
}

function trouble(world: BrokerCluster): void {
  const node = coordinatorOf(world, world.pick(TRANSACTIONAL_IDS)!);
  if (node === undefined) return;
  const { machine } = node;
  const dice = world.random.float();
  if (dice < 0.1) world.restart(node);
  else if (dice < 0.3) world.trouble(machine);
  else {
    // Clients still reach a deposed coordinator. A paused one finds their requests when it continues.
    const isPaused = dice < 0.6;
    world.tell(`${machine.name} is ${isPaused ? 'paused' : 'cut off from the other brokers'}`);
    const others = [...world.machines.map(({ name }) => name), ...(isPaused ? [CLIENT] : [])];
    for (const other of others) if (other !== machine.name) world.network.cut(machine.name, other);
    const resume = isPaused ? machine.pause() : undefined;
    world.time.after(world.between(ABSENCE_MS), () => {
      world.tell(`${machine.name} is back`);
      resume?.();
      world.network.heal();
    });
  }
}

function coordinatorOf(world: BrokerCluster, transactionalId: string): Node | undefined {
  const witness = world.pick(world.nodes);
  if (witness === undefined) return undefined;
  const { partitions } = imageOf(witness).topicsByName.get('__transaction_state')!;
  const { leader } = partitions.get(partitionForKey(transactionalId, partitions.size))!;
  return world.nodes.find(({ id }) => id === leader);
}

/** One instance of an application. */
interface Instance {
  readonly name: string;
  readonly producer: TransactionalProducer;
  readonly transactionTimeoutMs: number;
  /** When its open transaction began. */
  beganMs: number;
  /** `starting` until the successor's InitProducerId has succeeded. */
  successor?: 'starting' | 'running';
}

/** Writes transactions under one transactional ID, and replaces its producer now and then, and whenever it is fenced. */
class Application {
  readonly #world: BrokerCluster;
  readonly #recorder: Recorder;
  readonly #transactionalId: string;
  readonly #isOver: () => boolean;
  #instances = 0;
  #transactions = 0;
  /**
   * The first InitProducerId requests of new producers that got no response. Each may still arrive and fence a
   * producer, because no broker can tell it from the request of a successor.
   */
  #strayInits = 0;

  constructor(world: BrokerCluster, recorder: Recorder, transactionalId: string, isOver: () => boolean) {
    this.#world = world;
    this.#recorder = recorder;
    this.#transactionalId = transactionalId;
    this.#isOver = isOver;
  }

  async run(): Promise<void> {
    const world = this.#world;
    const zombies: Promise<void>[] = [];
    let instance = await this.#start();

    while (!this.#isOver()) {
      const current = instance;
      try {
        await world.sleep(world.between([0, world.chance(0.3) ? 2000 : 100]));
        await this.#rediscover(current);
        if (world.chance(0.2)) await this.#bumpEpoch(current);
        const transaction = await this.#write(current);
        if (transaction === undefined || world.chance(0.85)) {
          await this.#end(current, transaction);
          continue;
        }

        current.successor = 'starting';
        zombies.push(this.#linger(current, transaction).catch((failure) => world.fail(failure)));
        instance = await this.#start();
        current.successor = 'running';
      } catch (failure) {
        this.#judge(current, failure);
        instance = await this.#start();
      }
    }
    await Promise.all(zombies);
  }

  async #start(): Promise<Instance> {
    const world = this.#world;
    const transactionVersion = world.chance(0.5) ? 1 : 2;
    const transactionTimeoutMs = world.pick(TRANSACTION_TIMEOUTS_MS)!;
    const client = world.newClient({ 'request.timeout.ms': String(world.pick([1000, 5000])) });
    await client.any().catch(() => {});
    const producer = new TransactionalProducer(client, {
      transactionalId: this.#transactionalId,
      transactionVersion,
      transactionTimeoutMs,
      retryTimeoutMs: CALM_MS,
    });

    const name = `${this.#transactionalId}.${this.#instances++} (version ${transactionVersion})`;
    try {
      await producer.init(() => this.#strayInits++);
    } catch (failure) {
      // A client that has never reached a broker gives up at once.
      if (failure instanceof KafkaError) throw new Violation(`${name} cannot start: ${failure.error}`);
      await world.sleep(100);
      return this.#start();
    }
    return { name, producer, transactionTimeoutMs, beganMs: Number.POSITIVE_INFINITY };
  }

  /** Sometimes asks any broker for the coordinator, as a client does after losing its connection. The answer may be outdated. */
  async #rediscover({ producer }: Instance): Promise<void> {
    const named = this.#world.chance(0.5) ? coordinatorOf(this.#world, this.#transactionalId) : undefined;
    if (named !== undefined) await producer.switchCoordinator({ host: named.machine.name, port: 9092 });
  }

  /** Sometimes kills the coordinator after it has stored the new epoch, and before its response arrives. */
  async #bumpEpoch({ producer }: Instance): Promise<void> {
    const world = this.#world;
    const coordinator = world.chance(0.1) ? coordinatorOf(world, this.#transactionalId) : undefined;
    if (coordinator !== undefined) world.time.after(world.between([2, 15]), () => world.crash(coordinator.machine));
    await producer.init();
  }

  /** Begins a transaction. Resolves with undefined if it must be aborted. */
  async #write(instance: Instance): Promise<RecordedTransaction | undefined> {
    const world = this.#world;
    const { producer } = instance;
    const value = `${instance.name}#${this.#transactions++}`;
    const transaction = this.#recorder.begin(value);
    const place = world.pick(written)!;
    const isLate = world.chance(0.05);
    instance.beganMs = world.time.monotonic();

    if (producer.transactionVersion === 1) await producer.addPartition(place);
    try {
      const send = () => producer.send(place, [value], isLate ? world.between([0, 100]) : undefined);
      await transaction.write(partitionName(place), [{ value }], send);
    } catch (failure) {
      if (failure instanceof KafkaError && !FATAL_FOR_RECORDS.includes(failure.error)) return undefined;
      throw failure;
    }

    try {
      if (world.chance(0.3)) await producer.sendOffsets('copiers', [{ ...place, offset: 0 }]);
    } catch (failure) {
      if (failure instanceof KafkaError && failure.error === 'TRANSACTION_ABORTABLE') return undefined;
      throw failure;
    }
    if (world.chance(0.2)) await world.sleep(world.between([0, 1500]));
    return transaction;
  }

  async #end(instance: Instance, transaction: RecordedTransaction | undefined): Promise<void> {
    const { producer } = instance;
    await this.#rediscover(instance);
    if (transaction === undefined || this.#world.chance(0.3)) await producer.abort();
    else await transaction.commit(() => producer.commitOrThrow());
    instance.beganMs = Number.POSITIVE_INFINITY;
  }

  /** Makes one more request of a producer that is being replaced. */
  async #linger(zombie: Instance, transaction: RecordedTransaction): Promise<void> {
    const world = this.#world;
    await world.sleep(world.between([0, world.pick([30, 1000])!]));
    const isFenced = zombie.successor === 'running';
    try {
      await (world.chance(0.3) ? zombie.producer.init() : this.#end(zombie, transaction));
    } catch (failure) {
      return this.#judge(zombie, failure);
    }
    if (isFenced) throw new Violation(`${zombie.name} is fenced, but is not told so`);
  }

  /** Throws unless the producer deserves the error that has ended it. */
  #judge({ name, successor, beganMs, transactionTimeoutMs }: Instance, failure: unknown): void {
    if (!(failure instanceof KafkaError)) throw failure;
    this.#world.tell(`${name} ends: ${failure.message}`);

    const isFencing = FENCING.includes(failure.error);
    const hasTimedOut = this.#world.time.monotonic() - beganMs > transactionTimeoutMs;
    if (successor !== undefined || hasTimedOut) {
      if (isFencing) return;
      throw new Violation(`${name} may be fenced, but is not told so: ${failure.error}: ${failure.message}`);
    }
    if (isFencing && this.#strayInits-- > 0) return;
    throw new Violation(`nobody has fenced ${name}, but it gets a fatal error: ${failure.error}: ${failure.message}`);
  }
}
