import { AclOperation, ResourceType } from '../../../protocol/acls.ts';
import { JOIN_GROUP_MEMBER_EPOCH } from '../../../protocol/constants.ts';
import type { RequestHeader } from '../../../protocol/headers.ts';
import type { ApplicationFinding, ConnectedClient, TracePage } from '../../../protocol/samsa/diagnostics.ts';
import { isOrdinary } from '../../../protocol/samsa/finding-codes.ts';
import type { Rebalances } from '../../../protocol/samsa/rebalances.ts';
import { DESCRIBE_CLIENTS } from '../../../protocol/samsa/schema/describe-clients.ts';
import { DESCRIBE_FINDINGS } from '../../../protocol/samsa/schema/describe-findings.ts';
import { DESCRIBE_LAG } from '../../../protocol/samsa/schema/describe-lag.ts';
import { DESCRIBE_REBALANCES } from '../../../protocol/samsa/schema/describe-rebalances.ts';
import { DESCRIBE_TRAFFIC } from '../../../protocol/samsa/schema/describe-traffic.ts';
import { READ_EVIDENCE } from '../../../protocol/samsa/schema/read-evidence.ts';
import { type BrokerTraceFilter, type GroupFetcher, READ_TRACE } from '../../../protocol/samsa/schema/read-trace.ts';
import { PRODUCE } from '../../../protocol/schema/00-produce.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { JOIN_GROUP } from '../../../protocol/schema/11-join-group.ts';
import { CREATE_TOPICS } from '../../../protocol/schema/19-create-topics.ts';
import { ENVELOPE } from '../../../protocol/schema/58-envelope.ts';
import { CONSUMER_GROUP_HEARTBEAT } from '../../../protocol/schema/68-consumer-group-heartbeat.ts';
import { type Decoded, type Message, versionRange } from '../../../protocol/schema/table.ts';
import { hostAndPort } from '../../common/net/address.ts';
import { type Connection, isLocal } from '../../common/net/connection.ts';
import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { adviceLine, withRunnableCommands } from '../../common/text/advice.ts';
import type { ObservedRequest, RequestObserver } from '../dispatch/observation.ts';
import { apiName } from '../dispatch/request-stats.ts';
import { wouldAllow } from '../handlers/access/access.ts';
import { isLikelyBroker } from '../handlers/access/broker-identity.ts';
import type { ClientSession } from '../handlers/request-context.ts';
import { type Link, senderOf } from './collectors/clients.ts';
import { Collectors, type Sources } from './collectors/collectors.ts';
import { CreatedTopics } from './collectors/created-topics.ts';
import type { AwaitedTopic } from './collectors/lookups.ts';
import { isRoutine } from './collectors/writes.ts';
import { DeadMembers } from './dead-members.ts';
import { detect } from './detectors/detect.ts';
import type { Detection } from './detectors/detector.ts';
import { suspectedRecords, withMissingSchema } from './detectors/schema-ids.ts';
import type { UnmetNeed } from './evidence.ts';
import { FindingLog } from './finding-log.ts';
import { gather } from './gather.ts';
import { evidenceToWire } from './leader-evidence.ts';
import { LeaderQueries } from './leader-queries.ts';
import { ownEvidence } from './led-partitions.ts';
import { MissingSchemas } from './missing-schemas.ts';
import { observedPositions } from './observed-positions.ts';
import type { DiagnosticsPorts } from './ports.ts';
import { withTimeout } from './rebalance-causes.ts';
import type { TraceLog } from './trace.ts';
import { LEASE_MS, Tracer } from './tracer.ts';

const { READ } = AclOperation;

