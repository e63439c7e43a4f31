import type { Voters } from './logged-batch.ts';
import type { ReplicaDescription } from './messages.ts';
import { NO_DIRECTORY, type ReplicaKey } from './replica-key.ts';
import { isVoter, majorityOf, voterKey } from './voter-set.ts';

const HOUR_MS = 3_600_000;
const OBSERVER_SESSION_TIMEOUT_MS = 300_000;
/** The check-quorum timeout as a multiple of the fetch timeout, to allow for request latency. */
const CHECK_QUORUM_FACTOR = 1.5;

interface Replica extends ReplicaKey {
  /** The replica's log end offset, or −1 if it has not yet fetched in this epoch. */
  endOffset: number;
  lastFetchMs: number;
  /** The leader's log end offset at the replica's last fetch. */
  lastFetchLeaderEnd: number;
  lastCaughtUpMs: number;
}

/**
 * The leader's view of the other replicas in its epoch: each replica's fetch offset, which determines the high
 * watermark; when a majority last fetched (check quorum); and which voters have acknowledged the leader. Corresponds to
 * Kafka's `LeaderState`.
 */
export class LeaderProgress {
  readonly epochStartOffset: number;
  readonly granting: readonly number[];
  readonly #local: ReplicaKey;
  readonly #timeoutMs: number;
  readonly #backoff: number;
  /**
   * The known replicas, with one entry per directory ID. A node whose disk was replaced has a new log, so it counts as
   * a separate replica.
   */
  #replicas: Replica[] = [];
  /** When each voter last fetched or responded to BeginQuorumEpoch. */
  readonly #lastContactMs = new Map<number, number>();
  #fetched = new Set<number>();
  #quorumDeadlineMs: number;
  #highWatermark: number | undefined;

  constructor(options: {
    readonly local: ReplicaKey;
    readonly epochStartOffset: number;
    readonly granting: readonly number[];
    readonly fetchTimeoutMs: number;
    /** A factor that extends the check-quorum timeout until this leader has committed its first record. */
    readonly backoff?: number;
    readonly nowMs: number;
  }) {
    this.#local = options.local;
    this.epochStartOffset = options.epochStartOffset;
    this.granting = options.granting;
    this.#timeoutMs = options.fetchTimeoutMs * CHECK_QUORUM_FACTOR;
    this.#backoff = options.backoff ?? 1;
    this.#quorumDeadlineMs = options.nowMs + this.#checkQuorumMs;
  }

