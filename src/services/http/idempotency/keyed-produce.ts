/**
 * Produces the records of a request that has an idempotency key. Its plan fixes all that could differ in another
 * attempt: each record's partition and timestamp, the schemas, and each partition's producer ID and epoch.
 */
import { LRUCache } from 'lru-cache';
import { partitionName } from '../../../../protocol/topic-partition.ts';
import type { LocalClient } from '../../../client/local/local-client.ts';
import { type Message, toRecord } from '../../../client/messages.ts';
import { Delivery, type DeliveryProgress } from '../../../client/produce/delivery.ts';
import { IdempotentProducer, type ProducerIdentity } from '../../../client/produce/idempotent-producer.ts';
import type { DeliveryOptions } from '../../../client/produce/producer.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';
import type { SchemaChoices } from '../../schema-registry/wire.ts';
import { responseOf } from '../produce/outcomes.ts';
import { type Attempt, type AttemptResult, SupersededError, withUnknownOutcome } from './idempotency.ts';

/** Further requests for a topic wait, because its partitions remember every producer that was ever in use at once. */
const MAX_REQUESTS_PER_TOPIC = 100;
const MAX_POOLED_PARTITIONS = 100_000;
const MAX_EPOCH = 2 ** 15 - 2;

type Producers = ReadonlyMap<number, ProducerIdentity>;

/** This type is stored, so later releases must still read it. */
export interface ProducePlan {
  readonly schemas: SchemaChoices;
  readonly progress: DeliveryProgress;
  readonly producers: readonly (readonly [partition: number, producer: ProducerIdentity])[];
}

export interface KeyedRecords extends SchemaChoices, Pick<DeliveryOptions, 'partitioner' | 'ordered'> {
  readonly topic: string;
}

/** Returns the messages, and the IDs of the schemas that encoded them. */
type Encode = (choices: SchemaChoices) => Promise<{ messages: readonly Message[]; schemas: SchemaChoices }>;

export class KeyedProduce {
  readonly #requests = new Semaphore({ perKey: MAX_REQUESTS_PER_TOPIC });
  /**
   * The producers that no plan needs, by partition name. Each use has a new epoch, so its sequence numbers start at 0,
   * and the partition rejects what remains of the previous use.
   */
  readonly #idle = new LRUCache<string, ProducerIdentity[]>({
    maxSize: MAX_POOLED_PARTITIONS,
    sizeCalculation: () => 1,
    memoMethod: () => [],
  });

  /** Forgets the producers, whose IDs a reset cluster may issue again. */
  clear(): void {
    this.#idle.clear();
  }

  attempt(attempt: Attempt<ProducePlan>, request: KeyedRecords, encode: Encode): Promise<AttemptResult<ProducePlan>> {
    const { client, earlierPlan } = attempt;
    if (earlierPlan === undefined) return this.#begin(attempt, request, encode);
    return resume(client, earlierPlan, request, encode).catch((failure: unknown) => {
      throw withUnknownOutcome(failure);
    });
  }

  async #begin({ client, storePlan }: Attempt<ProducePlan>, request: KeyedRecords, encode: Encode) {
    const { topic, partitioner, ordered } = request;
    const { messages, schemas } = await encode(request);
    const delivery = await client.prepare(topic, messages, { partitioner, ordered });

    return this.#requests.run(topic, async () => {
      const producers = await this.#take(client, topic, delivery.unsettledPartitions);
      await storePlan(planOf(delivery, schemas, producers)).catch((failure: unknown) => {
        if (failure instanceof SupersededError) this.#giveBack(topic, producers);
        throw failure;
      });

      const outcomes = await client.deliver(delivery, producers);
      const reusable = new Map(producers);
      for (const partition of delivery.unsettledPartitions) reusable.delete(partition);
      for (const { partition, error } of outcomes) {
        if (error?.error === 'INVALID_PRODUCER_EPOCH') reusable.delete(partition);
      }
      return {
        response: responseOf(outcomes),
        remainingPlan: delivery.isUnsettled ? planOf(delivery, schemas, producers) : undefined,
        release: () => this.#giveBack(topic, reusable),
      };
    });
  }

  async #take(client: LocalClient, topic: string, partitions: readonly number[]): Promise<Producers> {
    const producers = new Map<number, ProducerIdentity>();
    // Epochs are tracked per partition, so one new ID serves all partitions that have no idle producer.
    let created: ProducerIdentity | undefined;
    for (const partition of partitions) {
      const idle = this.#idle.get(partitionName({ topic, partition }))?.pop();
      if (idle === undefined) created ??= (await IdempotentProducer.init(client.cluster)).identity;
      producers.set(partition, idle ?? created!);
    }
    return producers;
  }

  #giveBack(topic: string, producers: Producers): void {
    for (const [partition, { producerId, producerEpoch }] of producers) {
      if (producerEpoch >= MAX_EPOCH) continue;
      this.#idle.memo(partitionName({ topic, partition })).push({ producerId, producerEpoch: producerEpoch + 1 });
    }
  }
}

async function resume(client: LocalClient, plan: ProducePlan, { topic, ordered }: KeyedRecords, encode: Encode) {
  const { messages } = await encode(plan.schemas);
  const placed = plan.progress.outcomes.map(({ partition, timestamp }, at) => ({
    partition,
    record: toRecord(messages[at]!, timestamp),
  }));
  const delivery = new Delivery(topic, placed, { ordered });
  delivery.resume(plan.progress);

  const producers = new Map(plan.producers);
  const outcomes = await client.deliver(delivery, producers);
  return {
    response: responseOf(outcomes),
    remainingPlan: delivery.isUnsettled ? planOf(delivery, plan.schemas, producers) : undefined,
  };
}

function planOf(delivery: Delivery, schemas: SchemaChoices, producers: Producers): ProducePlan {
  return {
    schemas,
    progress: delivery.progress,
    producers: delivery.unsettledPartitions.map((partition) => [partition, producers.get(partition)!]),
  };
}
