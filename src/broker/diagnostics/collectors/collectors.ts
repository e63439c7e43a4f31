import type { RequestSummary } from '../../../../protocol/samsa/diagnostics.ts';
import { PRODUCE } from '../../../../protocol/schema/00-produce.ts';
import { FETCH } from '../../../../protocol/schema/01-fetch.ts';
import { LIST_OFFSETS } from '../../../../protocol/schema/02-list-offsets.ts';
import { METADATA } from '../../../../protocol/schema/03-metadata.ts';
import { OFFSET_COMMIT } from '../../../../protocol/schema/08-offset-commit.ts';
import { OFFSET_FETCH } from '../../../../protocol/schema/09-offset-fetch.ts';
import { SASL_HANDSHAKE } from '../../../../protocol/schema/17-sasl-handshake.ts';
import { API_VERSIONS } from '../../../../protocol/schema/18-api-versions.ts';
import { INIT_PRODUCER_ID } from '../../../../protocol/schema/22-init-producer-id.ts';
import { TXN_OFFSET_COMMIT } from '../../../../protocol/schema/28-txn-offset-commit.ts';
import { SASL_AUTHENTICATE } from '../../../../protocol/schema/36-sasl-authenticate.ts';
import { SHARE_FETCH } from '../../../../protocol/schema/78-share-fetch.ts';
import { SHARE_ACKNOWLEDGE } from '../../../../protocol/schema/79-share-acknowledge.ts';
import type { Connection } from '../../../common/net/connection.ts';
import type { ExchangeOf, ObservedRequest } from '../../dispatch/observation.ts';
import type { Mismatch } from '../evidence.ts';
import { applicationOf, recognizeKafkajs, type Sender } from '../libraries.ts';
import type { DiagnosticsPorts } from '../ports.ts';
import { ClientTable, type Link, senderOf } from './clients.ts';
import { FailureCollector } from './failures.ts';
import { LookupCollector } from './lookups.ts';
import { type Member, MemberCollector } from './members.ts';
import { ReadCollector } from './reads.ts';
import { RunCollector } from './runs.ts';
import { SampleCollector } from './samples.ts';
import { SchemaCollector } from './schemas.ts';
import { Incidents, WriteCollector } from './writes.ts';

/** The last ApiVersions version without a software name. Old Java clients use it too, but have typical client IDs. */
const KAFKAJS_API_VERSIONS = 2;
const JAVA_CLIENT_ID = /^(consumer|producer|adminclient|connector)-|StreamThread/;

/** What an examination reads: the state of the broker, and what the collectors have recorded. */
export interface Sources extends DiagnosticsPorts {
  readonly collectors: Collectors;
}

