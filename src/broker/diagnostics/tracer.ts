import { KafkaError } from '../../../protocol/errors.ts';
import type { TracePage } from '../../../protocol/samsa/diagnostics.ts';
import type { BrokerTraceFilter } from '../../../protocol/samsa/schema/read-trace.ts';
import type { Timer } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { ObservedRequest } from '../dispatch/observation.ts';
import { recent, shortened } from './collectors/recent.ts';
import type { DiagnosticsPorts } from './ports.ts';
import { inKafkaFormat, matches, TraceLog, traced } from './trace.ts';

const REQUEST_LOGGER = 'kafka.request.logger';
/** Recording stops, and the trace is discarded, this long after it was last read. */
export const LEASE_MS = 10_000;
const MAX_FILTERS = 16;
/** Bounds what tracing costs a busy broker, and the size of one response. */
const REQUESTS_PER_SECOND = 500;
const MAX_SKIPPED_CLIENTS = 1000;

type Ports = Pick<DiagnosticsPorts, 'config' | 'clock' | 'loggers'>;

interface Lease {
  readonly filter: BrokerTraceFilter;
  readonly timer: Timer;
  /** The IDs of clients that were not known as members of the group, and whose fetches were too many to record. */
  readonly skipped: ReturnType<typeof recent<string, true>>;
}

/** Decides which requests are recorded. Outside tests, that is only while somebody is reading the trace. */
export class Tracer {
  readonly #ports: Ports;
  readonly #log: TraceLog;
  readonly #isAlwaysOn: boolean;
  readonly #logger: Logger;
  readonly #threshold: { readonly own: string | undefined };
  readonly #leases = new Map<string, Lease>();
  #second = { startMs: Number.NEGATIVE_INFINITY, requests: 0, candidates: 0 };

  /** @param testLog if given, every request is recorded there */
  constructor(ports: Ports, testLog: TraceLog | undefined) {
    this.#ports = ports;
    this.#log = testLog ?? new TraceLog();
    this.#isAlwaysOn = testLog !== undefined;
    this.#logger = ports.loggers.named(REQUEST_LOGGER);
    this.#threshold = ports.loggers.thresholdOf(REQUEST_LOGGER);
  }

  get isOn(): boolean {
    return this.#isAlwaysOn || this.#leases.size > 0 || this.#isLogging;
  }

  /** As in Kafka's logging configuration, the request logger does not inherit DEBUG from the root logger. */
  get #isLogging(): boolean {
    const level = this.#threshold.own;
    return level === 'DEBUG' || level === 'TRACE';
  }

  received(observed: ObservedRequest): void {
    observed.receivedMs = this.#ports.clock.monotonic();
  }

  completed(observed: ObservedRequest, nowMs: number): void {
    const isWanted = this.#isAlwaysOn || this.#isLeased(observed, nowMs);
    if (!isWanted && !this.#isLogging) return;
    const { config, clock } = this.#ports;
    const durationMs = Math.round(10 * (nowMs - (observed.receivedMs ?? nowMs))) / 10;
    const request = traced(observed, { nodeId: config.nodeId, timestampMs: clock.now(), durationMs });
    if (isWanted) this.#log.add(request);
    if (this.#isLogging) {
      this.#logger.debug({}, `Completed request:${JSON.stringify(inKafkaFormat(observed, request))}`);
    }
  }

  #isLeased(observed: ObservedRequest, nowMs: number): boolean {
    const leases = [...this.#leases.values()];
    if (leases.length === 0) return false;
    if (nowMs - this.#second.startMs >= 1000) this.#second = { startMs: nowMs, requests: 0, candidates: 0 };

    const summary = observed.summary();
    if (leases.some(({ filter }) => matches(summary, filter))) {
      if (this.#second.requests++ < REQUESTS_PER_SECOND) return true;
      this.#log.skip();
      return false;
    }

    // A new member fetches before the reader of its group's trace has learned of it, so any Fetch may belong to the group.
    if (summary.api !== 'Fetch') return false;
    const interested = leases.filter(({ filter }) => matches(summary, { ...filter, groupId: undefined }));
    if (interested.length === 0) return false;
    if (this.#second.candidates++ < REQUESTS_PER_SECOND) return true;
    for (const { skipped } of interested) skipped.set(shortened(summary.client.clientId), true);
    return false;
  }

  /** Returns the requests after `filter.after`, or none if it is not given, and keeps recording for a while. */
  read({ after, ...filter }: BrokerTraceFilter): TracePage {
    // A trace keeps its lease when the members of its group change.
    const key = JSON.stringify({ ...filter, fetchers: undefined });
    if (!this.#leases.has(key) && this.#leases.size >= MAX_FILTERS) {
      throw new KafkaError('POLICY_VIOLATION', `${MAX_FILTERS} traces are already running; try again in 10 s`);
    }
    const lease = this.#leases.get(key);
    lease?.timer.cancel();
    const timer = this.#ports.clock.after(LEASE_MS, () => {
      this.#leases.delete(key);
      if (this.#leases.size === 0 && !this.#isAlwaysOn) this.#log.clear();
    });
    const skipped = recent<string, true>(MAX_SKIPPED_CLIENTS);
    if (after === undefined) {
      this.#leases.set(key, { filter, skipped, ...lease, timer });
      return { requests: [], next: this.#log.last, hasGaps: false };
    }

    this.#leases.set(key, { filter, skipped, timer });
    const page = this.#log.read({ ...filter, after }, 2 * REQUESTS_PER_SECOND);
    const hasGaps =
      page.hasGaps || (filter.fetchers ?? []).some(({ clientId }) => lease?.skipped.has(shortened(clientId)));
    // The brokers of a test cluster share one log.
    return { ...page, hasGaps, requests: page.requests.filter(({ nodeId }) => nodeId === this.#ports.config.nodeId) };
  }

  close(): void {
    for (const { timer } of this.#leases.values()) timer.cancel();
    this.#leases.clear();
  }
}
