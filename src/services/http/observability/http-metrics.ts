import { getOrInsert } from '../../../common/collections/get-or-insert.ts';
import { counter, gauge, type MetricFamily } from '../../../common/metrics/metric-family.ts';
import { TimeHistogram } from '../../../common/metrics/time-histogram.ts';
import { ProcessWatch } from '../../../common/platform/process-watch.ts';
import type { Admission } from '../server/admission.ts';

export interface OpenCounts {
  connections: number;
  streams: number;
  webSockets: number;
  /** The total number of connections refused since startup. */
  refusedConnections: number;
}

/**
 * Totals since startup: logins with invalid credentials, and logins that were throttled without checking the
 * credentials.
 */
export type FailedLogins = Record<'invalid' | 'throttled', number>;

/** Response statistics for one method and route. */
interface ResponseCounts {
  readonly labels: { readonly method: string; readonly route: string };
  readonly times: TimeHistogram;
  readonly byStatus: Map<number, number>;
}

/** HTTP server metrics. Collection starts with the first scrape. */
export class HttpMetrics {
  readonly open: OpenCounts = { connections: 0, streams: 0, webSockets: 0, refusedConnections: 0 };
  readonly failedLogins: FailedLogins = { invalid: 0, throttled: 0 };
  readonly #admission: Admission;
  #process: ProcessWatch | undefined;
  #responses: Map<string, ResponseCounts> | undefined;

  constructor(admission: Admission) {
    this.#admission = admission;
  }

  /**
   * Records a completed request.
   * @param route the route pattern, which is used instead of the actual URL to keep label cardinality low
   */
  responded(method: string, route: string, status: number, ms: number): void {
    if (this.#responses === undefined) return;
    const create = (): ResponseCounts => ({
      labels: { method, route },
      times: new TimeHistogram(),
      byStatus: new Map(),
    });
    const responses = getOrInsert(this.#responses, `${method} ${route}`, create);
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
      gauge('samsa_http_connections', 'Open connections', this.open.connections),
      gauge('samsa_http_streams', 'Open server-sent event streams', this.open.streams),
      gauge('samsa_http_websockets', 'Open WebSockets', this.open.webSockets),
      gauge('samsa_http_in_flight_requests', 'In-flight requests', this.#admission.requests),
      gauge('samsa_http_in_flight_bytes', 'Bytes of in-flight request and response bodies', this.#admission.bytes),
      counter(
        'samsa_http_connections_refused_total',
        'Connections rejected because of a limit',
        this.open.refusedConnections,
      ),
      counter(
        'samsa_http_failed_authentication_total',
        'Requests rejected for invalid credentials or because their address is throttled',
        Object.entries(this.failedLogins).map(([reason, value]) => ({ labels: { reason }, value })),
      ),
      counter('samsa_http_requests_total', 'Completed requests, by route and status', counts),
      {
        name: 'samsa_http_request_duration_seconds',
        help: 'Request duration in seconds, including time spent waiting for records',
        type: 'histogram',
        samples: all.flatMap(({ labels, times }) => [...times.samples(labels, 1000)]),
      },
    ];
  }

  /** The process monitor, which is started on first access. */
  get process(): ProcessWatch {
    this.#process ??= new ProcessWatch();
    return this.#process;
  }

  close(): void {
    this.#process?.close();
  }
}
