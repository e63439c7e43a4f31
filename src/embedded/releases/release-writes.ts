/** Refuses the writes that succeed in Samsa, and would not on a release of Apache Kafka. */
import { KafkaError } from '../../../protocol/errors.ts';
import { PRODUCE } from '../../../protocol/schema/00-produce.ts';
import type { InterceptedRequest } from '../../broker/dispatch/dispatcher.ts';
import { isSchedulerRequest } from '../../broker/handlers/produce-extensions/scheduling.ts';
import { configuredMinIsr } from '../../broker/metadata/control/topic-configs.ts';
import { failEntries } from '../faults/entry-errors.ts';
import { isBefore, type ReleaseTable } from './release-table.ts';

const ALL_IN_SYNC = -1;

export function refuseWrites(intercepted: InterceptedRequest, table: ReleaseTable): void {
  const { observed, broker, around } = intercepted;
  if (!observed.is(PRODUCE)) return;
  const { topicData, acks } = observed.request;
  // Later releases cap the minimum ISR at the replica count.
  const needsFullMinIsr = acks === ALL_IN_SYNC && isBefore(table, '3.7');

  for (const { name, topicId, partitionData } of topicData) {
    const topic = name || broker.image().topicsById.get(topicId)?.name;
    if (topic === undefined) continue;
    for (const { index: partition, records } of partitionData) {
      const error =
        schedulerRefusal(records) ?? (needsFullMinIsr ? minIsrRefusal(intercepted, topic, partition) : undefined);
      if (error === undefined) continue;
      const failure = { target: { topic, partition }, error, applies: undefined };
      around(failEntries(intercepted, { api: 'Produce', partitions: [] }, failure));
    }
  }
}

/** Samsa's producer recognizes this error, as it does Kafka's. */
function schedulerRefusal(records: Buffer | null): KafkaError | undefined {
  if (!isSchedulerRequest(records)) return undefined;
  return new KafkaError('INVALID_RECORD', 'the base offset of a batch must be 0');
}

function minIsrRefusal({ broker }: InterceptedRequest, topic: string, partition: number): KafkaError | undefined {
  const image = broker.image();
  const replicas = image.topicsByName.get(topic)?.partitions.get(partition)?.replicas.length;
  const minIsr = configuredMinIsr(image, broker.config, topic);
  if (replicas === undefined || minIsr <= replicas) return undefined;
  const message = `${topic}-${partition} has ${replicas} replicas, but min.insync.replicas is ${minIsr}`;
  return new KafkaError('NOT_ENOUGH_REPLICAS', `${message}. Kafka accepts that only from 3.7`);
}