const LOGGER = 'samsa.findings';
const EXAMINE_MS = 2000;
/** Some findings need this long to appear after a client's last request. */
const ACTIVE_MS = 40_000;
/** Findings are cached for this long, so that polling clients cannot keep the detectors running. */
const QUERY_AGE_MS = 1000;
const METRICS_AGE_MS = 15_000;
/** Envelopes come from brokers, and reading the diagnostics must not change them. */
const UNOBSERVED = new Set<Message>(
  [
    ENVELOPE,
    DESCRIBE_FINDINGS,
    DESCRIBE_CLIENTS,
    DESCRIBE_LAG,
    DESCRIBE_REBALANCES,
    DESCRIBE_TRAFFIC,
    READ_TRACE,
    READ_EVIDENCE,
  ].map(([request]) => request),
);
/** The in-process clients of the embedded API and of `--init`. */
const OWN_CLIENT_IDS: ReadonlySet<string> = new Set(['samsa-embedded', 'samsa-init']);

/** The state that an embedded broker or cluster keeps across its brokers and their restarts. */
export interface TestDiagnostics {
  readonly trace: TraceLog;
  readonly findings: FindingLog;
  readonly created: CreatedTopics;
  /** Set if the brokers present a chosen Kafka release. */
  readonly needs?: { all(isFinal: boolean): readonly UnmetNeed[]; clear(): void } | undefined;
  /** Real time, if the broker's `livenessClock` is not. */
  readonly clock?: Clock;
}

/**
 * Explains applications' mistakes (ADR 0135). It observes requests, collects bounded evidence, and runs the detectors
 * on demand. With `samsa.diagnostics=full`, it also runs them while clients are active, and logs what they find.
 */
export class Diagnostics implements RequestObserver {
  readonly #ports: DiagnosticsPorts;
  readonly #logger: Logger;
  readonly #collectors: Collectors;
  readonly #sources: Sources;
  readonly #leaders: LeaderQueries;
  readonly #tracer: Tracer;
  readonly #missingSchemas: MissingSchemas;
  readonly #log: FindingLog;
  readonly #created: CreatedTopics;
  readonly #needs: TestDiagnostics['needs'];
  readonly #deadMembers: DeadMembers | undefined;
  readonly #isWatching: boolean;
  /** Whether each connection is an application's, as decided at its first request. */
  readonly #isApplication = new WeakMap<ClientSession, boolean>();
  #latest: { readonly findings: readonly ApplicationFinding[]; readonly atMs: number } | undefined;
  #examining: Promise<readonly ApplicationFinding[]> | undefined;
  #timer: Timer | undefined;
  #activeMs = 0;
  #resets = 0;
  #isClosed = false;

