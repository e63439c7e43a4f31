import { ErrorCode, type ErrorName, errorName } from '../../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../../../../protocol/records/batch.ts';
import type { RequestSummary } from '../../../../protocol/samsa/diagnostics.ts';
import { PRODUCE } from '../../../../protocol/schema/00-produce.ts';
import type { INIT_PRODUCER_ID } from '../../../../protocol/schema/22-init-producer-id.ts';
import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import type { ExchangeOf, ObservedRequest } from '../../dispatch/observation.ts';
import type { Partition } from '../../replication/partition.ts';
import { type Incident, type OpenTransaction, RECENT_MS } from '../evidence.ts';
import { applicationOf, type Sender } from '../libraries.ts';
import { type DiagnosticsPorts, topicOf } from '../ports.ts';
import type { Link } from './clients.ts';
import { MAX_NAME_CHARS, recent, shortened } from './recent.ts';

const MAX_INCIDENTS = 500;
const MAX_TRANSACTIONAL_IDS = 2000;
const MAX_SHORT_LIVED = 100;
/** Errors after which a producer gives up on a batch. */
export const REJECTIONS: ReadonlySet<ErrorName> = new Set([
  'MESSAGE_TOO_LARGE',
  'RECORD_LIST_TOO_LARGE',
  'INVALID_RECORD',
  'INVALID_TIMESTAMP',
] as const);
const FENCED: ReadonlySet<ErrorName | null> = new Set(['PRODUCER_FENCED', 'INVALID_PRODUCER_EPOCH'] as const);

/** The latest incident of each kind and subject. */
export class Incidents {
  readonly #latest = recent<string, Incident>(MAX_INCIDENTS);

  add(subject: string, incident: Incident): void {
    this.#latest.set(`${incident.kind} ${subject}`, incident);
  }

  find(kind: Incident['kind'], subject: string): Incident | undefined {
    return this.#latest.peek(`${kind} ${subject}`);
  }

  all(nowMs: number): Incident[] {
    return [...this.#latest.values()].filter(({ atMs }) => nowMs - atMs < RECENT_MS);
  }

  clear(): void {
    this.#latest.clear();
  }
}

/** A connection's state without the connection, which would be too large to keep after it has closed. */
interface Producer {
  readonly client: Sender;
  isConnected: boolean;
  /** The topic of its only record so far; null once it has produced more. */
  onlyTopic: string | null | undefined;
}

/** Called for each batch that was appended. The batch is valid only during the call. */
export type BatchListener = (batch: BatchView, partition: Partition, offset: number, link: Link, nowMs: number) => void;

/** Follows producers: rejected batches, fencing, open transactions and short-lived connections. */
export class WriteCollector {
  readonly #ports: Pick<DiagnosticsPorts, 'clock' | 'image' | 'replicas'>;
  readonly #incidents: Incidents;
  readonly #onBatch: BatchListener | undefined;
  readonly #producers = new WeakMap<Link, Producer>();
  /** By transactional ID: the latest connection to initialize it, and whether its predecessor was still connected. */
  readonly #owners = recent<string, { readonly producer: Producer; readonly tookOver: boolean }>(MAX_TRANSACTIONAL_IDS);
  /** The transactional producers, keyed by producer ID. */
  readonly #writers = recent<number, { readonly producer: Producer; readonly transactionalId: string }>(
    MAX_TRANSACTIONAL_IDS,
  );
  /** Since when each partition's last stable offset has been held back at its current value. */
  readonly #held = new WeakMap<Partition, { readonly offset: number; readonly sinceMs: number }>();

  constructor(
    ports: Pick<DiagnosticsPorts, 'clock' | 'image' | 'replicas'>,
    incidents: Incidents,
    onBatch?: BatchListener,
  ) {
    this.#ports = ports;
    this.#incidents = incidents;
    this.#onBatch = onBatch;
  }

