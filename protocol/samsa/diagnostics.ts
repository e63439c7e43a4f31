/** What a Samsa broker reports about the applications that use it (ADR 0135). `schema/` has the wire formats. */

import type { ErrorName } from '../errors.ts';
import type { FindingAction, SuggestedCommand } from './advice.ts';
import { FINDING_CODES, type FindingCode } from './finding-codes.ts';

export { FINDING_CODES, type FindingCode };

/**
 * A likely mistake in an application. Fields that do not apply are null.
 * @example const [finding]: ApplicationFinding[] = await broker.findings();
 */
export interface ApplicationFinding {
  readonly code: FindingCode;
  /** A `note` describes behaviour that can be intentional. */
  readonly status: 'warning' | 'note';
  /** The evidence. */
  readonly text: string;
  /** The fix, in the config names of the client's library. */
  readonly advice: string;
  /** The commands that go with the advice, in the order in which to consider them. */
  readonly commands: readonly SuggestedCommand[];
  /** The fix that the console offers as a button. */
  readonly action: FindingAction | null;
  readonly clientId: string | null;
  readonly library: string | null;
  readonly groupId: string | null;
  readonly transactionalId: string | null;
  readonly topic: string | null;
  readonly partition: number | null;
  readonly offset: number | null;
  /** All topics that the text names. */
  readonly topics: readonly string[];
  /** When it was first found, in milliseconds since the epoch. */
  readonly sinceMs: number;
}

/**
 * The connections that share a client ID, library, principal and host.
 * @example const [client]: ConnectedClient[] = broker.clients();
 */
export interface ConnectedClient {
  readonly clientId: string;
  /** For example `librdkafka 2.16.0`. Null if the client does not identify itself. */
  readonly library: string | null;
  readonly principal: string;
  readonly host: string;
  /** 0 for a client that has disconnected within the last minute. */
  readonly connections: number;
  readonly produces: readonly string[];
  readonly consumes: readonly string[];
  readonly groups: readonly string[];
  /** Over the last 10 to 20 seconds. */
  readonly requestsPerSecond: number;
  /** Up to five errors of the last five minutes, newest first. */
  readonly errors: readonly ClientError[];
}

export interface ClientError {
  readonly api: string;
  readonly error: ErrorName;
  readonly count: number;
  readonly timestampMs: number;
}

/** The sender of a request. It contains no credentials. */
export interface ClientSummary {
  /** Unique among the broker's network connections. The IDs of in-process clients start with `local-`. */
  readonly connectionId: string;
  /** Empty if the client sent none. */
  readonly clientId: string;
  readonly host: string;
  readonly port: number;
  readonly listener: string;
  /** For example `User:alice`. */
  readonly principal: string;
  /** From ApiVersions (KIP-511). Both are `unknown` for clients that do not send them, such as kafkajs. */
  readonly softwareName: string;
  readonly softwareVersion: string;
}

export interface PartitionSummary {
  readonly topic: string;
  readonly partition: number;
  /**
   * The fetch offset, the committed offset, the base offset of an append, or the result of ListOffsets. If an
   * incremental fetch omits its offset, this is the base offset of the first batch returned. Null if there is none.
   */
  readonly offset: number | null;
  /** The offset after the last record appended or returned. Null if there is none, or if it is sent from a file. */
  readonly endOffset: number | null;
  /** The number of records in the produced or returned batches, without transaction markers. 0 if sent from a file. */
  readonly records: number;
  /** The size of the produced or returned batches. */
  readonly bytes: number;
  readonly error: ErrorName | null;
}

/** `closed`: the connection is closed instead of responding. A Produce with acks=0 that succeeds is `completed`. */
export type RequestOutcome = 'pending' | 'completed' | 'closed';

/** A request and, unless it is pending, its response. Plain data, without record contents or credentials. */
export interface RequestSummary {
  /** The API name as in Kafka's metrics, such as `Produce`. */
  readonly api: string;
  readonly apiVersion: number;
  readonly correlationId: number;
  readonly client: ClientSummary;
  /** Topic IDs are resolved to names. The ID of an unknown topic is omitted. */
  readonly topics: readonly string[];
  readonly partitions: readonly PartitionSummary[];
  /** The first group that the request names. Fetch requests name none. */
  readonly groupId: string | null;
  readonly memberId: string | null;
  readonly transactionalId: string | null;
  readonly outcome: RequestOutcome;
  /** The first error in the response, whether of the whole request or of one entry. */
  readonly error: ErrorName | null;
  /** Whether the message had more than 5,000 array elements, of which the rest are not summarized. */
  readonly isTruncated: boolean;
}

