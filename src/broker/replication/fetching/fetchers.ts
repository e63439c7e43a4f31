import { NO_LEADER } from '../../../../protocol/constants.ts';
import { partitionForKey } from '../../../common/collections/java-hash.ts';
import type { Follower } from '../follower.ts';
import type { Partition } from '../partition.ts';
import type { ReplicaManager } from '../replica-manager.ts';
import { Fetcher, type FetcherPorts } from './fetcher.ts';

type LeaderRequests = 'fetch' | 'leaderLog' | 'tieredLeader';

export interface FetchersOptions extends Omit<FetcherPorts, LeaderRequests | 'throttle'> {
  readonly replicas: Pick<ReplicaManager, 'all' | 'onAssignment' | 'throttles'>;
  /** `num.replica.fetchers` */
  readonly fetchersPerLeader: () => number;
  /** Creates a fetcher's connection to its leader. */
  readonly connect: (leaderId: number, fetcher: string) => Pick<FetcherPorts, LeaderRequests>;
}

interface Assignment {
  readonly fetcher: Fetcher;
  readonly follower: Follower;
}

/**
 * Assigns every follower replica on this broker to a fetcher. Each leader broker gets `num.replica.fetchers` fetchers
 * for in-sync replicas and the same number for out-of-sync replicas, each with its own connection. Corresponds to
 * Kafka's `ReplicaFetcherManager`.
 */
export class Fetchers {
  readonly #options: FetchersOptions;
  /** The fetchers, keyed by leader ID and fetcher name. */
  readonly #fetchers = new Map<string, Fetcher>();
  readonly #assigned = new Map<Partition, Assignment>();
  #fetchersPerLeader: number;
  #isLeaving = false;
  #isClosed = false;

  /** Starts fetching. The broker must be registered, because leaders check its broker epoch. */
  constructor(options: FetchersOptions) {
    this.#options = options;
    this.#fetchersPerLeader = options.fetchersPerLeader();
    options.replicas.onAssignment((partition) => this.#assign(partition));
    for (const partition of options.replicas.all()) this.#assign(partition);
  }

  /** Redistributes the partitions if `num.replica.fetchers` has changed. */
  resize(): void {
    const fetchersPerLeader = this.#options.fetchersPerLeader();
    if (fetchersPerLeader === this.#fetchersPerLeader || this.#isClosed) return;
    this.#fetchersPerLeader = fetchersPerLeader;
    const partitions = [...this.#assigned.keys()];
    this.#assigned.clear();
    for (const fetcher of this.#fetchers.values()) fetcher.close();
    this.#fetchers.clear();
    for (const partition of partitions) this.#assign(partition);
  }

  /**
   * Prepares for a controlled shutdown. A replica that is removed from the ISR then stops fetching, so that it does not
   * rejoin.
   */
  leave(): void {
    this.#isLeaving = true;
  }

  close(): void {
    this.#isClosed = true;
    for (const fetcher of this.#fetchers.values()) fetcher.close();
    this.#assigned.clear();
  }

  /** Handles a change to the partition's leader, epoch or ISR. */
  #assign(partition: Partition): void {
    if (this.#isClosed) return;
    const { follower } = partition;
    const before = this.#assigned.get(partition);
    const mayFetch = partition.leaderId !== NO_LEADER && !(this.#isLeaving && !partition.isInSync);
    if (follower !== undefined && mayFetch) {
      const fetcher = this.#fetcherOf(partition);
      if (before?.follower === follower && before.fetcher === fetcher) return;
      before?.fetcher.remove(partition);
      this.#assigned.set(partition, { fetcher, follower });
      void fetcher.add(partition, follower);
    } else if (before !== undefined) {
      before.fetcher.remove(partition);
      this.#assigned.delete(partition);
    }
  }

  /**
   * Out-of-sync replicas use separate connections, so that their large responses do not delay the in-sync fetches that
   * producers wait for.
   */
  #fetcherOf({ name, leaderId, isInSync }: Partition): Fetcher {
    const { connect } = this.#options;
    const fetcherName = `${partitionForKey(name, this.#fetchersPerLeader)}${isInSync ? '' : ' (behind)'}`;
    const key = `${leaderId}/${fetcherName}`;
    const existing = this.#fetchers.get(key);
    if (existing !== undefined) return existing;
    const throttle = this.#options.replicas.throttles.follower;
    const fetcher = new Fetcher({ ...this.#options, throttle, ...connect(leaderId, fetcherName) });
    this.#fetchers.set(key, fetcher);
    return fetcher;
  }
}
