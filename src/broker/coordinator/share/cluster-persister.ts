import { type ErrorName, KafkaError } from '../../../../protocol/errors.ts';
import { exponentialBackoff } from '../../../common/async/retry.ts';
import { partitionForKey } from '../../../common/collections/java-hash.ts';
import { SHARE_GROUP_STATE_TOPIC } from '../../../common/config/system-topics.ts';
import type { Clock, Timer } from '../../../common/platform/clock.ts';
import type { MetadataImage } from '../../metadata/image/image.ts';
import { coordinatorKey } from './coordinator-key.ts';
import type { Persister, ReadState, SharePartitionKey, StateSummary, StateWrite } from './persister.ts';
import { furthest } from './state-batches.ts';
import { type PartitionResponse, type SendToBroker, type StateCall, sendCalls } from './state-requests.ts';

export interface ClusterPersisterOptions {
  readonly clock: Clock;
  readonly image: () => MetadataImage;
  readonly send: SendToBroker;
  /** Creates the __share_group_state topic. Concurrent callers share a single attempt. */
  readonly createStateTopic: () => Promise<void>;
}

interface Call {
  readonly key: SharePartitionKey;
  /** The coordinator key of the share partition (`groupId:topicId:partition`). */
  readonly name: string;
  /** The call's key in `#queues`. */
  readonly queueName: string;
  request: StateCall;
  readonly callers: { resolve(response: PartitionResponse): void; reject(error: KafkaError): void }[];
  readonly deadlineMs: number;
  retries: number;
  /** The attempt that is currently in flight, if any. Responses to earlier attempts are ignored. */
  attempt: { readonly brokerId: number } | null;
  retry: Timer | null;
}

/**
 * How long to keep retrying a call. The limit is long enough to cover a broker failover, but shorter than the clients'
 * request timeout.
 */
const RETRY_LIMIT_MS = 25_000;
const FIRST_BACKOFF_MS = 5;
const MAX_BACKOFF_MS = 200;
/** How often in-flight requests are checked for a change of coordinator. */
const WATCH_INTERVAL_MS = 250;
/** The maximum number of calls per request, chosen to keep requests and responses well below their size limits. */
const MAX_CALLS_PER_REQUEST = 500;
/**
 * Spreads calls over event loop iterations, because one request can start a call for every partition of many groups.
 */
const MAX_CALLS_PER_ITERATION = 1000;
/** Keeps responses small enough to decode on the event loop: each partition can have 12,000 state batches. */
const MAX_READS_PER_REQUEST = 4;

const RETRIABLE: ReadonlySet<ErrorName> = new Set([
  'COORDINATOR_NOT_AVAILABLE',
  'COORDINATOR_LOAD_IN_PROGRESS',
  'NOT_COORDINATOR',
  'NETWORK_EXCEPTION',
  'REQUEST_TIMED_OUT',
]);

/**
 * The client for all share coordinators, including the local one. Calls are queued per share partition and sent one at
 * a time, so a retry cannot be reordered with a later request.
 */
export class ClusterPersister implements Persister {
  readonly #options: ClusterPersisterOptions;
  /**
   * Pending calls by share partition. Summary reads have their own queues, so that they do not delay acknowledgements.
   */
  readonly #queues = new Map<string, Call[]>();
  /** Calls at the head of their queues, to be sent in the next event loop iterations. */
  readonly #due: Call[] = [];
  #watch: Timer | null = null;
  #isStopping = false;

  constructor(options: ClusterPersisterOptions) {
    this.#options = options;
  }

  async read(key: SharePartitionKey, leaderEpoch: number): Promise<ReadState> {
    const lossEpoch = this.#options.image().topicsById.get(key.topicId)?.partitions.get(key.partition)?.lossEpoch ?? -1;
    const fields = { leaderEpoch, awaitedEpoch: lossEpoch };
    const { stateEpoch, startOffset, stateBatches } = await this.#call(key, { kind: 'read', fields });
    return { stateEpoch, startOffset, stateBatches };
  }

