import { counter, gauge, type MetricFamily } from '../../../common/metrics/metric-family.ts';
import type { QuotaUsage } from '../../security/quotas/budget.ts';
import type { QuotaKind } from '../../security/quotas/quota-rules.ts';
import type { ObservedNode } from './observed-parts.ts';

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
export function quotaMetrics({ quotas }: Pick<ObservedNode, 'quotas'>): MetricFamily[] {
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
