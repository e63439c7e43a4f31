/** Fails one topic or partition of a request, and lets the broker handle the rest, as Kafka does. */
import type { KafkaError } from '../../../protocol/errors.ts';
import type { InterceptedRequest } from '../../broker/dispatch/dispatcher.ts';
import type { Around } from '../../broker/dispatch/running-request.ts';
import { isObject, type JsonObject } from '../../common/json/json-objects.ts';
import type { FaultTarget } from './fault.ts';
import { type Candidate, selectsPartition } from './selection.ts';

/** An array in a message. `key` is the field that identifies an entry; an array of plain values has none. */
interface List {
  readonly field: string;
  readonly key?: string;
}

/** Where a message has its topics and, if they fail one by one, each topic's partitions. */
interface Layout {
  readonly topics: List;
  readonly partitions?: List;
}

const TOPICS: List = { field: 'topics', key: 'name' };
const PARTITIONS: List = { field: 'partitions', key: 'partitionIndex' };
const BY_TOPIC: Layout = { topics: TOPICS };
const BY_PARTITION: Layout = { topics: TOPICS, partitions: PARTITIONS };
const LIKE_FETCH: Layout = {
  topics: { field: 'topics', key: 'topic' },
  partitions: { field: 'partitions', key: 'partition' },
};
/** A DeleteTopics request before version 6. */
const BY_PLAIN_NAME: Layout = { topics: { field: 'topicNames' } };

/** The APIs whose topics succeed or fail independently. Any other request fails as a whole. */
export const LAYOUTS: Readonly<Record<string, { readonly request: Layout; readonly response: Layout }>> = {
  Produce: {
    request: { topics: { field: 'topicData', key: 'name' }, partitions: { field: 'partitionData', key: 'index' } },
    response: {
      topics: { field: 'responses', key: 'name' },
      partitions: { field: 'partitionResponses', key: 'index' },
    },
  },
  Fetch: { request: LIKE_FETCH, response: { topics: { field: 'responses', key: 'topic' }, partitions: PARTITIONS } },
  ListOffsets: { request: BY_PARTITION, response: BY_PARTITION },
  OffsetCommit: { request: BY_PARTITION, response: BY_PARTITION },
  TxnOffsetCommit: { request: BY_PARTITION, response: BY_PARTITION },
  OffsetForLeaderEpoch: { request: LIKE_FETCH, response: LIKE_FETCH },
  DeleteRecords: { request: BY_PARTITION, response: BY_PARTITION },
  DescribeProducers: { request: { topics: TOPICS, partitions: { field: 'partitionIndexes' } }, response: BY_PARTITION },
  Metadata: { request: BY_TOPIC, response: BY_TOPIC },
  CreateTopics: { request: BY_TOPIC, response: BY_TOPIC },
  CreatePartitions: { request: BY_TOPIC, response: { topics: { field: 'results', key: 'name' } } },
  DeleteTopics: { request: BY_TOPIC, response: { topics: { field: 'responses', key: 'name' } } },
};

export function hasEntryErrors(api: string): boolean {
  return Object.hasOwn(LAYOUTS, api);
}

/** The entries that fail. Newer API versions identify a topic by its ID, which a missing topic does not have. */
interface Selection {
  readonly topic: string;
  readonly topicId: string | undefined;
  /** Undefined selects every partition. */
  readonly partition: number | undefined;
}

export interface EntryError {
  readonly target: FaultTarget & { readonly topic: string };
  readonly error: KafkaError;
  /** If set, the whole request is handled first, and this then decides whether the error replaces the result. */
  readonly applies: (() => boolean) | undefined;
}

