/**
 * A consumer group member (KIP-848) implemented with raw protocol requests. It revokes partitions immediately and
 * honors the heartbeat interval.
 */
import { Raw, type Requester, type RequestOf, type ResponseOf } from '../../harness/raw/connection.ts';

type Heartbeat = RequestOf<'ConsumerGroupHeartbeat'>;

/** The retriable error codes: COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE and NOT_COORDINATOR. */
const PASSING = new Set([14, 15, 16]);

export class RawMember {
  epoch = 0;
  assignment: NonNullable<ResponseOf<'ConsumerGroupHeartbeat'>['assignment']>['topicPartitions'] = [];
  readonly #identity: Heartbeat;
  readonly #request: Requester;
  #raw: Raw | undefined;
  #timer: NodeJS.Timeout | undefined;

  /**
   * @param identity `groupId`, `memberId`, and optionally `instanceId`
   * @param request by default, uses the connection that `connect` opens
   */
  constructor(identity: Heartbeat, request: Requester = (...asked) => this.#raw!.request(...asked)) {
    this.#identity = identity;
    this.#request = request;
  }

  get numPartitions() {
    return this.assignment.reduce((sum, { partitions }) => sum + partitions.length, 0);
  }

  async connect(address: string) {
    this.#raw = await Raw.connect(address, { responseTimeoutMs: 60_000 });
    // Send a request to make sure that the broker has accepted the connection, which may still be in the listener's
    // backlog.
    await this.#raw.request('ApiVersions', 0, {});
    return this;
  }

  /** @param subscription `subscribedTopicNames` or `subscribedTopicRegex`, and other fields of the first heartbeat */
  join(subscription: Heartbeat) {
    return this.beat({ rebalanceTimeoutMs: 300_000, topicPartitions: [], ...subscription });
  }

  /** Sends one heartbeat and applies the response. Throws on non-retriable errors. */
  async beat(fields: Heartbeat = {}) {
    const body = { ...this.#identity, memberEpoch: this.epoch, ...fields };
    for (;;) {
      const response = await this.#request('ConsumerGroupHeartbeat', 1, body);
      if (response.errorCode === 0) {
        this.epoch = response.memberEpoch;
        this.assignment = response.assignment?.topicPartitions ?? this.assignment;
        return response;
      }
      if (!PASSING.has(response.errorCode)) {
        throw new Error(`${body.memberId}: ${response.errorCode} ${response.errorMessage}`);
      }
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }

  /** Reports the owned partitions to the broker. */
  report() {
    return this.beat({ topicPartitions: this.assignment });
  }

  /** Joins and sends heartbeats until `close`. Rejects on error. */
  async run(subscription: Heartbeat) {
    for (let response = await this.join(subscription); this.#raw !== undefined;) {
      if (response.assignment !== null) {
        response = await this.report();
        continue;
      }
      await new Promise((resolve) => {
        this.#timer = setTimeout(resolve, response.heartbeatIntervalMs);
      });
      response = await this.beat();
    }
  }

  close() {
    clearTimeout(this.#timer);
    this.#raw?.close();
    this.#raw = undefined;
  }
}
