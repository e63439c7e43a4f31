/**
 * Everything that detectors know. The collectors record it as requests complete, and `gather.ts` adds the state of
 * groups and logs. All times are on this broker's monotonic clock, in milliseconds.
 */
import type { ErrorName } from '../../../protocol/errors.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { RisingLag } from '../lag/rising-lag.ts';
import type { SeenRecord } from '../lag/seen-records.ts';
import type { JobLoss } from '../peers/queues/queue-retention.ts';
import type { AccessDecision } from '../security/authorizer.ts';
import type { Sender } from './libraries.ts';

/** A client has begun to fetch at the earliest or latest offset, or wherever it went after `OFFSET_OUT_OF_RANGE`. */
export interface OffsetReset {
  readonly offset: number;
  readonly isLatest: boolean;
  /** When it looked the offset up. */
  readonly atMs: number;
}

/** How one connection has been fetching one partition. */
export interface FetchHistory {
  readonly client: Sender;
  readonly firstOffset: number;
  readonly firstMs: number;
  /** The number of offsets before `firstOffset`, if the client had asked for the latest offset; otherwise 0. */
  readonly skipped: number;
  /** The offset of the latest fetch. */
  offset: number;
  /** The highest offset that it has fetched from. */
  furthestOffset: number;
  isReadCommitted: boolean;
  /** The fetch offset of the latest response with records, or −1. */
  deliveredOffset: number;
  firstDeliveryMs: number | null;
  /** When its connection last completed a fetch. An incremental fetch does not name every partition. */
  fetchedMs: number;
  /** The high watermark (or last stable offset) in some recent Fetch responses that had records, oldest first. */
  readonly offers: { endOffset: number; atMs: number }[];
  /** The latest offset that the client fetched repeatedly: how often, when, and the interval between the last two fetches. */
  rewind: {
    readonly offset: number;
    readonly count: number;
    readonly atMs: number;
    readonly intervalMs: number;
  } | null;
  /** A fetch below the log start offset. `wasReading` if the connection had got there by reading, not by seeking back. */
  outOfRange: {
    readonly offset: number;
    readonly logStartOffset: number;
    readonly wasReading: boolean;
    readonly atMs: number;
  } | null;
  /** The first and the latest ones. */
  resets: readonly OffsetReset[];
  /** The first batch that kafkajs cannot decompress without a plugin. Null for clients that are not kafkajs. */
  compressed: { readonly codec: string; readonly offset: number } | null;
  closedMs: number | null;
}

export interface TopicReader {
  readonly client: Sender;
  readonly topic: string;
}

/** The transaction that holds back a partition's last stable offset. */
export interface OpenTransaction {
  readonly sinceMs: number;
  /** Whether no coordinator knows it, so that it never times out. */
  readonly isHanging: boolean;
  /** Null if it began before this broker started or became leader. */
  readonly producer: {
    readonly client: Sender;
    readonly transactionalId: string;
    readonly isConnected: boolean;
  } | null;
}

export interface PartitionView extends TopicPartition {
  readonly logStartOffset: number;
  readonly lastStableOffset: number;
  readonly highWatermark: number;
  readonly logEndOffset: number;
  /** Whether it has had transactions, whose markers occupy offsets. */
  readonly isTransactional: boolean;
  readonly transaction: OpenTransaction | null;
  readonly reads: readonly FetchHistory[];
}

/** A member ID from its join until it is gone. */
export interface Membership {
  readonly memberId: string;
  readonly client: Sender;
  readonly joinedMs: number;
  /** When it last joined, was assigned a partition, or committed a new offset. */
  progressMs: number;
  /** When it last sent a heartbeat or another request to the coordinator. */
  lastRequestMs: number;
  /** Whether it has committed a new offset. */
  hasCommitted: boolean;
  /** Whether it has a `group.instance.id`. This is assumed if the broker did not see it join. */
  isStatic: boolean;
  endedMs: number | null;
  /** `replaced`: the same connection joined again with a new member ID. */
  end: 'left' | 'disconnected' | 'replaced' | null;
}

/** A member's request for a partition's committed offset, which it makes whenever it is assigned the partition. */
export interface Start {
  readonly member: Membership;
  /** −1 if nothing was committed. */
  readonly offset: number;
  /** The offset of the latest OffsetCommit request since then, or else `offset`. */
  committed: number;
  readonly atMs: number;
  /** How often the group has started at this offset again because of a rebalance. */
  readonly rejoins: number;
  /** How often the group has started at this offset again because a member exited. */
  readonly restarts: number;
  /** When the committed offset was last found to have been reset. What earlier runs have read no longer counts. */
  resetMs: number;
}

