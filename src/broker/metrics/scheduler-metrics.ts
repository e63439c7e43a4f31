import { counter, gauge, type MetricFamily } from '../../common/metrics/metric-family.ts';
import type { ObservedParts } from './observed-parts.ts';

/** Metrics for the __scheduled_messages partitions that this broker has loaded. */
export function schedulerMetrics({ messageScheduler }: ObservedParts): MetricFamily[] {
  const { byTopic, overdueMs } = messageScheduler.summary();
  const { delivered, dropped, failures, lateness } = messageScheduler.stats;
  return [
    gauge(
      'samsa_scheduler_messages',
      'Scheduled messages that have not been delivered yet, by target topic',
      Array.from(byTopic, ([topic, value]) => ({ labels: { topic }, value })),
    ),
    gauge(
      'samsa_scheduler_overdue_seconds',
      'Time since the oldest overdue message should have been delivered',
      overdueMs / 1000,
    ),
    counter('samsa_scheduler_delivered_total', 'Scheduled messages appended to their topics', delivered),
    counter('samsa_scheduler_dropped_total', 'Scheduled messages dropped because their topic was deleted', dropped),
    counter('samsa_scheduler_delivery_failures_total', 'Failed attempts to append a batch of due messages', failures),
    {
      name: 'samsa_scheduler_lateness_milliseconds',
      help: 'Time from when a message was due until it was committed to its topic',
      type: 'histogram',
      samples: lateness.samples(),
    },
  ];
}
