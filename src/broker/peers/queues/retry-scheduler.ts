/** Stores the retries of failed jobs in the scheduler, and finds those whose write had an unknown outcome (ADR 0098). */

import { KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES, type NewRecord } from '../../../../protocol/records/batch.ts';
import { buildBatch } from '../../../../protocol/records/builder.ts';
import { RETRY_ID_HEADER, retryTopicOf } from '../../../../protocol/samsa/scheduling.ts';
import { partitionName } from '../../../../protocol/topic-partition.ts';
import { type Cluster, isTransientFailure } from '../../../client/cluster.ts';
import { boundsOf } from '../../../client/consume/offsets.ts';
import { scan } from '../../../client/consume/scan.ts';
import { headerOf } from '../../../client/share/dead-letter-log.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import { inlineRecords } from '../../../common/records/inline.ts';
import { validateForLeader } from '../../log/appends/batch-validator.ts';
import { checkRecords } from '../../log/appends/record-check.ts';
import { MAX_SCHEDULED_HEADERS, splitScheduled } from '../../log/appends/scheduled-records.ts';
import type { LogConfig } from '../../log/log-config.ts';
import { idOfRetry } from '../../scheduler/message-ids.ts';
import { sizeOf } from '../../scheduler/records.ts';
import type { SchedulerClient, TargetPartition } from '../../scheduler/scheduler-client.ts';
import type { Retry, RetrySource, ScheduledRetries } from '../../share/share-ports.ts';
import type { JobSources } from './unfinished-jobs.ts';

/** The worker's session waits for the outcome, and must renew its other locks in time. */
const TIMEOUT_MS = 10_000;
/** The limit for the retries of one acknowledgement, which are decoded at once. */
const MAX_BYTES = 17 * 1024 ** 2;
const ID_HEADER_BYTES = 64;
/** How far a search goes back before the queue's offset in the retry topic, past retries that are already finished. */
const MAX_FINISHED = 50_000;

interface RetrySchedulerPorts extends JobSources {
  readonly clock: Clock;
  readonly logConfig: (topic: string) => LogConfig;
  readonly schedulerClient: SchedulerClient;
}

export class RetryScheduler {
  readonly #ports: RetrySchedulerPorts;

  constructor(ports: RetrySchedulerPorts) {
    this.#ports = ports;
  }

  /** See `SharePorts.retries`. */
  async schedule(source: RetrySource, retries: readonly Retry[], ownerOf: () => string): Promise<ScheduledRetries> {
    const offsets: number[] = [];
    let problem: KafkaError | undefined;
    let isSent = false;
    try {
      const owner = ownerOf();
      const target = this.#targetOf(source);
      if (target === undefined) throw new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', 'that topic does not exist');

      const records: NewRecord[] = [];
      let bytes = 0;
      for (const { offset, batch } of retries) {
        try {
          if (bytes > MAX_BYTES) throw new KafkaError('MESSAGE_TOO_LARGE', 'the acknowledgement has too many retries');
          const record = this.#recordOf(batch, idOf(source, offset), target);
          bytes += sizeOf(record);
          records.push(record);
          offsets.push(offset);
        } catch (failure) {
          problem = toKafkaError(failure);
        }
      }
      if (records.length === 0) return { offsets, problem };

      const request = { ...requestFor(source, offsets), owner, batch: buildBatch(records) };
      const check = (): void => source.signal.throwIfAborted();
      isSent = true;
      await this.#ports.schedulerClient.request(target, request, TIMEOUT_MS, { check });
      return { offsets, problem };
    } catch (failure) {
      const cause = toKafkaError(failure);
      const isRefused = !isSent || cause.error === 'POLICY_VIOLATION' || cause.error === 'UNSUPPORTED_VERSION';
      return isRefused ? { offsets: [], problem: cause } : { offsets: undefined, problem };
    }
  }