/** A member's time with a partition in which its group had no committed offset. */
export interface Run {
  readonly member: Membership;
  readonly atMs: number;
  /** When the next run began. */
  untilMs: number;
  /** Null until `startOf` has found it. */
  start: OffsetReset | null;
}

/** The runs of a group in one partition before its first commit, oldest first. */
export interface FreshStarts {
  readonly runs: readonly Run[];
  /** The lowest offset that the group has had committed since. */
  lowestCommit: number | null;
}

/** A member that lost its partitions because it was busy for too long. */
export interface Timeout {
  readonly client: Sender;
  /** `suspected poll`: it left one poll interval after its last progress and rejoined, which `unsubscribe()` can also cause. */
  readonly kind: 'poll' | 'suspected poll' | 'session';
  readonly timeoutMs: number;
  readonly atMs: number;
  /** How many memberships of this consumer in a row have ended with a timeout. */
  readonly times: number;
}

export interface GroupHistory {
  /** The live members, and the latest ones that are gone. */
  readonly memberships: readonly Membership[];
  readonly changedMs: number;
  readonly timeout: Timeout | null;
  /** When a member last changed its subscription back to an earlier one, oldest first. */
  readonly flaps: readonly { readonly client: Sender; readonly atMs: number }[];
  /** The latest complete measurement of commits that advance a single offset by one. */
  readonly singleCommits: { readonly client: Sender; readonly perSecond: number; readonly atMs: number } | null;
}

export interface MemberView {
  readonly memberId: string;
  readonly client: Sender;
  /** Null for a subscription by a pattern that the broker evaluates. */
  readonly topics: readonly string[] | null;
  readonly partitions: readonly TopicPartition[];
}

export interface GroupView {
  readonly groupId: string;
  /** Kafka Streams and Connect manage their own assignments and commits. */
  readonly isManaged: boolean;
  readonly isStable: boolean;
  /** The subscriptions and assignments of a classic group are known only while it is stable. */
  readonly members: readonly MemberView[];
  /** Every partition that is assigned, has a committed offset that is not left over, or was recently started. */
  readonly partitions: readonly GroupPartition[];
  readonly history: GroupHistory;
}

export interface GroupPartition extends TopicPartition {
  /** The committed offset, read after `log`, so that it is safe to compare with the log start offset. */
  readonly committed: number | null;
  /** The committed offset, read before `log`, so that it is safe to compare with the log end offset. */
  readonly committedBefore: number | null;
  readonly owner: MemberView | undefined;
  readonly start: Start | undefined;
  readonly freshStarts?: FreshStarts | undefined;
  /** Undefined if the leader did not respond. */
  readonly log: PartitionView | undefined;
}

/** Something that a producer did, and that remains a finding for a while. */
export type Incident = { readonly client: Sender; readonly atMs: number } & (
  | ({
      readonly kind: 'rejected';
      readonly error: ErrorName;
      readonly message: string;
      readonly bytes: number;
      readonly maxBytes: number;
      readonly records: number;
    } & TopicPartition)
  /** `by` is null unless this broker saw another connection take over the ID. */
  | { readonly kind: 'fenced'; readonly transactionalId: string; readonly by: Sender | null }
  /** `closedMs`: when connections that produced a single record were closed. */
  | { readonly kind: 'short-lived'; readonly topic: string; readonly closedMs: readonly number[] }
  /** `count`: the idempotent producers that the application has created without a pause of `RECENT_MS`. */
  | { readonly kind: 'producers'; readonly count: number }
  /** `schemaId` is null for a value without one. */
  | ({ readonly kind: 'value'; readonly offset: number; readonly schemaId: number | null } & TopicPartition)
  | { readonly kind: 'expired'; readonly topic: string; readonly timestamp: number; readonly retentionMs: number }
  | { readonly kind: 'listener'; readonly listener: string; readonly mismatch: Mismatch }
);

export type Mismatch = 'needs TLS' | 'has no TLS' | 'needs SASL' | 'has no SASL';

/** Where one producer has recently sent keys of one topic. */
export interface KeySample {
  readonly client: Sender;
  readonly topic: string;
  readonly partitionCount: number;
  /** The well-known hash functions that explain every sampled record. */
  readonly partitioners: readonly ('murmur2' | 'crc32')[];
  /** Whether it has sent one key to several partitions itself. */
  readonly isSpreading: boolean;
  readonly keys: readonly (readonly [hash: number, partition: number, offset: number])[];
  readonly atMs: number;
}

/** A client that has requested metadata, and nothing that needs a leader or coordinator. */
export interface Bootstrap {
  readonly client: Sender;
  /** The addresses that it was given. */
  readonly advertised: readonly string[];
  readonly sinceMs: number;
  readonly lastMs: number;
  readonly requests: number;
  /** How many of the requests were for its group's coordinator. */
  readonly coordinatorRequests: number;
  readonly isConnected: boolean;
}

