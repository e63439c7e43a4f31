/** One process of an application. Like a real client, it decides for itself where to start, and when to commit. */
import { EARLIEST_TIMESTAMP, IsolationLevel, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import { batches } from '../../../protocol/records/batch.ts';
import { byTopic } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { FETCH_VERSION } from '../../../src/client/consume/fetch.ts';
import { offsetOf } from '../../../src/client/consume/offsets.ts';
import { commitOffsets, committedOffsets } from '../../../src/client/groups/committed-offsets.ts';
import { isMembershipLost } from '../../../src/client/groups/member-protocol.ts';
import * as api from '../../support/apis.ts';
import type { Application } from './application.ts';
import type { PartitionTruth } from './truth.ts';

interface Reading {
  /** The next offset to handle. */
  position: number;
  /** The next offset to fetch. */
  fetched: number;
  /** The offset after the last record that it has handled and not committed. */
  stored: number | null;
}

export class Member {
  readonly clientId: string;
  readonly cluster: Cluster;
  /** Records per second. */
  speed: number;
  memberId = '';
  /** The generation or the member epoch. It is −1 in a group that nobody joins. */
  epoch = -1;
  isLeader = false;
  readonly readings = new Map<PartitionTruth, Reading>();
  readonly #app: Application;
  #committedMs: number;

  constructor(app: Application, clientId: string, speed: number) {
    this.#app = app;
    this.clientId = clientId;
    this.speed = speed;
    this.cluster = app.world.newClient({ 'client.id': clientId });
    this.#committedMs = app.nowMs;
  }

  /** Takes over partitions, at the committed offsets or as the reset policy says. */
  async take(partitions: readonly PartitionTruth[]): Promise<void> {
    const committed = await committedOffsets(this.cluster, this.#app.groupId, partitions);
    for (const truth of partitions) {
      truth.owner = this.clientId;
      const offset = committed.get(truth.name)?.offset;
      if (offset === undefined) await this.#reset(truth, 'restart', truth.firstStart);
      else this.#seek(truth, offset);
    }
  }

  release(partitions: readonly PartitionTruth[] = [...this.readings.keys()]): void {
    for (const truth of partitions) {
      const stop = truth.position ?? 0;
      if (this.readings.get(truth)!.fetched > stop) truth.stops.push(stop);
      this.readings.delete(truth);
      if (truth.owner === this.clientId) truth.owner = null;
    }
  }

  #seek(truth: PartitionTruth, offset: number): void {
    this.readings.set(truth, { position: offset, fetched: offset, stored: null });
    truth.handled = offset;
  }

  async #reset(truth: PartitionTruth, cause: 'deleted' | 'restart', from: number | null): Promise<void> {
    const { startsAtLatest, nowMs: atMs } = this.#app;
    const offset = await offsetOf(this.cluster, truth, startsAtLatest ? LATEST_TIMESTAMP : EARLIEST_TIMESTAMP);
    if (from !== null && offset > from && (startsAtLatest || cause === 'deleted')) {
      truth.skips.push({ cause, from, to: offset, atMs });
    }
    if (truth.committed === null) truth.firstStart ??= offset;
    truth.resumed = { offset, by: this.clientId, atMs };
    this.#seek(truth, offset);
  }

  /** Fetches the partitions whose records it has handled. */
  async fetch(): Promise<void> {
    const due = [...this.readings].flatMap(([truth, { position, fetched }]) => (position === fetched ? truth : []));
    const refused = await this.#fetch(due);
    for (const truth of refused) await this.#reset(truth, 'deleted', this.readings.get(truth)!.fetched);
    await this.#fetch(refused);
  }

  /** Returns the partitions whose offsets are out of range. */
  async #fetch(due: readonly PartitionTruth[]): Promise<PartitionTruth[]> {
    const refused: PartitionTruth[] = [];
    for (const [leader, led] of Map.groupBy(due, (truth) => this.#app.leaderOf(truth))) {
      const truthOf = (topic: string, partition: number) => this.#app.topics.get(topic)![partition]!;
      const topics = byTopic(led).map(([topic, indexes]) => ({
        topic,
        partitions: indexes.map((partition) => {
          return {
            partition,
            fetchOffset: this.readings.get(truthOf(topic, partition))!.fetched,
            partitionMaxBytes: 4000,
          };
        }),
      }));
      const body = { replicaId: -1, maxWaitMs: 0, minBytes: 0, isolationLevel: IsolationLevel.READ_COMMITTED, topics };
      const send = async () => (await this.cluster.broker(leader)).send(api.fetch, body, { maxVersion: FETCH_VERSION });
      for (const { topic, partitions } of (await this.cluster.retrying(send)).responses) {
        for (const { partitionIndex, errorCode, records } of partitions) {
          const truth = truthOf(topic, partitionIndex);
          if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) refused.push(truth);
          for (const batch of records ? batches(records) : []) this.readings.get(truth)!.fetched = batch.lastOffset + 1;
        }
      }
    }
    return refused;
  }

  /** Handles as many records as it has time for, taking the partitions in turn. */
  work(seconds: number): void {
    let left = Math.round(this.speed * seconds);
    for (let hasWorked = true; hasWorked && left > 0;) {
      hasWorked = false;
      for (const [truth, reading] of this.readings) {
        if (left === 0 || reading.position === reading.fetched || reading.position === truth.stuckAt) continue;
        hasWorked = true;
        const isRecord = truth.log[reading.position++] !== null;
        truth.handled = reading.position;
        if (!isRecord) continue;
        reading.stored = reading.position;
        left--;
      }
    }
  }

  async commitIfDue(): Promise<void> {
    // Steps drift by a few milliseconds.
    if (this.#app.nowMs - this.#committedMs >= this.#app.commitEveryMs - 1000) await this.commit();
  }

  /** Java commits the position in every partition, and other clients only what follows the last record handled. */
  async commit(): Promise<void> {
    const { groupId, commitsPositions, nowMs, commitEveryMs } = this.#app;
    if (commitEveryMs === Number.POSITIVE_INFINITY) return;
    this.#committedMs = nowMs;
    const offsets = [...this.readings].flatMap(([truth, { position, stored }]) => {
      const offset = commitsPositions ? position : stored;
      return offset === null ? [] : { topic: truth.topic, partition: truth.partition, offset, truth };
    });

    try {
      const committer = { generationId: this.epoch, memberId: this.memberId };
      await commitOffsets(this.cluster, groupId, offsets, { committer });
    } catch (failure) {
      if (isMembershipLost(failure)) return;
      throw failure;
    }
    for (const { truth, offset } of offsets) {
      truth.commit(offset);
      this.readings.get(truth)!.stored = null;
    }
  }
}