  /** Returns whether the response has an error. */
  produced(observed: ExchangeOf<typeof PRODUCE>, link: Link, nowMs: number): boolean {
    if (isRoutine(observed, link)) return false;

    const { request, response, outcome } = observed;
    const { topicData, transactionalId } = request;
    const producer = this.#producerOf(link);

    let hasError = false;
    for (let at = 0; at < topicData.length; at++) {
      const { name, topicId, partitionData } = topicData[at]!;
      const topic = topicOf(this.#ports.image(), name, topicId)?.name;
      const results = response?.responses?.[at]?.partitionResponses;

      for (let index = 0; index < partitionData.length; index++) {
        const result = results?.[index];
        const isFailed = Boolean(result?.errorCode) || outcome === 'closed';
        hasError ||= isFailed;
        if (topic === undefined) continue;

        if (!isFailed) {
          const isFamiliar = producer.onlyTopic === null && link.client.produces.has(topic);
          const needsBatch = transactionalId !== null || this.#onBatch !== undefined;
          if (isFamiliar && !needsBatch) continue;
          link.client.uses(link.client.produces, topic);
        }

        const { records, index: partitionIndex } = partitionData[index]!;
        const partition = this.#ports.replicas.find(topic, partitionIndex);
        if (partition === undefined || records === null || records.length < BATCH_HEADER_BYTES) continue;
        if (result !== undefined && result.index !== partitionIndex) continue;

        const batch = new BatchView(records);
        if (isFailed) {
          this.#rejected(records, partition, result, link, nowMs);
          continue;
        }

        // Restores and mirrors send copies of old batches, with a reserved transactional ID.
        if (transactionalId !== null && !batch.isTransactional) continue;

        const isOnlyRecord = producer.onlyTopic === undefined && batch.count === 1;
        producer.onlyTopic = isOnlyRecord ? topic : null;

        if (batch.isTransactional && transactionalId !== null) {
          if (this.#writers.get(batch.producerId)?.producer !== producer) {
            this.#writers.set(batch.producerId, { producer, transactionalId: shortened(transactionalId) });
          }
          this.#heldSince(partition, nowMs);
        }

        this.#checkAge(batch, partition, link, nowMs);
        this.#onBatch?.(batch, partition, result?.baseOffset ?? -1, link, nowMs);
      }
    }

    const isSteady = !hasError && producer.onlyTopic === null && this.#onBatch === undefined && topicData.length === 1;
    link.steadyTopic = isSteady ? topicData[0]!.name || topicData[0]!.topicId : null;
    return hasError;
  }

  #checkAge(
    { maxTimestamp: timestamp }: BatchView,
    { topicPartition, log }: Partition,
    link: Link,
    atMs: number,
  ): void {
    const { retentionMs, cleanupPolicy, messageTimestampType } = log.config;
    if (retentionMs < 0 || timestamp <= 0) return;

    const ageMs = this.#ports.clock.now() - timestamp;
    if (ageMs <= retentionMs + RECENT_MS) return;
    if (!cleanupPolicy.has('delete') || messageTimestampType !== 'CreateTime') return;

    const incident = { client: link.client.sender, topic: topicPartition.topic, timestamp, retentionMs, atMs };
    this.#incidents.add(`${incident.topic} ${applicationOf(incident.client)}`, { kind: 'expired', ...incident });
  }

