/**
 * Scenarios for transactions. They cover producer IDs and epochs, clients before and after KIP-890, offsets, markers,
 * listings and timeouts. The scenarios wait for transaction markers, because the two brokers write them asynchronously
 * and at different speeds.
 */
import type { Requester } from '../../harness/raw/connection.ts';
import { RawProducer, settled, transactionCoordinator } from '../../harness/raw/producer.ts';
import { until } from '../../harness/wait.ts';
import type { Target } from './target.ts';
import { type Context, TOPIC, ZERO } from './transactions/common.ts';
import { listings } from './transactions/listings.ts';
import { markers } from './transactions/markers.ts';
import { offsets } from './transactions/offsets.ts';
import { partitionsAndEnds } from './transactions/partitions-and-ends.ts';
import { ownPartitions } from './transactions/produce.ts';
import { producerIds } from './transactions/producer-ids.ts';
import { reads } from './transactions/reads.ts';
import { timeouts } from './transactions/timeouts.ts';

const TRANSACTIONAL_ID_NOT_FOUND = 105;

export async function transactions(broker: Target) {
  const { ask } = broker;
  const request: Requester = (api, version, body) => ask(null, api, version, body);
  const topics = [{ name: TOPIC, numPartitions: 4, replicationFactor: 1 }];
  await ask(null, 'CreateTopics', 7, { topics, timeoutMs: 10_000 });
  await transactionCoordinator(request, 'first');
  await allCoordinated(request);
  const context: Context = {
    ask,
    note: broker.note,
    request,
    start: (id, how) => RawProducer.init(request, id, how).then(() => RawProducer.init(request, id, how)),
    settled: (id) => settled(request, id),
  };
  await producerIds(context);
  await partitionsAndEnds(context);
  await ownPartitions(context);
  await reads(context);
  await offsets(context);
  await markers(context);
  await listings(context);
  await timeouts(context);
  await ask(null, 'DeleteTopics', 6, { topics: [{ name: TOPIC, topicId: ZERO }], timeoutMs: 10_000 });
}

/** Waits until all partitions of __transaction_state are loaded. Apache Kafka loads them one at a time. */
function allCoordinated(request: Requester) {
  const transactionalIds = Array.from({ length: 400 }, (_, i) => `any-${i}`);
  return until('all transactional ids to have a coordinator', async () => {
    const { transactionStates } = await request('DescribeTransactions', 0, { transactionalIds });
    const { errorCode } = await request('InitProducerId', 4, { transactionalId: null, transactionTimeoutMs: 1000 });
    return errorCode === 0 && transactionStates.every((state) => state.errorCode === TRANSACTIONAL_ID_NOT_FOUND);
  });
}