  constructor(ports: DiagnosticsPorts, tests?: TestDiagnostics) {
    const { config, loggers } = ports;
    this.#ports = ports;
    this.#logger = loggers.named(LOGGER);
    this.#isWatching = config.samsaDiagnostics === 'full';
    // A terminal shows only warnings by default, but notes are what a developer is looking for.
    if (this.#isWatching && tests === undefined && config.samsaLogLevel === 'warn') loggers.setLevel(LOGGER, 'INFO');
    this.#log = tests?.findings ?? new FindingLog();
    this.#created = tests?.created ?? new CreatedTopics();
    this.#needs = tests?.needs;
    this.#tracer = new Tracer(ports, tests?.trace);
    this.#missingSchemas = new MissingSchemas(ports);
    this.#collectors = new Collectors(ports, (member) => {
      if (!this.#isClosed) this.#deadMembers?.disconnected(member);
    });
    this.#sources = { ...ports, collectors: this.#collectors };
    this.#leaders = new LeaderQueries(this.#sources);
    ports.lag.observeWith((queries) => observedPositions(this.#sources, this.#leaders, queries));
    if (config.samsaGroupRemoveDisconnectedMembers) {
      this.#deadMembers = new DeadMembers(ports, this.#collectors, this.#logger);
    }
  }

  received(observed: ObservedRequest): void {
    if (this.#tracer.isOn) this.#tracer.received(observed);
    if (!observed.is(PRODUCE) && !observed.is(FETCH)) this.#receivedOther(observed);
  }

  #receivedOther(observed: ObservedRequest): void {
    const { request } = observed;
    if (!('memberId' in request && 'groupId' in request) || typeof request.groupId !== 'string') return;
    if (!this.#isFromApplication(observed)) return;
    this.#collectors.received(observed, request.groupId, this.#ports.clock.monotonic());
    if (
      this.#deadMembers === undefined ||
      !wouldAllow(this.#ports.authorizer, observed.context, READ, ResourceType.GROUP, request.groupId)
    ) {
      return;
    }
    this.#deadMembers.named(request.groupId, String(request.memberId), observed.connection);
    const isJoin =
      observed.is(JOIN_GROUP) ||
      (observed.is(CONSUMER_GROUP_HEARTBEAT) && observed.request.memberEpoch === JOIN_GROUP_MEMBER_EPOCH);
    if (isJoin) this.#deadMembers.joining(request.groupId, String(request.memberId));
  }

  completed(observed: ObservedRequest): void {
    const link = this.#collectors.clients.known(observed);
    // The usual Produce request of a production broker is only counted. These methods are short so that V8 inlines them.
    if (link !== undefined && !this.#tracer.isOn && isRoutine(observed, link) && link.client.countQuickly()) return;
    this.#collect(observed, link);
  }

  #collect(observed: ObservedRequest, link: Link | undefined): void {
    // This includes the topics of tests and init files, whose clients are otherwise not observed.
    if (observed.is(CREATE_TOPICS)) this.#created.completed(observed);
    if ((link === undefined && !this.#isFromApplication(observed)) || UNOBSERVED.has(observed.api.request)) return;
    const nowMs = this.#ports.clock.monotonic();
    if (this.#tracer.isOn) this.#tracer.completed(observed, nowMs);
    this.#collectors.completed(observed, link, nowMs);
    if (this.#isWatching) this.#watch(nowMs);
  }

  unsupported(api: Message, { apiVersion, clientId }: RequestHeader, connection: Connection): void {
    const { low, high } = versionRange(api.versions);
    const atMs = this.#ports.clock.monotonic();
    this.#collectors.failures.add({
      client: senderOf(clientId ?? '', connection.clientHost),
      api: apiName(api.name),
      error: 'UNSUPPORTED_VERSION',
      message: `Its connection was closed, because it sent version ${apiVersion}, and Kafka 4 supports ${low} to ${high}`,
      topic: null,
      groupId: null,
      transactionalId: null,
      atMs,
    });
    if (this.#isWatching) this.#watch(atMs);
  }

  #isFromApplication({ context, connection }: ObservedRequest): boolean {
    let isApplication = this.#isApplication.get(context.session);
    if (isApplication === undefined) {
      isApplication = isLocal(connection)
        ? context.brokerClaim === null && !OWN_CLIENT_IDS.has(context.clientId)
        : !isLikelyBroker(this.#ports, context);
      // The principal is not known before authentication.
      if (context.session.sasl?.isComplete !== false) this.#isApplication.set(context.session, isApplication);
    }
    return isApplication;
  }

  /** Called for a client that ends before its first request, because only one side uses TLS. */
  tlsMismatch(listener: string, host: string, listenerHasTls: boolean): void {
    this.#collectors.mismatched(senderOf('', host), listener, listenerHasTls ? 'needs TLS' : 'has no TLS');
    if (this.#isWatching) this.#watch(this.#ports.clock.monotonic());
  }

  /** Starts periodic detection on client activity, so that an idle broker runs no timer. */
  #watch(nowMs: number): void {
    this.#activeMs = nowMs;
    if (this.#timer === undefined) this.#schedule();
  }

  #schedule(): void {
    const { clock } = this.#ports;
    if (this.#isClosed) return;

    const examine = async (): Promise<void> => {
      await this.#refresh();
      this.#timer = undefined;
      if (clock.monotonic() - this.#activeMs < ACTIVE_MS) this.#schedule();
    };
    this.#timer = clock.after(EXAMINE_MS, () => void examine());
  }

  #refresh(): Promise<unknown> {
    return this.#recent(0).catch((err) => {
      if (!this.#isClosed) this.#logger.error({ err }, 'failed to examine the applications');
    });
  }

  /** Examines the applications now. */
  async findings(): Promise<readonly ApplicationFinding[]> {
    const { clock } = this.#ports;
    const resets = this.#resets;
    const found = await this.#detect(false);
    if (resets !== this.#resets || this.#isClosed) return [];
    const findings = this.#log.record(found, clock.now(), (finding) => this.#announce(finding));
    this.#latest = { findings, atMs: clock.monotonic() };
    return findings;
  }

  #announce(finding: Detection): void {
    const { status, code, text } = finding;
    if (!this.#isWatching || isOrdinary(code)) return;
    const [endpoint] = this.#ports.image().brokers.get(this.#ports.config.nodeId)?.endpoints ?? [];
    const invocation = { env: process.env, address: endpoint && hostAndPort(endpoint.host, endpoint.port) };
    this.#logger[status === 'warning' ? 'warn' : 'info'](
      { code },
      `${text} ${adviceLine(withRunnableCommands(finding, invocation))}`,
    );
  }

  /** Like `findings`, but for a test that has ended, or whose wait has failed. See `Evidence.isFinal`. */
  suspicions(): Promise<Detection[]> {
    return this.#detect(true);
  }

  async #detect(isFinal: boolean): Promise<Detection[]> {
    if (this.#ports.config.samsaDiagnostics === 'off') return [];
    const evidence = await gather(this.#sources, this.#leaders, isFinal, this.#created.names);
    const found = detect({ ...evidence, unmetNeeds: this.#needs?.all(isFinal) });

    const suspects = suspectedRecords(found);
    if (suspects.length === 0) return found;
    const schemas = await this.#missingSchemas.gather(suspects);
    return found.map((finding) => withMissingSchema(finding, schemas));
  }

  async #recent(maxAgeMs: number): Promise<readonly ApplicationFinding[]> {
    const latest = this.#latest;
    if (latest !== undefined && this.#ports.clock.monotonic() - latest.atMs < maxAgeMs) return latest.findings;
    this.#examining ??= this.findings().finally(() => {
      this.#examining = undefined;
    });
    return this.#examining;
  }

  /** The findings of the latest examination, for metrics. If they are old, the next call returns newer ones. */
  latestFindings(): readonly ApplicationFinding[] {
    const { findings = [], atMs = Number.NEGATIVE_INFINITY } = this.#latest ?? {};
    if (this.#ports.clock.monotonic() - atMs >= METRICS_AGE_MS) void this.#refresh();
    return findings;
  }

  awaitedTopics(): AwaitedTopic[] {
    return this.#collectors.lookups.awaitedTopics();
  }

  clients(): ConnectedClient[] {
    const { clock } = this.#ports;
    return this.#collectors.clients.describe(clock.monotonic(), clock.now());
  }

  /** The findings for a client's request, which may be up to a second old. */
  recentFindings(): Promise<readonly ApplicationFinding[]> {
    return this.#recent(QUERY_AGE_MS);
  }

  trace(filter: BrokerTraceFilter): TracePage {
    return this.#tracer.read(filter);
  }

  /** The members that a group has had within the time that a trace may go unread, or else within `withinMs`. */
  fetchers(groupId: string, withinMs = LEASE_MS): GroupFetcher[] {
    return this.#collectors.members.fetchers(groupId, this.#ports.clock.monotonic() - withinMs);
  }

  explainRebalance(groupId: string, last: Rebalances['last']): Rebalances['last'] {
    return withTimeout(last, this.#collectors.members.group(groupId)?.members.get(last.memberId ?? ''));
  }

  async evidence({ topics, clientIds, stuckAt }: Decoded<(typeof READ_EVIDENCE)[0]>) {
    const schemas = await this.#missingSchemas.own(stuckAt);
    return { ...evidenceToWire(ownEvidence(this.#sources, topics, clientIds)), ...schemas };
  }

  /** Called when a client has asked this broker's schema registry for a schema by its ID. */
  schemaLookedUp(schemaId: number, isFound: boolean): void {
    this.#missingSchemas.lookedUp(schemaId, isFound);
  }

  /** Forgets all evidence, for a test broker's reset. */
  reset(): void {
    this.#resets++;
    this.#latest = undefined;
    this.#collectors.reset();
    this.#missingSchemas.reset();
    this.#needs?.clear();
    this.#log.clear();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#tracer.close();
    this.#deadMembers?.close();
  }
}
