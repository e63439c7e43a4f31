/** A classic group protocol consumer, with one connection to the coordinator and one for fetching. */

import { Reader, Writer } from 'samsa-kafka/protocol';
import { Raw, type Requester } from '../../compat-tests/harness/raw/connection.ts';
import { FetchConnection, type OnBatch } from './fetch-connection.ts';
import { sleep } from './sleep.ts';

const SESSION_TIMEOUT_MS = 30_000;
const REBALANCE_TIMEOUT_MS = 30_000;
/** `heartbeat.interval.ms`, which determines how soon a member notices a rebalance. The client default is 3 s. */
const HEARTBEAT_SECONDS = 0.5;
const PROTOCOL = 'range';
const REBALANCE_IN_PROGRESS = 27;
const MEMBER_ID_REQUIRED = 79;

export interface GroupTopic {
  readonly name: string;
  readonly topicId: string;
  readonly partitions: number;
}

interface MemberOptions {
  readonly address: string;
  readonly group: string;
  readonly topic: GroupTopic;
  /** Called after each join. */
  readonly onAssigned: () => void;
}

export class GroupMember {
  /** The partitions that were assigned to this member when it last joined the group. */
  assigned: number[] = [];
  generationId = -1;
  #group: string;
  #address: string;
  #topic: GroupTopic;
  #coordinator!: Raw;
  #consumer: FetchConnection | undefined;
  #memberId = '';
  #hasLeft = false;
  #onAssigned: () => void;

  constructor({ address, group, topic, onAssigned }: MemberOptions) {
    this.#address = address;
    this.#group = group;
    this.#topic = topic;
    this.#onAssigned = onAssigned;
  }

  async connect() {
    this.#coordinator = await Raw.connect(this.#address);
  }

  /** Joins the group and rejoins on every rebalance, until the member leaves. Rejects on failure. */
  async run() {
    await this.#join();
    while (!this.#hasLeft) {
      await sleep(HEARTBEAT_SECONDS);
      if (this.#hasLeft) return;
      const { errorCode } = await this.#ask('Heartbeat', 4, {
        generationId: this.generationId,
        memberId: this.#memberId,
      });
      if (errorCode === REBALANCE_IN_PROGRESS) await this.#join();
      else if (errorCode !== 0) throw new Error(`a heartbeat of ${this.#group} failed with error ${errorCode}`);
    }
  }

  /** Fetches the assigned partitions from `offset`. */
  async fetchFrom(offset: number, onBatch: OnBatch) {
    this.#consumer?.close();
    const { topicId } = this.#topic;
    this.#consumer = new FetchConnection({ topicId, partitions: this.assigned, onBatch });
    this.#consumer.seek(offset);
    await this.#consumer.connect(this.#address);
    this.#consumer.fetch();
  }

  async leave() {
    this.#hasLeft = true;
    this.#consumer?.close();
    const { errorCode } = await this.#ask('LeaveGroup', 4, { members: [{ memberId: this.#memberId }] });
    if (errorCode !== 0) throw new Error(`leaving ${this.#group} failed with error ${errorCode}`);
    this.#coordinator.close();
  }

  async #join() {
    const body = {
      sessionTimeoutMs: SESSION_TIMEOUT_MS,
      rebalanceTimeoutMs: REBALANCE_TIMEOUT_MS,
      protocolType: 'consumer',
      protocols: [{ name: PROTOCOL, metadata: subscriptionTo(this.#topic.name) }],
    };
    for (;;) {
      let joined = await this.#ask('JoinGroup', 7, { ...body, memberId: this.#memberId });
      if (joined.errorCode === MEMBER_ID_REQUIRED) {
        this.#memberId = joined.memberId;
        joined = await this.#ask('JoinGroup', 7, { ...body, memberId: this.#memberId });
      }
      if (joined.errorCode === REBALANCE_IN_PROGRESS) continue;
      if (joined.errorCode !== 0) throw new Error(`joining ${this.#group} failed with error ${joined.errorCode}`);
      this.#memberId = joined.memberId;
      this.generationId = joined.generationId;
      const synced = await this.#ask('SyncGroup', 5, {
        generationId: joined.generationId,
        memberId: joined.memberId,
        protocolType: 'consumer',
        protocolName: PROTOCOL,
        assignments: joined.leader === joined.memberId ? this.#assign(joined.members) : [],
      });
      if (synced.errorCode === REBALANCE_IN_PROGRESS) continue;
      if (synced.errorCode !== 0) throw new Error(`syncing ${this.#group} failed with error ${synced.errorCode}`);
      this.assigned = partitionsOf(synced.assignment);
      this.#onAssigned();
      return;
    }
  }

  /** Assigns the partitions to the members in round-robin order. */
  #assign(members: { memberId: string }[]) {
    return members.map(({ memberId }, place) => {
      const all = Array.from({ length: this.#topic.partitions }, (_, index) => index);
      const partitions = all.filter((index) => index % members.length === place);
      return { memberId, assignment: assignmentOf(this.#topic.name, partitions) };
    });
  }

  readonly #ask: Requester = (api, version, body) =>
    this.#coordinator.request(api, version, { groupId: this.#group, ...body });
}

/** Encodes ConsumerProtocolSubscription v0, without user data. */
function subscriptionTo(topic: string): Buffer {
  const writer = new Writer();
  writer.int16(0);
  writer.int32(1);
  writer.string(topic, false);
  writer.int32(-1);
  return writer.toBuffer();
}

/** Encodes ConsumerProtocolAssignment v0 for one topic, without user data. */
function assignmentOf(topic: string, partitions: number[]): Buffer {
  const writer = new Writer();
  writer.int16(0);
  writer.int32(1);
  writer.string(topic, false);
  writer.int32(partitions.length);
  for (const partition of partitions) writer.int32(partition);
  writer.int32(-1);
  return writer.toBuffer();
}

function partitionsOf(assignment: Buffer): number[] {
  const reader = new Reader(assignment);
  reader.int16();
  reader.int32();
  reader.slice(reader.int16());
  return Array.from({ length: reader.int32() }, () => reader.int32());
}
