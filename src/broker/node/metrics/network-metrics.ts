import { counter, gauge, type MetricFamily, type Sample } from '../../../common/metrics/metric-family.ts';
import type { LoginCounts } from '../requests/sasl-listener.ts';
import type { ObservedNode } from './observed-parts.ts';
import { apiName, type RequestStats } from './request-stats.ts';

const LOGIN_METRICS: readonly (readonly [name: string, help: string, count: Exclude<keyof LoginCounts, 'listener'>])[] =
  [
    ['successful_authentication_total', 'Connections that have authenticated, by listener', 'authentications'],
    [
      'successful_authentication_no_reauth_total',
      'Authenticated connections whose client does not support re-authentication',
      'authenticationsWithoutReauth',
    ],
    ['failed_authentication_total', 'Connections that failed to authenticate', 'failedAuthentications'],
    ['successful_reauthentication_total', 'Successful re-authentications', 'reauthentications'],
    ['failed_reauthentication_total', 'Failed re-authentications', 'failedReauthentications'],
    [
      'expired_connections_killed_count',
      'Connections closed on a request after the end of their session',
      'expiredConnectionsKilled',
    ],
  ];

/** Requests and connections. */
export function networkMetrics({
  stats,
  sockets,
  logins,
  loopHolds,
  certificates,
}: Pick<ObservedNode, 'stats' | 'sockets' | 'logins' | 'loopHolds' | 'certificates'>): MetricFamily[] {
  const { connections } = sockets;
  return [
    counter('kafka_network_requestmetrics_requests_total', 'Requests, by API and version', requests(stats)),
    counter(
      'kafka_network_requestmetrics_errors_total',
      'Requests that failed as a whole, by API and error; errors of single partitions are in their answers',
      errors(stats),
    ),
    {
      name: 'kafka_network_requestmetrics_totaltimems',
      help: 'Milliseconds from a request to its answer, waits for records included',
      type: 'histogram',
      samples: times(stats),
    },
    gauge(
      'kafka_network_requestmetrics_localtimems',
      'Milliseconds of work on a request, without waits for records: quantiles since the last scrape',
      [...stats.all()].flatMap(({ name, workTimes }) => workTimes.recentQuantiles({ request: apiName(name) })),
    ),
    gauge(
      'kafka_server_socket_server_metrics_connection_count',
      'Connections that are open, by listener',
      connections.map(({ listener, open }) => ({ labels: { listener }, value: open })),
    ),
    counter(
      'kafka_server_socket_server_metrics_connection_creation_total',
      'Connections that were accepted, by listener',
      connections.map(({ listener, accepted }) => ({ labels: { listener }, value: accepted })),
    ),
    counter(
      'samsa_network_connections_refused_total',
      'Connections that were refused because of a limit for their number or their rate',
      connections.map(({ listener, refused }) => ({ labels: { listener }, value: refused })),
    ),
    counter(
      'samsa_network_tls_handshakes_failed_total',
      'Connections that were closed because their TLS handshake failed or took too long',
      connections.map(({ listener, failedHandshakes }) => ({ labels: { listener }, value: failedHandshakes })),
    ),
    gauge(
      'samsa_certificate_expiration_timestamp_seconds',
      'When each certificate in the keystore of a listener expires, in seconds since the epoch',
      certificates.all.map(({ listener, subject, serialNumber, expiresMs }) => ({
        labels: { listener, subject, serial: serialNumber },
        value: expiresMs / 1000,
      })),
    ),
    ...LOGIN_METRICS.map(([name, help, count]) =>
      counter(
        `kafka_server_socket_server_metrics_${name}`,
        help,
        logins.map((each) => ({ labels: { listener: each.listener }, value: each[count] })),
      ),
    ),
    gauge(
      'samsa_network_queued_request_bytes',
      'Bytes of received requests without an answer yet',
      sockets.queuedRequestBytes,
    ),
    counter(
      'samsa_event_loop_held_total',
      'How often all clients waited for more than 100 ms, by the API that took the time',
      Array.from(loopHolds, ([request, { count }]) => ({ labels: { request }, value: count })),
    ),
    counter(
      'samsa_event_loop_held_seconds_total',
      'Seconds that all clients waited, by the API that took the time',
      Array.from(loopHolds, ([request, { totalMs }]) => ({ labels: { request }, value: totalMs / 1000 })),
    ),
  ];
}

function* requests(stats: RequestStats): Generator<Sample> {
  for (const { name, requests } of stats.all()) {
    for (const [version, value] of requests.entries()) {
      if (value > 0) yield { labels: { request: apiName(name), version }, value };
    }
  }
}

function* errors(stats: RequestStats): Generator<Sample> {
  for (const { name, errors } of stats.all()) {
    for (const [error, value] of errors) yield { labels: { request: apiName(name), error }, value };
  }
}

function* times(stats: RequestStats): Generator<Sample> {
  for (const { name, times } of stats.all()) {
    const labels = { request: apiName(name) };
    yield* times.samples(labels);
    // A histogram of Prometheus has none. Dashboards ask for those that the JMX exporter makes of Kafka's metric.
    yield* times.recentQuantiles(labels);
  }
}
