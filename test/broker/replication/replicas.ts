/**
 * The replicas of one partition, each on its own broker. There is no network: tests deliver batches and metadata to the
 * replicas directly.
 */

import { LeaderRecoveryState } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import type { LogConfig } from '../../../src/broker/log/log-config.ts';
import type { BrokerRegistration, PartitionRegistration } from '../../../src/broker/metadata/image/image.ts';
import { UncleanElections } from '../../../src/broker/metadata/unclean-elections.ts';
import { Fetch, type FetchOptions, type FetchOutcome, type FetchReads } from '../../../src/broker/replication/fetch.ts';
import { FetchMemory, FOLLOWERS } from '../../../src/broker/replication/fetch-memory.ts';
import type { AlteredIsr, IsrChange } from '../../../src/broker/replication/leader.ts';
import { ParkedRequests } from '../../../src/broker/replication/parked-requests.ts';
import { Partition } from '../../../src/broker/replication/partition.ts';
import type { FetchPartition, PartitionRead } from '../../../src/broker/replication/partition-read.ts';
import { ReplicationThrottle } from '../../../src/broker/replication/replication-throttle.ts';
import { Traffic } from '../../../src/broker/replication/traffic.ts';
import { BufferPool } from '../../../src/common/collections/buffer-pool.ts';
import { type Logger, silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';
import { type Bench, batch, openLog, TOPIC_ID } from '../log/fixture.ts';

export const MAX_LAG_MS = 30_000;

interface Proposal {
  readonly change: IsrChange;
  readonly resolve: (altered: AlteredIsr) => void;
  readonly reject: (error: unknown) => void;
}

interface Wanted {
  readonly fetchOffset: number;
  readonly currentLeaderEpoch?: number;
  readonly lastFetchedEpoch?: number;
  readonly logStartOffset?: number;
  readonly maxBytes?: number;
}

interface ReplicasOptions {
  readonly isr?: readonly number[];
  readonly config?: Partial<LogConfig>;
  readonly leaderEpoch?: number;
  readonly logger?: Logger;
}

/** Creates a broker's replication throttle, which measures the rate over 11 one-second windows, as Kafka does. */
export function throttle(
  { clock }: Pick<Replicas, 'clock'>,
  role: 'leader' | 'follower',
  localBrokerId: number,
  bytesPerSecond: () => number,
): ReplicationThrottle {
  return new ReplicationThrottle({ clock, role, localBrokerId, bytesPerSecond, windowMs: 1000, windows: 11 });
}

/** Builds the registration of partition 0, with all replicas in sync and the first replica as the leader. */
export function ledBy(replicas: readonly number[], leaderEpoch: number): PartitionRegistration {
  return {
    partition: 0,
    replicas,
    isr: replicas,
    removingReplicas: [],
    addingReplicas: [],
    leader: replicas[0]!,
    leaderEpoch,
    partitionEpoch: 1,
    directories: [],
    leaderRecoveryState: 0,
    elr: [],
    lastKnownElr: [],
    formerReplicas: [],
    lossEpoch: -1,
  };
}

/** Returns the state that must be identical on all replicas of a partition. */
export async function content({ log }: Partition) {
  const { logStartOffset, logEndOffset, highWatermark } = log;
  const { records } = await log.read(logStartOffset, { maxBytes: 1024 ** 2, minOneMessage: true, isolation: 'logEnd' });
  return { logStartOffset, logEndOffset, highWatermark, bytes: Buffer.concat(records).toString('hex') };
}

export class Replicas {
  readonly clock = new SimulatedClock();
  /** The broker registrations in the metadata. Each broker's epoch is 100 plus its ID. */
  readonly brokers = new Map<number, BrokerRegistration>();
  readonly partitions = new Map<number, Partition>();
  /** Each broker's disk, with the log that was first opened on it. */
  readonly disks = new Map<number, Bench>();
  readonly #uncleanElections = new UncleanElections();
  /** ISR changes that the controller has not responded to. */
  readonly proposals: Proposal[] = [];
  /** The memory budget for fetch responses, shared by all brokers in the test. */
  readonly fetchMemory = new FetchMemory(1024 ** 2);
  /** The fetches that are waiting for data, keyed by the ID of the broker that received them. */
  readonly #parked = new Map<number, ParkedRequests>();
  /**
   * Caches the per-partition fetch objects, so that a repeated fetch reuses the same object, as it would in a fetch
   * session.
   */
  readonly #wanted = new Map<string, FetchPartition>();
  registration: PartitionRegistration;

  private constructor(registration: PartitionRegistration) {
    this.registration = registration;
  }

  /** Opens replicas on brokers 1 to `count`, with broker 1 as the leader. */
  static async open(
    count: number,
    { isr, config = {}, leaderEpoch = 1, logger = silentLogger }: ReplicasOptions = {},
  ): Promise<Replicas> {
    const ids = Array.from({ length: count }, (_, index) => index + 1);
    const replicas = new Replicas({ ...ledBy(ids, leaderEpoch), isr: isr ?? ids });
    for (const id of ids) await replicas.#openBroker(id, config, logger);
    return replicas;
  }

  async #openBroker(id: number, config: Partial<LogConfig>, logger: Logger): Promise<void> {
    this.broker(id, {});
    const disk = await openLog(config);
    this.disks.set(id, disk);
    const { log } = disk;
    const ports = {
      localBrokerId: id,
      clock: this.clock,
      logger,
      brokers: () => this.brokers,
      isrCounts: { shrinks: 0, expands: 0, refused: 0 },
      totalTraffic: new Traffic(),
      mayBeFenced: () => false,
      maxLagMs: MAX_LAG_MS,
      alterIsr: (change: IsrChange) =>
        new Promise<AlteredIsr>((resolve, reject) => this.proposals.push({ change, resolve, reject })),
    };
    const parked = new ParkedRequests(this.clock);
    this.#parked.set(id, parked);
    const onChange = ({ name }: Partition): void => parked.checkAndComplete(name);
    const { registration } = this;
    const uncleanElection = () => this.#uncleanElections.find(TOPIC_ID, 0, id);
    this.partitions.set(id, new Partition({ log, topicId: TOPIC_ID, registration, ports, onChange, uncleanElection }));
  }

  /** Changes a broker's registration in the metadata. */
  broker(id: number, change: Partial<BrokerRegistration>): void {
    const before = this.brokers.get(id) ?? {
      id,
      epoch: 100 + id,
      incarnationId: '',
      endpoints: [],
      features: [],
      rack: null,
      fenced: false,
      inControlledShutdown: false,
      directories: [],
      cordonedDirectories: null,
    };
    this.brokers.set(id, { ...before, ...change });
  }

  get(id: number): Partition {
    return this.partitions.get(id)!;
  }

  get leader(): Partition {
    return this.get(this.registration.leader);
  }

  /** Updates the metadata and delivers it to `brokers` immediately. */
  update(change: Partial<PartitionRegistration>, brokers: readonly number[] = [...this.partitions.keys()]): void {
    this.registration = { ...this.registration, partitionEpoch: this.registration.partitionEpoch + 1, ...change };
    for (const id of brokers) this.get(id).update(this.registration);
  }

  /** Starts the next leader epoch with `leader` as the leader. */
  elect(leader: number, change: Partial<PartitionRegistration> = {}, brokers?: readonly number[]): void {
    this.update({ leader, leaderEpoch: this.registration.leaderEpoch + 1, ...change }, brokers);
  }

  /** Elects a broker outside the ISR, which reports at once that it has recovered. */
  electUncleanly(leader: number): void {
    const before = this.registration;
    this.elect(leader, { isr: [leader] });
    const change = { topicId: TOPIC_ID, leaderRecoveryState: LeaderRecoveryState.RECOVERING, isr: [leader] };
    this.#uncleanElections.noteChange(change, before, this.registration);
  }

  append(...values: string[]) {
    return this.leader.append(batch(values), 'client');
  }

  /** Accepts the oldest pending ISR change. Only the leader is notified, and only if `isAnswered` is true. */
  async decideIsr(isAnswered = true): Promise<void> {
    const { change, resolve, reject } = this.proposals.shift()!;
    const { leaderEpoch, partitionEpoch } = this.registration;
    if (change.leaderEpoch !== leaderEpoch) reject(new KafkaError('FENCED_LEADER_EPOCH', 'no'));
    else if (change.partitionEpoch !== partitionEpoch) reject(new KafkaError('INVALID_UPDATE_VERSION', 'no'));
    else {
      this.update({ isr: change.newIsr.map(({ brokerId }) => brokerId) }, []);
      if (isAnswered) resolve(this.registration);
    }
    await Promise.resolve();
  }

  async refuseIsr(error: unknown): Promise<void> {
    this.proposals.shift()!.reject(error);
    await Promise.resolve();
  }

  /** Sends a fetch from broker `id`, or from a consumer, to the leader named in the metadata. */
  async fetch(
    id: number | undefined,
    wanted: Wanted,
    options: Partial<FetchOptions> = {},
    leaderId = this.registration.leader,
  ): Promise<PartitionRead> {
    const found = await this.startFetch(id, wanted, options, leaderId);
    return found![0]!;
  }

  startFetch(
    id: number | undefined,
    wanted: Wanted,
    options: Partial<FetchOptions> = {},
    leaderId = this.registration.leader,
    response: Partial<FetchOutcome> = {},
  ): FetchReads | PromiseLike<FetchReads> {
    const key = JSON.stringify([id, leaderId, wanted]);
    const all = this.#wanted.get(key) ?? {
      topic: 'orders',
      topicId: TOPIC_ID,
      partition: 0,
      maxBytes: 1024 ** 2,
      currentLeaderEpoch: -1,
      lastFetchedEpoch: -1,
      logStartOffset: 0,
      ...wanted,
    };
    this.#wanted.set(key, all);
    const parked = this.#parked.get(leaderId)!;
    return new Fetch(
      [all],
      {
        maxWaitMs: 0,
        minBytes: 1,
        maxBytes: 1024 ** 2,
        mayStayInFile: false,
        readsAnyReplica: false,
        closestReplica: undefined,
        throttle: undefined,
        client: id === undefined ? 'User:alice' : FOLLOWERS,
        isolation: id === undefined ? 'highWatermark' : 'logEnd',
        follower: id === undefined ? undefined : { brokerId: id, brokerEpoch: this.brokers.get(id)?.epoch ?? -1 },
        find: () => this.get(leaderId),
        ...options,
      },
      {
        whenResponseIsNext: () => true,
        onDisconnect: () => () => {},
        onResponseSent: (sent) => sent(),
        waitEnded: () => {},
        hasRecords: false,
        ...response,
      },
      { clock: this.clock, parked, fetchMemory: this.fetchMemory, buffers: new BufferPool() },
    ).start();
  }

  /**
   * Runs one round of replication: follower `id` fetches from the broker that it believes is the leader, and applies
   * the response. Returns the error, if any.
   */
  async follow(id: number): Promise<string | undefined> {
    return (await this.exchange(id)).error?.error;
  }

  /** Like `follow`, but returns the leader's response. */
  async exchange(id: number): Promise<PartitionRead> {
    const { follower, leaderId } = this.get(id);
    const wanted = follower!.nextFetch;
    const sender = { brokerId: id, brokerEpoch: this.brokers.get(id)?.epoch ?? -1, isSamsa: true };
    const response = await this.fetch(id, wanted, { follower: sender }, leaderId);
    const { error, data, highWatermark, logStartOffset, divergingEpoch } = response;
    if (error !== undefined) return response;
    const records = Buffer.concat(data.records);
    await follower!.take({ fetchOffset: wanted.fetchOffset, records, highWatermark, logStartOffset, divergingEpoch });
    return response;
  }
}