  /** Validates a worker's batch as Produce would, and returns its record with the header that `find` looks for. */
  #recordOf(bytes: Buffer, id: number, { name, topicPartition }: TargetPartition) {
    const { clock, logConfig } = this.#ports;
    const config = logConfig(topicPartition.topic);
    if (config.mirror !== null) throw new KafkaError('POLICY_VIOLATION', `${name} is a read-only mirror partition`);
    const [batch] = validateForLeader(bytes, 'client', config, name);
    if (batch?.compression !== 'none' || batch.count !== 1) {
      throw new KafkaError('INVALID_RECORD', 'a retry must be an uncompressed batch with one record');
    }

    const maxMessageBytes = config.maxMessageBytes - ID_HEADER_BYTES;
    const rules = { config: { ...config, maxMessageBytes }, nowMs: clock.now(), name };
    checkRecords(batch, rules);
    splitScheduled(batch, batch.bytes().subarray(BATCH_HEADER_BYTES), rules, (rest) => {
      if (rest.count === 0) return Buffer.alloc(0);
      throw new KafkaError('INVALID_RECORD', 'a retry needs a schedule header');
    });

    const [record] = inlineRecords(batch);
    if (record!.headers.length > MAX_SCHEDULED_HEADERS) {
      throw new KafkaError('MESSAGE_TOO_LARGE', `a retry can have at most ${MAX_SCHEDULED_HEADERS} headers`);
    }
    const headers = [{ key: RETRY_ID_HEADER, value: Buffer.from(String(id)) }, ...record!.headers];
    return { timestamp: rules.nowMs, key: record!.key, value: record!.value, headers };
  }

  /** See `SharePorts.retries`. */
  async find(source: RetrySource, offsets: readonly number[]): Promise<number[]> {
    const { schedulerClient, persister, withClient } = this.#ports;
    const target = this.#targetOf(source);
    if (target === undefined) return [];

    // A retry leaves the scheduler only once it is in the retry topic, so it cannot be missed in this order.
    const missing = new Set(offsets.map((offset) => String(idOf(source, offset))));
    const ask = async (offset: number): Promise<void> => {
      if (await schedulerClient.hasRetry(target, requestFor(source, [offset]))) {
        missing.delete(String(idOf(source, offset)));
      }
    };
    const search = async (): Promise<void> => {
      await Promise.all(offsets.map(ask));
      if (missing.size === 0) return;
      const key = { groupId: source.queue, topicId: target.topicId, partition: target.topicPartition.partition };
      const { startOffset } = await persister.readSummary(key);
      await withClient((cluster) => removeDelivered(cluster, target, startOffset - MAX_FINISHED, missing));
    };
    // If the broker may not read the topic, a second series of attempts is better than none.
    await search().catch((failure: unknown) => {
      if (!(failure instanceof KafkaError) || isTransientFailure(failure)) throw failure;
    });
    return offsets.filter((offset) => !missing.has(String(idOf(source, offset))));
  }

  #targetOf({ queue, partition }: RetrySource): TargetPartition | undefined {
    const topic = this.#ports.image().topicsByName.get(retryTopicOf(queue));
    if (topic === undefined) return undefined;
    const topicPartition = { topic: topic.name, partition: partition % topic.partitions.size };
    return { name: partitionName(topicPartition), topicId: topic.id, topicPartition };
  }
}

function idOf({ queue, topicId, partition, stateEpoch }: RetrySource, offset: number): number {
  return idOfRetry(`${topicId}:${partition}:${stateEpoch}:${offset}:${queue}`);
}

function requestFor(source: RetrySource, offsets: readonly number[]) {
  const { topicId, partition, leaderEpoch } = source;
  return { retries: { topicId, partition, leaderEpoch, ids: offsets.map((offset) => idOf(source, offset)) } };
}

/** Removes the retries from `ids` that the retry topic has at or after `fromOffset`. */
async function removeDelivered(
  cluster: Cluster,
  { topicPartition }: TargetPartition,
  fromOffset: number,
  ids: Set<string>,
): Promise<void> {
  const [start, end] = (await boundsOf(cluster, [topicPartition]))[0]!;
  const from = { ...topicPartition, offset: Math.max(start, fromOffset) };
  if (ids.size === 0) return;
  for await (const { messages } of scan(cluster, from, end, { skipsOversized: true })) {
    for (const message of messages) ids.delete(headerOf(message, RETRY_ID_HEADER) ?? '');
    if (ids.size === 0) return;
  }
}