/** Passes each completed request to the collectors that need it. */
export class Collectors {
  readonly clients = new ClientTable((link) => this.#closed(link));
  readonly members = new MemberCollector();
  readonly lookups = new LookupCollector();
  readonly incidents = new Incidents();
  readonly failures: FailureCollector;
  readonly reads: ReadCollector;
  readonly runs: RunCollector;
  readonly writes: WriteCollector;
  readonly samples: SampleCollector;
  readonly schemas: SchemaCollector;
  readonly #ports: DiagnosticsPorts;
  readonly #onAbandoned: (member: Member) => void;
  /** The connections of SASL listeners that have sent a request but no handshake, and who they claim to be. */
  readonly #unauthenticated = new WeakMap<Connection, { readonly client: Sender; hasHandshake: boolean }>();

  /** @param onAbandoned called for a group member whose connection has closed */
  constructor(ports: DiagnosticsPorts, onAbandoned: (member: Member) => void) {
    this.#ports = ports;
    this.#onAbandoned = onAbandoned;
    this.failures = new FailureCollector(ports.config);
    this.reads = new ReadCollector(ports);
    this.runs = new RunCollector(() => ports.image());
    this.schemas = new SchemaCollector(ports);
    this.samples = new SampleCollector(ports, this.incidents);
    const onBatch = ports.config.samsaDiagnostics === 'full' ? this.samples.appended.bind(this.samples) : undefined;
    this.writes = new WriteCollector(ports, this.incidents, onBatch);
  }

  /** Call this when a request that names a group arrives. */
  received(observed: ObservedRequest, groupId: string, nowMs: number): void {
    if (observed.context.session.sasl?.isComplete === false) return;
    const link = this.clients.linkOf(observed, nowMs);
    if (link !== undefined) this.members.received(groupId, link, nowMs);
  }

  /** @param known the result of `clients.known` */
  completed(observed: ObservedRequest, known: Link | undefined, nowMs: number): void {
    if (known === undefined && isAuthenticating(observed)) {
      this.#authenticating(observed, nowMs);
      return;
    }

    const link = known ?? this.clients.linkOf(observed, nowMs);
    if (link === undefined) return;

    const { client } = link;
    client.requested(nowMs);
    const isFirst = link.requests++ === 0;
    if (isFirst) this.#connected(observed, link);

    // In-process clients, such as the HTTP API, report their own errors, so they are listed but get no findings.
    if (link.isLocal) {
      if (isFirst || observed.is(PRODUCE)) this.#list(observed, link);
    } else if (observed.is(PRODUCE)) {
      if (!link.hasWorked) this.#worked(link);
      if (this.writes.produced(observed, link, nowMs)) this.#summarize(observed, link, nowMs);
    } else if (observed.is(FETCH)) {
      if (!link.hasWorked) this.#worked(link);
      if (this.reads.fetched(observed, link, nowMs)) this.#summarize(observed, link, nowMs);
    } else if (observed.is(METADATA)) {
      const error = this.lookups.metadata(observed, link, nowMs);
      if (error === null) return;
      client.failed('Metadata', error, this.#ports.clock.now());
      this.failures.completed(observed, client.sender, nowMs);
    } else if (observed.is(SHARE_FETCH) || observed.is(SHARE_ACKNOWLEDGE)) {
      // Share requests are frequent, so only failures and the first of a session, which names all topics, are summarized.
      const opensSession = observed.request.shareSessionEpoch === 0;
      if (!opensSession && !hasShareError(observed.response)) return;
      this.#list(observed, link);
      this.#summarize(observed, link, nowMs);
    } else {
      this.#summarize(observed, link, nowMs);
    }
  }

  #connected(observed: ObservedRequest, link: Link): void {
    this.lookups.connected(link);
    const isKafkajs = this.#unauthenticated.get(link.connection)?.client.family === 'kafkajs';
    if (isKafkajs || looksLikeKafkajs(observed)) recognizeKafkajs(link.client.sender);
  }

  #worked(link: Link): void {
    link.hasWorked = true;
    this.lookups.worked(link.client);
  }

