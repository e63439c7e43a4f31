import type { ErrorName } from '../../../../protocol/errors.ts';
import { batches, records } from '../../../../protocol/records/batch.ts';
import { buildBatch } from '../../../../protocol/records/builder.ts';
import type { TransactionCoordinatorConfig } from '../../../../src/broker/coordinator/transaction/config.ts';
import type { MarkerChannel } from '../../../../src/broker/coordinator/transaction/endings.ts';
import type {
  MarkerErrors,
  ProducerIdentity,
  TransactionMarker,
} from '../../../../src/broker/coordinator/transaction/requests.ts';
import type { Transaction } from '../../../../src/broker/coordinator/transaction/transaction.ts';
import { TransactionCoordinator } from '../../../../src/broker/coordinator/transaction/transaction-coordinator.ts';
import { transactionRecordSerde } from '../../../../src/broker/coordinator/transaction/transaction-records.ts';
import { emptyImage } from '../../../../src/broker/metadata/image/image.ts';
import { TimeBudget } from '../../../../src/common/async/time-budget.ts';
import { type Logger, silentLogger } from '../../../../src/common/platform/logging/logger.ts';
import { SimulatedClock } from '../../../support/simulated-clock.ts';
import { DEFAULT_TRANSACTION_COORDINATOR_CONFIG } from './default-configs.ts';
import { FakePartitionWriter } from './fake-partition-writer.ts';

export const ID = 'payments';
export const ORDERS = [
  { topic: 'orders', partition: 0 },
  { topic: 'orders', partition: 1 },
];

function warningsLogger(lines: string[]): Logger {
  const add = (_fields: object, message: string): void => void lines.push(message);
  const logger: Logger = { ...silentLogger, warn: add, error: add, child: () => logger };
  return logger;
}

interface HeldMarker {
  readonly marker: TransactionMarker;
  response(errors: MarkerErrors): void;
  fail(failure: Error): void;
}

/**
 * A fake marker channel that writes transaction markers either immediately or when the test releases them. Broker 1
 * leads every partition.
 */
export class FakeMarkers implements MarkerChannel {
  holds = false;
  readonly written: TransactionMarker[] = [];
  readonly held: HeldMarker[] = [];
  /** Maps a topic name to the error with which the next transaction marker for that topic will be rejected. */
  readonly refusals = new Map<string, ErrorName>();
  readonly leaders = new Map<string, number | undefined>();

  leaderOf({ topic }: { readonly topic: string }): number | undefined {
    return this.leaders.has(topic) ? this.leaders.get(topic) : 1;
  }

  write(_brokerId: number, marker: TransactionMarker): Promise<MarkerErrors> {
    this.written.push(marker);
    if (!this.holds) return Promise.resolve(this.#errors(marker));
    return new Promise((response, fail) => this.held.push({ marker, response, fail }));
  }

  release(): void {
    for (const { marker, response } of this.held.splice(0)) response(this.#errors(marker));
  }

  #errors({ partitions }: TransactionMarker): MarkerErrors {
    return partitions.map(({ topic }) => this.refusals.get(topic) ?? 'NONE');
  }
}

export interface FixtureOptions {
  readonly config?: Partial<TransactionCoordinatorConfig>;
  readonly writer?: FakePartitionWriter;
  readonly numPartitions?: number;
  /** The cluster's finalized level of the `transaction.version` feature. */
  readonly transactionVersion?: number;
  readonly firstProducerId?: number;
}

export class TransactionFixture {
  readonly clock = new SimulatedClock();
  readonly writer: FakePartitionWriter;
  readonly markers = new FakeMarkers();
  readonly lines: string[] = [];
  readonly coordinator: TransactionCoordinator;
  transactionVersion: number;
  #nextProducerId: number;

  constructor({
    config = {},
    writer = new FakePartitionWriter(),
    numPartitions = 1,
    transactionVersion = 2,
    firstProducerId = 1000,
  }: FixtureOptions = {}) {
    this.writer = writer;
    this.transactionVersion = transactionVersion;
    this.#nextProducerId = firstProducerId;
    this.coordinator = new TransactionCoordinator({
      writer,
      clock: this.clock,
      markers: this.markers,
      timeBudget: new TimeBudget(this.clock),
      image: () => emptyImage('cluster'),
      logger: warningsLogger(this.lines),
      config: { ...DEFAULT_TRANSACTION_COORDINATOR_CONFIG, ...config },
      numPartitions: () => numPartitions,
      transactionVersion: () => this.transactionVersion,
      producerIds: { reserve: () => Promise.resolve(), take: () => this.#nextProducerId++ },
      afterQueuedWork: queueMicrotask,
    });
  }

  static async elected(options: FixtureOptions = {}): Promise<TransactionFixture> {
    const fixture = new TransactionFixture(options);
    await fixture.coordinator.elect(0, 5);
    return fixture;
  }

  /** Simulates a failover: shuts down this coordinator and starts a new one on the same log. */
  async failover(): Promise<TransactionFixture> {
    this.coordinator.shutdown();
    const next = new TransactionFixture({ writer: this.writer, transactionVersion: this.transactionVersion });
    await next.coordinator.elect(0, 6);
    return next;
  }

  init(current: ProducerIdentity | null = null, transactionTimeoutMs = 60_000): Promise<ProducerIdentity> {
    return this.coordinator.initProducerId({
      transactionalId: ID,
      transactionTimeoutMs,
      current,
      enableTwoPhaseCommit: false,
      keepPreparedTransaction: false,
    });
  }

  async add(producer: ProducerIdentity, partitions = ORDERS, transactionVersion = 2): Promise<void> {
    await this.coordinator.addPartitions({ transactionalId: ID, ...producer, partitions, transactionVersion });
  }

  end(producer: ProducerIdentity, committed: boolean, transactionVersion = 2): Promise<ProducerIdentity> {
    return this.coordinator.endTransaction({ transactionalId: ID, ...producer, committed, transactionVersion });
  }

  /** Creates a producer whose epoch is the highest that the coordinator ever gives to a client. */
  async withLastEpoch(): Promise<ProducerIdentity> {
    const producer = { ...(await this.init()), producerEpoch: 32_766 };
    const transaction = { ...this.written().at(-1)!, ...producer };
    const record = transactionRecordSerde(() => this.transactionVersion).encode({ transactionalId: ID, transaction });
    this.writer.fill(0, buildBatch([{ timestamp: 0, ...record }], { baseOffset: this.writer.log(0).logEndOffset }));
    this.coordinator.resign(0, null);
    await this.coordinator.elect(0, 5);
    return producer;
  }

  /** Returns the transaction states written to the log, in order, with null for each tombstone. */
  written(partition = 0): (Transaction | null)[] {
    const serde = transactionRecordSerde(() => this.transactionVersion);
    return this.writer
      .log(partition)
      .batches.flatMap((batch) => [...batches(batch)])
      .flatMap((batch) => [...records(batch)])
      .map(({ key, value }) => serde.decode(key, value)!.transaction);
  }

  states(): (string | undefined)[] {
    return this.written().map((transaction) => transaction?.state);
  }
}