  async write(key: SharePartitionKey, write: StateWrite): Promise<void> {
    await this.#call(key, { kind: 'write', fields: write });
  }

  async initialize(key: SharePartitionKey, stateEpoch: number, startOffset: number): Promise<void> {
    await this.#call(key, { kind: 'initialize', fields: { stateEpoch, startOffset } });
  }

  async delete(key: SharePartitionKey): Promise<void> {
    await this.#call(key, { kind: 'delete', fields: {} });
  }

  async readSummary(key: SharePartitionKey): Promise<StateSummary> {
    const response = await this.#call(key, { kind: 'readSummary', fields: {} });
    const { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount } = response;
    return { stateEpoch, leaderEpoch, startOffset, deliveryCompleteCount };
  }

  /** Disables retries for broker shutdown. Each call is still sent, but it is not retried if it fails. */
  stopRetrying(): void {
    this.#isStopping = true;
    this.#watch?.cancel();
    for (const [call] of [...this.#queues.values()]) {
      if (call?.retry) this.#failed(call, unavailable('this broker is stopping'));
    }
  }

  #call(key: SharePartitionKey, request: StateCall): Promise<PartitionResponse> {
    return new Promise((resolve, reject) => {
      const name = coordinatorKey(key);
      const queueName = request.kind === 'readSummary' ? `${name} summary` : name;
      const queue = this.#queues.get(queueName) ?? [];
      const waiting = queue.length > 1 ? queue.at(-1) : undefined;
      const merged = waiting === undefined ? null : mergeCalls(waiting.request, request);
      if (waiting !== undefined && merged !== null) {
        waiting.request = merged;
        waiting.callers.push({ resolve, reject });
        return;
      }
      const deadlineMs = this.#options.clock.monotonic() + RETRY_LIMIT_MS;
      const callers = [{ resolve, reject }];
      const call = {
        key,
        name,
        queueName,
        request,
        callers,
        deadlineMs,
        retries: 0,
        attempt: null,
        retry: null,
      };
      this.#queues.set(queueName, queue);
      if (queue.push(call) === 1) this.#sendSoon(call);
    });
  }

  #sendSoon(call: Call): void {
    call.retry = null;
    if (this.#due.push(call) === 1) this.#options.clock.nextIteration(() => this.#sendDue());
  }

  #sendDue(): void {
    const due = this.#due.splice(0, MAX_CALLS_PER_ITERATION);
    if (this.#due.length > 0) this.#options.clock.nextIteration(() => this.#sendDue());
    if (!this.#options.image().topicsByName.has(SHARE_GROUP_STATE_TOPIC)) {
      void this.#createStateTopic(due);
      return;
    }
    const requests = new Map<string, { readonly brokerId: number; readonly calls: Call[] }>();
    for (const call of due) {
      const brokerId = this.#coordinatorOf(call);
      if (brokerId === undefined) {
        this.#failed(call, unavailable(`its partition of ${SHARE_GROUP_STATE_TOPIC} has no leader`));
        continue;
      }
      const name = `${brokerId} ${call.request.kind} ${call.key.groupId}`;
      const request = requests.get(name) ?? { brokerId, calls: [] };
      requests.set(name, request);
      const maxCalls = call.request.kind === 'read' ? MAX_READS_PER_REQUEST : MAX_CALLS_PER_REQUEST;
      if (request.calls.push(call) === maxCalls) void this.#send(brokerId, request.calls.splice(0));
    }
    for (const { brokerId, calls } of requests.values()) if (calls.length > 0) void this.#send(brokerId, calls);
    this.#watchAttempts();
  }

