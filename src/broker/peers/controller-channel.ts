import { ErrorCode, errorName, KafkaError } from '../../../protocol/errors.ts';
import { decodeResponse } from '../../../protocol/frames.ts';
import { encodeMissingHeads } from '../../../protocol/samsa/missing-heads.ts';
import { CREATE_TOPICS, type createTopicsResponse } from '../../../protocol/schema/19-create-topics.ts';
import { DESCRIBE_QUORUM } from '../../../protocol/schema/55-describe-quorum.ts';
import { ALTER_PARTITION } from '../../../protocol/schema/56-alter-partition.ts';
import { ENVELOPE } from '../../../protocol/schema/58-envelope.ts';
import { BROKER_REGISTRATION } from '../../../protocol/schema/62-broker-registration.ts';
import { BROKER_HEARTBEAT } from '../../../protocol/schema/63-broker-heartbeat.ts';
import { ALLOCATE_PRODUCER_IDS } from '../../../protocol/schema/67-allocate-producer-ids.ts';
import { CONTROLLER_REGISTRATION } from '../../../protocol/schema/70-controller-registration.ts';
import { ASSIGN_REPLICAS_TO_DIRS } from '../../../protocol/schema/73-assign-replicas-to-dirs.ts';
import type { Decoded, Encodable, Message } from '../../../protocol/schema/table.ts';
import { METADATA_TOPIC } from '../../../protocol/topic-partition.ts';
import type { Api } from '../../client/connection/broker-connection.ts';
import { Semaphore } from '../../common/async/semaphore.ts';
import { sleep } from '../../common/async/sleep.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import type { Clock } from '../../common/platform/clock.ts';
import { CloseConnection } from '../handlers/handler.ts';
import { poolClientOf, type RequestContext } from '../handlers/request-context.ts';
import type { AlteredTopic, PartitionAlterations } from '../metadata/control/alter-partition.ts';
import type {
  AssignedReplica,
  AssignReplicasRequest,
  BrokerHeartbeatRequest,
  BrokerRegistrationRequest,
  ControllerRegistrationRequest,
  CreatableTopic,
  ProducerIdBlock,
} from '../metadata/controller-requests.ts';
import { encodeLogEnds } from '../metadata/log-ends.ts';
import type { Peer } from '../raft/messages.ts';
import type { NodeClient } from './node-client.ts';
import { envelopeOf } from './user-link.ts';

export interface ControllerChannelOptions {
  /**
   * The last known active controller; undefined during a failover. Throws if this node can no longer discover
   * controllers.
   */
  readonly activeController: () => Peer | undefined;
  readonly nodes: NodeClient;
  readonly clock: Clock;
  /** `broker.session.timeout.ms`, used as the timeout for registrations and heartbeats. */
  readonly sessionTimeoutMs: number;
  /** Resolves when this broker has applied the metadata up to this offset. */
  readonly applied: (metadataOffset: number) => Promise<void>;
}

/** The parts of the request context that are forwarded to the controller. */
type ForwardedContext = Pick<
  RequestContext,
  'apiVersion' | 'correlationId' | 'clientId' | 'clientHost' | 'clientListener' | 'principal'
>;

/** A request body, or a function that returns the current one for each attempt. */
type Body<Req extends Message> = Encodable<Req> | (() => Encodable<Req>);

/** The timeout for requests to the controller, which is the same as in Kafka. */
const REQUEST_TIMEOUT_MS = 60_000;
const RETRY_MS = 20;
/** How many forwarded requests of one client are on their way at a time. Only the others can still be dropped. */
const MAX_FORWARDED = 64;

/**
 * Each type of traffic has its own connection, to avoid head-of-line blocking. The `own` connection carries all of the
 * broker's own requests except heartbeats.
 */
type ConnectionName = 'heartbeats' | 'own' | 'forwarded';

/**
 * Connects a broker to the active controller, local or remote. Forwards client requests in envelopes (KIP-590) and
 * sends the broker's own requests. Slow client requests never delay heartbeats or ISR changes. Corresponds to Kafka's
 * `NodeToControllerChannelManager`s.
 */
export class ControllerChannel {
  readonly #options: ControllerChannelOptions;
  readonly #forwarded = new Semaphore({ perKey: MAX_FORWARDED });
  #controllerId = -1;
  #isClosed = false;

  constructor(options: ControllerChannelOptions) {
    this.#options = options;
  }

