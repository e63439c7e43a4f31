/** Sends requests for the five share coordinator APIs. Each request covers one or more partitions of a single group. */
import { ErrorCode, errorName, KafkaError, toKafkaError } from '../../../../protocol/errors.ts';
import { INITIALIZE_SHARE_GROUP_STATE } from '../../../../protocol/schema/83-initialize-share-group-state.ts';
import { READ_SHARE_GROUP_STATE } from '../../../../protocol/schema/84-read-share-group-state.ts';
import { WRITE_SHARE_GROUP_STATE } from '../../../../protocol/schema/85-write-share-group-state.ts';
import { DELETE_SHARE_GROUP_STATE } from '../../../../protocol/schema/86-delete-share-group-state.ts';
import { READ_SHARE_GROUP_STATE_SUMMARY } from '../../../../protocol/schema/87-read-share-group-state-summary.ts';
import type { Decoded, Encodable, Message } from '../../../../protocol/schema/table.ts';
import { byTopicId, partitionKey } from '../../../../protocol/topic-partition.ts';
import {
  type ReadState,
  type SharePartitionKey,
  type StateSummary,
  type StateWrite,
  UNINITIALIZED,
} from './persister.ts';

/**
 * Sends a request without retrying. Rejects with a `KafkaError` if the broker returns an error, or with a different
 * error type if there is no response.
 */
export type SendToBroker = <Req extends Message, Res extends Message>(
  brokerId: number,
  api: readonly [Req, Res],
  body: Encodable<Req>,
) => Promise<Decoded<Res>>;

/** The per-partition part of a request. */
export type StateCall =
  | { readonly kind: 'initialize'; readonly fields: { readonly stateEpoch: number; readonly startOffset: number } }
  | { readonly kind: 'read'; readonly fields: { readonly leaderEpoch: number; readonly awaitedEpoch: number } }
  | { readonly kind: 'write'; readonly fields: StateWrite }
  | { readonly kind: 'delete' | 'readSummary'; readonly fields: Record<never, never> };

/**
 * The result of a call for one share partition. Fields that the coordinator's response does not include are filled in
 * from `NO_RESPONSE`.
 */
export type PartitionResponse = ReadState & StateSummary;

const NO_RESPONSE: PartitionResponse = {
  stateEpoch: 0,
  leaderEpoch: 0,
  startOffset: UNINITIALIZED,
  deliveryCompleteCount: UNINITIALIZED,
  stateBatches: [],
};

const APIS = {
  initialize: INITIALIZE_SHARE_GROUP_STATE,
  read: READ_SHARE_GROUP_STATE,
  write: WRITE_SHARE_GROUP_STATE,
  delete: DELETE_SHARE_GROUP_STATE,
  readSummary: READ_SHARE_GROUP_STATE_SUMMARY,
} as const;

type StateApi = (typeof APIS)[keyof typeof APIS];

/**
 * Sends calls of the same kind and group in one request. Resolves with a response or an error for each call. The error
 * is NETWORK_EXCEPTION if the broker is unreachable.
 */
export async function sendCalls(
  send: SendToBroker,
  brokerId: number,
  calls: readonly { readonly key: SharePartitionKey; readonly request: StateCall }[],
): Promise<(PartitionResponse | KafkaError)[]> {
  const topics = byTopicId(
    calls.map(({ key, request }) => [key.topicId, { partition: key.partition, ...request.fields }]),
  );
  const { key, request } = calls[0]!;
  const body = { groupId: key.groupId, topics };

  const responses = new Map<string, PartitionResponse | KafkaError>();
  try {
    const { results } = await send<StateApi[0], StateApi[1]>(brokerId, APIS[request.kind], body);
    for (const { topicId, partitions } of results) {
      for (const response of partitions) {
        const error = errorName(response.errorCode);
        const result = response.errorCode === ErrorCode.NONE ? Object.assign({}, NO_RESPONSE, response) : undefined;
        responses.set(
          partitionKey({ topicId, partition: response.partition }),
          result ?? new KafkaError(error, response.errorMessage ?? error),
        );
      }
    }
  } catch (cause) {
    const error =
      cause instanceof KafkaError ? cause : new KafkaError('NETWORK_EXCEPTION', toKafkaError(cause).message, { cause });
    return calls.map(() => error);
  }

  // A result can be missing, because a share coordinator returns no results if the group ID is empty.
  const missing = (): KafkaError => new KafkaError('INVALID_REQUEST', 'the share coordinator ignored the request');
  return calls.map(({ key }) => responses.get(partitionKey(key)) ?? missing());
}
