/**
 * ShareFetch (KIP-932). Version 2 adds acquire modes (KIP-1206) and lock renewal (KIP-1222). The request's
 * acknowledgements are persisted first, because they release record locks and so allow the fetch to acquire more
 * records.
 */
import { FINAL_EPOCH, INITIAL_EPOCH, ShareAcquireMode } from '../../../protocol/constants.ts';
import { KafkaError, toKafkaError } from '../../../protocol/errors.ts';
import {
  SHARE_FETCH,
  type shareFetchRequest,
  type shareFetchResponse,
} from '../../../protocol/schema/78-share-fetch.ts';
import type { Decoded, Encodable } from '../../../protocol/schema/table.ts';
import { byTopicId, partitionKey } from '../../../protocol/topic-partition.ts';
import type { Acquisition } from '../share/acquisition.ts';
import { ShareFetch } from '../share/share-fetch.ts';
import type { SharePartition } from '../share/share-partition.ts';
import type { SessionPartition, ShareMember, ShareSession } from '../share/share-sessions.ts';
import type { BrokerContext } from './context.ts';
import { handler } from './handler.ts';
import { poolClientOf, type RequestContext } from './request-context.ts';
import { consumerWaitMs } from './shared/consumer-wait.ts';
import { nodeEndpointsOf } from './shared/leader-hint.ts';
import {
  type AcknowledgeResult,
  acknowledgeAll,
  connectionOf,
  errorFields,
  ledPartition,
  memberOf,
  type RequestedPartition,
  readableTopic,
  requestedPartitions,
} from './shared/share-requests.ts';

const EMPTY = Buffer.alloc(0);
/** How many partition errors are built per event loop iteration. A session can have 20,000 nonexistent partitions. */
const ERRORS_PER_ITERATION = 1000;

type Request = Decoded<typeof shareFetchRequest>;
type HandlerResponse = Encodable<typeof shareFetchResponse>;
type PartitionResponse = NonNullable<NonNullable<HandlerResponse['responses']>[number]['partitions']>[number];
/**
 * The fetch results, keyed by the partitions of the share session. Only partitions that returned records or an error
 * are included.
 */
type Fetched = Map<SessionPartition, Acquisition | KafkaError>;

export const shareFetch = handler({
  api: SHARE_FETCH,
  access: { group: 'READ' },

  async handle(request, context, broker) {
    const { shareSessionEpoch: epoch, isRenewAck } = request;
    const member = memberOf(request, broker);
    checkLimits(request);
    const waitMs = consumerWaitMs(request, broker.config);
    const deadlineMs = broker.clock.monotonic() + waitMs;

    const requested = requestedPartitions(request);
    const hasAcknowledgements = requested.some(({ batches }) => batches.length > 0);
    if (epoch === INITIAL_EPOCH && hasAcknowledgements) {
      throw new KafkaError('INVALID_REQUEST', 'a request that opens a share session cannot acknowledge records');
    }

    let session: ShareSession;
    try {
      session = sessionOf(request, member, requested, context, broker);
    } catch (error) {
      // Delay the error response, because clients retry immediately and would otherwise spin in a tight loop.
      if (toKafkaError(error).error === 'SHARE_SESSION_LIMIT_REACHED') await pause(waitMs, context, broker);
      throw error;
    }
    const nextEpoch = session.epoch;

    const acknowledged = hasAcknowledgements
      ? await acknowledgeAll(requested, { isRenewAck, ...member }, context, broker)
      : [];
    if (epoch === FINAL_EPOCH) broker.shares.sessions.close(session, true);

    // List the session's partitions only when this response is next. Otherwise each of many pipelined requests would
    // hold a copy of that list.
    const isNext = session.isOpen && !isRenewAck && context.whenResponseIsNext();
    const fetch = () => fetchAll(session, { deadlineMs, nextEpoch, ...request }, context, broker);
    const mayFetch = isNext instanceof Promise ? await isNext : isNext;
    const fetched = mayFetch ? await fetch() : undefined;

    const hasManyResults = (fetched?.size ?? 0) > ERRORS_PER_ITERATION;
    const response = responseOf(session, fetched, acknowledged, context, broker);
    if (hasManyResults) await broker.timeBudget.slices().pause();
    return response;
  },
});

