/** Fails one topic or partition of a request, and lets the broker handle the rest, as Kafka does. */
import type { KafkaError } from '../../../protocol/errors.ts';
import type { InterceptedRequest } from '../../broker/dispatch/dispatcher.ts';
import type { Around } from '../../broker/dispatch/running-request.ts';
import type { FaultTarget } from './fault.ts';
import { type Candidate, selectsPartition } from './selection.ts';

/** The names of a message's list of topics and, if it has one, of each topic's list of partitions. */
type Path = readonly [topics: string, partitions?: string];
type Struct = Readonly<Record<string, unknown>>;

const USUAL: Path = ['topics', 'partitions'];

/** The APIs whose topics succeed or fail independently. Any other request fails as a whole. */
const PATHS: Readonly<Record<string, { readonly request: Path; readonly response: Path }>> = {
  Produce: { request: ['topicData', 'partitionData'], response: ['responses', 'partitionResponses'] },
  Fetch: { request: USUAL, response: ['responses', 'partitions'] },
  ListOffsets: { request: USUAL, response: USUAL },
  OffsetCommit: { request: USUAL, response: USUAL },
  TxnOffsetCommit: { request: USUAL, response: USUAL },
  OffsetForLeaderEpoch: { request: USUAL, response: USUAL },
  DeleteRecords: { request: USUAL, response: USUAL },
  DescribeProducers: { request: ['topics', 'partitionIndexes'], response: USUAL },
  Metadata: { request: ['topics'], response: ['topics'] },
  CreateTopics: { request: ['topics'], response: ['topics'] },
  CreatePartitions: { request: ['topics'], response: ['results'] },
  DeleteTopics: { request: ['topics'], response: ['responses'] },
};

export function hasEntryErrors(api: string): boolean {
  return Object.hasOwn(PATHS, api);
}

export interface EntryError {
  readonly target: FaultTarget & { readonly topic: string };
  readonly error: KafkaError;
  /** If set, the whole request is handled first, and this then decides whether the error replaces the result. */
  readonly applies: (() => boolean) | undefined;
}

export function failEntries(
  { handler, context, broker }: InterceptedRequest,
  candidate: Candidate,
  { target, error, applies }: EntryError,
): Around {
  const paths = PATHS[candidate.api]!;
  const topicId = broker.image().topicsByName.get(target.topic)?.id;

  const isTopic = (entry: unknown): boolean => {
    const { name, topic, topicId: id } = Object(entry);
    return [entry, name, topic].includes(target.topic) || (id !== undefined && id === topicId);
  };
  const isPartition = (entry: unknown): boolean => {
    const { index, partition, partitionIndex } = Object(entry);
    return target.partition === undefined || [entry, index, partition, partitionIndex].includes(target.partition);
  };

  const isFetch = candidate.api === 'Fetch';
  return async (request, handle) => {
    // DeleteTopics lists plain names before version 6.
    const path: Path = listIn(request, 'topicNames').length > 0 ? ['topicNames'] : paths.request;
    const [selected, rest] = split(request, path, isTopic, isPartition);

    // A fetch changes nothing but its session, which must keep all its partitions.
    const isWhole = isFetch || applies !== undefined;
    if (!isWhole && listIn(rest, path[0]).length === 0) return handler.failed(request, error, context);

    const response = await handle(isWhole ? request : rest);
    if (applies?.() === false) return response;

    const failed = isFetch ? failedFetch(candidate, target, topicId, error) : handler.failed(selected, error, context);
    if (response === null || (isFetch && Object(response).errorCode)) return response;
    const [, spared] = split(response, paths.response, isTopic, isPartition);
    return join(spared, failed, paths.response, isTopic);
  };
}

/** The Fetch handler reports failures only for a whole request. */
function failedFetch({ partitions }: Candidate, target: FaultTarget, topicId: string | undefined, error: KafkaError) {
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
function split(
  message: object,
  [topics, partitions]: Path,
  isTopic: (entry: unknown) => boolean,
  isPartition: (entry: unknown) => boolean,
): [selected: Struct, rest: Struct] {
  const part = (isSelected: boolean): Struct => {
    const entries = listIn(message, topics).flatMap((entry) => {
      if (partitions === undefined || !isTopic(entry)) return isTopic(entry) === isSelected ? [entry] : [];
      const inner = listIn(entry, partitions).filter((each) => isPartition(each) === isSelected);
      return inner.length === 0 ? [] : [{ ...Object(entry), [partitions]: inner }];
    });
    return { ...message, [topics]: entries };
  };
  return [part(true), part(false)];
}

/** Adds the failed entries to a response, which must not list a topic twice. */
function join(response: Struct, failed: object, [topics, partitions]: Path, isTopic: (entry: unknown) => boolean) {
  const entries = listIn(response, topics);
  const failures = listIn(failed, topics);
  const index = entries.findIndex(isTopic);
  if (partitions === undefined || index < 0) return { ...response, [topics]: [...entries, ...failures] };
  const inner = [entries[index], ...failures].flatMap((entry) => listIn(entry, partitions));
  return { ...response, [topics]: entries.with(index, { ...Object(entries[index]), [partitions]: inner }) };
}

function listIn(struct: unknown, field: string): readonly unknown[] {
  const value: unknown = Object(struct)[field];
  return Array.isArray(value) ? value : [];
}