  /**
   * Forwards a client request to the controller, with the client's principal and address. Resolves once the changes are
   * visible on this broker.
   * @param signal drops the request if it is still waiting behind the client's earlier ones
   */
  async forward<Req extends Message, Res extends Message>(
    [requestSchema, responseSchema]: readonly [Req, Res],
    request: Encodable<Req>,
    context: ForwardedContext,
    signal?: AbortSignal,
  ): Promise<Decoded<Res>> {
    const sinceMs = this.#options.clock.monotonic();
    const response = await this.#forwarded.run(
      poolClientOf(context),
      () => {
        const timeoutMs = Math.max(0, REQUEST_TIMEOUT_MS - Math.round(this.#options.clock.monotonic() - sinceMs));
        return this.#send('forwarded', ENVELOPE, envelopeOf(requestSchema, request, context), timeoutMs);
      },
      { signal },
    );
    if (response.errorCode === ErrorCode.UNSUPPORTED_VERSION) {
      // Close the connection so that the client reconnects and renegotiates API versions.
      throw new CloseConnection(`the active controller does not support ${requestSchema.name} ${context.apiVersion}`);
    }
    if (response.errorCode !== ErrorCode.NONE || response.responseData === null) {
      // Do not pass on an error that concerns the envelope itself, because the client would mistake it for an error in
      // its own request.
      const cause = new KafkaError(errorName(response.errorCode), 'the controller rejected the envelope');
      throw new KafkaError('UNKNOWN_SERVER_ERROR', `${requestSchema.name} could not be forwarded`, { cause });
    }
    await this.#options.applied(response.metadataOffset);
    return decodeResponse(responseSchema, context.apiVersion, response.responseData);
  }

  async registerBroker({
    endpoints,
    directories,
    ...registration
  }: BrokerRegistrationRequest): Promise<{ readonly brokerEpoch: number }> {
    const request = { ...registration, listeners: endpoints, logDirs: directories };
    return this.#request('heartbeats', BROKER_REGISTRATION, request, this.#options.sessionTimeoutMs);
  }

  /** @param heartbeat called for each attempt, so that a retry cannot deliver a withdrawn request for fencing */
  brokerHeartbeat(heartbeat: () => BrokerHeartbeatRequest) {
    const body = () => heartbeatBody(heartbeat());
    return this.#request('heartbeats', BROKER_HEARTBEAT, body, this.#options.sessionTimeoutMs);
  }

  /** Sends a heartbeat to one voter, without retrying. Rejects with NOT_CONTROLLER unless it is the active controller. */
  async heartbeatTo(voter: Peer, heartbeat: BrokerHeartbeatRequest) {
    const response = await this.#options.nodes.send(voter, BROKER_HEARTBEAT, heartbeatBody(heartbeat), 'heartbeats');
    const refused = refusal(response.errorCode, `node ${voter.id} rejected a heartbeat`);
    if (refused !== null) throw refused;
    return response;
  }

  async registerController({ endPoints, ...registration }: ControllerRegistrationRequest): Promise<void> {
    const request = { ...registration, listeners: endPoints };
    await this.#request('own', CONTROLLER_REGISTRATION, request, REQUEST_TIMEOUT_MS);
  }

  /**
   * Sends an AlterPartition request, retrying until a controller responds. Per-partition errors are returned in the
   * result.
   */
  async alterPartitions({ topics, ...broker }: PartitionAlterations): Promise<AlteredTopic[]> {
    const request = {
      ...broker,
      topics: topics.map(({ topicId, partitions }) => ({
        topicId,
        partitions: partitions.map(({ newIsr, ...partition }) => ({ ...partition, newIsrWithEpochs: newIsr })),
      })),
    };
    const response = await this.#request('own', ALTER_PARTITION, request, Number.POSITIVE_INFINITY);
    return response.topics.map(({ topicId, partitions: altered }) => ({
      topicId,
      partitions: altered.map(({ partitionIndex, errorCode, leaderId: leader, ...partition }) => {
        const error = errorName(errorCode);
        return { partitionIndex, error, partition: error === 'NONE' ? { leader, ...partition } : null };
      }),
    }));
  }

  /**
   * Reports to the controller which log directory holds each replica. The results are in the same order as
   * `assignments`.
   */
  async assignReplicasToDirs({ assignments, ...broker }: AssignReplicasRequest): Promise<AssignedReplica[]> {
    const directories = assignments.map(({ directoryId, topicId, partition }) => ({
      id: directoryId,
      topics: [{ topicId, partitions: [{ partitionIndex: partition }] }],
    }));
    const response = await this.#request(
      'own',
      ASSIGN_REPLICAS_TO_DIRS,
      { ...broker, directories },
      REQUEST_TIMEOUT_MS,
    );
    const errors = new Map<string, number>();
    for (const { id, topics } of response.directories) {
      for (const { topicId, partitions } of topics) {
        for (const { partitionIndex, errorCode } of partitions) {
          errors.set(`${id} ${topicId} ${partitionIndex}`, errorCode);
        }
      }
    }
    return assignments.map((assignment) => {
      const { directoryId, topicId, partition } = assignment;
      const errorCode = errors.get(`${directoryId} ${topicId} ${partition}`) ?? ErrorCode.UNKNOWN_SERVER_ERROR;
      const what = `the log directory assignment for partition ${partition} of topic ${topicId}`;
      return { ...assignment, error: refusal(errorCode, `the controller rejected ${what}`) };
    });
  }

  async allocateProducerIds(brokerId: number, brokerEpoch: number): Promise<ProducerIdBlock> {
    const request = { brokerId, brokerEpoch };
    const response = await this.#request('own', ALLOCATE_PRODUCER_IDS, request, REQUEST_TIMEOUT_MS);
    return { first: response.producerIdStart, count: response.producerIdLen };
  }

