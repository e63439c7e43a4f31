import { JOIN_GROUP_MEMBER_EPOCH, LEAVE_GROUP_MEMBER_EPOCH } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import {
  SHARE_GROUP_HEARTBEAT,
  shareGroupHeartbeatRequest,
} from '../../../protocol/schema/76-share-group-heartbeat.ts';
import { partitionKey } from '../../../protocol/topic-partition.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import type { Timer } from '../../common/platform/clock.ts';
import { randomUuid } from '../../common/platform/random.ts';
import { type Cluster, isTransientFailure } from '../cluster.ts';
import { isCertificateError } from '../connection/advice.ts';
import { errorOf } from '../errors.ts';
import { listFeatures } from '../resources/features.ts';
import { Backoff } from './backoff.ts';

/** The minimum and maximum heartbeat interval while the member has no partitions. */
const UNASSIGNED_MIN_MS = 2;
const UNASSIGNED_MAX_MS = 500;
/**
 * Errors which mean that the coordinator no longer knows this member, for example because the group was deleted. The
 * member responds by rejoining.
 */
const FORGOTTEN = ['FENCED_MEMBER_EPOCH', 'UNKNOWN_MEMBER_ID', 'GROUP_ID_NOT_FOUND'];
/**
 * Errors that are retried even though Kafka does not classify them as retriable. For example, a full group accepts new
 * members again once the sessions of its dead members expire.
 */
const TRANSIENT_ERRORS = ['UNKNOWN_SERVER_ERROR', 'GROUP_MAX_SIZE_REACHED'];
const CONFIG_ERRORS = ['INVALID_CONFIG', 'INVALID_REQUEST', 'UNSUPPORTED_VERSION'];

export interface ShareMemberOptions {
  readonly groupId: string;
  readonly topics: () => readonly string[];
  /** Called before each attempt to join the group. An error that it throws is handled like a failed heartbeat. */
  readonly beforeJoin: () => Promise<void>;
  /** Called after each heartbeat response. */
  readonly onHeartbeat: () => void;
  /** Called while heartbeats are failing with transient errors. */
  readonly onTrouble: (failure: unknown) => void;
  /** Called once on a fatal error. Heartbeats then stop. */
  readonly onFailure: (failure: unknown) => void;
}

/** A share group member. It follows coordinator changes, and rejoins whenever it is removed from the group. */
export class ShareMember {
  readonly memberId: string;
  readonly #cluster: Cluster;
  readonly #options: ShareMemberOptions;
  readonly #backoff: Backoff;
  /**
   * The backoff between heartbeats while the member waits for its first assignment, which arrives only after the share
   * partition state has been initialized.
   */
  readonly #untilAssigned: Backoff;
  #epoch = JOIN_GROUP_MEMBER_EPOCH;
  #assignment: ReadonlySet<string> = new Set();
  #hasJoined = false;
  #timer: Timer | undefined;
  #beating: Promise<void> = Promise.resolve();
  #isStopped = false;

  constructor(cluster: Cluster, options: ShareMemberOptions) {
    const { clock, random } = cluster.ports;
    this.memberId = randomUuid(random);
    this.#cluster = cluster;
    this.#options = options;
    this.#backoff = new Backoff(clock, cluster.config.retryBackoffMaxMs);
    this.#untilAssigned = new Backoff(clock, UNASSIGNED_MAX_MS, UNASSIGNED_MIN_MS);
  }

  /** The member's partitions, as `partitionKey` strings. */
  get assignment(): ReadonlySet<string> {
    return this.#assignment;
  }

  start(): void {
    this.#timer = undefined;
    this.#beating = this.#beat();
  }

