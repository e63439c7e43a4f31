/** Metrics of HTTP itself, counted from the first scrape on. */
import { counter, gauge, type MetricFamily } from '../../../common/metrics/metric-family.ts';
import { TimeHistogram } from '../../../common/metrics/time-histogram.ts';
import { ProcessWatch } from '../../../common/platform/process-watch.ts';
import type { Admission } from '../server/admission.ts';

/** Counts of open connections and streams. */
export interface OpenCounts {
  connections: number;
  streams: number;
  webSockets: number;
  /** Since the start. */
  refusedConnections: number;
}

/** Since the start: logins with wrong credentials, and those that were refused without a check. */
export type FailedLogins = Record<'invalid' | 'throttled', number>;

/** Answers with the same labels. */
class ResponseCounts {
  readonly labels: { readonly method: string; readonly route: string };
  readonly times = new TimeHistogram();
  readonly byStatus = new Map<number, number>();

  constructor(method: string, route: string) {
    this.labels = { method, route };
  }
}

export class HttpMetrics {
  readonly open: OpenCounts = { connections: 0, streams: 0, webSockets: 0, refusedConnections: 0 };
  readonly failedLogins: FailedLogins = { invalid: 0, throttled: 0 };
  readonly #admission: Admission;
  #process: ProcessWatch | undefined;
  #responses: Map<string, ResponseCounts> | undefined;

  constructor(admission: Admission) {
    this.#admission = admission;
  }

  /** @param route the route's pattern, which keeps the number of series small */
  responded(method: string, route: string, status: number, ms: number): void {
    if (this.#responses === undefined) return;
    const name = `${method} ${route}`;
    const responses = this.#responses.get(name) ?? new ResponseCounts(method, route);
    this.#responses.set(name, responses);
    responses.times.took(ms);
    responses.byStatus.set(status, (responses.byStatus.get(status) ?? 0) + 1);
  }

  families(): MetricFamily[] {
    this.#responses ??= new Map();
    const all = [...this.#responses.values()];
    const counts = all.flatMap(({ labels, byStatus }) =>
      [...byStatus].map(([status, value]) => ({ labels: { ...labels, status }, value })),
    );
    return [
      gauge('samsa_http_connections', 'Connections that are open', this.open.connections),
      gauge('samsa_http_streams', 'Streams of server-sent events that are open', this.open.streams),
      gauge('samsa_http_websockets', 'WebSockets that are open', this.open.webSockets),
      gauge('samsa_http_in_flight_requests', 'Requests under way', this.#admission.requests),
      gauge('samsa_http_in_flight_bytes', 'Bytes of current bodies and answers', this.#admission.bytes),
      counter(
        'samsa_http_connections_refused_total',
        'Connections refused because of a limit',
        this.open.refusedConnections,
      ),
      counter(
        'samsa_http_failed_authentication_total',
        'Requests with invalid credentials, and those refused unchecked because their address is throttled',
        Object.entries(this.failedLogins).map(([reason, value]) => ({ labels: { reason }, value })),
      ),
      counter('samsa_http_requests_total', 'Requests that were answered, by route and status', counts),
      {
        name: 'samsa_http_request_duration_seconds',
        help: 'Seconds from a request to the end of its answer, waits for records included',
        type: 'histogram',
        samples: all.flatMap(({ labels, times }) => [...times.samples(labels, 1000)]),
      },
    ];
  }

  /** Starts with the first access. */
  get process(): ProcessWatch {
    this.#process ??= new ProcessWatch();
    return this.#process;
  }

  close(): void {
    this.#process?.close();
  }
}
