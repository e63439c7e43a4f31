/**
 * Scenarios for transactions. They cover producer IDs and epochs, clients before and after KIP-890, offsets, markers,
 * listings and timeouts. The scenarios wait for transaction markers, because the two brokers write them asynchronously
 * and at different speeds.
 */
import { RawProducer, settled, transactionCoordinator } from '../../harness/raw/producer.ts';
import { until } from '../../harness/wait.ts';
import { TOPIC, ZERO } from './transactions/common.mjs';
import { listings } from './transactions/listings.mjs';
import { markers } from './transactions/markers.mjs';
import { offsets } from './transactions/offsets.mjs';
import { partitionsAndEnds } from './transactions/partitions-and-ends.mjs';
import { ownPartitions } from './transactions/produce.mjs';
import { producerIds } from './transactions/producer-ids.mjs';
import { reads } from './transactions/reads.mjs';
import { timeouts } from './transactions/timeouts.mjs';

const TRANSACTIONAL_ID_NOT_FOUND = 105;

export async function transactions(broker) {
  const { ask } = broker;
  const request = (api, version, body) => ask(null, api, version, body);
  const topics = [{ name: TOPIC, numPartitions: 4, replicationFactor: 1 }];
  await ask(null, 'CreateTopics', 7, { topics, timeoutMs: 10_000 });
  await transactionCoordinator(request, 'first');
  await allCoordinated(request);
  const context = {
    ask,
    note: broker.note,
    request,
    /** Initializes a producer twice so that it is at epoch 1. Scenarios can then use epoch 0 as a stale epoch. */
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
function allCoordinated(request) {
  const transactionalIds = Array.from({ length: 400 }, (_, i) => `any-${i}`);
  return until('all transactional ids to have a coordinator', async () => {
    const { transactionStates } = await request('DescribeTransactions', 0, { transactionalIds });
    const { errorCode } = await request('InitProducerId', 4, { transactionalId: null, transactionTimeoutMs: 1000 });
    return errorCode === 0 && transactionStates.every((state) => state.errorCode === TRANSACTIONAL_ID_NOT_FOUND);
  });
}
