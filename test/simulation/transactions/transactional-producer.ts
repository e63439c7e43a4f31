/**
 * A transactional producer that mimics Kafka's clients. Clients older than 4.0 (transaction.version 1) add each
 * partition to the transaction themselves. With newer clients, the partition leader adds it, and every transaction has
 * its own producer epoch (KIP-890).
 */
import { ErrorCode, type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import type { Decoded, Encodable, Message } from '../../../protocol/schema/table.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import type { Api } from '../../../src/client/connection/broker-connection.ts';
import type { BrokerLink } from '../../../src/client/connection/connection-pool.ts';
import { throwIfFailed } from '../../../src/client/errors.ts';
import { type OffsetToCommit, topicsToCommit } from '../../../src/client/groups/committed-offsets.ts';
import * as api from '../../support/apis.ts';
import type { Outcome } from './history.ts';

export interface ProducerOptions {
  readonly transactionalId: string;
  readonly transactionVersion: 1 | 2;
  readonly transactionTimeoutMs: number;
  /** How long to retry a request. */
  readonly retryTimeoutMs: number;
}

/** The latest request versions that clients send for each transaction.version. */
const VERSIONS = {
  1: { produce: 11, endTxn: 4, txnOffsetCommit: 4 },
  2: { produce: 12, endTxn: 5, txnOffsetCommit: 5 },
} as const;
/** Later versions of AddPartitionsToTxn are used only between brokers. */
const ADD_PARTITIONS_VERSION = 3;
/** Later versions of InitProducerId are needed only for two-phase commit. */
const INIT_PRODUCER_ID_VERSION = 5;

/**
 * The EndTxn errors that mean the request had no effect. After any other error, the coordinator may already be
 * completing the transaction.
 */
const WITHOUT_EFFECT: ReadonlySet<ErrorName> = new Set<ErrorName>([
  'CONCURRENT_TRANSACTIONS',
  'COORDINATOR_LOAD_IN_PROGRESS',
  'INVALID_PRODUCER_EPOCH',
  'INVALID_PRODUCER_ID_MAPPING',
  'INVALID_TXN_STATE',
  'PRODUCER_FENCED',
  'TRANSACTION_ABORTABLE',
]);

interface BatchInFlight {
  /** The partition name. */
  readonly name: string;
  readonly baseSequence: number;
}

/**
 * A transactional producer for simulations. If an operation fails, call `abort`. If that also fails, create a new
 * producer.
 */
export class TransactionalProducer {
  readonly #cluster: Cluster;
  readonly #options: ProducerOptions;
  #identity = { producerId: -1, producerEpoch: -1 };
  #coordinator: BrokerLink | undefined;
  /** The next sequence number for each partition. */
  readonly #sequences = new Map<string, number>();
  /** The partitions and groups that this producer has added to its transaction. */
  readonly #added = new Set<string>();
  /** The latest pending update of `#added`. Partitions are added sequentially, so that batches keep their order. */
  #adding: Promise<void> = Promise.resolve();
  readonly #inFlight = new Set<BatchInFlight>();
  /** Whether a batch that the producer has given up on may still reach the broker. */
  #isUnsettled = false;

  constructor(cluster: Cluster, options: ProducerOptions) {
    this.#cluster = cluster;
    this.#options = options;
  }

  /** Continues with this coordinator, as after a FindCoordinator response that names it. */
  async switchCoordinator(address: { readonly host: string; readonly port: number }): Promise<void> {
    this.#coordinator = await this.#cluster.at(address).catch(() => undefined);
  }

  get transactionVersion(): number {
    return this.#options.transactionVersion;
  }

  /**
   * Fences all earlier producers with this transactional ID, and completes any transaction that they left unfinished.
   * @param onUnanswered called for each request that got no response, and so may still reach the coordinator
   */
  async init(onUnanswered?: () => void): Promise<void> {
    const { transactionalId, transactionTimeoutMs } = this.#options;
    const body = { transactionalId, transactionTimeoutMs, ...this.#identity };
    const ask = () => this.#ask(api.initProducerId, body, INIT_PRODUCER_ID_VERSION, onUnanswered);
    this.#begin(await this.#retrying(ask));
  }

  /**
   * Writes a batch and resolves with its base offset. Several batches can be in flight at once.
   * @param lateByMs how long to delay the request, so that it reaches the broker after the producer has given up on it
   */
  async send(place: TopicPartition, values: readonly string[], lateByMs?: number): Promise<number> {
    const { clock } = this.#cluster.ports;
    const name = partitionName(place);
    const baseSequence = this.#sequences.get(name) ?? 0;
    this.#sequences.set(name, baseSequence + values.length);
    const timestamp = clock.now();
    const records = buildBatch(
      values.map((value) => ({ timestamp, key: null, value: Buffer.from(value) })),
      { ...this.#identity, baseSequence, isTransactional: true },
    );
    const batch = { name, baseSequence };
    this.#inFlight.add(batch);
    try {
      if (this.#options.transactionVersion === 1) await this.addPartition(place);
      if (lateByMs === undefined) return await this.#retrying(() => this.#produce(place, records, batch));
      clock.after(lateByMs, () => void this.#produce(place, records, batch).catch(() => {}));
      throw new KafkaError('REQUEST_TIMED_OUT', `the batch for ${name} is late`);
    } catch (failure) {
      this.#isUnsettled = true;
      throw failure;
    } finally {
      this.#inFlight.delete(batch);
    }
  }

  async #produce(place: TopicPartition, records: Buffer, { name, baseSequence }: BatchInFlight): Promise<number> {
    const { transactionalId, transactionVersion } = this.#options;
    const [leader = -1] = await this.#cluster.leadersOf([place]);
    if (leader < 0) throw new KafkaError('LEADER_NOT_AVAILABLE', `${name} has no leader at the moment`);
    const isBehindOthers = [...this.#inFlight].some((each) => each.name === name && each.baseSequence < baseSequence);
    const topicData = [{ name: place.topic, partitionData: [{ index: place.partition, records }] }];
    const body = { transactionalId, acks: -1, timeoutMs: 1000, topicData };
    const options = { maxVersion: VERSIONS[transactionVersion].produce };
    const { responses } = await this.#cluster.toLeader(leader, [place], api.produce, body, options);
    const response = responses[0]!.partitionResponses[0]!;
    if (isBehindOthers && response.errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER) {
      throw new KafkaError('REQUEST_TIMED_OUT', `an earlier batch for ${name} must be sent again before this one`);
    }
    if (response.errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER) {
      this.#cluster.forgetLeader(place.topic, place.partition);
    }
    throwIfFailed(response, `Produce to ${name}`);
    return response.baseOffset;
  }

  /** Commits consumer group offsets as part of the transaction. */
  async sendOffsets(groupId: string, offsets: readonly OffsetToCommit[], committedLeaderEpoch = -1): Promise<void> {
    const { transactionalId, transactionVersion, retryTimeoutMs } = this.#options;
    if (transactionVersion === 1 && !this.#added.has(groupId)) {
      const body = { transactionalId, ...this.#identity, groupId };
      await this.#retrying(() => this.#ask(api.addOffsetsToTxn, body));
      this.#added.add(groupId);
    }
    const check = (response: Decoded<(typeof api.txnOffsetCommit)[1]>): void => {
      for (const each of response.topics.flatMap(({ partitions }) => partitions)) {
        throwIfFailed(each, 'TxnOffsetCommit');
      }
    };
    const options = { retryTimeoutMs, maxVersion: VERSIONS[transactionVersion].txnOffsetCommit };
    const topics = topicsToCommit(offsets).map(({ name, partitions }) => ({
      name,
      partitions: partitions.map((each) => ({ ...each, committedLeaderEpoch })),
    }));
    const body = { transactionalId, groupId, ...this.#identity, memberId: '', topics };
    await this.#cluster.toCoordinator(groupId, api.txnOffsetCommit, body, check, options);
  }

  async commit(): Promise<Outcome> {
    let isDoubtful = false;
    try {
      await this.#retrying(async () => {
        try {
          await this.#end(true);
        } catch (failure) {
          isDoubtful ||= !(failure instanceof KafkaError && WITHOUT_EFFECT.has(failure.error));
          throw failure;
        }
      });
      return 'committed';
    } catch {
      return isDoubtful ? 'unknown' : 'aborted';
    }
  }

  /** Like `commit`, but rejects with the error that prevents it. */
  async commitOrThrow(): Promise<Outcome> {
    await this.#retrying(() => this.#end(true));
    return 'committed';
  }

  async abort(): Promise<void> {
    const isUnsettled = this.#isUnsettled;
    await this.#retrying(() => this.#end(false));
    // Bump the epoch to fence abandoned batches. With transaction.version 2, EndTxn has already done so.
    if (isUnsettled && this.#options.transactionVersion === 1) await this.init();
  }

  async #end(committed: boolean): Promise<void> {
    const { transactionalId, transactionVersion } = this.#options;
    const body = { transactionalId, ...this.#identity, committed };
    const response = await this.#ask(api.endTxn, body, VERSIONS[transactionVersion].endTxn);
    if (response.producerId >= 0) this.#begin(response);
    this.#added.clear();
  }

  #begin({ producerId, producerEpoch }: { readonly producerId: number; readonly producerEpoch: number }): void {
    this.#identity = { producerId, producerEpoch };
    this.#sequences.clear();
    this.#added.clear();
    this.#isUnsettled = false;
  }

  /** Only for transaction.version 1. `send` calls it if necessary. */
  addPartition({ topic, partition }: TopicPartition): Promise<void> {
    const added = this.#adding.then(async () => {
      const name = partitionName({ topic, partition });
      if (this.#added.has(name)) return;
      const body = {
        v3AndBelowTransactionalId: this.#options.transactionalId,
        v3AndBelowProducerId: this.#identity.producerId,
        v3AndBelowProducerEpoch: this.#identity.producerEpoch,
        v3AndBelowTopics: [{ name: topic, partitions: [partition] }],
      };
      await this.#retrying(async () => {
        const { resultsByTopicV3AndBelow } = await this.#ask(api.addPartitionsToTxn, body, ADD_PARTITIONS_VERSION);
        const { partitionErrorCode: errorCode } = resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!;
        if (errorCode === ErrorCode.NOT_COORDINATOR) this.#coordinator = undefined;
        throwIfFailed({ errorCode }, 'AddPartitionsToTxn');
      });
      this.#added.add(name);
    });
    this.#adding = added.catch(() => {});
    return added;
  }

  #retrying<T>(work: () => Promise<T>): Promise<T> {
    return this.#cluster.retrying(work, this.#options.retryTimeoutMs);
  }

  /** Sends a request to the transaction coordinator, and rediscovers the coordinator after a failure. */
  async #ask<Req extends Message, Res extends Message>(
    request: Api<Req, Res>,
    body: Encodable<Req>,
    maxVersion = Number.POSITIVE_INFINITY,
    onUnanswered?: () => void,
  ): Promise<Decoded<Res>> {
    try {
      this.#coordinator ??= await this.#cluster.coordinator(this.#options.transactionalId, 'transaction');
      const response = await this.#coordinator.send(request, body, { maxVersion }).catch((failure) => {
        onUnanswered?.();
        throw failure;
      });
      if ('errorCode' in response && typeof response.errorCode === 'number') {
        throwIfFailed({ errorCode: response.errorCode }, request[0].name);
      }
      return response;
    } catch (failure) {
      this.#coordinator = undefined;
      throw failure;
    }
  }
}
