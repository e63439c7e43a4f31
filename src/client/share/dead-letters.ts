/** Retries a dead letter (KIP-1191) by producing it again, since Kafka cannot redeliver the original record. */

import { ConfigResourceType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { type Cluster, isTransientFailure } from '../cluster.ts';
import { describeConfigs } from '../configs.ts';
import { Fetcher, type Position } from '../fetch.ts';
import type { ConsumedMessage } from '../messages.ts';
import { Producer } from '../producer.ts';
import { CONFIG_OF } from './queue-settings.ts';
import { shareOffsets } from './share-offsets.ts';

/**
 * Produces a dead letter's original record to its partition again, with its key and headers. If the original is gone,
 * uses the key and value copied into the dead letter. Resolves with the new position. Rejects with RESOURCE_NOT_FOUND
 * if the queue has no such dead letter, or if there is nothing to send.
 * @param letter the position in the queue's dead-letter topic
 */
export async function sendBack(
  cluster: Cluster,
  groupId: string,
  letter: Pick<Position, 'partition' | 'offset'>,
): Promise<Position> {
  const group = { type: ConfigResourceType.GROUP, name: groupId };
  const [config] = await describeConfigs(cluster, group, { keys: [CONFIG_OF.deadLetterTopic] });
  if (!config?.value) throw new KafkaError('RESOURCE_NOT_FOUND', `queue ${groupId} has no dead-letter topic`);
  const where = `offset ${letter.offset} of ${partitionName({ topic: config.value, partition: letter.partition })}`;
  const dead = await messageAt(cluster, { topic: config.value, partition: letter.partition, offset: letter.offset });
  const header = (name: string): string =>
    dead?.headers.find(({ key }) => key === `__dlq.errors.${name}`)?.value?.toString() ?? '';
  const origin = { topic: header('topic'), partition: Number(header('partition')), offset: Number(header('offset')) };
  // Anyone with write access to the dead-letter topic can forge these headers, so accept only the queue's own
  // partitions.
  const isOfQueue = (await shareOffsets(cluster, groupId)).some(
    ({ topic, partition }) => topic === origin.topic && partition === origin.partition,
  );
  if (dead === undefined || header('group') !== groupId || !isOfQueue || !/^\d{1,15}$/.test(header('offset'))) {
    throw new KafkaError('RESOURCE_NOT_FOUND', `there is no dead letter of queue ${groupId} at ${where}`);
  }
  const original = await messageAt(cluster, origin);
  const hasCopy = dead.key !== null || dead.value !== null;
  // The topic may have been recreated and hold a different message at that offset.
  const isSame = original !== undefined && (!hasCopy || equal(original.value, dead.value));
  if (!isSame && !hasCopy) {
    throw new KafkaError(
      'RESOURCE_NOT_FOUND',
      `the dead letter at ${where} has no copy of the message, and the original was deleted`,
    );
  }
  const { key, value, headers } = isSame ? original : { ...dead, headers: [] };
  const producer = new Producer(cluster, { allowAutoTopicCreation: false });
  const [written] = await producer.send(origin.topic, [{ key, value, headers, partition: origin.partition }]);
  if (written!.error !== null) throw written!.error;
  return { topic: origin.topic, partition: written!.partition, offset: written!.offset };
}

function equal(a: Buffer | null, b: Buffer | null): boolean {
  return a === null || b === null ? a === b : a.equals(b);
}

async function messageAt(cluster: Cluster, position: Position): Promise<ConsumedMessage | undefined> {
  const { partitions } = await cluster.topic(position.topic);
  if (position.partition >= partitions.length) return undefined;
  const read = await cluster.retrying(async () => {
    const [fetched] = await new Fetcher(cluster).fetch({ partitions: [position], maxMessages: 1 });
    if (fetched?.error && isTransientFailure(fetched.error)) throw fetched.error;
    return fetched;
  });
  if (read?.error && read.error.error !== 'OFFSET_OUT_OF_RANGE') throw read.error;
  return read?.messages.find(({ offset }) => offset === position.offset);
}