  async #createStateTopic(calls: readonly Call[]): Promise<void> {
    const { image, createStateTopic } = this.#options;
    // Do not create the state topic if none of the calls' topics exists. This can happen after `Broker.reset`, which
    // removes all topics.
    if (!calls.some(({ key }) => image().topicsById.has(key.topicId))) {
      for (const call of calls) {
        this.#failed(call, new KafkaError('UNKNOWN_TOPIC_OR_PARTITION', 'the topic does not exist'));
      }
      return;
    }
    const reason = await createStateTopic().then(
      () => `${SHARE_GROUP_STATE_TOPIC} is being created`,
      (failure: unknown) => String(failure),
    );
    for (const call of calls) this.#failed(call, unavailable(reason));
  }

  async #send(brokerId: number, calls: readonly Call[]): Promise<void> {
    const attempt = { brokerId };
    for (const call of calls) call.attempt = attempt;
    const responses = await sendCalls(this.#options.send, brokerId, calls);
    for (const [index, call] of calls.entries()) {
      if (call.attempt !== attempt) continue;
      const response = responses[index]!;
      if (response instanceof KafkaError) this.#failed(call, response);
      else for (const { resolve } of this.#finish(call)) resolve(response);
    }
  }

  /**
   * Periodically checks whether the coordinator of an in-flight call has changed. An unresponsive broker may never
   * reply, so its calls are resent as soon as there is a new coordinator.
   */
  #watchAttempts(): void {
    if (this.#watch !== null || this.#isStopping || this.#queues.size === 0) return;
    this.#watch = this.#options.clock.after(WATCH_INTERVAL_MS, () => {
      this.#watch = null;
      for (const [call] of [...this.#queues.values()]) {
        if (!call?.attempt || call.attempt.brokerId === this.#coordinatorOf(call)) continue;
        this.#failed(call, unavailable('it has moved to another broker'));
      }
      this.#watchAttempts();
    });
  }

  #failed(call: Call, error: KafkaError): void {
    const { clock, image } = this.#options;
    const { topicId, partition } = call.key;
    call.attempt = null;
    call.retry?.cancel();
    // Treat UNKNOWN_TOPIC_OR_PARTITION as temporary if this broker knows the partition, because the coordinator's
    // metadata may simply be lagging.
    const isBehind =
      error.error === 'UNKNOWN_TOPIC_OR_PARTITION' && image().topicsById.get(topicId)?.partitions.has(partition);
    const isRetriable = isBehind || RETRIABLE.has(error.error);
    if (isRetriable && !this.#isStopping && clock.monotonic() < call.deadlineMs) {
      const backoffMs = exponentialBackoff(FIRST_BACKOFF_MS, MAX_BACKOFF_MS, call.retries++);
      call.retry = clock.after(backoffMs, () => this.#sendSoon(call));
      return;
    }
    const message = `the share coordinator for ${call.name} is not available: ${error.message}`;
    const final = isRetriable ? new KafkaError('COORDINATOR_NOT_AVAILABLE', message, { cause: error }) : error;
    for (const { reject } of this.#finish(call)) reject(final);
  }

  /**
   * Removes a finished call from its queue and starts the next one. Returns the callers that were waiting for the
   * finished call.
   */
  #finish(call: Call): Call['callers'] {
    const queue = this.#queues.get(call.queueName)!;
    queue.shift();
    if (queue[0] === undefined) this.#queues.delete(call.queueName);
    else this.#sendSoon(queue[0]);
    return call.callers;
  }

  #coordinatorOf({ name }: Call): number | undefined {
    const partitions = this.#options.image().topicsByName.get(SHARE_GROUP_STATE_TOPIC)?.partitions;
    const leader = partitions?.get(partitionForKey(name, partitions.size))?.leader;
    return leader === undefined || leader < 0 ? undefined : leader;
  }
}

/** Merges two calls into one. Returns null unless both are summary reads, or both are writes with the same epochs. */
function mergeCalls(first: StateCall, second: StateCall): StateCall | null {
  if (first.kind === 'readSummary') return first;
  if (first.kind !== 'write' || second.kind !== 'write') return null;
  const a = first.fields;
  const b = second.fields;
  if (a.stateEpoch !== b.stateEpoch || a.leaderEpoch !== b.leaderEpoch) return null;
  return { kind: 'write', fields: { ...a, ...furthest(a, b), stateBatches: [...a.stateBatches, ...b.stateBatches] } };
}

function unavailable(reason: string): KafkaError {
  return new KafkaError('COORDINATOR_NOT_AVAILABLE', reason);
}
