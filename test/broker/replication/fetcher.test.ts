/** Tests a follower's fetcher against a leader whose responses are scripted by the test. */

import { describe, expect, it, vi } from 'vitest';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import type { fetchRequest } from '../../../protocol/schema/01-fetch.ts';
import type { Encodable } from '../../../protocol/schema/table.ts';
import { encodeProducerSnapshot } from '../../../src/broker/log/appends/producer-snapshot.ts';
import { DiskFullError } from '../../../src/broker/log/directories/disk-space.ts';
import type { LocalStart } from '../../../src/broker/log/remote-part.ts';
import { Fetcher, type FetchOutcome, type LeaderLog } from '../../../src/broker/replication/fetching/fetcher.ts';
import type { Partition } from '../../../src/broker/replication/partition.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { batch, TOPIC_ID } from '../log/fixture.ts';
import { Replicas, throttle } from './replicas.ts';

type Request = Encodable<typeof fetchRequest>;
type PartitionResponse = Partial<FetchOutcome['responses'][number]['partitions'][number]>;

const SESSION = 7;
const MAX_BACKOFF_MS = 1000;
const NO_DIVERGENCE = { epoch: -1, endOffset: -1, isLeaderDurable: false, previousLeaderEpoch: -1 };

/** A test fixture for the fetcher that broker 2 uses to replicate the partitions led by broker 1. */
class Bench {
  readonly replicas: Replicas;
  readonly fetcher: Fetcher;
  /** The value of `follower.replication.throttled.rate`. */
  bytesPerSecond = Number.POSITIVE_INFINITY;
  readonly #requests: { request: Request; resolve(response: FetchOutcome): void; reject(error: unknown): void }[] = [];
  #responded = 0;
  leaderLog: () => Promise<LeaderLog> = () => Promise.reject(new Error('not requested'));

