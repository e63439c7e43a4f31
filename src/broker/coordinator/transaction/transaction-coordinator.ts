import { type ErrorName, KafkaError } from '../../../../protocol/errors.ts';
import type { BackgroundTasks } from '../../../common/async/background-tasks.ts';
import { integerKey } from '../../../common/collections/safe-keys.ts';
import { TRANSACTION_STATE_TOPIC } from '../../../common/config/system-topics.ts';
import type { LimitUsage } from '../../../common/metrics/limits.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { Coordinator, type CoordinatorOptions } from '../runtime/coordinator.ts';
import { asCoordinatorError, fulfilled, toCoordinatorError } from '../runtime/errors.ts';
import type { ShardPorts, WriteOperation } from '../runtime/shard.ts';
import { RAISE_STATE_LIMIT, stateUsage } from '../runtime/state-limits.ts';
import type { Offset } from '../runtime/timeline.ts';
import type { TransactionCoordinatorConfig } from './config.ts';
import { concurrentTransactions, type DecisionContext, type TransactionDecision } from './decision.ts';
import { endTransaction } from './end-transaction.ts';
import { type MarkerChannel, TransactionEndings } from './endings.ts';
import { checkInitRequest, fence, initProducerId } from './init-producer-id.ts';
import { addPartitions, hasPartitions, verifyPartitions } from './partitions.ts';
import type {
  AddPartitionsRequest,
  DescribedTransaction,
  EndTransactionRequest,
  InitProducerIdRequest,
  ListedTransaction,
  PartitionsRequest,
  ProducerIdentity,
  TransactionFilter,
  TransactionList,
  TransactionSummary,
} from './requests.ts';
import { isStateName, STATES } from './states.ts';
import { completed, isEnding, isEpochExhausted, partitionList, type Transaction } from './transaction.ts';
import { type TransactionRecord, transactionRecordSerde } from './transaction-records.ts';
import { TransactionShard } from './transaction-shard.ts';
import { abortLate, expireIds } from './upkeep.ts';

export interface TransactionCoordinatorOptions extends CoordinatorOptions {
  /** The clock used to decide whether transactional IDs have expired. Defaults to `clock`. */
  readonly expiryClock?: Pick<Clock, 'now'>;
  readonly config: TransactionCoordinatorConfig;
  /** The current `samsa.coordinator.max.state.bytes`. Default: no limit. */
  readonly maxStateBytes?: () => number;
  /** Returns the cluster's finalized level of the `transaction.version` feature. */
  readonly transactionVersion: () => number;
  readonly producerIds: {
    /** Resolves once a producer ID is available, so that a call to `take` will succeed. */
    reserve(): Promise<void>;
    /** Returns an unused producer ID. Throws COORDINATOR_LOAD_IN_PROGRESS if none is available. */
    take(): number;
  };
  readonly markers: MarkerChannel;
}

type Operation<T> = (transaction: Transaction | undefined, context: DecisionContext) => TransactionDecision<T>;

/** How long to wait for a record to be committed. Apache Kafka uses the transaction's own timeout for this instead. */
const WRITE_TIMEOUT_MS = 30_000;

/** The errors that depend on a transaction's state, and that end a producer. */
const FATAL: readonly ErrorName[] = ['PRODUCER_FENCED', 'INVALID_TXN_STATE', 'INVALID_PRODUCER_ID_MAPPING'];

/**
 * Coordinates the transactions in the __transaction_state partitions that this broker leads. Methods reject with a
 * `KafkaError` if the whole request fails.
 *
 * A coordinator that has been replaced without knowing it has outdated state, but cannot commit a record. So before it
 * gives a producer a final answer that changes nothing, it writes the unchanged state again.
 */
export class TransactionCoordinator extends Coordinator<TransactionShard, TransactionRecord> {
  readonly #options: TransactionCoordinatorOptions;
  readonly #endings: TransactionEndings;