/** A topic that a client asked for and that still does not exist. */
export interface MissingTopic {
  readonly client: Sender;
  readonly topic: string;
  readonly groupId: string | null;
  readonly sinceMs: number;
  readonly lastMs: number;
  readonly requests: number;
  /** The topics that the client does read. */
  readonly consumes: readonly string[];
}

/** An error that one application has received, once or several times in a row. */
export interface Failure {
  readonly client: Sender;
  readonly api: string;
  readonly error: ErrorName;
  readonly message: string | null;
  readonly topic: string | null;
  readonly groupId: string | null;
  readonly transactionalId: string | null;
  /** The permission that no ACL grants, unless the controller decided, or a rule denies it. */
  readonly lacks?: (AccessDecision & { readonly principal: string }) | undefined;
  readonly count: number;
  readonly sinceMs: number;
  readonly atMs: number;
}

/** A share partition that has finished most of the records in its window, and cannot move past the one at `offset`. */
export interface BlockedQueue extends TopicPartition {
  readonly groupId: string;
  readonly offset: number;
  readonly maxLocks: number;
  readonly waiting: number;
  /** When it last delivered a record. */
  readonly sinceMs: number;
}

export interface Evidence {
  /** Set only in a test broker that presents a chosen Kafka release. */
  readonly unmetNeeds?: readonly UnmetNeed[] | undefined;
  readonly nowMs: number;
  /** Whether a test has ended or given up, so that what has not happened yet never will (ADR 0135). */
  readonly isFinal: boolean;
  /** How long a state must have lasted to be reported. It is 0 if `isFinal`. */
  readonly settleMs: number;
  readonly brokerCount: number;
  /** The groups that this broker coordinates. */
  readonly groups: readonly GroupView[];
  /** The partitions that this broker leads and that have an open transaction, or a reader behind the log start offset. */
  readonly troubled: readonly PartitionView[];
  /** The clients outside any group that began a topic at its end, with the partitions of that topic. */
  readonly tailing: readonly (TopicReader & { readonly logs: readonly PartitionView[] })[];
  readonly queues: readonly BlockedQueue[];
  readonly risingLags: readonly RisingLag[];
  /** Unfinished jobs or dead letters of queues that an explicit retention has deleted. */
  readonly deletedJobs: readonly JobLoss[];
  readonly failures: readonly Failure[];
  readonly incidents: readonly Incident[];
  /** The samples of all brokers, for the topics that this broker has sampled. */
  readonly keys: readonly KeySample[];
  readonly bootstraps: readonly Bootstrap[];
  readonly missingTopics: readonly MissingTopic[];
  /** The topics that are known to have been created with CreateTopics, rather than automatically. */
  readonly createdTopics: Pick<ReadonlySet<string>, 'has'>;
  /** Undefined if the topic does not exist. */
  partitionCount(topic: string): number | undefined;
  /** The sum of the end offsets. Undefined if it is unknown. */
  written(topic: string): number | undefined;
  /** What followed a group's position before it was deleted, if its lag was measured then. */
  seenAfter(position: TopicPartition & { readonly offset: number }): SeenRecord | undefined;
  /** For a missing or empty topic, an existing topic whose name differs by a typo. */
  readonly similar: ReadonlyMap<string, string>;
  /** The contents of the schema registry. Undefined if there is none, or if it could not be read. */
  readonly schemas:
    | { readonly subjects: ReadonlySet<string>; readonly ids: Pick<ReadonlySet<number>, 'has'> }
    | undefined;
}

/** Whether the records at which consumers are stuck need schemas that the registry has failed to find. */
export interface SchemaEvidence {
  /** For each position, the schema IDs of the next records, each with the first record that has it. */
  readonly schemaUses: readonly (TopicPartition & {
    readonly offset: number;
    readonly recordOffset: number;
    readonly schemaId: number;
  })[];
  /** The IDs for which the registry has recently returned 404. */
  readonly schemaIdsNotFound: readonly number[];
}

/** How long an event remains a finding after it last happened. */
export const RECENT_MS = 60_000;
/** A transient error that has not come again for this long has passed. */
export const TRANSIENT_GAP_MS = 10_000;

/** A client needs something that the Kafka release of a test broker lacks. */
export interface UnmetNeed {
  readonly client: Sender;
  readonly groupId: string | null;
  readonly version: string;
  readonly lacks: readonly { readonly what: string; readonly addedIn: string }[];
  /** False if the client gave up before it sent a request for it, so that it may need any of `lacks`, or none. */
  readonly isCertain: boolean;
}