  #list(observed: ObservedRequest, { client }: Link): void {
    if (observed.is(PRODUCE)) {
      const { topicsById } = this.#ports.image();
      for (const { name, topicId } of observed.request.topicData) {
        client.uses(client.produces, name || (topicsById.get(topicId)?.name ?? ''));
      }
    } else if (observed.is(FETCH) || observed.is(SHARE_FETCH)) {
      const { topics, groupId } = observed.summary();
      for (const topic of topics) client.uses(client.consumes, topic);
      if (groupId !== null) client.uses(client.groups, groupId);
    }
  }

  #summarize(observed: ObservedRequest, link: Link, nowMs: number): void {
    const summary = observed.summary();
    this.lookups.completed(summary, link, nowMs);
    this.members.completed(observed, summary, link, nowMs);
    this.#followRuns(observed, summary, link, nowMs);
    if (observed.is(LIST_OFFSETS)) this.reads.listedOffsets(observed, link, nowMs);
    else if (observed.is(INIT_PRODUCER_ID)) this.writes.initialized(observed, link, nowMs);

    const isMismatch = observed.is(SASL_HANDSHAKE) && observed.context.session.sasl === null;
    if (isMismatch) this.mismatched(link.client.sender, link.connection.listenerName, 'has no SASL');

    // MEMBER_ID_REQUIRED is a step of every join.
    if (summary.error === null || summary.error === 'MEMBER_ID_REQUIRED') return;
    link.client.failed(summary.api, summary.error, this.#ports.clock.now());

    // A listener mismatch and a fenced producer are recorded as incidents instead of failures.
    if (isMismatch) return;
    const wasFenced = this.writes.failed(summary, link, nowMs);
    if (!wasFenced) this.failures.completed(observed, link.client.sender, nowMs);
  }

  #followRuns(observed: ObservedRequest, summary: RequestSummary, link: Link, nowMs: number): void {
    const { groupId, error } = summary;
    if (groupId === null || error !== null) return;
    if (observed.is(OFFSET_COMMIT) || observed.is(TXN_OFFSET_COMMIT)) this.runs.committed(groupId, summary);
    const member = observed.is(OFFSET_FETCH) ? this.members.memberOf(groupId, link) : undefined;
    if (member !== undefined) this.runs.lookedUp(groupId, summary, member, member.group.changedMs, nowMs);
  }

  /** A SASL listener closes the connection of a client that skips the handshake, without dispatching its request. */
  #authenticating(observed: ObservedRequest, nowMs: number): void {
    const { connection, context } = observed;
    let state = this.#unauthenticated.get(connection);
    if (state === undefined) {
      const client = senderOf(context.clientId, connection.clientHost, context.session);
      if (looksLikeKafkajs(observed)) recognizeKafkajs(client);
      const created = { client, hasHandshake: false };
      const { sasl } = context.session;
      connection.onClose(() => {
        if (sasl?.state === 'FAILED' && !created.hasHandshake) {
          this.mismatched(client, connection.listenerName, 'needs SASL');
        }
      });
      this.#unauthenticated.set(connection, created);
      state = created;
    }

    state.hasHandshake ||= observed.is(SASL_HANDSHAKE);
    this.failures.completed(observed, state.client, nowMs);
  }

  mismatched(client: Sender, listener: string, mismatch: Mismatch): void {
    const incident = { kind: 'listener', client, listener, mismatch, atMs: this.#ports.clock.monotonic() } as const;
    this.incidents.add(`${listener} ${mismatch} ${applicationOf(client)}`, incident);
  }

  #closed(link: Link): void {
    const nowMs = this.#ports.clock.monotonic();
    link.client.lastMs = nowMs;
    link.client.closedMs = [...link.client.closedMs.slice(-1), nowMs];
    this.reads.closed(link, nowMs);
    this.writes.closed(link, nowMs);
    for (const member of this.members.closed(link, nowMs)) this.#onAbandoned(member);
  }

  reset(): void {
    for (const each of [this.clients, this.members, this.lookups, this.reads, this.writes, this.samples]) each.reset();
    this.runs.reset();
    this.failures.reset();
    this.incidents.clear();
    // Clients that stay connected across the reset have already reached the advertised address.
    for (const client of this.clients.all(0)) this.lookups.worked(client);
  }
}

function isAuthenticating(observed: ObservedRequest): boolean {
  // The request that completes authentication still has the anonymous principal.
  return observed.context.session.sasl?.isComplete === false || observed.is(SASL_AUTHENTICATE);
}

function hasShareError(response: ExchangeOf<typeof SHARE_FETCH>['response']): boolean {
  return Boolean(
    response?.errorCode ||
      response?.responses?.some(({ partitions }) =>
        partitions?.some((each) => each.errorCode || each.acknowledgeErrorCode),
      ),
  );
}

function looksLikeKafkajs(observed: ObservedRequest): boolean {
  const { apiVersion, clientId } = observed.context;
  return observed.is(API_VERSIONS) && apiVersion === KAFKAJS_API_VERSIONS && !JAVA_CLIENT_ID.test(clientId);
}
