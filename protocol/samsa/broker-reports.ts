/** The status reports of a broker. Its parts add them to `StatusReports`, and DescribeBrokerStatus returns them. */
import type { Advice } from './advice.ts';

export interface BrokerReports {
  /** The status of automatic balancing. Null except on the broker that runs the balancer. */
  readonly autoBalance: Finding | null;
  /** Certificates that expire soon or have expired. */
  readonly certificates: readonly Finding[];
  /** Stored configs and quotas that the broker cannot use. */
  readonly configs: readonly Finding[];
  /** Limits that are nearly reached, and disks that are too full for new records. */
  readonly limits: readonly Finding[];
  /** Findings about clock jumps, and about log truncations that may have removed acknowledged records. */
  readonly dataSafety: readonly Finding[];
  /** Recent incidents: repaired segments, deleted segments, and groups that were rewound after a loss. */
  readonly incidents: readonly Finding[];
  /** Findings about the partitions that the broker cannot serve. */
  readonly partitions: readonly Finding[];
  /** A finding for each stalled log directory. */
  readonly stalls: readonly Finding[];
  /** Findings about hanging transactions in the partitions that the broker leads. */
  readonly transactions: readonly Finding[];
  /** A finding for each share group whose dead letters this broker cannot write. */
  readonly deadLetters: readonly Finding[];
  /** What `samsa cluster accept-loss` would give up. */
  readonly losses: readonly LossReport[];
  /** The replicas whose oldest segments are missing, each with the first offset that it still has. */
  readonly missingHeads: readonly {
    readonly topic: string;
    readonly partition: number;
    readonly firstOffset: number;
  }[];
  /** The status of tiered storage, or null if the broker has neither remote storage nor tiered topics. */
  readonly tier: TierReport | null;
  /** The mirrors for which this broker copies data or syncs metadata. */
  readonly mirrors: readonly MirrorReport[];
  /** Only brokers that serve HTTP provide `history`, `throttled` and `operations`. */
  readonly history: ActivityHistory;
  readonly throttled: readonly ThrottledClient[];
  /** A finding about a long operation that was interrupted when the broker stopped. */
  readonly operations: readonly Finding[];
  /** The version of Samsa. */
  readonly version: string;
}

export type ReportName = keyof BrokerReports;

/** A report is null if it was not requested, or if the broker does not provide it. */
export type BrokerStatus = { readonly [Name in ReportName]: BrokerReports[Name] | null };

/** The body of `GET /broker/history`, with one array element per interval. */
interface ActivityHistory {
  readonly intervalMs: number;
  readonly seconds: readonly number[];
  readonly messagesIn: readonly number[];
  readonly bytesIn: readonly number[];
  readonly bytesOut: readonly number[];
  readonly produceMs: readonly (number | null)[];
  readonly fetchMs: readonly (number | null)[];
  readonly residentBytes: readonly number[];
  readonly cpu: readonly number[];
}

/** An entry of `GET /cluster/throttled`. */
interface ThrottledClient {
  readonly user: string;
  readonly clientId: string;
  readonly ip: string;
  readonly quota: string;
  readonly limit: number;
  readonly rate: number;
  readonly throttleMs: number;
}

/** A health check result, shown with the same wording by `samsa doctor`, `samsa cluster` and the console. */
export interface Finding extends Partial<Advice> {
  readonly status: 'ok' | 'warning' | 'problem';
  readonly text: string;
  /** The affected topics, in machine-readable form. */
  readonly topics?: readonly string[];
  /** Identifies a root cause, such as `brokers-down`. Findings with the same cause are listed together. */
  readonly cause?: string;
  /**
   * True if this finding describes a consequence of `cause`. The root cause itself is described by an earlier finding.
   */
  readonly isConsequence?: boolean;
}

export interface LossReport {
  readonly topic: string;
  readonly partition: number;
  /** What accepting the loss does. */
  readonly effect: string;
}

/** The place of a loss that belongs to no current partition, such as a corrupt journal. */
export const NO_PARTITION = { topic: '', partition: -1 } as const;

/** One broker's report on the part of a mirror that it handles. A lag value is null while it is unknown. */
export interface MirrorReport {
  readonly name: string;
  /** The bootstrap servers of the source cluster. */
  readonly source: string;
  /**
   * The reason why this broker cannot connect to the source cluster at all, such as a missing credentials file. Null if
   * there is no such problem.
   */
  readonly problem: string | null;
  /** The number of partitions that this broker copies, and their total lag. */
  readonly partitions: number;
  readonly lag: number | null;
  /** The topics that are lagging or have a problem. */
  readonly topics: readonly { readonly topic: string; readonly lag: number | null; readonly problem: string | null }[];
  /** The result of the last metadata sync. Null except on the broker that coordinates the mirror. */
  readonly sync: {
    readonly problems: readonly string[];
    readonly notes: readonly string[];
    readonly waitingFor: string | null;
  } | null;
  /** Set only in the last report of a mirror, by the broker that has promoted it. */
  readonly summary?: PromotionSummary;
}

export interface PromotionSummary {
  /** The numbers of groups with copied offsets, of copied ACLs and schema subjects, and of pending delayed messages. */
  readonly copied: {
    readonly groups: number;
    readonly acls: number;
    readonly subjects: number;
    readonly delayedMessages: number;
  };
  /** One sentence for each thing that was not copied, with the reason. */
  readonly notCopied: readonly string[];
}

export const MAX_FAILING_TOPICS = 20;

export interface TierReport {
  /** The remote size of each topic, summed over the partitions that this broker leads. */
  readonly remoteBytes: readonly (readonly [topic: string, bytes: number])[];
  readonly failure: TierFailure | null;
}

export interface TierFailure {
  /** The number of partitions with failing uploads, reads or deletions, and a sample of their topics. */
  readonly partitions: number;
  readonly topics: readonly string[];
  /** How long the oldest ongoing failure has lasted, and its most recent error message. */
  readonly sinceMs: number;
  readonly reason: string;
  /** The total size of the failing partitions' sealed segments that have not been uploaded yet. */
  readonly waitingBytes: number;
}
