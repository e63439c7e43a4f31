/**
 * Transactional clients that write, read and copy messages, and deliberately misbehave while doing so. They abort
 * transactions, pause until a transaction times out, give up on requests that still reach the broker afterwards, and
 * start a replacement producer while the old one is still running as a zombie.
 */
import { LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { listOffsets } from '../../../src/client/consume/offsets.ts';
import { PartitionReader } from '../../../src/client/consume/partition-reader.ts';
import { committedOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { ConnectionError } from '../../../src/common/net/client-socket.ts';
import { Violation } from '../../broker/raft/simulation/safety.ts';
import type { World } from '../world.ts';
import type { Read } from './history.ts';
import type { RecordedTransaction, Recorder } from './recorder.ts';
import { TransactionalProducer } from './transactional-producer.ts';

const TRANSACTION_TIMEOUT_MS = 2000;
/** The longest time that a batch may be in flight. */
export const LATEST_MS = 2000;
/** How long a client keeps retrying a failed request. */
const TIMEOUT_MS = 3000;
export const CLIENT_PROPERTIES = { 'request.timeout.ms': '1000', 'default.api.timeout.ms': String(TIMEOUT_MS) };
const GROUP = 'copiers';

/** A simulation with one or more brokers. */
export interface BrokerWorld extends World {
  newClient(properties?: Readonly<Record<string, string>>): Cluster;
  finish<T>(work: Promise<T>): Promise<T>;
}

export interface ClientsOptions {
  readonly world: BrokerWorld;
  readonly recorder: Recorder;
  /** The partitions that the writing clients produce to and the copying clients consume from. */
  readonly written: readonly TopicPartition[];
  /**
   * The topic that messages are copied to. Each copy goes to the partition with the same number as its source
   * partition.
   */
  readonly copyTopic: string;
}

export class TransactionClients {
  readonly reads: Read[] = [];
  readonly #options: ClientsOptions;
  /** For each source partition, the offset below which everything has been copied. */
  readonly #copied = new Map<string, number>();

  constructor(options: ClientsOptions) {
    this.#options = options;
  }

  /** Writes transactions until `isOver` returns true. */
  write(transactionalId: string, isOver: () => boolean): Promise<void> {
    return this.#inLives(transactionalId, isOver, async (producer, name) => {
      for (let i = 0; !isOver() && (await this.#writeOnce(producer, `${name}#${i}`)); i++) await this.#pause(200);
    });
  }

  /**
   * Commits a transaction with a new producer once the brokers are serving. Rejects if the transactional ID is no
   * longer usable.
   */
  async writeLast(transactionalId: string, retryTimeoutMs: number): Promise<void> {
    const { world, recorder, written } = this.#options;
    const producer = this.#newProducer(
      world.newClient(CLIENT_PROPERTIES),
      transactionalId,
      retryTimeoutMs,
      retryTimeoutMs,
    );
    await producer.init();
    const name = `the last transaction of ${transactionalId}`;
    const transaction = recorder.begin(name);
    await this.#send(transaction, producer, written[0]!, [{ value: name }]);
    const outcome = await transaction.commit(() => producer.commit());
    if (outcome !== 'committed') throw new Violation(`${name} is ${outcome}`);
  }

  /**
   * Call this once all transactions in these partitions have completed. Throws a `Violation` if a transaction still
   * blocks read_committed readers.
   */
  async checkStable(partitions: readonly TopicPartition[], withinMs: number): Promise<void> {
    const { world } = this.#options;
    const client = world.newClient();
    const ends = await world.finish(listOffsets(client, partitions, LATEST_TIMESTAMP));
    for (const deadlineMs = world.time.monotonic() + withinMs; ; await world.run(100)) {
      const stable = await world.finish(listOffsets(client, partitions, LATEST_TIMESTAMP, 'read_committed'));
      const open = [...stable].find(([partition, offset]) => offset < ends.get(partition)!);
      if (open === undefined) return;
      if (world.time.monotonic() > deadlineMs) throw new Violation(`hanging transaction: at ${open.join(':')}`);
    }
  }

  /**
   * Copies messages until `isOver` returns true. The consumed offsets are committed in the same transaction as the
   * copies.
   */
  copy(transactionalId: string, isOver: () => boolean): Promise<void> {
    return this.#inLives(transactionalId, isOver, async (producer, name, client) => {
      const reader = await this.#continueCopying(client);
      for (let i = 0; !isOver() && (await this.#copyOnce(producer, reader, `${name}#${i}`)); i++) {
        await this.#pause(200);
      }
    });
  }

  hasCopied(ends: ReadonlyMap<string, number>): boolean {
    return [...ends].every(([partition, end]) => (this.#copied.get(partition) ?? 0) >= end);
  }

  /**
   * Reads committed messages until `isOver`, with random fetch sizes. Often restarts at a new offset, which may be in
   * the middle of a transaction.
   */
  async read(reader: string, isOver: () => boolean): Promise<void> {
    const { recorder, written, copyTopic, world } = this.#options;
    const partitions = [...written, ...written.map(({ partition }) => ({ topic: copyTopic, partition }))];
    const client = world.newClient(CLIENT_PROPERTIES);
    const ends = new Map<string, number>();
    while (!isOver()) {
      const messages = new PartitionReader(client, {
        isolation: 'read_committed',
        maxBytes: 100 * 10 ** world.count(0, 3),
      });
      messages.assign(
        partitions.map((each) => ({ ...each, offset: world.count(0, ends.get(partitionName(each)) ?? 0) })),
      );
      do {
        for (const batch of await messages.poll()) {
          this.reads.push(recorder.read(reader, batch));
          ends.set(partitionName(batch), batch.nextOffset);
        }
        await this.#pause(200);
      } while (!isOver() && !world.chance(0.1));
    }
  }

  /**
   * Runs a series of producers with the same transactional ID. A new producer starts whenever the current one cannot
   * continue, and sometimes while the current one is still running.
   */
  async #inLives(
    transactionalId: string,
    isOver: () => boolean,
    live: (producer: TransactionalProducer, name: string, client: Cluster) => Promise<void>,
  ): Promise<void> {
    const { world } = this.#options;
    const lives: Promise<void>[] = [];
    while (!isOver()) {
      const name = `${transactionalId}.${lives.length}`;
      const client = world.newClient(CLIENT_PROPERTIES);
      const producer = this.#newProducer(client, transactionalId, TIMEOUT_MS, TRANSACTION_TIMEOUT_MS);
      const life = producer
        .init()
        .then(() => live(producer, name, client))
        .catch((failure) => this.#expect(failure, name));
      lives.push(life);
      await (world.chance(0.5) ? Promise.race([life, this.#pause(1000)]) : life);
      await this.#pause(100);
    }
    await Promise.all(lives);
  }

  #newProducer(
    client: Cluster,
    transactionalId: string,
    retryTimeoutMs: number,
    transactionTimeoutMs: number,
  ): TransactionalProducer {
    const transactionVersion = this.#options.world.chance(0.5) ? 1 : 2;
    return new TransactionalProducer(client, {
      transactionalId,
      transactionVersion,
      transactionTimeoutMs,
      retryTimeoutMs,
    });
  }

  /** Writes messages in one transaction. Resolves to true if the producer can still be used afterwards. */
  async #writeOnce(producer: TransactionalProducer, name: string): Promise<boolean> {
    const { world, recorder, written } = this.#options;
    const transaction = recorder.begin(name);
    try {
      const hasSeveralInFlight = world.chance(0.5);
      const failures: Promise<unknown>[] = [];
      for (let batch = world.count(1, 4); batch > 0; batch--) {
        const place = world.pick(written)!;
        const values = Array.from({ length: world.count(1, 3) }, (_, i) => ({ value: `${name}/${batch}.${i}` }));
        // With a short delay, the batch races with the end of its own transaction. With a long delay, it races with
        // later transactions.
        const lateByMs = world.chance(0.05) ? world.between([0, world.chance(0.5) ? 20 : LATEST_MS]) : undefined;
        const sending = this.#send(transaction, producer, place, values, lateByMs);
        if (hasSeveralInFlight) failures.push(sending.catch((failure) => failure));
        else await sending;
        if (world.chance(0.03)) await this.#pause(2 * TRANSACTION_TIMEOUT_MS);
      }
      // Like Kafka's clients, wait for the responses to all batches before ending the transaction, even when aborting
      // it.
      for (const failure of await Promise.all(failures)) if (failure !== undefined) throw failure;
      // Occasionally pause, to give a replacement producer time to begin its own transaction.
      if (world.chance(0.1)) await this.#pause(1000);
      // Occasionally crash a machine while the outcome is being persisted or the markers are in flight.
      if (world.chance(0.03)) world.time.after(world.between([0, 15]), () => world.crash(world.pick(world.machines)!));
      if (world.chance(0.8)) return (await transaction.commit(() => producer.commit())) === 'committed';
    } catch (failure) {
      this.#expect(failure, name);
    }
    await producer.abort();
    return true;
  }

  async #continueCopying(client: Cluster): Promise<PartitionReader> {
    const { written } = this.#options;
    const committed = await committedOffsets(client, GROUP, written);
    const reader = new PartitionReader(client.createChild(), { isolation: 'read_committed' });
    reader.assign(written.map((each) => ({ ...each, offset: committed.get(partitionName(each))?.offset ?? 0 })));
    return reader;
  }

  /** Copies messages in one transaction. Resolves to true if the producer can still be used afterwards. */
  async #copyOnce(producer: TransactionalProducer, reader: PartitionReader, name: string): Promise<boolean> {
    const { world, recorder, copyTopic: topic } = this.#options;
    const batches = await reader.poll();
    this.reads.push(...batches.map((batch) => recorder.read(name, batch)));
    const full = batches.filter(({ messages }) => messages.length > 0);
    if (full.length > 0) {
      const transaction = recorder.begin(name);
      for (const { partition, messages } of full) {
        const copies = messages.map(({ value }) => ({ value: `${value} by ${name}`, copyOf: String(value) }));
        await this.#send(transaction, producer, { topic, partition }, copies);
      }
      await producer.sendOffsets(
        GROUP,
        full.map(({ nextOffset: offset, ...place }) => ({ ...place, offset })),
      );
      // Occasionally abandon the transaction; the next producer then reads the same messages again.
      if (world.chance(0.1)) return false;
      if ((await transaction.commit(() => producer.commit())) !== 'committed') return false;
    }
    for (const { offset, ...place } of reader.positions()) {
      const partition = partitionName(place);
      this.#copied.set(partition, Math.max(offset, this.#copied.get(partition) ?? 0));
    }
    return true;
  }

  #send(
    transaction: RecordedTransaction,
    producer: TransactionalProducer,
    place: TopicPartition,
    values: readonly { readonly value: string; readonly copyOf?: string }[],
    lateByMs?: number,
  ): Promise<void> {
    const texts = values.map(({ value }) => value);
    return transaction.write(partitionName(place), values, () => producer.send(place, texts, lateByMs));
  }

  #pause(longestMs: number): Promise<void> {
    const { world } = this.#options;
    return world.sleep(world.between([0, longestMs]));
  }

  /** Broker and connection errors are expected here. Any other error fails the simulation. */
  #expect(failure: unknown, name: string): void {
    const { world } = this.#options;
    if (failure instanceof KafkaError || failure instanceof ConnectionError) world.tell(`${name}: ${failure.message}`);
    else world.fail(failure);
  }
}