  constructor(options: TransactionCoordinatorOptions) {
    const { clock, logger, config, markers, transactionVersion } = options;
    super(options, {
      topic: TRANSACTION_STATE_TOPIC,
      serde: transactionRecordSerde(transactionVersion),
      // A completion record shares its batch, and so its flush, with the requests that have been waiting for it.
      appendLingerMs: -1,
      writeTimeoutMs: WRITE_TIMEOUT_MS,
      compression: 'none',
      loadBufferBytes: config.transactionStateLogLoadBufferSize,
    });
    this.#options = options;
    this.#endings = new TransactionEndings({
      clock,
      logger,
      markers,
      coordinatorEpoch: (transactionalId) => this.runtime.leaderEpoch(this.partitionFor(transactionalId)),
      complete: (...ending) => this.#complete(...ending),
    });
  }

  protected buildShard(ports: ShardPorts<TransactionRecord>): TransactionShard {
    return new TransactionShard(ports, (shard) => this.#continueEndings(shard));
  }

  protected override beginUpkeep(tasks: BackgroundTasks): void {
    const { clock, expiryClock = clock, logger, config } = this.#options;
    const options = { runtime: this.runtime, clock, expiryClock, logger, config };
    const abort = this.#abort.bind(this);
    tasks.every(config.transactionAbortTimedOutTransactionCleanupIntervalMs, 'transaction timeout check', () =>
      abortLate(options, abort),
    );
    tasks.every(config.transactionRemoveExpiredTransactionCleanupIntervalMs, 'transactional ID expiration', () =>
      expireIds(options),
    );
  }

  /** See `TransactionEndings.stillAborting`. */
  stillAborting(sinceMs: number): string | undefined {
    return this.#endings.stillAborting(sinceMs);
  }

  /**
   * Resolves with the producer ID and epoch. Rejects with CONCURRENT_TRANSACTIONS if an open transaction must be
   * aborted first; the producer then retries.
   */
  async initProducerId(request: InitProducerIdRequest): Promise<ProducerIdentity> {
    const { transactionalId } = request;
    requireId(transactionalId);
    checkInitRequest(request, this.#options.config);
    await this.#options.producerIds.reserve();
    const producer = await this.#decide('init-producer-id', transactionalId, (transaction, context) =>
      initProducerId(transaction, request, context),
    );
    if (producer === null) throw concurrentTransactions(transactionalId);
    return producer;
  }

  /**
   * Adds partitions to the transaction, starting it if necessary. If the previous transaction's markers are still in
   * flight, waits for up to `add.partitions.to.txn.retry.backoff.max.ms` and then rejects with CONCURRENT_TRANSACTIONS.
   * Resolves with the transaction's start time.
   */
  async addPartitions(request: AddPartitionsRequest): Promise<number> {
    requireId(request.transactionalId);
    return this.#decide('add-partitions', request.transactionalId, (transaction, context) =>
      addPartitions(transaction, request, context),
    );
  }

  /**
   * Verifies that partitions belong to the producer's open transaction. Resolves with an error code (or NONE) for each.
   */
  async verifyPartitions(request: PartitionsRequest): Promise<ErrorName[]> {
    const { transactionalId, partitions } = request;
    try {
      requireId(transactionalId);
      const isVerified = await this.runtime.read(this.partitionFor(transactionalId), ({ transactions }, committed) =>
        hasPartitions(transactions.get(transactionalId, committed), request),
      );
      if (isVerified) return partitions.map(() => 'NONE');

      // Only a refusal needs a write, so that ordinary transactions do not pay for one.
      return await this.#write('refuse-partitions', transactionalId, (transaction) => ({
        next: transaction ?? null,
        response: verifyPartitions(transaction, request),
      }));
    } catch (failure) {
      const error = toCoordinatorError(failure);
      return partitions.map(() => error);
    }
  }

  /**
   * Commits or aborts a transaction. Resolves once the prepare record is committed, before the markers are written. The
   * result is the producer ID and epoch for the next transaction, or −1 for clients older than transaction.version 2.
   */
  async endTransaction(request: EndTransactionRequest): Promise<ProducerIdentity> {
    requireId(request.transactionalId);
    if (isEpochExhausted(request.producerEpoch)) await this.#options.producerIds.reserve();
    return this.#decide('end-transaction', request.transactionalId, (transaction, context) =>
      endTransaction(transaction, request, context),
    );
  }

  /** Lists the transactional IDs that this broker coordinates. */
  async list(filter: TransactionFilter): Promise<TransactionList> {
    const unknownStates = filter.states.filter((name) => !isStateName(name));
    const matches = matching(filter, this.#options.clock.now());
    const transactions = await this.runtime.listAll((shard, committed) => listTransactions(shard, matches, committed));
    return { transactions, unknownStates };
  }

  async summary(): Promise<TransactionSummary> {
    const found = await fulfilled(this.runtime.peekAll(({ transactions }) => [...transactions.values()]));
    return summarize(found.flat(), this.#options.clock.now());
  }

  /** Describes the state of a transactional ID. Rejects with TRANSACTIONAL_ID_NOT_FOUND if the ID is unknown. */
  async describe(transactionalId: string): Promise<DescribedTransaction> {
    requireId(transactionalId);
    const transaction = await this.runtime.read(this.partitionFor(transactionalId), ({ transactions }, committed) =>
      transactions.get(transactionalId, committed),
    );
    if (transaction === undefined) {
      throw new KafkaError('TRANSACTIONAL_ID_NOT_FOUND', `transactional ID ${transactionalId} not found`);
    }
    const { producerId, producerEpoch, state, timeoutMs, startMs, partitions } = transaction;
    const waiting = isEnding(transaction) ? this.#endings.waiting(transactionalId) : undefined;
    return {
      transactionalId,
      producerId,
      producerEpoch,
      transactionState: STATES[state].name,
      transactionTimeoutMs: timeoutMs,
      transactionStartTimeMs: startMs,
      partitions: waiting ?? partitionList(partitions),
    };
  }

  override shutdown(): void {
    this.#endings.close();
    super.shutdown();
  }

  /** Runs an operation, after waiting for any outstanding markers of the previous transaction. */
  async #decide<T>(name: string, transactionalId: string, operation: Operation<T>): Promise<T> {
    await this.#endings.ended(transactionalId, this.#options.config.addPartitionsToTxnRetryBackoffMaxMs);
    try {
      return await this.#write(name, transactionalId, operation);
    } catch (failure) {
      throw asCoordinatorError(failure);
    }
  }

  async #write<T>(name: string, transactionalId: string, operation: Operation<T>): Promise<T> {
    const decide: WriteOperation<TransactionShard, TransactionRecord, T | KafkaError> = (shard) => {
      const known = shard.transactions.get(transactionalId);
      let decision: TransactionDecision<T>;
      try {
        decision = operation(known, this.#context());
      } catch (refusal) {
        if (!(refusal instanceof KafkaError && FATAL.includes(refusal.error))) throw refusal;
        return { records: [{ transactionalId, transaction: known ?? null }], response: refusal };
      }

      const { next, response } = decision;
      if (next === null) return { records: [], response };
      if (known === undefined) this.#checkIdLimit();
      return {
        records: [{ transactionalId, transaction: next }],
        response,
        onCompleted: isEnding(next) ? (error) => this.#onDecided(transactionalId, next, error) : undefined,
      };
    };
    const result = await this.runtime.write(name, this.partitionFor(transactionalId), decide);
    if (result instanceof KafkaError) throw result;
    return result;
  }

  usage(): LimitUsage {
    const used = this.runtime.sum(({ transactions }) => transactions.size);
    return stateUsage('transactionalIds', used, this.#options.maxStateBytes?.() ?? Number.POSITIVE_INFINITY);
  }

  #checkIdLimit(): void {
    const { used, max } = this.usage();
    if (used < max) return;
    const fix = `lower transactional.id.expiration.ms, or ${RAISE_STATE_LIMIT}`;
    throw new KafkaError('POLICY_VIOLATION', `this broker has ${used} transactional IDs; ${fix}`);
  }

  #context(): DecisionContext {
    const { clock, transactionVersion, producerIds } = this.#options;
    return {
      nowMs: clock.now(),
      transactionVersion: transactionVersion(),
      takeProducerId: () => producerIds.take(),
    };
  }

  #onDecided(transactionalId: string, transaction: Transaction, error: KafkaError | null): void {
    if (error === null) this.#endings.begin(transactionalId, transaction);
    // The prepare record may still be committed after the write has timed out, so keep waiting for it and then complete
    // the transaction.
    else if (error.error === 'REQUEST_TIMED_OUT') void this.#endWhenCommitted(transactionalId, transaction);
  }

  /** Completes the transactions that the previous coordinator left in a prepared state. */
  #continueEndings({ transactions }: TransactionShard): void {
    for (const [transactionalId, transaction] of transactions.entries()) {
      // A retry from an earlier term would carry the new coordinator epoch, and could end a later transaction.
      this.#endings.finish(transactionalId);
      if (isEnding(transaction)) void this.#endWhenCommitted(transactionalId, transaction);
    }
  }

  async #endWhenCommitted(transactionalId: string, transaction: Transaction): Promise<void> {
    for (;;) {
      try {
        // Wait for all earlier writes to be committed by issuing a write that has no records.
        const isCurrent = await this.runtime.write(
          'await-decision',
          this.partitionFor(transactionalId),
          ({ transactions }) => ({ records: [], response: transactions.get(transactionalId) === transaction }),
        );
        if (isCurrent) this.#endings.begin(transactionalId, transaction);
        return;
      } catch (failure) {
        // Any other error means that the record was lost or that another broker is now the coordinator.
        if (!(failure instanceof KafkaError) || failure.error !== 'REQUEST_TIMED_OUT') return;
      }
    }
  }

  /**
   * Writes the completion record. If `isOutdated`, assigns a new producer ID, so that the next transaction cannot
   * collide with transactions whose state was lost.
   */
  async #complete(transactionalId: string, transaction: Transaction, isOutdated: boolean): Promise<void> {
    try {
      if (isOutdated) await this.#options.producerIds.reserve();
      await this.#write('complete-transaction', transactionalId, (current, { nowMs, takeProducerId }) => {
        if (current !== transaction) return { next: null, response: undefined };
        const producer = isOutdated ? { producerId: takeProducerId(), producerEpoch: 0 } : undefined;
        return { next: completed(transaction, nowMs, producer), response: undefined };
      });
      if (!isOutdated) return;
      const { producerId } = transaction;
      this.#options.logger.warn(
        { transactionalId, producerId },
        '__transaction_state records were lost, so the transactional ID was given a new producer ID; samsa cluster reports any transactions that hang under the old one',
      );
    } catch (failure) {
      throw asCoordinatorError(failure);
    }
  }

  async #abort(transactionalId: string, transaction: Transaction): Promise<boolean> {
    if (isEpochExhausted(transaction.producerEpoch)) await this.#options.producerIds.reserve();
    return this.#write('abort-late-transaction', transactionalId, (current, context) =>
      current === transaction ? { next: fence(transaction, context), response: true } : { next: null, response: false },
    );
  }
}