export function failEntries(
  { handler, context, broker }: InterceptedRequest,
  candidate: Pick<Candidate, 'api' | 'partitions'>,
  { target, error, applies }: EntryError,
): Around {
  const layouts = LAYOUTS[candidate.api]!;
  const topicId = broker.image().topicsByName.get(target.topic)?.id;
  const selection: Selection = { topic: target.topic, topicId, partition: target.partition };

  const isFetch = candidate.api === 'Fetch';
  return async (request, handle) => {
    const layout = entriesOf(request, BY_PLAIN_NAME.topics).length > 0 ? BY_PLAIN_NAME : layouts.request;
    const [selected, rest] = split(request, layout, selection);

    // A fetch changes nothing but its session, which must keep all its partitions.
    const isWhole = isFetch || applies !== undefined;
    if (!isWhole && entriesOf(rest, layout.topics).length === 0) return handler.failed(request, error, context);

    const response = await handle(isWhole ? request : rest);
    if (applies?.() === false) return response;

    const failed = isFetch ? failedFetch(candidate, target, topicId, error) : handler.failed(selected, error, context);
    if (response === null || (isFetch && fieldOf(response, 'errorCode'))) return response;
    const [, spared] = split(response, layouts.response, selection);
    return join(spared, failed, layouts.response, selection);
  };
}

/** The Fetch handler reports failures only for a whole request. */
function failedFetch(
  { partitions }: Pick<Candidate, 'partitions'>,
  target: FaultTarget,
  topicId: string | undefined,
  error: KafkaError,
) {
  const indexes = new Set(partitions.filter((each) => selectsPartition(target, each)).map((each) => each.partition));
  const failure = {
    errorCode: error.errorCode,
    highWatermark: -1,
    abortedTransactions: null,
    records: Buffer.alloc(0),
  };
  const failed = Array.from(indexes, (partitionIndex) => ({ partitionIndex, ...failure }));
  return { responses: [{ topic: target.topic, topicId, partitions: failed }] };
}

/** Returns two copies of a message: one with only the selected entries, and one with only the others. */
function split(message: object, layout: Layout, selection: Selection): [selected: JsonObject, rest: JsonObject] {
  const { topics, partitions } = layout;
  const part = (isSelected: boolean): JsonObject => {
    const entries = entriesOf(message, topics).flatMap((entry) => {
      if (!isSelectedTopic(entry, topics, selection)) return isSelected ? [] : [entry];
      if (partitions === undefined) return isSelected ? [entry] : [];
      const inner = entriesOf(entry, partitions).filter(
        (each) => isSelectedPartition(each, partitions, selection) === isSelected,
      );
      return inner.length === 0 ? [] : [withEntries(entry, partitions, inner)];
    });
    return withEntries(message, topics, entries);
  };
  return [part(true), part(false)];
}

/** Adds the failed entries to a response, which must not list a topic twice. */
function join(response: object, failed: object, { topics, partitions }: Layout, selection: Selection): object {
  const entries = entriesOf(response, topics);
  const failures = entriesOf(failed, topics);
  const index = entries.findIndex((entry) => isSelectedTopic(entry, topics, selection));
  if (partitions === undefined || index < 0) return withEntries(response, topics, [...entries, ...failures]);

  const inner = [entries[index], ...failures].flatMap((entry) => entriesOf(entry, partitions));
  return withEntries(response, topics, entries.with(index, withEntries(entries[index], partitions, inner)));
}

function isSelectedTopic(entry: unknown, topics: List, { topic, topicId }: Selection): boolean {
  return keyOf(entry, topics) === topic || (topicId !== undefined && fieldOf(entry, 'topicId') === topicId);
}

function isSelectedPartition(entry: unknown, partitions: List, { partition }: Selection): boolean {
  return partition === undefined || keyOf(entry, partitions) === partition;
}

function keyOf(entry: unknown, { key }: List): unknown {
  return key === undefined ? entry : fieldOf(entry, key);
}

function entriesOf(struct: unknown, { field }: List): readonly unknown[] {
  const value = fieldOf(struct, field);
  return Array.isArray(value) ? value : [];
}

function withEntries(struct: unknown, { field }: List, entries: readonly unknown[]): JsonObject {
  return { ...(isObject(struct) && struct), [field]: entries };
}

function fieldOf(struct: unknown, field: string): unknown {
  return isObject(struct) ? struct[field] : undefined;
}