  constructor(replicas: Replicas) {
    this.replicas = replicas;
    this.fetcher = new Fetcher({
      limits: {
        replicaFetchWaitMaxMs: 500,
        replicaFetchMinBytes: 1,
        replicaFetchResponseMaxBytes: 10_000,
        replicaFetchMaxBytes: 1000,
        replicaFetchBackoffMs: MAX_BACKOFF_MS,
      },
      localBrokerId: 2,
      tieredLeader: async () => ({ logStartOffset: 0, firstOffset: 5, endOfEpoch: vi.fn() }),
      brokerEpoch: () => 102,
      clock: replicas.clock,
      throttle: throttle(replicas, 'follower', 2, () => this.bytesPerSecond),
      logger: silentLogger,
      release: () => {},
      fetch: (request) => new Promise((resolve, reject) => void this.#requests.push({ request, resolve, reject })),
      leaderLog: () => this.leaderLog(),
    });
  }

  get follower(): Partition {
    return this.replicas.get(2);
  }

  async follow(): Promise<void> {
    await this.fetcher.add(this.follower, this.follower.follower!);
    await this.turn();
  }

  /**
   * Runs all pending work that takes no simulated time, such as appends, truncations and sending the next fetch
   * request.
   */
  async turn(): Promise<void> {
    for (let turns = 0; turns < 10; turns++) await this.replicas.clock.advance(0);
  }

  /** The fetch requests that have not received a response yet. */
  get waiting(): Request[] {
    return this.#requests.slice(this.#responded).map(({ request }) => request);
  }

  /** Responds to the oldest request. */
  async response(partition?: PartitionResponse, more: Partial<FetchOutcome> = {}): Promise<void> {
    const partitions = [
      {
        partitionIndex: 0,
        errorCode: 0,
        highWatermark: 0,
        lastStableOffset: -1,
        logStartOffset: 0,
        divergingEpoch: NO_DIVERGENCE,
        currentLeader: { leaderId: -1, leaderEpoch: -1 },
        snapshotId: { endOffset: -1, epoch: -1 },
        abortedTransactions: null,
        preferredReadReplica: -1,
        records: null,
        ...partition,
      },
    ];
    const responses = partition === undefined ? [] : [{ topic: '', topicId: TOPIC_ID, partitions }];
    const response = { throttleTimeMs: 0, errorCode: 0, sessionId: SESSION, responses, nodeEndpoints: [], ...more };
    this.#requests[this.#responded++]!.resolve(response);
    await this.turn();
  }

  async fail(error: unknown): Promise<void> {
    this.#requests[this.#responded++]!.reject(error);
    await this.turn();
  }
}

async function following(): Promise<Bench> {
  const bench = new Bench(await Replicas.open(2));
  await bench.follow();
  return bench;
}

const records = (baseOffset: number, ...values: string[]) => batch(values, { baseOffset, partitionLeaderEpoch: 1 });

describe('a fetcher', () => {
  it('lists each partition in the first request of a fetch session, and lists it again only when its fetch parameters change', async () => {
    const bench = await following();
    const asked = { partition: 0, fetchOffset: 0, currentLeaderEpoch: 1, lastFetchedEpoch: -1, logStartOffset: 0 };
    expect(bench.waiting).toMatchObject([
      {
        sessionId: 0,
        sessionEpoch: 0,
        maxWaitMs: 0,
        minBytes: 1,
        maxBytes: 10_000,
        replicaState: { replicaId: 2, replicaEpoch: 102 },
        topics: [{ topicId: TOPIC_ID, partitions: [{ ...asked, partitionMaxBytes: 1000 }] }],
      },
    ]);
    await bench.response({ records: records(0, 'a', 'b'), highWatermark: 1 });
    expect([bench.follower.log.logEndOffset, bench.follower.log.highWatermark]).toEqual([2, 1]);
    expect(bench.waiting).toMatchObject([
      {
        sessionId: SESSION,
        sessionEpoch: 1,
        maxWaitMs: 500,
        forgottenTopicsData: [],
        topics: [{ partitions: [{ ...asked, fetchOffset: 2, lastFetchedEpoch: 1 }] }],
      },
    ]);
    await bench.response({ highWatermark: 2 });
    expect(bench.waiting).toMatchObject([{ sessionEpoch: 2, topics: [] }]);
    expect(bench.follower.log.highWatermark).toBe(2);
  });

  it('fetches again immediately after a leader epoch change, and ignores the response to the earlier fetch that was still waiting', async () => {
    const bench = await following();
    await bench.response({});
    bench.replicas.elect(1);
    await bench.follow();
    const [, second] = bench.waiting;
    expect(second).toMatchObject({ sessionEpoch: 2, topics: [{ partitions: [{ currentLeaderEpoch: 2 }] }] });
    await bench.response({ records: records(0, 'of the earlier epoch') });
    expect(bench.follower.log.logEndOffset).toBe(0);
    expect(bench.waiting).toHaveLength(1);
    await bench.response({ records: records(0, 'a') });
    expect(bench.follower.log.logEndOffset).toBe(1);
  });

  it('removes a partition from its fetch session when it no longer follows that partition', async () => {
    const bench = await following();
    await bench.response({});
    bench.fetcher.remove(bench.follower);
    await bench.response({ records: records(0, 'a') });
    expect([bench.follower.log.logEndOffset, bench.waiting]).toEqual([0, []]);
  });

  it('starts a new session when the leader has lost the previous one', async () => {
    const bench = await following();
    await bench.response({});
    await bench.response(undefined, { errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND, sessionId: 0 });
    expect(bench.waiting).toMatchObject([{ sessionEpoch: 0, topics: [{ partitions: [{ partition: 0 }] }] }]);
  });

  it('falls back to full fetch requests, with the usual maximum wait, if the leader has no room for another fetch session', async () => {
    const bench = await following();
    await bench.response({}, { sessionId: 0 });
    expect(bench.waiting).toMatchObject([{ sessionEpoch: 0, maxWaitMs: 500, topics: [{ partitions: [{}] }] }]);
  });

  it.each(['NOT_LEADER_OR_FOLLOWER', 'UNKNOWN_LEADER_EPOCH', 'KAFKA_STORAGE_ERROR'] as const)(
    'retries after %s with increasing backoff',
    async (error) => {
      const bench = await following();
      await bench.response({ errorCode: ErrorCode[error] });
      for (const pauseMs of [10, 20, 40, 80, 160, 320, 640, 1000, 1000]) {
        expect(bench.waiting).toEqual([]);
        await bench.replicas.clock.advance(pauseMs - 1);
        expect(bench.waiting).toEqual([]);
        await bench.replicas.clock.advance(1);
        await bench.response({ errorCode: ErrorCode[error] });
      }
    },
  );

  it('does not fetch until the initial truncation has succeeded', async () => {
    const bench = await following();
    await bench.response({ errorCode: ErrorCode.FENCED_LEADER_EPOCH });
    bench.replicas.elect(1);
    const begin = vi.spyOn(bench.follower.follower!, 'begin');
    begin.mockRejectedValue(new DiskFullError('/data'));
    await bench.follow();
    await bench.replicas.clock.advance(10 * MAX_BACKOFF_MS);
    expect(bench.waiting).toEqual([]);
    begin.mockRestore();
    await bench.replicas.clock.advance(2 * MAX_BACKOFF_MS);
    await bench.turn();
    expect(bench.waiting).toHaveLength(1);
  });

  it('waits for a metadata update if the leader is already in a later epoch', async () => {
    const bench = await following();
    await bench.response({ errorCode: ErrorCode.FENCED_LEADER_EPOCH });
    await bench.replicas.clock.advance(10 * MAX_BACKOFF_MS);
    expect(bench.waiting).toEqual([]);
    bench.replicas.elect(1);
    await bench.follow();
    expect(bench.waiting).toMatchObject([{ topics: [{ partitions: [{ currentLeaderEpoch: 2 }] }] }]);
  });

  it('refetches a corrupt batch', async () => {
    const bench = await following();
    const damaged = records(0, 'a');
    damaged[damaged.length - 1]! ^= 1;
    await bench.response({ records: damaged });
    expect([bench.follower.log.logEndOffset, bench.waiting]).toEqual([0, []]);
    await bench.replicas.clock.advance(10);
    await bench.response({ records: records(0, 'a') });
    expect(bench.follower.log.logEndOffset).toBe(1);
  });

  it('queries the leader’s log offsets when its fetch offset is out of range', async () => {
    const bench = await following();
    bench.leaderLog = async () => ({ logStartOffset: 5, logEndOffset: 9 });
    await bench.response({ errorCode: ErrorCode.OFFSET_OUT_OF_RANGE });
    expect(bench.waiting).toMatchObject([{ topics: [{ partitions: [{ fetchOffset: 5, logStartOffset: 5 }] }] }]);
  });

  it('omits a lagging throttled partition from its fetches until the replication quota allows more data', async () => {
    const bench = new Bench(
      await Replicas.open(2, { config: { throttledReplicas: { leader: [], follower: ['0:2'] } } }),
    );
    bench.bytesPerSecond = 100;
    await bench.follow();
    const first = records(0, 'a'.repeat(100));
    await bench.response({ records: first, highWatermark: 2 });
    expect(bench.waiting).toEqual([]);
    // The rate is averaged over the time since the first bytes arrived, and checked every 500 ms.
    const allowedAfterMs = Math.ceil((first.length * 10) / 500) * 500;
    await bench.replicas.clock.advance(allowedAfterMs - 1);
    expect(bench.waiting).toEqual([]);
    await bench.replicas.clock.advance(1);
    expect(bench.waiting).toMatchObject([{ topics: [{ partitions: [{ fetchOffset: 1 }] }] }]);
    // The follower has reached the high watermark.
    await bench.response({ records: records(1, 'b'.repeat(1000)), highWatermark: 2 });
    expect(bench.waiting).toHaveLength(1);
  });

  it('reconnects after losing its connection, and skips the backoff if a partition gets a new leader epoch', async () => {
    const bench = await following();
    await bench.response({});
    await bench.fail(new KafkaError('NETWORK_EXCEPTION', 'the connection broke'));
    expect(bench.waiting).toEqual([]);
    await bench.replicas.clock.advance(10);
    expect(bench.waiting).toMatchObject([{ sessionEpoch: 0, topics: [{ partitions: [{}] }] }]);
    await bench.fail(new KafkaError('NETWORK_EXCEPTION', 'the connection broke'));
    bench.replicas.elect(1);
    await bench.follow();
    expect(bench.waiting).toMatchObject([{ sessionEpoch: 0, topics: [{ partitions: [{ currentLeaderEpoch: 2 }] }] }]);
  });
});

describe('a fetcher whose next records are only in remote storage (KIP-405)', () => {
  /** `finishLookup` reports that the leader's local log starts at offset 5. */
  async function movedToTier() {
    const bench = await following();
    let finish = (_: LocalStart): void => {};
    const lookup = new Promise<LocalStart>((resolve) => {
      finish = resolve;
    });
    bench.follower.log.tiered.remote = {
      highestOffset: 4,
      isAway: false,
      copiedUntil: () => 5,
      segments: () => [],
      read: vi.fn(),
      poll: vi.fn(),
      startFor: () => lookup,
    };
    await bench.response({ errorCode: ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE });
    const finishLookup = (): Promise<void> => {
      const epochs = [{ epoch: 1, startOffset: 0 }];
      finish({ offset: 5, logStartOffset: 0, epochs, producerSnapshot: encodeProducerSnapshot([]) });
      return bench.turn();
    };
    return { bench, finishLookup };
  }

  it('resumes at the leader’s local log start offset', async () => {
    const { bench, finishLookup } = await movedToTier();
    await finishLookup();
    expect(bench.waiting).toMatchObject([{ topics: [{ partitions: [{ fetchOffset: 5, logStartOffset: 0 }] }] }]);
  });

  it('leaves the log unchanged if the partition was removed from the fetcher during the lookup', async () => {
    const { bench, finishLookup } = await movedToTier();
    bench.fetcher.remove(bench.follower);
    await finishLookup();
    expect([bench.follower.log.logEndOffset, bench.waiting]).toEqual([0, []]);
  });
});