function requireId(transactionalId: string): void {
  if (transactionalId === '') throw new KafkaError('INVALID_REQUEST', 'the transactional ID is empty');
}

type TransactionPredicate = (transaction: Transaction) => boolean;

function matching(filter: TransactionFilter, nowMs: number): TransactionPredicate {
  const { states, longerThanMs } = filter;
  const producerIds = new Set(filter.producerIds.map(integerKey));
  return ({ state, producerId, startMs }) =>
    (producerIds.size === 0 || producerIds.has(integerKey(producerId))) &&
    (states.length === 0 || states.includes(STATES[state].name)) &&
    (longerThanMs < 0 || nowMs - startMs > longerThanMs);
}

function listTransactions(
  { transactions }: TransactionShard,
  matches: TransactionPredicate,
  committed: Offset,
): ListedTransaction[] {
  const listed: ListedTransaction[] = [];
  for (const [transactionalId, transaction] of transactions.entries(committed)) {
    if (!matches(transaction)) continue;
    const { producerId, state } = transaction;
    listed.push({ transactionalId, producerId, transactionState: STATES[state].name });
  }
  return listed;
}

function summarize(transactions: readonly Transaction[], nowMs: number): TransactionSummary {
  const ids = new Map<string, number>();
  let longestOpenMs = 0;
  for (const { state, startMs } of transactions) {
    const { name, isIdle } = STATES[state];
    ids.set(name, (ids.get(name) ?? 0) + 1);
    if (!isIdle) longestOpenMs = Math.max(longestOpenMs, nowMs - startMs);
  }
  return { ids, longestOpenMs };
}