/**
 * A completed request.
 * @example const produced: readonly TracedRequest[] = broker.trace({ api: 'Produce' });
 */
export interface TracedRequest extends RequestSummary {
  /** Increases with each request that the broker, or the test cluster, completes. */
  readonly sequence: number;
  readonly nodeId: number;
  /** When it completed, in milliseconds since the epoch. */
  readonly timestampMs: number;
  readonly durationMs: number;
  /** For EndTxn only: true for a commit, false for an abort. */
  readonly committed?: boolean;
  /** The decoded bodies, with bytes replaced by their size. Null if large, or if the API can carry secrets. */
  readonly request: object | null;
  readonly response: object | null;
}

/**
 * Selects traced requests. Fetch requests name no group, so `groupId` does not select them.
 * @example const filter: TraceFilter = { topic: 'orders', skipsIdle: true };
 */
export interface TraceFilter {
  readonly clientId?: string | undefined;
  readonly topic?: string | undefined;
  readonly groupId?: string | undefined;
  /** An API name such as `Produce`, in any case. */
  readonly api?: string | undefined;
  /** Whether to omit successful heartbeats, fetches that return nothing, and the lookups of Samsa's own tools. */
  readonly skipsIdle?: boolean | undefined;
  /** Selects requests with a higher `sequence`. */
  readonly after?: number | undefined;
}

export interface TracePage {
  readonly requests: readonly TracedRequest[];
  /** The `after` of the next query. */
  readonly next: number;
  /** Whether requests may be missing, because they arrived faster than they were read. */
  readonly hasGaps: boolean;
}

/** The client libraries of one family share their config names. */
export type LibraryFamily = 'java' | 'librdkafka' | 'kafkajs' | 'python' | 'sarama' | 'kafka-go' | 'samsa' | 'other';

/** Identifies a finding while its evidence changes. */
export function findingKey(finding: Omit<ApplicationFinding, 'sinceMs'>): string {
  const { code, groupId, transactionalId, topic, partition, clientId, text } = finding;
  // Generated client IDs such as producer-17 would make each instance a new finding.
  const owner = groupId ?? transactionalId ?? clientId?.replace(/-\d+$/, '') ?? (topic === null ? text : null);
  return JSON.stringify([code, owner, topic, partition]);
}

/**
 * Removes duplicates, and findings that another one repeats with more detail, as happens when several brokers see one
 * mistake. Warnings come first.
 */
export function mergeFindings<F extends Omit<ApplicationFinding, 'sinceMs'>>(findings: readonly F[]): F[] {
  const subject = ({ code, topic, partition }: F): string => `${code} ${topic} ${partition}`;
  const withGroup = new Set(findings.filter(({ groupId, topic }) => groupId !== null && topic !== null).map(subject));
  const merged = new Map<string, F>();
  for (const finding of findings.toSorted((a, b) => Number(a.status === 'note') - Number(b.status === 'note'))) {
    const key = findingKey(finding);
    if (!merged.has(key) && (finding.groupId !== null || !withGroup.has(subject(finding)))) merged.set(key, finding);
  }
  return [...merged.values()];
}

/** Combines what each broker reports about the same client. Sorted by client ID. */
export function mergeClients(clients: readonly ConnectedClient[]): ConnectedClient[] {
  const merged = new Map<string, ConnectedClient>();
  const union = (a: readonly string[], b: readonly string[]): string[] => [...new Set([...a, ...b])].sort();
  for (const client of clients) {
    // Only the first broker that kafkajs connects to can recognize it.
    const library = client.library === 'kafkajs' ? null : client.library;
    const key = JSON.stringify([client.clientId, client.principal, client.host, library]);
    const known = merged.get(key);
    merged.set(key, {
      ...client,
      library: client.library ?? known?.library ?? null,
      connections: client.connections + (known?.connections ?? 0),
      produces: union(client.produces, known?.produces ?? []),
      consumes: union(client.consumes, known?.consumes ?? []),
      groups: union(client.groups, known?.groups ?? []),
      requestsPerSecond: Math.round(10 * (client.requestsPerSecond + (known?.requestsPerSecond ?? 0))) / 10,
      errors: [...client.errors, ...(known?.errors ?? [])].sort((a, b) => b.timestampMs - a.timestampMs).slice(0, 5),
    });
  }
  return [...merged].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, client]) => client);
}

/** Starts each message about a batch whose records are misnumbered. Diagnostics look for it in Produce responses. */
export const WRONG_OFFSETS = 'the client numbered the records incorrectly';