  /** Auto-creates a topic. Resolves with the error, or null on success. */
  async createTopic(topic: CreatableTopic): Promise<KafkaError | null> {
    const isRefused = ({ topics }: Decoded<typeof createTopicsResponse>): boolean =>
      topics.some(({ errorCode }) => errorCode === ErrorCode.NOT_CONTROLLER);
    const request = { topics: [topic], timeoutMs: REQUEST_TIMEOUT_MS, validateOnly: false };
    const { topics } = await this.#send('own', CREATE_TOPICS, request, REQUEST_TIMEOUT_MS, isRefused);
    const [created] = topics;
    if (created === undefined) {
      return new KafkaError('UNKNOWN_SERVER_ERROR', 'the controller response has no result for this resource');
    }
    return refusal(created.errorCode, created.errorMessage ?? errorName(created.errorCode));
  }

  /** The high watermark of the metadata log on the active controller. */
  async committedOffset(): Promise<number> {
    const request = { topics: [{ topicName: METADATA_TOPIC, partitions: [{ partitionIndex: 0 }] }] };
    const { topics } = await this.#request('own', DESCRIBE_QUORUM, request, REQUEST_TIMEOUT_MS);
    const partition = topics[0]?.partitions[0];
    if (partition?.errorCode === ErrorCode.NONE && partition.highWatermark >= 0) return partition.highWatermark;
    throw new KafkaError('NOT_CONTROLLER', 'the controller does not currently know the metadata high watermark');
  }

  /**
   * Must be called whenever `activeController` changes, with −1 if there is none. Abandons in-flight requests to the
   * previous controller.
   */
  controllerChanged(controllerId: number): void {
    if (controllerId !== this.#controllerId) this.#options.nodes.disconnect();
    this.#controllerId = controllerId;
  }

  /** Closes the channel and rejects all pending requests. */
  close(): void {
    this.#isClosed = true;
    this.#options.nodes.close();
  }

  /**
   * Sends a request to the active controller, whichever node that is, and again if the controller changes or the
   * connection is lost. Rejects with REQUEST_TIMED_OUT if no active controller responds in time.
   * @param isRefused returns true for a response that shows that the node is not the active controller
   */
  async #send<Req extends Message, Res extends Message>(
    connection: ConnectionName,
    api: Api<Req, Res>,
    body: Body<Req>,
    timeoutMs: number,
    isRefused: (response: Decoded<Res>) => boolean = hasMoved,
  ): Promise<Decoded<Res>> {
    const { activeController, nodes, clock } = this.#options;
    const deadlineMs = clock.monotonic() + timeoutMs;

    for (;;) {
      if (this.#isClosed) throw new KafkaError('BROKER_NOT_AVAILABLE', 'this node is shutting down');

      const controller = activeController();
      if (controller !== undefined) {
        this.controllerChanged(controller.id);
        try {
          const response = await nodes.send(controller, api, typeof body === 'function' ? body() : body, connection);
          if (!isRefused(response)) return response;
        } catch (failure) {
          if (!(failure instanceof ConnectionError)) throw failure;
        }
      }

      if (clock.monotonic() >= deadlineMs) {
        throw new KafkaError(
          'REQUEST_TIMED_OUT',
          `no active controller responded to ${api[0].name} within ${timeoutMs} ms`,
        );
      }
      await sleep(clock, RETRY_MS);
    }
  }

  /** Sends a request to the controller, and rejects if the response has a top-level error. */
  async #request<Req extends Message, Res extends Message>(
    connection: ConnectionName,
    api: Api<Req, Res>,
    body: Body<Req>,
    timeoutMs: number,
  ): Promise<Decoded<Res>> {
    const response = await this.#send(connection, api, body, timeoutMs);
    const errorCode =
      'errorCode' in response && typeof response.errorCode === 'number' ? response.errorCode : ErrorCode.NONE;
    const refused = refusal(errorCode, `the controller rejected ${api[0].name}: ${errorName(errorCode)}`);
    if (refused !== null) throw refused;
    return response;
  }
}

function heartbeatBody({ cordonedDirectories, logEnds, missingHeads = [], ...heartbeat }: BrokerHeartbeatRequest) {
  const unknownTaggedFields = logEnds && [...encodeLogEnds(logEnds), ...encodeMissingHeads(missingHeads)];
  return { ...heartbeat, cordonedLogDirs: cordonedDirectories, unknownTaggedFields };
}

function refusal(errorCode: number, message: string): KafkaError | null {
  return errorCode === ErrorCode.NONE ? null : new KafkaError(errorName(errorCode), message);
}

/**
 * Whether a response shows that its sender is no longer the active controller. This includes a storage error, because a
 * controller resigns after such an error.
 */
function hasMoved(response: object): boolean {
  if (!('errorCode' in response)) return false;
  return response.errorCode === ErrorCode.NOT_CONTROLLER || response.errorCode === ErrorCode.KAFKA_STORAGE_ERROR;
}
