import { counter, gauge, type MetricFamily, type Sample } from '../../common/metrics/metric-family.ts';
import { apiName, type RequestStats } from '../dispatch/request-stats.ts';
import type { QuotaUsage } from '../security/quotas/budget.ts';
import type { QuotaKind } from '../security/quotas/quota-rules.ts';
import type { ObservedNode } from './observed-parts.ts';

const AUTHENTICATION_METRICS = [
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
    'Connections closed for sending a request after their session expired',
    'expiredConnectionsKilled',
  ],
] as const;

export function networkMetrics({ stats, sockets, logins, loopHolds, certificates }: ObservedNode): MetricFamily[] {
  const byListener = (field: 'open' | 'accepted' | 'refused' | 'failedHandshakes'): Sample[] =>
    sockets.connections.map((each) => ({ labels: { listener: each.listener }, value: each[field] }));

  return [
    counter('kafka_network_requestmetrics_requests_total', 'Requests, by API and version', requests(stats)),
    counter(
      'kafka_network_requestmetrics_errors_total',
      'Requests that failed as a whole, by API and error; per-partition errors are only in the responses',
      errors(stats),
    ),
    ...timeMetrics(stats),
    gauge('kafka_server_socket_server_metrics_connection_count', 'Open connections, by listener', byListener('open')),
    counter(
      'kafka_server_socket_server_metrics_connection_creation_total',
      'Connections that were accepted, by listener',
      byListener('accepted'),
    ),
    counter(
      'samsa_network_connections_refused_total',
      'Connections rejected by a connection count or rate limit',
      byListener('refused'),
    ),
    counter(
      'samsa_network_tls_handshakes_failed_total',
      'Connections that were closed because their TLS handshake failed or took too long',
      byListener('failedHandshakes'),
    ),
    gauge(
      'samsa_certificate_expiration_timestamp_seconds',
      'When each certificate in the keystore of a listener expires, in seconds since the epoch',
      certificates.all.map(({ listener, subject, serialNumber, expiresMs }) => ({
        labels: { listener, subject, serial: serialNumber },
        value: expiresMs / 1000,
      })),
    ),
    ...AUTHENTICATION_METRICS.map(([name, help, count]) =>
      counter(
        `kafka_server_socket_server_metrics_${name}`,
        help,
        logins.map((each) => ({ labels: { listener: each.listener }, value: each[count] })),
      ),
    ),
    gauge(
      'samsa_network_queued_request_bytes',
      'Bytes of received requests that have not completed',
      sockets.queuedRequestBytes,
    ),
    counter(
      'samsa_event_loop_held_total',
      'Number of times the event loop was blocked for more than 100 ms, by the API that blocked it',
      Array.from(loopHolds, ([request, { count }]) => ({ labels: { request }, value: count })),
    ),
    counter(
      'samsa_event_loop_held_seconds_total',
      'Total time in seconds that the event loop was blocked, by the API that blocked it',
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

/**
 * A histogram, and the series that Kafka's dashboards query. Those are no summaries, because Prometheus would rewrite
 * the label `quantile="0.50"`.
 */
function timeMetrics(stats: RequestStats): MetricFamily[] {
  const apis = Array.from(stats.all(), ({ name, times, workTimes }) => ({
    labels: { request: apiName(name) },
    times,
    workTimes,
  }));
  return [
    {
      name: 'samsa_request_duration_seconds',
      help: 'Time from request to response, including time spent waiting for records',
      type: 'histogram',
      samples: apis.flatMap(({ labels, times }) => [...times.samples(labels, 1000)]),
    },
    {
      name: 'kafka_network_requestmetrics_totaltimems',
      help: 'Milliseconds from request to response, including time spent waiting for records: quantiles since the last scrape',
      type: 'untyped',
      samples: apis.flatMap(({ labels, times }) => times.recentQuantiles(labels)),
    },
    {
      name: 'kafka_network_requestmetrics_totaltimems_count',
      help: 'Requests that have completed, by API',
      type: 'untyped',
      samples: apis.flatMap(({ labels, times }) => (times.count === 0 ? [] : { labels, value: times.count })),
    },
    {
      name: 'kafka_network_requestmetrics_localtimems',
      help: 'Request processing time in milliseconds, excluding time spent waiting for records: quantiles since the last scrape',
      type: 'untyped',
      samples: apis.flatMap(({ labels, workTimes }) => workTimes.recentQuantiles(labels)),
    },
  ];
}

/** Kafka's metric names for user and client ID quotas: the metric group, the rate name and the help text. */
const KAFKA_NAMES: readonly (readonly [QuotaKind, group: string, rate: string, help: string])[] = [
  ['producer_byte_rate', 'produce', 'byte_rate', 'Bytes per second produced by clients with a quota'],
  ['consumer_byte_rate', 'fetch', 'byte_rate', 'Bytes per second fetched by clients with a quota'],
  ['request_percentage', 'request', 'request_time', 'Percentage of event loop time used by clients with a quota'],
  [
    'controller_mutation_rate',
    'controllermutation',
    'mutation_rate',
    'Partition mutations per second by clients with a quota',
  ],
];

/** Quota usage and throttling per client. There are no samples for clients without a quota. */
export function quotaMetrics({ quotas }: ObservedNode): MetricFamily[] {
  const usage = quotas.usage();
  const ofKind = (wanted: QuotaKind, field: 'rate' | 'throttleMs') =>
    usage
      .filter(({ kind }) => kind === wanted)
      .map((each) => ({ labels: { user: each.user, client_id: each.clientId }, value: each[field] }));
  const ofAll = (field: keyof Pick<QuotaUsage, 'limit' | 'rate' | 'throttledCount'>) =>
    usage.map((each) => ({
      labels: { quota: each.kind, user: each.user, client_id: each.clientId, ip: each.ip },
      value: each[field],
    }));
  return [
    ...KAFKA_NAMES.flatMap(([kind, group, rate, help]) => [
      gauge(`kafka_server_${group}_${rate}`, help, ofKind(kind, 'rate')),
      gauge(
        `kafka_server_${group}_throttle_time`,
        `Average throttle time in milliseconds due to ${kind}`,
        ofKind(kind, 'throttleMs'),
      ),
    ]),
    gauge('samsa_quota_limit', 'The quota of a user, client ID or IP address', ofAll('limit')),
    gauge('samsa_quota_rate', 'The usage of a user, client ID or IP address, in the unit of its quota', ofAll('rate')),
    counter(
      'samsa_quota_throttled_total',
      'Requests and connections that a quota has throttled',
      ofAll('throttledCount'),
    ),
  ];
}
