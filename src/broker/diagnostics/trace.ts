/** Records decoded requests for `samsa trace`, tests and `kafka.request.logger`. */

import type { RequestSummary, TracedRequest, TracePage } from '../../../protocol/samsa/diagnostics.ts';
import type { BrokerTraceFilter } from '../../../protocol/samsa/schema/read-trace.ts';
import { END_TXN } from '../../../protocol/schema/26-end-txn.ts';
import type { Field, Fields, Message } from '../../../protocol/schema/table.ts';
import { inVersions } from '../../../protocol/schema/table.ts';
import { copyBytes, copyString } from '../../../protocol/wire/copy.ts';
import { Ring } from '../../common/collections/ring.ts';
import type { ObservedRequest } from '../dispatch/observation.ts';
import { hostOf } from './libraries.ts';

const MAX_REQUESTS = 10_000;
const MAX_BYTES = 8 * 1024 * 1024;
/** Limits the JSON of one traced request. A larger request keeps only the beginning of its summary. */
const MAX_REQUEST_CHARS = 64 * 1024;
const MAX_BODY_VALUES = 1000;

/**
 * The APIs whose bodies are shown. All others may carry credentials or config values, or might in a later version, and
 * are only summarized.
 */
const WITH_BODIES =
  /^(Produce|Fetch|ListOffsets|Metadata|Offset\w+|FindCoordinator|\w+Groups?|\w*Heartbeat|\w+GroupDescribe|ApiVersions|DeleteRecords|InitProducerId|\w+ToTxn|EndTxn|TxnOffsetCommit|ShareFetch|ShareAcknowledge)$/;
/** Free text and configs from clients, which could quote a record or a secret. */
const OMITTED_FROM_REQUESTS: ReadonlySet<string> = new Set([
  'errorMessage',
  'committedMetadata',
  'topicConfigs',
  'clientTags',
]);

/** The requests with which the console and Samsa's commands poll. */
const LOOKUPS = /Describe|^(List\w+|Metadata|OffsetFetch|FindCoordinator|ApiVersions)$/;

export function hasTracedBody(api: string): boolean {
  return WITH_BODIES.test(api);
}

export type TraceEntry = Omit<TracedRequest, 'sequence'>;

export function traced(
  observed: ObservedRequest,
  when: Pick<TraceEntry, 'nodeId' | 'timestampMs' | 'durationMs'>,
): TraceEntry {
  const summary = observed.summary();
  const body = (message: Message, value: object | null): object | null =>
    value !== null && hasTracedBody(summary.api) ? decoded(message, summary.apiVersion, value) : null;
  const { api, request, response } = observed;
  const ending = observed.is(END_TXN) ? { committed: observed.request.committed } : {};
  const bodies = { request: body(api.request, request), response: body(api.response, response) };
  return { ...summary, ...when, ...ending, ...bodies };
}

/** The fields of Kafka's request log (KIP-673), without its breakdown of the time. A body that is not shown is empty. */
export function inKafkaFormat({ api, context }: ObservedRequest, entry: TraceEntry): object {
  const { client, apiVersion, correlationId } = entry;
  const { clientId, softwareName, softwareVersion } = client;
  return {
    isForwarded: context.isForwarded,
    requestHeader: {
      requestApiKey: api.request.apiKey,
      requestApiVersion: apiVersion,
      correlationId,
      clientId,
      requestApiKeyName: entry.api.replace(/(?<=[a-z])(?=[A-Z])/g, '_').toUpperCase(),
    },
    request: entry.request ?? '',
    response: entry.response ?? '',
    connection: client.connectionId,
    totalTimeMs: entry.durationMs,
    securityProtocol: context.securityProtocol,
    principal: client.principal,
    listener: client.listener,
    clientInformation: { softwareName, softwareVersion },
  };
}

/** Converts a message to JSON, with the size of each byte field instead of its content. Null if it is too large. */
function decoded({ name: messageName, fields: top }: Message, version: number, message: object): object | null {
  let left = MAX_BODY_VALUES;
  const isOmitted = (name: string): boolean =>
    messageName.endsWith('Request') ? OMITTED_FROM_REQUESTS.has(name) : name === 'metadata';
  const struct = (fields: Fields, value: Readonly<Record<string, unknown>>): object => {
    const json: Record<string, unknown> = {};
    for (const name in fields) {
      const field = fields[name]!;
      if (value[name] === undefined || !inVersions(field.versions, version) || isOmitted(name)) continue;
      if (field.kind === 'records') json[`${name}SizeInBytes`] = sizeOf(value[name] ?? []);
      else json[name] = convert(field, value[name]);
    }
    return json;
  };
  const convert = (field: Field, value: unknown): unknown => {
    if (value === null || --left < 0) return null;
    if (field.kind === 'bytes') return `${sizeOf(value)} bytes`;
    if (Array.isArray(value)) return value.slice(0, left + 1).map((each) => convert(field, each));
    const inner = field.fields ?? (typeof field.element === 'object' ? field.element : undefined);
    if (inner !== undefined) return struct(inner, Object(value));
    return typeof value === 'bigint' ? Number(value) : value;
  };
  const json = struct(top, Object(message));
  return left < 0 ? null : json;
}

