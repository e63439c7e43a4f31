/**
 * The data for a crash run. Each partition has one idempotent producer and records numbered from 0. A record's number
 * is its expected offset, and its bytes are derived from the partition name and that number.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { buildBatch } from 'samsa-kafka/protocol';
import type { Raw } from '../../harness/raw/connection.ts';

const maxInFlight = 5;
const DUPLICATE_SEQUENCE_NUMBER = 46;
const LEADER_NOT_AVAILABLE = 5;
const NOT_LEADER_OR_FOLLOWER = 6;
const keys = 40;
const retryMs = 20;
const resendLimitMs = 60_000;

/** Use small indexes to force small segments, because Kafka does not allow `segment.bytes` below 1 MiB. */
const smallSegments = { 'segment.index.bytes': '240', 'index.interval.bytes': '2000' };

export const retentionBytes = 200_000;
export const retentionMs = 600;

export const topics = {
  /** This topic retains all of its records. */
  kept: { partitions: 2, configs: smallSegments },
  'aged-by-size': {
    partitions: 1,
    configs: { ...smallSegments, 'retention.bytes': `${retentionBytes}`, 'retention.ms': '-1' },
  },
  'aged-by-time': { partitions: 1, configs: { ...smallSegments, 'retention.ms': `${retentionMs}` } },
  compacted: {
    partitions: 2,
    configs: {
      ...smallSegments,
      'cleanup.policy': 'compact',
      'min.cleanable.dirty.ratio': '0.01',
      // Tombstones must be retained for longer than it takes to read the partition once, so that a reader that saw a
      // key's older values also sees its tombstone.
      'delete.retention.ms': '3000',
    },
  },
};

/** Returns the key, value and headers that the record with this number must have. */
export function recordAt(topic: string, partition: number, number: number) {
  const key = topic === 'compacted' ? Buffer.from(`k${mix(number) % keys}`) : null;
  const isTombstone = topic === 'compacted' && mix(number + 7) % 19 === 0;
  const size = 20 + (mix(number + 3) % 400);
  const value = isTombstone ? null : Buffer.alloc(size, `${topic}-${partition} ${number} `);
  return { key, value, headers: [{ key: 'n', value: Buffer.from(`${number}`) }] };
}

/** A 32-bit hash of a number. */
function mix(number: number) {
  let x = Math.imul(number + 1, 0x9e3779b1);
  x = Math.imul(x ^ (x >>> 15), 0x85ebca6b);
  return (x ^ (x >>> 13)) >>> 0;
}

export interface LoadState {
  isOver(): boolean;
  /** Whether the broker is shutting down, and so may reject requests. */
  mayRefuse(): boolean;
}

interface Batch {
  readonly first: number;
  readonly count: number;
  readonly sizeInBytes: number;
  readonly timestamp: number;
  bytes: Buffer | undefined;
}

export class Partition {
  readonly topic: string;
  readonly index: number;
  readonly random: () => number;
  producerId = -1;
  producerEpoch = -1;
  /** In creation order. */
  readonly batches: Batch[] = [];
  /** The entries of `batches` that the broker has not acknowledged yet. */
  pending: Batch[] = [];
  next = 0;
  acknowledged = 0;

  constructor(topic: string, index: number, random: () => number) {
    this.topic = topic;
    this.index = index;
    this.random = random;
  }

  async begin(raw: Raw) {
    const { producerId, producerEpoch } = await raw.request('InitProducerId', 4, {
      transactionalId: null,
      transactionTimeoutMs: 60_000,
    });
    Object.assign(this, { producerId, producerEpoch });
  }

  get name() {
    return `${this.topic}-${this.index}`;
  }

  /**
   * Sends batches, keeping five in flight, until the connection closes or `isOver` returns true. A broker that is
   * shutting down may reject the batches.
   */
  async load(raw: Raw, { isOver, mayRefuse }: LoadState) {
    const inFlight = new Set<Promise<void>>();
    let isClosed = false;
    while (!isOver() && !isClosed) {
      const sent = this.#send(raw, this.#make()).then((code) => {
        inFlight.delete(sent);
        if (code === undefined || mayRefuse()) isClosed ||= code !== 0;
        else if (code !== 0) throw new Error(`${this.name}: a batch under load failed with error ${code}`);
      });
      inFlight.add(sent);
      if (inFlight.size >= maxInFlight) await Promise.race(inFlight);
    }
    await Promise.all(inFlight);
  }

  /** Resends the unacknowledged batches, as a retrying client would, until all of them are acknowledged. */
  async resend(raw: Raw) {
    const deadline = Date.now() + resendLimitMs;
    for (const batch of [...this.pending]) {
      for (;;) {
        const code = await this.#send(raw, batch);
        if (code === 0) break;
        const isSoon = code === LEADER_NOT_AVAILABLE || code === NOT_LEADER_OR_FOLLOWER;
        if (!isSoon || Date.now() > deadline) {
          throw new Error(`${this.name}: the retry of batch ${batch.first} failed with error ${code}`);
        }
        await sleep(retryMs);
      }
    }
  }

  #make() {
    const count = 1 + Math.floor(this.random() * 12);
    const timestamp = Date.now();
    const first = this.next;
    const made = Array.from({ length: count }, (_, at) => ({
      timestamp,
      ...recordAt(this.topic, this.index, first + at),
    }));
    const bytes = buildBatch(made, {
      producerId: this.producerId,
      producerEpoch: this.producerEpoch,
      baseSequence: first,
      compression: this.random() < 0.2 ? 'lz4' : 'none',
    });
    const batch = { first, count, sizeInBytes: bytes.length, timestamp, bytes };
    this.next += count;
    this.batches.push(batch);
    this.pending.push(batch);
    return batch;
  }

  /** Returns the error code (0 for a duplicate batch), or `undefined` if there was no response. */
  async #send(raw: Raw, batch: Batch) {
    const response = await raw.requestOrClosed('Produce', 9, {
      transactionalId: null,
      acks: -1,
      timeoutMs: 10_000,
      topicData: [{ name: this.topic, partitionData: [{ index: this.index, records: Buffer.from(batch.bytes!) }] }],
    });
    if (response === 'closed') return undefined;
    const { errorCode, baseOffset } = response.responses[0]!.partitionResponses[0]!;
    if (errorCode !== 0 && errorCode !== DUPLICATE_SEQUENCE_NUMBER) return errorCode;
    if (errorCode === 0 && baseOffset !== batch.first) {
      throw new Error(`${this.name}: batch ${batch.first} got offset ${baseOffset}`);
    }
    this.pending = this.pending.filter((each) => each !== batch);
    // Free the batch's bytes, because an acknowledged batch is never resent.
    batch.bytes = undefined;
    this.acknowledged += batch.count;
    return 0;
  }
}
