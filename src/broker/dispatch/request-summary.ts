/**
 * Reduces any request and its response to the few facts that traces, detectors and fault rules select by. The facts are
 * found through the message schemas, so a new API needs no code here.
 */
import { CoordinatorType } from '../../../protocol/constants.ts';
import { ErrorCode, type ErrorName, errorName, KafkaError } from '../../../protocol/errors.ts';
import { BATCH_HEADER_BYTES, BatchView, batches } from '../../../protocol/records/batch.ts';
import { MAX_NAME_LENGTH } from '../../../protocol/request-limits.ts';
import type { PartitionSummary, RequestSummary } from '../../../protocol/samsa/diagnostics.ts';
import type { Field, Fields, Message } from '../../../protocol/schema/table.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { MessagePart } from '../../../protocol/wire/message-part.ts';

/** Resolves a topic ID, or returns undefined if no such topic exists. */
export type TopicNames = (topicId: string) => string | undefined;

/** Bounds the time and memory that one summary takes, whatever the size of the request. */
const MAX_ENTRIES = 5000;

const PARTITION_FIELDS = ['partition', 'partitionIndex', 'index'];
const PARTITION_LISTS: ReadonlySet<string> = new Set(['partitions', 'partitionIndexes']);
const OFFSET_FIELDS = ['fetchOffset', 'committedOffset', 'baseOffset', 'offset'];
const ERROR_FIELDS = ['errorCode', 'partitionErrorCode', 'acknowledgeErrorCode'];

type Struct = Readonly<Record<string, unknown>>;
type Mutable<T> = { -readonly [K in keyof T]: T[K] };

/** Where a response first has an error, and its message there. */
export interface ErrorDetail {
  readonly topic: string | null;
  readonly message: string | null;
}

/** Collects the facts of a request, and later those of its response. */
export class SummaryBuilder {
  readonly errors = new Map<ErrorName, ErrorDetail>();
  readonly #nameOf: TopicNames;
  readonly #topics = new Set<string>();
  readonly #partitions = new Map<string, Mutable<PartitionSummary>>();
  #groupId: string | null = null;
  #memberId: string | null = null;
  #transactionalId: string | null = null;
  #isResponse = false;
  #entriesLeft = MAX_ENTRIES;
  #isTruncated = false;

  constructor(message: Message, request: object, nameOf: TopicNames) {
    this.#nameOf = nameOf;
    this.#visit(message.fields, Object(request), undefined);
    // FindCoordinator is the only API whose schema cannot declare what its key is.
    if (message.name === 'FindCoordinatorRequest') this.#addCoordinatorKey(Object(request));
  }

  addResponse(message: Message, response: object): void {
    this.#isResponse = true;
    this.#entriesLeft = MAX_ENTRIES;
    this.#visit(message.fields, Object(response), undefined);
  }

  build(header: Pick<RequestSummary, 'api' | 'apiVersion' | 'correlationId' | 'client' | 'outcome'>): RequestSummary {
    const { api, apiVersion, correlationId, client, outcome } = header;
    return {
      api,
      apiVersion,
      correlationId,
      client,
      outcome,
      topics: [...this.#topics],
      partitions: Array.from(this.#partitions.values(), (partition) => ({ ...partition })),
      groupId: this.#groupId,
      memberId: this.#memberId,
      transactionalId: this.#transactionalId,
      error: this.errors.keys().next().value ?? null,
      isTruncated: this.#isTruncated,
    };
  }

  #addCoordinatorKey({ key, keyType, coordinatorKeys }: Struct): void {
    const first = nonEmpty(key) ?? nonEmpty(Object(coordinatorKeys)[0]);
    if (keyType === CoordinatorType.GROUP) this.#groupId = first;
    if (keyType === CoordinatorType.TRANSACTION) this.#transactionalId = first;
  }

  /** @param outerTopic the topic of the enclosing struct */
  #visit(fields: Fields, struct: Struct, outerTopic: string | undefined): void {
    const topic = this.#topicOf(fields, struct) ?? outerTopic;
    const error = errorOf(struct);
    if (error !== null && !this.errors.has(error)) {
      this.errors.set(error, { topic: topic ?? null, message: nonEmpty(struct.errorMessage) });
    }
    this.#memberId ??= nonEmpty(struct.memberId);
    const partition = firstNumber(struct, PARTITION_FIELDS);
    if (topic !== undefined && partition !== undefined) this.#addPartition(topic, partition, struct, error);
    for (const name in fields) {
      const field = fields[name]!;
      const value = struct[name];
      if (value === null || value === undefined || field.kind === 'records' || name === 'forgottenTopicsData') continue;
      if (!Array.isArray(value)) this.#visitValue(name, field, value, topic);
      else for (let i = 0; i < value.length && this.#takeEntry(); i++) this.#visitValue(name, field, value[i], topic);
    }
  }

  #visitValue(name: string, field: Field, value: unknown, topic: string | undefined): void {
    const inner = field.fields ?? (typeof field.element === 'object' ? field.element : undefined);
    const { entityType } = field.options;
    if (inner !== undefined) {
      this.#visit(inner, Object(value), topic);
    } else if (entityType === 'groupId') {
      this.#groupId ??= nonEmpty(value);
    } else if (entityType === 'transactionalId') {
      this.#transactionalId ??= nonEmpty(value);
    } else if (entityType === 'topicName') {
      this.#addTopic(nonEmpty(value));
    } else if (topic !== undefined && typeof value === 'number' && PARTITION_LISTS.has(name)) {
      this.#partition(topic, value);
    }
  }