function sizeOf(parts: unknown): number {
  return [parts].flat().reduce((sum: number, part) => sum + Object(part).length, 0);
}

export function matches(request: RequestSummary, filter: BrokerTraceFilter): boolean {
  const { clientId, topic, groupId, api, skipsIdle } = filter;
  return (
    (clientId === undefined || clientId === request.client.clientId) &&
    (topic === undefined || request.topics.includes(topic)) &&
    (groupId === undefined || groupId === request.groupId || isFetchOfGroup(request, filter)) &&
    (api === undefined || api.toLowerCase() === request.api.toLowerCase()) &&
    !(skipsIdle === true && isIdle(request))
  );
}

function isFetchOfGroup({ api, client, topics }: RequestSummary, { fetchers = [] }: BrokerTraceFilter): boolean {
  if (api !== 'Fetch') return false;
  // An incremental fetch that returns nothing names no topic.
  const reads = (topic: string): boolean => topics.length === 0 || topics.includes(topic);
  return fetchers.some(
    ({ clientId, host, topic }) => clientId === client.clientId && hostOf(host) === hostOf(client.host) && reads(topic),
  );
}

function isIdle({ api, client, error, partitions }: RequestSummary): boolean {
  // Samsa's own tools poll with these requests, which would flood the trace. The console's also fail routinely.
  if (LOOKUPS.test(api)) {
    return client.connectionId.startsWith('local-') || (client.softwareName === 'samsa' && error === null);
  }
  if (error !== null) return false;
  if (api === 'Fetch' || api === 'ShareFetch') return partitions.every(({ bytes }) => bytes === 0);
  return api.endsWith('Heartbeat') && partitions.length === 0;
}

/**
 * The latest requests. They are kept as JSON text in one buffer, so their size is exact, and they leave nothing for the
 * garbage collector to move (ADR 0006).
 */
export class TraceLog {
  #buffer = Buffer.alloc(0);
  /** Where each text starts. Positions count all bytes ever written; `#buffer` starts at position `#base`. */
  readonly #starts = new Ring<number>();
  #base = 0;
  #end = 0;
  #last = 0;
  /** The sequence number after which something was last left out. */
  #gapAfter = -1;

  add(request: TraceEntry): void {
    const entry = { sequence: ++this.#last, ...request };
    let text = JSON.stringify(entry);
    if (text.length > MAX_REQUEST_CHARS) {
      const topics = entry.topics.slice(0, 10);
      const partitions = entry.partitions.slice(0, 10);
      text = JSON.stringify({ ...entry, topics, partitions, isTruncated: true, request: null, response: null });
    }
    const bytes = Buffer.byteLength(text);
    if (this.#end + bytes > this.#base + this.#buffer.length) this.#makeRoom(bytes);
    this.#starts.push(this.#end);
    this.#end += copyString(this.#buffer, text, this.#end - this.#base);
    while (this.#starts.length > MAX_REQUESTS || this.#end - this.#startOf(0) > MAX_BYTES) {
      this.#starts.shift();
      this.#gapAfter = Math.max(this.#gapAfter, this.#last - this.#starts.length - 1);
    }
  }

  #startOf(index: number): number {
    return this.#starts.at(index) ?? this.#end;
  }

  /** Moves the texts to the start of the buffer, or to a larger one, so that a third of it stays free after `bytes`. */
  #makeRoom(bytes: number): void {
    const start = this.#startOf(0);
    const texts = this.#buffer.subarray(start - this.#base, this.#end - this.#base);
    const needed = texts.length + bytes;
    if (1.5 * needed > this.#buffer.length) this.#buffer = Buffer.allocUnsafeSlow(2 * needed);
    copyBytes(texts, this.#buffer);
    this.#base = start;
  }

  /** Notes that a request was not recorded. */
  skip(): void {
    this.#gapAfter = this.#last;
  }

  get last(): number {
    return this.#last;
  }

  /** @param limit the number of recorded requests to look at */
  read(filter: BrokerTraceFilter, limit = MAX_REQUESTS): TracePage {
    const { after = 0 } = filter;
    const before = this.#last - this.#starts.length;
    // A sequence number that has not been issued yet dates from before a broker restart, so read from the beginning.
    const from = after > this.#last ? before : Math.max(after, before);
    const next = Math.min(this.#last, from + limit);
    const requests: TracedRequest[] = [];
    for (let sequence = from; sequence < next; sequence++) {
      const start = this.#startOf(sequence - before);
      const end = this.#startOf(sequence - before + 1);
      const request: TracedRequest = JSON.parse(this.#buffer.toString('utf8', start - this.#base, end - this.#base));
      if (matches(request, filter)) requests.push(request);
    }
    return { requests, next, hasGaps: after > 0 && (this.#gapAfter > after || after < before) };
  }

  /** Sequence numbers are not reused. */
  clear(): void {
    this.#starts.clear();
    this.#buffer = Buffer.alloc(0);
    this.#base = this.#end;
  }
}
