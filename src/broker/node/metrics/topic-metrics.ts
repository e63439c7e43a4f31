import { counter, type MetricFamily } from '../../../common/metrics/metric-family.ts';
import type { Traffic } from '../../replication/traffic.ts';
import type { ObservedParts } from './observed-parts.ts';

const COUNTERS: readonly (readonly [string, string, (traffic: Traffic) => number])[] = [
  ['messagesin', 'Records that were appended', ({ messagesIn }) => messagesIn],
  ['bytesin', 'Bytes of batches that were appended', ({ bytesIn }) => bytesIn],
  ['bytesout', 'Bytes of batches sent to consumers', ({ bytesOut }) => bytesOut],
  ['replicationbytesin', 'Bytes of batches copied from leaders', ({ replicationBytesIn }) => replicationBytesIn],
  ['replicationbytesout', 'Bytes of batches sent to followers', ({ replicationBytesOut }) => replicationBytesOut],
  ['totalproducerequests', 'Batches that were produced', ({ produces }) => produces],
  ['failedproducerequests', 'Batches that a log refused', ({ failedProduces }) => failedProduces],
  ['totalfetchrequests', 'Answers with records of a partition', ({ fetches }) => fetches],
  ['failedfetchrequests', 'Answers with an error of a partition', ({ failedFetches }) => failedFetches],
  ['totalsharefetchrequests', 'Share fetches of a partition', ({ shareFetches }) => shareFetches],
  ['failedsharefetchrequests', 'Share fetches of a partition that failed', (traffic) => traffic.failedShareFetches],
  ['totalshareacknowledgementrequests', 'Acknowledgements of a partition', (traffic) => traffic.shareAcknowledgements],
  [
    'failedshareacknowledgementrequests',
    'Acknowledgements of a partition that failed',
    (traffic) => traffic.failedShareAcknowledgements,
  ],
];

/** Traffic by topic since the broker's start. A deleted topic loses its counters. */
export async function topicMetrics({
  replicas,
  slices,
}: Pick<ObservedParts, 'replicas' | 'slices'>): Promise<MetricFamily[]> {
  const byTopic = new Map<string, number[]>();
  for (const { topicPartition, traffic } of replicas.all()) {
    let sums = byTopic.get(topicPartition.topic);
    if (sums === undefined) {
      sums = COUNTERS.map(() => 0);
      byTopic.set(topicPartition.topic, sums);
    }
    for (const [place, [, , read]] of COUNTERS.entries()) sums[place]! += read(traffic);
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
