/** A transactional producer that uses raw requests. Its transactions stay open until it explicitly ends them. */
import { type BatchOptions, buildBatch } from 'samsa-kafka/protocol';
import { until } from '../wait.ts';
import type { Requester } from './connection.ts';

type Values = readonly (string | Buffer)[];
type Options = BatchOptions & { timestamp?: number };

/** Retriable errors: the coordinator is not available yet, or an earlier transaction is still completing. */
const passing = new Set([14, 15, 16, 51]);
const retried = (code: number): boolean => !passing.has(code);

/**
 * Waits until the coordinator for a transactional ID is available. Apache Kafka creates the transaction state topic in
 * the background.
 */
export function transactionCoordinator(request: Requester, transactionalId: string) {
  return until(`the coordinator of ${transactionalId}`, async () => {
    const { coordinators } = await request('FindCoordinator', 4, { keyType: 1, coordinatorKeys: [transactionalId] });
    return coordinators[0]!.errorCode === 0;
  });
}

/** Waits until all markers of a transaction have been written, and returns the transaction's outcome. */
export function settled(request: Requester, transactionalId: string) {
  return until(`the transaction of ${transactionalId} to end`, async () => {
    const { transactionStates } = await request('DescribeTransactions', 0, { transactionalIds: [transactionalId] });
    const { transactionState } = transactionStates[0]!;
    return /^(Empty|Complete)/.test(transactionState) && transactionState;
  });
}

export class RawProducer {
  readonly transactionalId: string;
  producerId = -1;
  producerEpoch = -1;
  readonly #request: Requester;
  /** Sequence numbers for the current epoch, by topic and partition. */
  readonly #sequences = new Map<string, number>();

  constructor(request: Requester, transactionalId: string) {
    this.#request = request;
    this.transactionalId = transactionalId;
  }

  static async init(request: Requester, transactionalId: string, { timeoutMs = 60_000 } = {}) {
    await transactionCoordinator(request, transactionalId);
    const producer = new RawProducer(request, transactionalId);
    await until(`${transactionalId} to be initialized`, async () => {
      const response = await request('InitProducerId', 4, { transactionalId, transactionTimeoutMs: timeoutMs });
      producer.#take(response);
      return retried(response.errorCode);
    });
    return producer;
  }

  /** The producer ID and epoch, in the form that most requests use. */
  get identity() {
    const { transactionalId, producerId, producerEpoch } = this;
    return { transactionalId, producerId, producerEpoch };
  }

  #take({
    errorCode,
    producerId,
    producerEpoch,
  }: {
    errorCode: number;
    producerId: number;
    producerEpoch: number;
  }): void {
    if (passing.has(errorCode)) return;
    if (errorCode !== 0) throw new Error(`${this.transactionalId}: error ${errorCode}`);
    Object.assign(this, { producerId, producerEpoch });
    this.#sequences.clear();
  }

  /** Builds this producer's next batch for a partition. */
  batch(
    topic: string,
    partition: number,
    values: Values,
    { timestamp = Date.now(), ...options }: Options = {},
  ): Buffer {
    const { producerId, producerEpoch } = this;
    const key = `${topic}-${partition}`;
    const baseSequence = this.#sequences.get(key) ?? 0;
    this.#sequences.set(key, baseSequence + values.length);
    const records = values.map((value) => ({ timestamp, key: null, value: Buffer.from(value) }));
    return buildBatch(records, { isTransactional: true, producerId, producerEpoch, baseSequence, ...options });
  }

  /** Produces to a partition. From Produce v12, the broker adds the partition to the transaction implicitly. */
  async send(
    topic: string,
    partition: number,
    values: Values,
    { version = 12, ...options }: Options & { version?: number } = {},
  ): Promise<void> {
    const records = this.batch(topic, partition, values, options);
    await until(`${topic}-${partition} to accept a batch`, async () => {
      const response = await this.#request('Produce', version, {
        transactionalId: this.transactionalId,
        acks: -1,
        timeoutMs: 5000,
        topicData: [{ name: topic, partitionData: [{ index: partition, records }] }],
      });
      const { errorCode } = response.responses[0]!.partitionResponses[0]!;
      if (errorCode !== 0 && !passing.has(errorCode)) throw new Error(`${topic}-${partition}: error ${errorCode}`);
      return errorCode === 0;
    });
  }

  /** Commits or aborts the transaction. This may resolve before the transaction markers have been written. */
  async end(committed: boolean): Promise<void> {
    this.#take(await this.#request('EndTxn', 5, { ...this.identity, committed }));
  }
}