function checkLimits({ isRenewAck, maxBytes, minBytes, maxRecords, maxWaitMs, shareAcquireMode }: Request): void {
  if (isRenewAck && [maxBytes, minBytes, maxRecords, maxWaitMs].some((limit) => limit !== 0)) {
    throw new KafkaError(
      'INVALID_REQUEST',
      'MaxBytes, MinBytes, MaxRecords and MaxWaitMs must be 0 when IsRenewAck is set',
    );
  }
  if (maxRecords < 0) throw new KafkaError('INVALID_REQUEST', `MaxRecords is ${maxRecords}, but must be 0 or more`);
  if (shareAcquireMode !== ShareAcquireMode.BATCH_OPTIMIZED && shareAcquireMode !== ShareAcquireMode.RECORD_LIMIT) {
    throw new KafkaError('INVALID_REQUEST', `unknown acquire mode ${shareAcquireMode}`);
  }
}

function sessionOf(
  { shareSessionEpoch: epoch, forgottenTopicsData }: Request,
  member: ShareMember,
  requested: readonly RequestedPartition[],
  context: RequestContext,
  { shares: { sessions } }: BrokerContext,
): ShareSession {
  const connection = connectionOf(context);
  if (epoch === INITIAL_EPOCH) {
    const opened = sessions.open(member, poolClientOf(context), connection, (callback) =>
      context.onDisconnect(callback),
    );
    sessions.update(opened, requested, []);
    return opened;
  }
  const session = sessions.resume(member, connection, epoch);
  const forgotten = forgottenTopicsData.flatMap(({ topicId, partitions }) =>
    partitions.map((partition) => ({ topicId, partition })),
  );
  if (epoch !== FINAL_EPOCH) sessions.update(session, requested, forgotten);
  return session;
}

/** Waits for `timeoutMs`, or until the connection closes or the broker shuts down. */
function pause(timeoutMs: number, context: RequestContext, { parked }: BrokerContext): Promise<void> {
  return new Promise((resolve) => {
    const forget = context.onDisconnect(() => {
      unpark();
      resolve();
    });
    const complete = (): void => {
      forget();
      resolve();
    };
    const keys = ['share sessions are exhausted '];
    const unpark = parked.park({ operation: 'ShareFetch', keys, timeoutMs, isSatisfied: () => false, complete });
  });
}

