import type { ErrorName } from '../../errors.ts';
import {
  array,
  bool,
  bytes,
  float64,
  int16,
  int32,
  int64,
  type StructIn,
  type StructOut,
  string,
  struct,
} from '../../schema/table.ts';
import type { RequestOutcome, TracedRequest, TraceFilter } from '../diagnostics.ts';
import { TAGS } from '../tags.ts';
import { NULLABLE, nanToNull, nullToNaN, oneOf, samsaApi, truncated } from './define.ts';

const tracedRequest = {
  sequence: int64('0+'),
  api: string('0+'),
  apiVersion: int16('0+'),
  correlationId: int32('0+'),
  client: struct('0+', {
    connectionId: string('0+'),
    clientId: string('0+'),
    host: string('0+'),
    port: int32('0+'),
    listener: string('0+'),
    principal: string('0+'),
    softwareName: string('0+'),
    softwareVersion: string('0+'),
  }),
  outcome: oneOf<RequestOutcome>('0+'),
  topics: array('0+', 'string'),
  partitions: array('0+', {
    topic: string('0+'),
    partition: int32('0+'),
    offset: float64('0+'),
    endOffset: float64('0+'),
    records: int64('0+'),
    bytes: int64('0+'),
    error: oneOf<ErrorName>('0+'),
  }),
  groupId: string('0+', NULLABLE),
  memberId: string('0+', NULLABLE),
  transactionalId: string('0+', NULLABLE),
  error: oneOf<ErrorName>('0+'),
  isTruncated: bool('0+'),
  nodeId: int32('0+'),
  timestampMs: float64('0+'),
  durationMs: float64('0+'),
  endTxn: struct('0+', { committed: bool('0+') }, NULLABLE),
  /** The redacted bodies are JSON, because they belong to any API and version, and are only displayed. */
  request: bytes('0+', NULLABLE),
  response: bytes('0+', NULLABLE),
};

const fetcher = { clientId: string('0+'), host: string('0+'), topic: string('0+') };

/** A member of a group with one topic that it reads. A Fetch request names no group, so it is matched by these. */
export type GroupFetcher = StructOut<typeof fetcher>;

export interface BrokerTraceFilter extends TraceFilter {
  readonly fetchers?: readonly GroupFetcher[] | undefined;
}

/** Reads the requests that the receiving broker has traced, and keeps it tracing. See `TraceFilter` and `TracePage`. */
export const READ_TRACE = samsaApi({
  name: 'ReadTrace',
  versions: '0',
  request: {
    clientId: string('0+', NULLABLE),
    topic: string('0+', NULLABLE),
    groupId: string('0+', NULLABLE),
    api: string('0+', NULLABLE),
    skipsIdle: bool('0+'),
    /** −1 starts a trace. */
    after: int64('0+', { default: -1 }),
    fetchers: array('0+', fetcher, { tagged: '0+', tag: TAGS.fetchers, ignorable: true }),
  },
  response: {
    requests: array('0+', tracedRequest),
    next: int64('0+'),
    hasGaps: bool('0+'),
    /** If `after` is −1: the members of `groupId` that this broker knows, including those that have just left. */
    fetchers: array('0+', fetcher, { tagged: '0+', tag: TAGS.fetchers, ignorable: true }),
  },
});

export function tracedToWire({ committed, client, ...traced }: TracedRequest): StructIn<typeof tracedRequest> {
  return {
    ...traced,
    client: { ...client, clientId: truncated(client.clientId), principal: truncated(client.principal) },
    partitions: traced.partitions.map((partition) => ({
      ...partition,
      offset: nullToNaN(partition.offset),
      endOffset: nullToNaN(partition.endOffset),
      error: partition.error ?? 'NONE',
    })),
    error: traced.error ?? 'NONE',
    endTxn: committed === undefined ? null : { committed },
    request: traced.request && Buffer.from(JSON.stringify(traced.request)),
    response: traced.response && Buffer.from(JSON.stringify(traced.response)),
  };
}

export function tracedFromWire({ endTxn, ...traced }: StructOut<typeof tracedRequest>): TracedRequest {
  return {
    ...traced,
    ...endTxn,
    partitions: traced.partitions.map((partition) => ({
      ...partition,
      offset: nanToNull(partition.offset),
      endOffset: nanToNull(partition.endOffset),
      error: partition.error === 'NONE' ? null : partition.error,
    })),
    error: traced.error === 'NONE' ? null : traced.error,
    request: traced.request && JSON.parse(traced.request.toString()),
    response: traced.response && JSON.parse(traced.response.toString()),
  };
}
