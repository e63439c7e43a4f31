/**
 * Reads and writes `__idempotency_keys` with the broker's own authority, because no client may (ADR 0015). It uses only
 * Kafka's requests, so any broker can lead the topic's one partition.
 */
import { CONSUMER_REPLICA_ID, EARLIEST_TIMESTAMP, LATEST_TIMESTAMP, NO_LEADER } from '../../../protocol/constants.ts';
import { ErrorCode, errorName, KafkaError } from '../../../protocol/errors.ts';
import { produce } from '../../../protocol/produce.ts';
import { records } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { verifiedBatches } from '../../../protocol/records/verified-batches.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { LIST_OFFSETS } from '../../../protocol/schema/02-list-offsets.ts';
import { exponentialBackoff, retry } from '../../common/async/retry.ts';
import { IDEMPOTENCY_KEYS_TOPIC as TOPIC } from '../../common/config/system-topics.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { MetadataImage } from '../metadata/image/image.ts';
import type { BrokerClient } from './broker-client.ts';
import type { TopicCreation } from './topic-creation.ts';

/** How long a read waits for a leader. This is longer than a planned change of leader takes. */
const READ_TIMEOUT_MS = 5_000;
const WRITE_TIMEOUT_MS = 10_000;

export interface KeyRecord {
  readonly key: Buffer;
  readonly value: Buffer;
}

export interface StoredKeyRecord extends KeyRecord {
  readonly offset: number;
}

/** An offset is meaningful only with the topic ID, because a topic can be deleted and created again. */
export interface KeyPosition {
  readonly topicId: string;
  readonly offset: number;
}

interface IdempotencyTopicPorts {
  readonly clock: Clock;
  readonly image: () => MetadataImage;
  readonly brokerClient: Pick<BrokerClient, 'send' | 'incarnationId'>;
  readonly topics: Pick<TopicCreation, 'ensureInternal'>;
  readonly retentionMs: () => number;
}

/** All methods reject with BROKER_NOT_AVAILABLE, so that no caller mistakes the error for one of its own topic. */
export class IdempotencyTopic {
  readonly #ports: IdempotencyTopicPorts;

  constructor(ports: IdempotencyTopicPorts) {
    this.#ports = ports;
  }

  /** The topic's `retention.ms`, where −1 means no limit. */
  get retentionMs(): number {
    return this.#ports.retentionMs();
  }

  /** Returns the offset after the last committed record. Creates the topic if it is missing. */
  end(): Promise<KeyPosition> {
    return this.#retrying(async () => {
      if (!this.#ports.image().topicsByName.has(TOPIC)) await this.#ports.topics.ensureInternal(TOPIC);
      // Unlike Fetch, ListOffsets fails while the high watermark of a new leader is out of date (KIP-207).
      return { topicId: this.#partition().topicId, offset: await this.#offsetAt(LATEST_TIMESTAMP) };
    });
  }

  /**
   * Returns at least one batch from `offset`, which must be before the end. If retention has deleted that offset,
   * there are no records, and `nextOffset` is the start of the log.
   */
  read(offset: number, maxBytes: number): Promise<{ records: StoredKeyRecord[]; nextOffset: number }> {
    return this.#retrying(async () => {
      const { topicId, leader, leaderEpoch } = this.#partition();
      const wanted = {
        partition: 0,
        currentLeaderEpoch: leaderEpoch,
        fetchOffset: offset,
        partitionMaxBytes: maxBytes,
      };
      const request = {
        maxWaitMs: 0,
        minBytes: 0,
        maxBytes,
        topics: [{ topic: TOPIC, topicId, partitions: [wanted] }],
      };
      const { responses } = await this.#ports.brokerClient.send(leader, FETCH, request, `${TOPIC} reader`);
      const response = responses[0]?.partitions[0];

      const found: StoredKeyRecord[] = [];
      let nextOffset = offset;
      if (response?.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) nextOffset = await this.#offsetAt(EARLIEST_TIMESTAMP);
      else check(response?.errorCode);

      // Copy the bytes, because the connection reuses its memory.
      for (const batch of verifiedBatches(Buffer.from(response?.records ?? []), `${TOPIC}-0`, offset)) {
        for (const { offset: at, key, value } of batch.isControl ? [] : records(batch)) {
          if (at >= offset && key !== null && value !== null) found.push({ offset: at, key, value });
        }
        nextOffset = batch.nextOffset;
      }
      if (nextOffset <= offset) check(ErrorCode.OFFSET_NOT_AVAILABLE);
      return { records: found, nextOffset };
    });
  }

  /** Returns the position of the first record, once all are committed. After a failure, they may have been written. */
  async append(appended: readonly KeyRecord[]): Promise<KeyPosition> {
    const { clock, brokerClient } = this.#ports;
    try {
      const { topicId, leader } = this.#partition();
      const timestamp = clock.now();
      const batch = buildBatch(appended.map(({ key, value }) => ({ key, value, timestamp })));
      const [response] = await produce(
        (api, body) => brokerClient.send(leader, api, body, `${TOPIC} writer`),
        { name: TOPIC, topicId, partitionData: [{ index: 0, records: batch }] },
        // The incarnation ID proves that a broker is writing. See `isProvenBroker`.
        { transactionalId: brokerClient.incarnationId, timeoutMs: WRITE_TIMEOUT_MS },
      );
      check(response?.errorCode);
      return { topicId, offset: response!.baseOffset };
    } catch (cause) {
      throw unavailable(cause);
    }
  }

  async #offsetAt(timestamp: number): Promise<number> {
    const { leader, leaderEpoch } = this.#partition();
    const partitions = [{ partitionIndex: 0, currentLeaderEpoch: leaderEpoch, timestamp: BigInt(timestamp) }];
    const request = { replicaId: CONSUMER_REPLICA_ID, topics: [{ name: TOPIC, partitions }] };
    const { topics } = await this.#ports.brokerClient.send(leader, LIST_OFFSETS, request, `${TOPIC} reader`);
    const response = topics[0]?.partitions[0];
    check(response?.errorCode);
    return response!.offset;
  }

  #partition(): { readonly topicId: string; readonly leader: number; readonly leaderEpoch: number } {
    const topic = this.#ports.image().topicsByName.get(TOPIC);
    const { leader = NO_LEADER, leaderEpoch = -1 } = topic?.partitions.get(0) ?? {};
    if (leader === NO_LEADER) check(ErrorCode.LEADER_NOT_AVAILABLE);
    return { topicId: topic!.id, leader, leaderEpoch };
  }

  #retrying<T>(work: () => Promise<T>): Promise<T> {
    const { clock } = this.#ports;
    const endMs = clock.monotonic() + READ_TIMEOUT_MS;
    return retry(clock, work, (cause, retries) => {
      if (clock.monotonic() >= endMs) throw unavailable(cause);
      return exponentialBackoff(10, 500, retries);
    });
  }
}

function check(errorCode: number = ErrorCode.UNKNOWN_SERVER_ERROR): void {
  if (errorCode !== ErrorCode.NONE) throw new KafkaError(errorName(errorCode), errorName(errorCode));
}

function unavailable(cause: unknown): KafkaError {
  const why = cause instanceof Error ? cause.message : String(cause);
  const message = `the topic ${TOPIC} is not available (${why}); repeat the request with the same Idempotency-Key`;
  return new KafkaError('BROKER_NOT_AVAILABLE', message, { cause });
}
