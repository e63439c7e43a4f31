/**
 * A partition can lose the end of its log while the positions of its groups survive. New records then take the lost
 * offsets, and the groups would skip them. So each position is stored with the leader epoch that it has seen, and is
 * checked if that epoch is below the partition's `lossEpoch`: in the background, and at the latest when it is read (ADR 0345).
 *
 * Example: a group commits offset 100 in epoch 3. After a power failure, epoch 5 starts at offset 50, and is the loss
 * epoch. However many records follow, the leader reports that epoch 3 ends at 50. The position becomes offset 50, with
 * epoch 5, and needs no further check until the next loss.
 */
import { NO_LEADER } from '../../../protocol/constants.ts';
import { errorName, KafkaError } from '../../../protocol/errors.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { OFFSET_FOR_LEADER_EPOCH } from '../../../protocol/schema/23-offset-for-leader-epoch.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { sleep } from '../../common/async/sleep.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Incidents } from '../log/incidents.ts';
import { findPartition, type MetadataImage, type PartitionRegistration } from '../metadata/image/image.ts';
import type { SendToBroker } from './share/state-requests.ts';

interface LostOffsetsPorts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly image: () => MetadataImage;
  readonly isMirror: (topic: string) => boolean;
  readonly send: SendToBroker;
  readonly incidents: Incidents;
}

export interface Position extends TopicPartition {
  readonly groupId: string;
  readonly offset: number;
  /** The leader epoch in which `offset` was valid, or −1 if that is unknown. */
  readonly seenEpoch: number;
}

/** The outcome of a check: a position of at most `endOffset` is valid in `lossEpoch`. */
export interface Rewind {
  readonly endOffset: number;
  readonly lossEpoch: number;
}

/** Heartbeats wait behind an OffsetFetch on the same connection, so this is below the shortest session timeout. */
const TIMEOUT_MS = 3000;
/** Checks that keep failing for this long are a problem. It ends if none has failed for as long. */
const STALL_MS = 10_000;

/** The failed checks of a partition since its last successful one. */
interface Stall {
  readonly position: Position;
  readonly leader: number;
  readonly firstMs: number;
  readonly lastMs: number;
}

/**
 * The epoch for a position that was stored without one. A sole broker loads its positions at startup, which also starts
 * a new epoch, so they are older than that. In a cluster, another coordinator may have stored them a moment ago.
 */
export function epochOfLoaded({ brokers }: MetadataImage, { leaderEpoch }: PartitionRegistration): number {
  return brokers.size === 1 ? Math.max(0, leaderEpoch - 1) : leaderEpoch;
}

export class LostOffsets {
  readonly #ports: LostOffsetsPorts;
  /** By partition name. */
  readonly #stalls = new Map<string, Stall>();

  constructor(ports: LostOffsetsPorts) {
    this.#ports = ports;
  }

  /** Whether the partition may have lost records since the position was stored. */
  needsCheck(position: Position): boolean {
    const lossEpoch = findPartition(this.#ports.image(), position)?.lossEpoch ?? -1;
    return position.offset > 0 && position.seenEpoch >= 0 && position.seenEpoch < lossEpoch;
  }

  /**
   * Finds out where the position's epoch has ended, and reports a position that is beyond that.
   * @throws COORDINATOR_LOAD_IN_PROGRESS unless the leader responds
   */
  async check(position: Position): Promise<Rewind> {
    const { image, isMirror } = this.#ports;
    const registration = findPartition(image(), position);
    const lossEpoch = registration?.lossEpoch ?? -1;
    // A mirror copies lost records again, to the same offsets.
    if (registration === undefined || isMirror(position.topic)) return { endOffset: position.offset, lossEpoch };

    const endOffset = await this.#endOfEpoch(position, registration.leader, registration.leaderEpoch);
    if (endOffset < position.offset) this.#report(position, endOffset);
    return { endOffset, lossEpoch };
  }

  /** The partitions that groups cannot read, although they have a leader. */
  findings(): Finding[] {
    this.#forgetEndedStalls();
    const lasting = [...this.#stalls.values()].filter(({ firstMs, lastMs }) => lastMs - firstMs >= STALL_MS);
    return lasting.map(({ position, leader }) => ({
      status: 'problem',
      text:
        `group ${position.groupId} cannot read ${partitionName(position)}: the partition may have lost records, and ` +
        `the group's coordinator cannot check its position with broker ${leader}`,
      advice: "Check that the brokers can reach each other, and look for errors in that broker's log.",
      topics: [position.topic],
    }));
  }

  #noteFailure(position: Position, leader: number): void {
    // Health already reports a partition without a leader.
    if (leader === NO_LEADER) return;
    const lastMs = this.#ports.clock.monotonic();
    const name = partitionName(position);
    const earlier = this.#stalls.get(name);
    if (earlier === undefined) this.#forgetEndedStalls();
    const firstMs = earlier !== undefined && lastMs - earlier.lastMs < STALL_MS ? earlier.firstMs : lastMs;
    this.#stalls.set(name, { position, leader, firstMs, lastMs });
  }

  #forgetEndedStalls(): void {
    const sinceMs = this.#ports.clock.monotonic() - STALL_MS;
    for (const [name, { lastMs }] of this.#stalls) if (lastMs <= sinceMs) this.#stalls.delete(name);
  }

  async #endOfEpoch(position: Position, leader: number, currentLeaderEpoch: number): Promise<number> {
    const { clock, send } = this.#ports;
    const { topic, partition, seenEpoch: leaderEpoch } = position;
    const request = {
      replicaId: -1,
      topics: [{ topic, partitions: [{ partition, currentLeaderEpoch, leaderEpoch }] }],
    };
    const done = new AbortController();
    try {
      const timeout = sleep(clock, TIMEOUT_MS, done.signal);
      const response = await Promise.race([send(leader, OFFSET_FOR_LEADER_EPOCH, request), timeout]);
      if (response === undefined) throw new KafkaError('REQUEST_TIMED_OUT', `broker ${leader} has not responded`);
      const { errorCode, endOffset } = response.topics[0]!.partitions[0]!;
      if (errorCode !== 0) throw new KafkaError(errorName(errorCode), `broker ${leader} has returned an error`);
      this.#stalls.delete(partitionName(position));
      return endOffset < 0 ? position.offset : endOffset;
    } catch (cause) {
      this.#noteFailure(position, leader);
      const message = `${partitionName(position)} may have lost records, and its leader is not available to check that`;
      throw new KafkaError('COORDINATOR_LOAD_IN_PROGRESS', message, { cause });
    } finally {
      done.abort();
    }
  }

  #report(position: Position, endOffset: number): void {
    const { groupId, topic, offset } = position;
    const text =
      `group ${groupId} was at offset ${offset} of ${partitionName(position)}, but after damage, a power failure or an ` +
      `unclean election, the log ended at offset ${endOffset}; the group continues there`;
    const advice =
      'Produce the lost records again if other readers need them. If you have set --no-durable or samsa.durable=false, remove it.';
    if (this.#ports.incidents.add(text, advice, topic)) this.#ports.logger.warn({ groupId }, text);
  }
}
