/**
 * Produce (KIP-98, KIP-516). Samsa's additions to this API are in `produce-extensions/`.
 *
 * Like Kafka, Samsa serves versions 3–13 but advertises 0–13, because old librdkafka versions would otherwise disable
 * compression (KAFKA-18659). Kafka closes the connection on versions 0–2. Samsa responds with UNSUPPORTED_VERSION, so
 * that the client's log names the cause.
 */

import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { produceRequest, produceResponse } from '../../../protocol/schema/00-produce.ts';
import type { Encodable } from '../../../protocol/schema/table.ts';
import { SyncPromise } from '../../common/async/sync-promise.ts';
import type { Sender } from '../log/admission/admission.ts';
import type { BrokerContext } from './context.ts';
import { CloseConnection, handler } from './handler.ts';
import { authorizeExtension, ExtendedProduce, identifySender } from './produce-extensions/extensions.ts';
import type { RequestContext } from './request-context.ts';
import { nodeEndpointsOf } from './shared/leader-hint.ts';
import {
  failure,
  type PartitionProduce,
  type PartitionResponse,
  type ProduceCall,
  type ProduceRequest,
} from './shared/partition-produce.ts';
import { checkTransaction } from './shared/transactional-produce.ts';

/**
 * The purgatory key for Produce requests that are waiting for followers. The purgatory is used only to handle timeouts
 * and shutdown; normally, the partition leader completes these requests through a callback.
 */
const FOLLOWERS = ['followers'];
const FIRST_SERVED_VERSION = 3;
/** Each batch takes about 4 KB while it waits, so a connection handles one request with more batches at a time. */
const MAX_PIPELINED_BATCHES = 256;

export const produce = handler({
  api: [
    { ...produceRequest, versions: '0-13' },
    { ...produceResponse, versions: '0-13' },
  ],
  access: 'byHandler',
  releasesFrame: true,
  pieces: [{ entries: ['topicData', 'partitionData'], responses: ['responses', 'partitionResponses'] }],

  handle(request, context, broker) {
    const running = new RunningProduce(request, context, broker);
    const { isBroker } = running.sender;
    if (!isBroker) context.quota?.produced();
    if (request.acks === 0 || isBroker) context.quota?.exempt();
    if (context.apiVersion < FIRST_SERVED_VERSION) {
      throw new KafkaError(
        'UNSUPPORTED_VERSION',
        `Produce version ${context.apiVersion} is not supported; use versions 3 to 13`,
      );
    }
    if (request.acks < -1 || request.acks > 1) {
      throw new KafkaError('INVALID_REQUIRED_ACKS', `invalid acks value ${request.acks}: expected -1, 0 or 1`);
    }
    if (!authorizeExtension(running)) checkTransaction(request, context, broker);
    return running.start();
  },

  failed(request, error, context) {
    if (request.acks === 0) throw new CloseConnection(`produce with acks=0 failed: ${error.message}`, { cause: error });
    return {
      responses: request.topicData.map(({ name, topicId, partitionData }) => ({
        name,
        topicId,
        partitionResponses: partitionData.map(({ index }) => failure(index, error, context)),
      })),
    };
  },
});

/** An in-flight Produce request. It settles when its last append completes. */
class RunningProduce extends SyncPromise<Encodable<typeof produceResponse> | null> implements ProduceCall {
  readonly request: ProduceRequest;
  readonly context: RequestContext;
  readonly broker: BrokerContext;
  readonly sender: Sender;
  readonly #appends: PartitionProduce[] = [];
  #pending = 0;
  #hasFailures = false;
  /**
   * The error with which to close the connection. It is set if the broker must disconnect instead of sending a
   * response.
   */
  #closing: CloseConnection | undefined;
  /**
   * A callback that removes the request from the purgatory. It is set as soon as one of the request's appends starts
   * waiting for followers.
   */
  #stopWaiting: (() => void) | undefined;
  /** The error that ended the wait for followers (timeout or shutdown). */
  #abortError: KafkaError | undefined;

  constructor(request: ProduceRequest, context: RequestContext, broker: BrokerContext) {
    super();
    this.request = request;
    this.context = context;
    this.broker = broker;
    this.sender = identifySender(request, context, broker);
  }

  /**
   * Starts all appends before returning, so that a connection's requests reach the log in order. A transaction's first
   * appends may be delayed for verification, but each producer's order is preserved.
   */
  start(): this {
    for (const topic of this.request.topicData) {
      for (const { index } of topic.partitionData) this.#appends.push(new ExtendedProduce(this, topic, index));
    }
    if (this.#appends.length > MAX_PIPELINED_BATCHES) this.context.holdNextRequest();
    let next = 0;
    this.#pending = this.#appends.length + 1;
    for (const { partitionData } of this.request.topicData) {
      for (const { records } of partitionData) this.#appends[next++]!.start(records);
    }
    this.responded();
    return this;
  }

  awaitFollowers(waiting: PartitionProduce): void {
    if (this.#abortError !== undefined) waiting.abortWait(this.#abortError);
    this.#stopWaiting ??= this.broker.parked.park({
      operation: 'Produce',
      keys: FOLLOWERS,
      timeoutMs: this.request.timeoutMs,
      isSatisfied: () => false,
      complete: (isStopping) => {
        this.#abortError = isStopping
          ? new KafkaError(
              'NOT_LEADER_OR_FOLLOWER',
              'the broker began shutting down before the records were replicated to the ISR',
            )
          : new KafkaError('REQUEST_TIMED_OUT', 'timed out waiting for the in-sync replicas to replicate the records');
        for (const append of this.#appends) append.abortWait(this.#abortError);
      },
    });
  }

  responded(): void {
    if (--this.#pending > 0) return;
    this.#stopWaiting?.();
    const failures = this.#hasFailures ? this.#failures() : [];
    if (this.#closing !== undefined) {
      this.reject(this.#closing);
    } else if (this.request.acks !== 0) {
      this.resolve(this.#response(failures));
    } else if (failures.length === 0) {
      this.resolve(null);
    } else {
      // With acks=0, closing the connection is the only way to signal an error to the client.
      this.reject(new CloseConnection(`produce with acks=0 failed: ${failures[0]?.errorMessage}`));
    }
  }

  failed(closing: CloseConnection | undefined): void {
    this.#hasFailures = true;
    this.#closing = closing ?? this.#closing;
    this.responded();
  }

  #failures(): PartitionResponse[] {
    return this.#appends.map(({ response }) => response!).filter(({ errorCode }) => errorCode !== ErrorCode.NONE);
  }

  #response(failures: readonly PartitionResponse[]): Encodable<typeof produceResponse> {
    const nodeEndpoints = failures.length > 0 ? nodeEndpointsOf(failures, this.context, this.broker) : [];
    let next = 0;
    const responses = this.request.topicData.map(({ name, topicId, partitionData }) => ({
      name,
      topicId,
      partitionResponses: partitionData.map(() => this.#appends[next++]!.response!),
    }));
    return { responses, nodeEndpoints };
  }
}
