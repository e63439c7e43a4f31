import { counter, gauge, type MetricFamily } from '../../../common/metrics/metric-family.ts';
import type { QuotaUsage } from '../../security/quotas/budget.ts';
import type { QuotaKind } from '../../security/quotas/quota-rules.ts';
import type { ObservedNode } from './observed-parts.ts';

/** The names of Kafka's metrics for the quotas of users and client ids: their group, their rate, and what it counts. */
const KAFKA_NAMES: readonly (readonly [QuotaKind, group: string, rate: string, help: string])[] = [
  ['producer_byte_rate', 'produce', 'byte_rate', 'Bytes a second that clients with a quota produce'],
  ['consumer_byte_rate', 'fetch', 'byte_rate', 'Bytes a second that clients with a quota fetch'],
  ['request_percentage', 'request', 'request_time', "Percent of the event loop's time that clients with a quota use"],
  [
    'controller_mutation_rate',
    'controllermutation',
    'mutation_rate',
    'Partitions a second that clients with a quota change',
  ],
];

/** Who uses how much of a quota, and who is throttled. There are no samples for clients without a quota. */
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
        `Average wait in milliseconds because of ${kind}`,
        ofKind(kind, 'throttleMs'),
      ),
    ]),
    gauge('samsa_quota_limit', 'The quota of a user, client id or address', ofAll('limit')),
    gauge('samsa_quota_rate', 'What a user, client id or address uses, in the unit of its quota', ofAll('rate')),
    counter(
      'samsa_quota_throttled_total',
      'Requests and connections that a quota has throttled',
      ofAll('throttledCount'),
    ),
  ];
}