  #takeEntry(): boolean {
    if (this.#entriesLeft-- > 0) return true;
    this.#isTruncated = true;
    return false;
  }

  #topicOf(fields: Fields, struct: Struct): string | undefined {
    for (const name in fields) {
      const topic = fields[name]!.options.entityType === 'topicName' ? nonEmpty(struct[name]) : null;
      if (topic !== null) return topic;
    }
    const topic = typeof struct.topicId === 'string' ? this.#nameOf(struct.topicId) : undefined;
    if (topic !== undefined) this.#addTopic(topic);
    return topic;
  }

  /** A topic that only the response names counts through its partitions, so that listings add no topics. */
  #addTopic(topic: string | null): void {
    if (!this.#isResponse && topic !== null) this.#topics.add(topic);
  }

  #addPartition(topic: string, partition: number, struct: Struct, error: ErrorName | null): void {
    const offset = firstNumber(struct, OFFSET_FIELDS) ?? -1;
    const parts = recordsOf(struct);
    // Skip the entries of listings such as Metadata, which state nothing about the client.
    if (this.#isResponse && error === null && offset < 0 && parts.length === 0) return;
    const summary = this.#partition(topic, partition);
    summary.error ??= error;
    if (offset >= 0) summary.offset = offset;
    for (const part of parts) this.#addRecords(summary, part);
    if ('baseOffset' in struct && offset >= 0) summary.endOffset = offset + summary.records;
  }

  #addRecords(summary: Mutable<PartitionSummary>, part: MessagePart): void {
    summary.bytes += part.length;
    if (!Buffer.isBuffer(part)) return;
    if (!this.#isResponse) {
      // Produced bytes have not been validated, so only the count is read from them.
      const batch = part.length < BATCH_HEADER_BYTES ? undefined : new BatchView(part);
      if (batch?.magic === 2) summary.records += Math.max(0, batch.count);
      return;
    }
    try {
      for (const batch of batches(part)) {
        // Counting the records of an older format would need decompression.
        if (batch.magic < 2) continue;
        summary.offset ??= batch.baseOffset;
        summary.endOffset = batch.nextOffset;
        if (!batch.isControl) summary.records += batch.count;
      }
    } catch (failure) {
      // A corrupt batch ends the count. Whoever receives it reports it.
      if (!(failure instanceof KafkaError)) throw failure;
    }
  }

  #partition(topic: string, partition: number): Mutable<PartitionSummary> {
    const name = partitionName({ topic, partition });
    let summary = this.#partitions.get(name);
    if (summary === undefined) {
      summary = { topic, partition, offset: null, endOffset: null, records: 0, bytes: 0, error: null };
      this.#partitions.set(name, summary);
      this.#topics.add(topic);
    }
    return summary;
  }
}

/** Cuts the names of a request that is rejected for their length, because they could collide as keys (ADR 0075). */
function nonEmpty(value: unknown): string | null {
  return typeof value === 'string' && value !== '' ? value.slice(0, MAX_NAME_LENGTH) : null;
}

function firstNumber(struct: Struct, names: readonly string[]): number | undefined {
  for (const name of names) {
    const value = struct[name];
    if (typeof value === 'number') return value;
  }
  return undefined;
}

function errorOf(struct: Struct): ErrorName | null {
  for (const name of ERROR_FIELDS) {
    const code = struct[name];
    if (typeof code === 'number' && code !== ErrorCode.NONE) return errorName(code);
  }
  return null;
}

function recordsOf({ records }: Struct): readonly MessagePart[] {
  const parts: readonly MessagePart[] = Array.isArray(records) ? records : Buffer.isBuffer(records) ? [records] : [];
  return parts.filter(({ length }) => length > 0);
}
