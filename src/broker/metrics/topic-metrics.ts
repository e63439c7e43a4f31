import { getOrInsert } from '../../common/collections/get-or-insert.ts';
import { counter, type MetricFamily } from '../../common/metrics/metric-family.ts';
import type { Traffic } from '../replication/traffic.ts';
import type { ObservedParts } from './observed-parts.ts';

const COUNTERS: readonly (readonly [name: string, help: string, field: keyof Traffic])[] = [
  ['messagesin', 'Records that were appended', 'messagesIn'],
  ['bytesin', 'Bytes of batches that were appended', 'bytesIn'],
  ['bytesout', 'Bytes of batches sent to consumers', 'bytesOut'],
  ['replicationbytesin', 'Bytes of batches copied from leaders', 'replicationBytesIn'],
  ['replicationbytesout', 'Bytes of batches sent to followers', 'replicationBytesOut'],
  ['totalproducerequests', 'Batches that were produced', 'produces'],
  ['failedproducerequests', 'Batches rejected by the log', 'failedProduces'],
  ['totalfetchrequests', 'Partition fetch responses with records', 'fetches'],
  ['failedfetchrequests', 'Partition fetch responses with an error', 'failedFetches'],
  ['totalsharefetchrequests', 'Per-partition share fetches', 'shareFetches'],
  ['failedsharefetchrequests', 'Failed per-partition share fetches', 'failedShareFetches'],
  ['totalshareacknowledgementrequests', 'Per-partition acknowledgements', 'shareAcknowledgements'],
  ['failedshareacknowledgementrequests', 'Failed per-partition acknowledgements', 'failedShareAcknowledgements'],
];

/** Traffic per topic since broker startup. Deleting a topic drops its counters. */
export async function topicMetrics({ replicas, slices }: ObservedParts): Promise<MetricFamily[]> {
  const byTopic = new Map<string, number[]>();
  for (const { topicPartition, traffic } of replicas.all()) {
    const sums = getOrInsert(byTopic, topicPartition.topic, () => COUNTERS.map(() => 0));
    for (const [place, [, , field]] of COUNTERS.entries()) sums[place]! += traffic[field];
    if (slices.isOver) await slices.pause();
  }
  return COUNTERS.map(([name, help], place) =>
    counter(
      `kafka_server_brokertopicmetrics_${name}_total`,
      `${help}, by topic`,
      [...byTopic].map(([topic, sums]) => ({ labels: { topic }, value: sums[place]! })),
    ),
  );
}
