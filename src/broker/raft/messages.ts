/**
 * The messages exchanged between replicas of the metadata log. They match Kafka's messages, but without the topic and
 * partition arrays, because there is only one partition. `wire.ts` converts them to and from Kafka's schemas.
 */
import { type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import type { ReplicaKey } from './replica-key.ts';
import type { Voter } from './voter-set.ts';

export interface VoterEndpoint {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

export interface OffsetAndEpoch {
  /** The offset after the last record. */
  readonly endOffset: number;
  readonly epoch: number;
}

/** The leader information included in every response. */
export interface LeaderView {
  readonly error: ErrorName;
  /** The ID of the leader, or −1 if it is unknown. */
  readonly leaderId: number;
  readonly leaderEpoch: number;
  readonly leaderEndpoints: readonly VoterEndpoint[];
}

export interface ClusterRequest {
  /** The expected cluster ID; null skips the check. */
  readonly clusterId: string | null;
}

export interface VoteRequest extends ClusterRequest {
  /** The voter that the request is addressed to. Its ID is −1 if no recipient is specified. */
  readonly voter: ReplicaKey;
  readonly replica: ReplicaKey;
  readonly replicaEpoch: number;
  /** The candidate's log end offset. */
  readonly lastOffset: number;
  readonly lastOffsetEpoch: number;
  /**
   * Whether this is a pre-vote request, which only checks whether the vote would be granted and does not change the
   * voter's state.
   */
  readonly preVote: boolean;
}

export interface VoteResponse extends LeaderView {
  readonly voteGranted: boolean;
}

export interface BeginQuorumEpochRequest extends ClusterRequest, Omit<LeaderView, 'error'> {
  readonly voter: ReplicaKey;
}

export interface EndQuorumEpochRequest extends ClusterRequest, Omit<LeaderView, 'error'> {
  /**
   * The voters that the resigning leader proposes as its successors, in order of preference. A directory ID of
   * `NO_DIRECTORY` matches any directory.
   */
  readonly preferredCandidates: readonly ReplicaKey[];
}

export interface FetchRequest extends ClusterRequest {
  readonly replica: ReplicaKey;
  readonly currentLeaderEpoch: number;
  readonly fetchOffset: number;
  readonly lastFetchedEpoch: number;
  readonly maxWaitMs: number;
  readonly maxBytes: number;
  /** The replica's high watermark; undefined before Fetch version 18. */
  readonly highWatermark: number | undefined;
}

export interface FetchResponse extends LeaderView {
  /** The leader's high watermark, or −1 if it is unknown. */
  readonly highWatermark: number;
  readonly logStartOffset: number;
  /** If set, the replica's log diverges from the leader's at this point and must be truncated. */
  readonly divergingEpoch: OffsetAndEpoch | undefined;
  /** If set, the replica must fetch this snapshot before it can fetch records. */
  readonly snapshotId: OffsetAndEpoch | undefined;
  readonly records: readonly Buffer[];
}

export interface FetchSnapshotRequest extends ClusterRequest {
  readonly replica: ReplicaKey;
  readonly currentLeaderEpoch: number;
  readonly snapshotId: OffsetAndEpoch;
  readonly position: number;
  readonly maxBytes: number;
}

export interface FetchSnapshotResponse extends LeaderView {
  readonly snapshotId: OffsetAndEpoch;
  /** The size of the whole snapshot. */
  readonly size: number;
  readonly position: number;
  readonly bytes: Buffer;
}

export interface ApiVersionsResponse {
  readonly error: ErrorName;
  /** Undefined if the node does not support kraft.version. */
  readonly kraftVersions: { readonly minVersion: number; readonly maxVersion: number } | undefined;
}

export interface AddVoterRequest extends ClusterRequest {
  readonly voter: ReplicaKey;
  readonly endpoints: readonly VoterEndpoint[];
  /** If false, the leader responds once the record is written, without waiting for the commit. */
  readonly ackWhenCommitted: boolean;
  readonly timeoutMs: number;
}

export interface RemoveVoterRequest extends ClusterRequest {
  readonly voter: ReplicaKey;
}

export interface UpdateVoterRequest extends ClusterRequest {
  readonly currentLeaderEpoch: number;
  readonly voter: ReplicaKey;
  readonly endpoints: readonly VoterEndpoint[];
  readonly kraftVersions: { readonly minVersion: number; readonly maxVersion: number };
}

export interface VoterChangeResponse {
  readonly error: ErrorName;
  readonly message: string | null;
}

export interface ReplicaDescription extends ReplicaKey {
  /** The replica's log end offset, or −1 if it has not fetched yet. */
  readonly logEndOffset: number;
  /** The time of the replica's last fetch, or −1 if it is unknown. */
  readonly lastFetchTimestamp: number;
  readonly lastCaughtUpTimestamp: number;
}

export interface QuorumDescription extends LeaderView {
  readonly highWatermark: number;
  readonly voters: readonly ReplicaDescription[];
  readonly observers: readonly ReplicaDescription[];
  readonly nodes: readonly Voter[];
}

/** All requests between replicas, with their responses. */
export interface Exchanges {
  vote: { request: VoteRequest; response: VoteResponse };
  beginQuorumEpoch: { request: BeginQuorumEpochRequest; response: LeaderView };
  endQuorumEpoch: { request: EndQuorumEpochRequest; response: LeaderView };
  fetch: { request: FetchRequest; response: FetchResponse };
  fetchSnapshot: { request: FetchSnapshotRequest; response: FetchSnapshotResponse };
  addVoter: { request: AddVoterRequest; response: VoterChangeResponse };
  removeVoter: { request: RemoveVoterRequest; response: VoterChangeResponse };
  updateVoter: { request: UpdateVoterRequest; response: LeaderView };
  apiVersions: { request: Record<string, never>; response: ApiVersionsResponse };
}

export type RaftApi = keyof Exchanges;
export type RequestOf<A extends RaftApi> = Exchanges[A]['request'];
export type ResponseOf<A extends RaftApi> = Exchanges[A]['response'];

/** A request destination. Bootstrap servers have negative IDs. */
export interface Peer {
  readonly id: number;
  readonly endpoints: readonly VoterEndpoint[];
}

/**
 * Queues a request to be sent once the quorum state has been persisted. Returns the time at which the caller should
 * poll again.
 */
export type Send = <A extends RaftApi>(
  peer: Peer,
  api: A,
  request: RequestOf<A>,
  onResponse: (response: ResponseOf<A>) => Promise<void> | void,
) => number;

/** Thrown when a peer refuses connections, which means that its process has exited. */
export class NodeDownError extends KafkaError {
  constructor(message: string, options?: ErrorOptions) {
    super('NETWORK_EXCEPTION', message, options);
  }
}

/** Sends requests to other replicas: over TCP in production, simulated in tests. */
export interface RaftNetwork {
  /**
   * Sends a request and resolves with the response. Rejects with `NodeDownError` if the peer is down, or with another
   * `KafkaError` if no response arrives or the whole request is rejected.
   */
  send<A extends RaftApi>(peer: Peer, api: A, request: RequestOf<A>): Promise<ResponseOf<A>>;
}