async function fetchAll(
  session: ShareSession,
  request: Request & { readonly deadlineMs: number; readonly nextEpoch: number },
  context: RequestContext,
  broker: BrokerContext,
): Promise<Fetched> {
  const { maxRecords, maxBytes, minBytes, batchSize, nextEpoch } = request;
  const fetched: Fetched = new Map();
  const wanted = new Map<SharePartition, SessionPartition>();

  // If a later request has arrived on the session, do not wait for records, since that would block the later request.
  let deadlineMs = session.epoch === nextEpoch ? request.deadlineMs : 0;
  for (const each of broker.shares.sessions.readOrder(session)) {
    try {
      const topic = readableTopic(each, context, broker);
      if (maxRecords <= 0 || maxBytes <= 0) continue;
      wanted.set(broker.shares.open(session, ledPartition(topic, each, broker)), each);
    } catch (thrown) {
      const error = toKafkaError(thrown);
      fetched.set(each, error);
      // Respond immediately so that the client can find the new leader. Other errors tend to persist, so responding
      // early to those would cause a tight retry loop.
      if (error.error === 'NOT_LEADER_OR_FOLLOWER') deadlineMs = 0;

      if (fetched.size % ERRORS_PER_ITERATION !== 0) continue;
      await broker.timeBudget.slices().pause();
      // Leave the remaining partitions to the next fetch if the session has moved on in the meantime.
      if (!session.isOpen || session.epoch !== nextEpoch) return fetched;
    }
  }
  if (wanted.size === 0) return fetched;

  const options = {
    client: session.client,
    memberId: session.memberId,
    maxRecords,
    prefetchRecords: request.prefetchRecords,
    batchSize,
    isStrict: request.shareAcquireMode === ShareAcquireMode.RECORD_LIMIT,
    deadlineMs,
    minBytes,
    maxBytes: Math.min(maxBytes, broker.config.fetchMaxBytes, context.quota?.maxFetchBytes ?? maxBytes),
    mayAcquire: () => session.isOpen,
  };

  const running = new ShareFetch([...wanted.keys()], options, context, broker.shares.ports);
  const endWait = (): void => running.endWait();
  session.endWait = endWait;
  const result = await running.start();
  // Clear the `endWait` callback, because its closure would otherwise keep the fetched records in memory.
  if (session.endWait === endWait) session.endWait = undefined;
  if (running.readFirst !== undefined) wanted.get(running.readFirst)!.lastReadFirst = ++session.fetches;

  for (const [share, each] of wanted) {
    const { traffic } = share.partition;
    const found = result.get(share);
    traffic.shareFetches++;
    if (found === undefined) continue;

    fetched.set(each, found);
    if (found instanceof KafkaError) traffic.failedShareFetches++;
    else {
      const bytes = found.records.reduce((sum, { length }) => sum + length, 0);
      // Send the acquired records even if they exceed the client's quota, because records that were withheld would stay
      // locked.
      context.quota?.fetched(bytes);
      traffic.bytesOut += bytes;
      broker.replicas.totalTraffic.bytesOut += bytes;
    }
  }
  return fetched;
}

/**
 * Builds the ShareFetch response.
 * @param fetched the fetch results, which this function consumes, or undefined if the request did not fetch any records
 */
function responseOf(
  session: ShareSession,
  fetched: Fetched | undefined,
  acknowledged: readonly AcknowledgeResult[],
  context: RequestContext,
  broker: BrokerContext,
): HandlerResponse {
  const responses = new Map<string, readonly [topicId: string, response: PartitionResponse]>();
  const respond = (key: string, each: SessionPartition, found: Acquisition | KafkaError | undefined): void => {
    each.mustRespond = found instanceof KafkaError;
    const response: PartitionResponse = { partitionIndex: each.partition, records: EMPTY };
    if (found instanceof KafkaError) Object.assign(response, errorFields(found, each, broker));
    else if (found !== undefined) Object.assign(response, { records: found.records, acquiredRecords: found.acquired });
    responses.set(key, [each.topicId, response]);
  };

  if (fetched !== undefined) {
    for (const [key, each] of session.partitions) {
      const found = fetched.get(each);
      if (fetched.delete(each) || each.mustRespond) respond(key, each, found);
    }
    // A later request may have removed a partition from the session after its records were acquired.
    for (const [each, found] of fetched) respond(partitionKey(each), each, found);
  }

  for (const each of acknowledged) {
    const { topicId, partition, error } = each;
    const response = responses.get(partitionKey(each))?.[1] ?? { partitionIndex: partition, records: EMPTY };
    const fields = { acknowledgeErrorCode: error?.errorCode ?? 0, acknowledgeErrorMessage: error?.message ?? null };
    responses.set(partitionKey(each), [topicId, Object.assign(response, fields)]);
  }

  const moved: PartitionResponse[] = [];
  for (const each of responses.values()) if (each[1].currentLeader !== undefined) moved.push(each[1]);
  return {
    acquisitionLockTimeoutMs: broker.shares.settingsOf(session.groupId).lockDurationMs,
    responses: byTopicId(responses.values()),
    nodeEndpoints: moved.length > 0 ? nodeEndpointsOf(moved, context, broker) : [],
  };
}