  #timesOf({ magic, maxTimestamp }: BatchView): string {
    const now = `The broker's clock shows ${new Date(this.#ports.clock.now()).toISOString()}`;
    // `toJSON` returns null for a time that no date can express, such as one in nanoseconds.
    return magic === 2
      ? `${now}, and the record's timestamp is ${new Date(maxTimestamp).toJSON() ?? maxTimestamp}.`
      : `${now}.`;
  }

  /** @param result undefined with acks=0, where the broker can only close the connection */
  #rejected(
    records: Buffer,
    { topicPartition, name, log }: Partition,
    result: { readonly errorCode?: number | undefined; readonly errorMessage?: string | null | undefined } | undefined,
    { client }: Link,
    atMs: number,
  ): void {
    const bytes = records.length;
    const maxBytes = log.config.maxMessageBytes;
    const inferredCode = bytes > maxBytes ? ErrorCode.MESSAGE_TOO_LARGE : ErrorCode.NONE;
    const error = errorName(result?.errorCode ?? inferredCode);
    if (!REJECTIONS.has(error)) return;

    const batch = new BatchView(records);
    this.#incidents.add(`${name} ${applicationOf(client.sender)}`, {
      kind: 'rejected',
      client: client.sender,
      ...topicPartition,
      error,
      message: error === 'INVALID_TIMESTAMP' ? this.#timesOf(batch) : shortened(result?.errorMessage ?? ''),
      bytes,
      maxBytes,
      records: batch.magic === 2 ? batch.count : 1,
      atMs,
    });
  }

  initialized({ request, response }: ExchangeOf<typeof INIT_PRODUCER_ID>, link: Link, nowMs: number): void {
    const { transactionalId } = request;
    if (transactionalId === null && response?.errorCode === ErrorCode.NONE) this.#created(link.client.sender, nowMs);
    if (transactionalId === null || transactionalId.length > MAX_NAME_CHARS) return;
    // CONCURRENT_TRANSACTIONS means that the open transaction is being aborted, which already fences its producer.
    if (response?.errorCode && response.errorCode !== ErrorCode.CONCURRENT_TRANSACTIONS) return;

    const producer = this.#producerOf(link);
    const earlier = this.#owners.get(transactionalId)?.producer;
    if (earlier === producer) return;

    const tookOver = earlier?.isConnected === true;
    this.#owners.set(transactionalId, { producer, tookOver });
  }

  #created(client: Sender, atMs: number): void {
    const earlier = this.#incidents.find('producers', applicationOf(client));
    const count = earlier?.kind === 'producers' && atMs - earlier.atMs < RECENT_MS ? earlier.count + 1 : 1;
    this.#incidents.add(applicationOf(client), { kind: 'producers', client, count, atMs });
  }

  /** Call this for each request that fails. Returns whether the producer was fenced. */
  failed({ transactionalId, error }: RequestSummary, link: Link, atMs: number): boolean {
    if (transactionalId === null || transactionalId.length > MAX_NAME_CHARS) return false;

    const owner = this.#owners.peek(transactionalId);
    const hasSuccessor = owner?.tookOver === true && owner.producer !== this.#producerOf(link);
    if (!FENCED.has(error)) return false;

    const by = hasSuccessor ? owner.producer.client : null;
    this.#incidents.add(transactionalId, { kind: 'fenced', client: link.client.sender, transactionalId, by, atMs });
    return true;
  }

  closed(link: Link, atMs: number): void {
    const producer = this.#producers.get(link);
    if (producer === undefined) return;
    producer.isConnected = false;

    const { client, onlyTopic: topic } = producer;
    if (!topic) return;

    const subject = `${topic} ${applicationOf(client)}`;
    const earlier = this.#incidents.find('short-lived', subject);
    const earlierClosedMs = earlier?.kind === 'short-lived' ? earlier.closedMs.slice(1 - MAX_SHORT_LIVED) : [];
    const closedMs = [...earlierClosedMs, atMs];
    this.#incidents.add(subject, { kind: 'short-lived', client, topic, closedMs, atMs });
  }

  openTransaction(partition: Partition, nowMs: number): Omit<OpenTransaction, 'isHanging'> | null {
    const { lastStableOffset, highWatermark, producers } = partition.log;
    if (lastStableOffset >= highWatermark) return null;
    const [oldest] = producers.ongoing();
    if (oldest?.currentTransactionFirstOffset !== lastStableOffset) return null;

    const writer = this.#writers.peek(oldest.producerId);
    const sinceMs = this.#heldSince(partition, nowMs);
    if (writer === undefined) return { sinceMs, producer: null };
    const { client, isConnected } = writer.producer;
    return { sinceMs, producer: { client, isConnected, transactionalId: writer.transactionalId } };
  }

  #heldSince(partition: Partition, nowMs: number): number {
    const offset = partition.log.lastStableOffset;
    const held = this.#held.get(partition);
    if (held?.offset === offset) return held.sinceMs;
    this.#held.set(partition, { offset, sinceMs: nowMs });
    return nowMs;
  }

  #producerOf(link: Link): Producer {
    const create = (): Producer => ({ client: link.client.sender, isConnected: !link.isClosed, onlyTopic: undefined });
    return getOrInsert(this.#producers, link, create);
  }

  reset(): void {
    this.#owners.clear();
    this.#writers.clear();
  }
}

/** Whether a request has only added more records to the topic that its connection has been writing to. */
export function isRoutine(observed: ObservedRequest, { steadyTopic }: Link): boolean {
  if (steadyTopic === null || !observed.is(PRODUCE)) return false;
  const { request, response, outcome } = observed;
  const { topicData, transactionalId } = request;
  if (transactionalId !== null || outcome !== 'completed') return false;
  if (topicData.length !== 1) return false;

  const topic = topicData[0]!.name || topicData[0]!.topicId;
  if (topic !== steadyTopic) return false;

  const results = response?.responses?.[0]?.partitionResponses ?? [];
  for (let at = 0; at < results.length; at++) {
    if (results[at]!.errorCode) return false;
  }
  return true;
}