  get #checkQuorumMs(): number {
    return this.#timeoutMs * (this.#highWatermark === undefined ? this.#backoff : 1);
  }

  /** The high watermark. It is undefined until a majority of the voters have replicated a record from this epoch. */
  get highWatermark(): number | undefined {
    return this.#highWatermark;
  }

  /** Records that the leader's log is durable up to `endOffset`. Returns true if the high watermark advanced. */
  flushed(endOffset: number, voters: Voters): boolean {
    this.#replica(this.#local).endOffset = endOffset;
    return this.#advance(voters);
  }

  /**
   * Marks the whole log as committed, including records from earlier epochs. This is valid only in a single-voter
   * quorum.
   */
  commitAll(endOffset: number): void {
    this.#highWatermark = endOffset;
  }

  /**
   * Records a fetch from `fetchOffset`, which implies that all earlier records are durable on the replica. Returns true
   * if the high watermark advanced.
   */
  fetched(key: ReplicaKey, fetchOffset: number, leaderEnd: number, nowMs: number, voters: Voters): boolean {
    const replica = this.#replica(key);
    if (fetchOffset >= leaderEnd) {
      replica.lastCaughtUpMs = nowMs;
    } else if (replica.lastFetchLeaderEnd > 0 && fetchOffset >= replica.lastFetchLeaderEnd) {
      replica.lastCaughtUpMs = replica.lastFetchMs;
    }
    replica.lastFetchMs = nowMs;
    replica.lastFetchLeaderEnd = leaderEnd;
    replica.endOffset = fetchOffset;
    this.heardFrom(key, nowMs, voters);
    return isVoter(voters, key) && this.#advance(voters);
  }

  /** Records that a replica has fetched records or a snapshot, which shows that it is following this leader. */
  heardFrom(key: ReplicaKey, nowMs: number, voters: Voters): void {
    if (isVoter(voters, key)) {
      this.#lastContactMs.set(key.id, nowMs);
      this.#fetched.add(key.id);
    }
    // The leader counts toward the majority if it is a voter. Extend the deadline even if the leader is the sole voter,
    // because the deadline will take effect if the fetching replica becomes a second voter.
    const needed = majorityOf(voters) - (isVoter(voters, this.#local) ? 1 : 0);
    if (this.#fetched.size < needed) return;
    this.#fetched = new Set();
    this.#quorumDeadlineMs = nowMs + this.#checkQuorumMs;
  }

  /** The time at which this leader must resign, unless a majority fetches first. */
  quorumDeadlineMs(voters: Voters): number {
    const isAlone = voters.length === 1 && isVoter(voters, this.#local);
    return isAlone ? Number.POSITIVE_INFINITY : this.#quorumDeadlineMs;
  }

  /**
   * Records a voter's response to BeginQuorumEpoch. An error response also counts as contact, because retrying at once
   * is pointless: a node that has lost its directory would reject every attempt.
   */
  recordBeginEpochResponse(id: number, nowMs: number): void {
    this.#lastContactMs.set(id, nowMs);
  }

  /**
   * Returns the voters that need a BeginQuorumEpoch request because they have not fetched for `periodMs`. Each voter is
   * sent at most one such request per period.
   */
  needingBeginEpoch(voters: Voters, nowMs: number, periodMs: number): Voters {
    return voters.filter(
      ({ voterId }) =>
        voterId !== this.#local.id &&
        nowMs - (this.#lastContactMs.get(voterId) ?? Number.NEGATIVE_INFINITY) >= periodMs,
    );
  }

  /**
   * Whether the replica has reached the leader's log end offset and fetched within the last hour. Kafka requires this
   * of a new voter.
   */
  isCaughtUp(key: ReplicaKey, nowMs: number): boolean {
    const replica = this.#replicas.find((each) => isSameReplica(each, key));
    if (replica === undefined) return false;
    return replica.lastCaughtUpMs >= 0 && nowMs - replica.lastFetchMs < HOUR_MS;
  }

  /**
   * Returns the other voters, sorted by log end offset in descending order. A resigning leader proposes them as its
   * successors.
   */
  successors(voters: Voters): ReplicaKey[] {
    return voters
      .filter(({ voterId }) => voterId !== this.#local.id)
      .map(voterKey)
      .sort((a, b) => this.#endOffset(b) - this.#endOffset(a));
  }

  /**
   * @param originMs the approximate wall-clock time at monotonic time 0, used to convert timestamps
   * @param wallClockMs no timestamp is later than this, because `kafka-metadata-quorum` fails on one in the future
   */
  describe(voters: Voters, leaderEnd: number, nowMs: number, originMs = 0, wallClockMs = originMs + nowMs) {
    const timestamp = (ms = -1): number => (ms < 0 ? -1 : Math.min(originMs + ms, wallClockMs));
    const description = (key: ReplicaKey): ReplicaDescription => {
      const own = { endOffset: leaderEnd, lastFetchMs: nowMs, lastCaughtUpMs: nowMs };
      const replica = key.id === this.#local.id ? own : this.#find(key);
      return {
        id: key.id,
        directoryId: key.directoryId,
        logEndOffset: replica?.endOffset ?? -1,
        lastFetchTimestamp: timestamp(replica?.lastFetchMs),
        lastCaughtUpTimestamp: timestamp(replica?.lastCaughtUpMs),
      };
    };

    this.#replicas = this.#replicas.filter(
      (replica) =>
        isVoter(voters, replica) ||
        isSameReplica(replica, this.#local) ||
        nowMs - replica.lastFetchMs < OBSERVER_SESSION_TIMEOUT_MS,
    );

    const observers = this.#replicas.filter((replica) => !isVoter(voters, replica));
    return { voters: voters.map(voterKey).map(description), observers: observers.map(description) };
  }

  /**
   * Advances the high watermark to the largest offset replicated on a majority of voters, provided that the offset is
   * in the current epoch (Raft paper, section 5.4.2).
   */
  #advance(voters: Voters): boolean {
    const ends = voters.map((voter) => this.#endOffset(voterKey(voter)));
    const reached = ends.sort((a, b) => b - a)[majorityOf(voters) - 1] ?? -1;
    if (reached <= this.epochStartOffset || reached <= (this.#highWatermark ?? -1)) return false;
    this.#highWatermark = reached;
    return true;
  }

  #endOffset(key: ReplicaKey): number {
    return this.#find(key)?.endOffset ?? -1;
  }

  /**
   * Finds the replica that belongs to a voter. If the voter has no directory ID (as with kraft.version 0), returns
   * whichever replica with that node ID fetched most recently.
   */
  #find(voter: ReplicaKey): Replica | undefined {
    if (voter.directoryId !== NO_DIRECTORY) return this.#replicas.find((replica) => isSameReplica(replica, voter));
    return this.#replicas.reduce<Replica | undefined>(
      (last, replica) => (replica.id === voter.id && replica.lastFetchMs >= (last?.lastFetchMs ?? -1) ? replica : last),
      undefined,
    );
  }

  #replica(key: ReplicaKey): Replica {
    let replica = this.#replicas.find((each) => isSameReplica(each, key));
    if (replica === undefined) {
      const { id, directoryId } = key;
      replica = { id, directoryId, endOffset: -1, lastFetchMs: -1, lastFetchLeaderEnd: -1, lastCaughtUpMs: -1 };
      this.#replicas.push(replica);
    }
    return replica;
  }
}

function isSameReplica(a: ReplicaKey, b: ReplicaKey): boolean {
  return a.id === b.id && a.directoryId === b.directoryId;
}