  /** Sends the next heartbeat now, unless one is in flight. */
  hurry(): void {
    if (this.#timer === undefined) return;
    this.#timer.cancel();
    this.start();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Stops heartbeats and leaves the group, so that the group need not wait for the session timeout. */
  async leave(): Promise<void> {
    this.stop();
    await this.#beating;
    if (this.#epoch === JOIN_GROUP_MEMBER_EPOCH) return;
    const { groupId } = this.#options;
    const coordinator = await this.#cluster.coordinator(groupId);
    await coordinator.send(SHARE_GROUP_HEARTBEAT, {
      groupId,
      memberId: this.memberId,
      memberEpoch: LEAVE_GROUP_MEMBER_EPOCH,
    });
  }

  async #beat(): Promise<void> {
    const { clock } = this.#cluster.ports;
    const { onHeartbeat, onTrouble, onFailure } = this.#options;
    const startedMs = clock.monotonic();
    let pauseMs: number;
    try {
      pauseMs = await this.#send();
      if (this.#isStopped) return;
      if (this.#assignment.size === 0) pauseMs = Math.min(pauseMs, this.#untilAssigned.failed(startedMs));
      onHeartbeat();
    } catch (failure) {
      if (this.#isStopped) return;
      if (isFinal(failure)) return onFailure(failure);
      pauseMs = this.#backoff.failed(startedMs);
      // Until the first successful join, report connection errors immediately, since a wrong address is a common
      // mistake.
      if (this.#backoff.isLong || (!this.#hasJoined && failure instanceof ConnectionError)) onTrouble(failure);
    }
    if (!this.#isStopped) this.#timer = clock.after(pauseMs, () => this.start(), 'upkeep');
  }

  /** Sends a heartbeat and resolves with the number of milliseconds until the next one is due. */
  async #send(): Promise<number> {
    const { groupId, topics, beforeJoin } = this.#options;
    const memberEpoch = this.#epoch;
    const coordinator = await this.#cluster.coordinator(groupId);
    if (coordinator.versionOf(shareGroupHeartbeatRequest) === undefined) throw withoutShareGroups();
    if (memberEpoch === JOIN_GROUP_MEMBER_EPOCH) await beforeJoin().catch((failure) => this.#rethrow(failure));
    if (this.#isStopped) return 0;

    // Always send the topics, so that every response includes the assignment and a lost response is harmless.
    const body = { groupId, memberId: this.memberId, memberEpoch, subscribedTopicNames: [...topics()] };
    const response = await coordinator.send(SHARE_GROUP_HEARTBEAT, body);

    const error = errorOf(response, `group ${groupId}`);
    if (error !== null && memberEpoch !== JOIN_GROUP_MEMBER_EPOCH && FORGOTTEN.includes(error.error)) {
      this.#epoch = JOIN_GROUP_MEMBER_EPOCH;
      this.#assignment = new Set();
      return 0;
    }
    if (error?.error === 'UNSUPPORTED_VERSION') throw withoutShareGroups();
    if (error?.error === 'GROUP_ID_NOT_FOUND') {
      const sentence = `${groupId} is already a group of another type: choose a different queue name`;
      throw new KafkaError('INCONSISTENT_GROUP_PROTOCOL', sentence, { cause: error });
    }
    if (error !== null) throw error;

    this.#hasJoined = true;
    this.#epoch = response.memberEpoch;
    const assigned = response.assignment?.topicPartitions.flatMap(({ topicId, partitions }) =>
      partitions.map((partition) => partitionKey({ topicId, partition })),
    );
    if (assigned !== undefined) this.#assignment = new Set(assigned);
    return response.heartbeatIntervalMs;
  }

  /** A cluster without share groups can refuse a queue's configs, with an error that does not name that cause. */
  async #rethrow(failure: unknown): Promise<never> {
    if (!(failure instanceof KafkaError && CONFIG_ERRORS.includes(failure.error))) {
      throw failure;
    }
    const { features } = await listFeatures(this.#cluster);
    throw features.some(({ feature, level }) => feature === 'share.version' && level > 0)
      ? failure
      : withoutShareGroups();
  }
}

/** Whether an error is fatal, meaning that it will persist until the configuration or the permissions are changed. */
export function isFinal(failure: unknown): boolean {
  if (failure instanceof KafkaError && TRANSIENT_ERRORS.includes(failure.error)) return false;
  return !isTransientFailure(failure) || isCertificateError(failure);
}

function withoutShareGroups(): KafkaError {
  return new KafkaError(
    'UNSUPPORTED_VERSION',
    'the cluster does not support share groups. Queues need Samsa or Apache Kafka 4.2 or later, with share.version 1 or higher',
  );
}
