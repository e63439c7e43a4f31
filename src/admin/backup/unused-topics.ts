/** A restore replaces topics that have never been used, such as those of an init file (ADR 0095). */
import { ConfigResourceType, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import type { Cluster, TopicMetadata } from '../../client/cluster.ts';
import { listOffsets } from '../../client/consume/offsets.ts';
import { throwIfFailed } from '../../client/errors.ts';
import { alterConfigs, topicConfigs } from '../../client/resources/configs.ts';
import { leadersBytes } from '../../client/resources/log-dirs.ts';
import { deleteTopics } from '../../client/resources/topics.ts';
import { scheduledCount } from '../../client/samsa/scheduling.ts';
import { readGroupOffsets } from '../copy/group-offsets.ts';
import { ownConfigs } from '../copy/topic-configs.ts';
import { readTopics } from '../copy/topics.ts';
import { BackupError } from './archive.ts';

const SIZE_LIMIT = 'max.message.bytes';

/** Those of the topics that have never had a record, and have no delayed messages and no group offsets. */
export async function findUnused(cluster: Cluster, topics: readonly TopicMetadata[]): Promise<TopicMetadata[]> {
  const empty: TopicMetadata[] = [];
  for (const topic of topics) if (await isEmpty(cluster, topic)) empty.push(topic);
  const offsets = empty.length === 0 ? [] : await readGroupOffsets(cluster, new Set(empty.map(({ name }) => name!)));
  return empty.filter(({ name }) => !offsets.some(({ topic }) => topic === name));
}

async function isEmpty(cluster: Cluster, { name, partitions }: TopicMetadata): Promise<boolean> {
  const all = partitions.map(({ partitionIndex }) => ({ topic: name!, partition: partitionIndex }));
  if ((await scheduledCount(cluster, [name!])) > 0) return false;
  const ends = await listOffsets(cluster, all, LATEST_TIMESTAMP);
  // With acks=1, acknowledged records can lie beyond the high watermark.
  const sizes = await leadersBytes(cluster, all);
  return all.map(partitionName).every((each) => ends.get(each) === 0 && sizes.get(each) === 0);
}

/** Blocks writes before it checks the topic again, so that no record is acknowledged and then deleted. */
export async function deleteUnused(cluster: Cluster, name: string): Promise<void> {
  const [before] = await readTopics(cluster, (topic) => topic === name);
  const setLimit = (value: string | null) =>
    cluster.retrying(() =>
      alterConfigs(cluster, { type: ConfigResourceType.TOPIC, name }, [{ name: SIZE_LIMIT, value }]),
    );
  await setLimit('0');
  try {
    await awaitLimit(cluster, name, '0');
    if (!(await isEmpty(cluster, await cluster.topic(name)))) {
      throw new BackupError(`${name} has been used since the restore began. Use --rename OLD=NEW`);
    }
    const link = await cluster.any();
    const [deleted] = await deleteTopics((api, maxVersion, body) => link.send(api, body, { maxVersion }), [name]);
    throwIfFailed(deleted!, `Replacing the empty topic ${name}`);
  } catch (failure) {
    await setLimit((before && ownConfigs(before).get(SIZE_LIMIT)) ?? null);
    throw failure;
  }
  await awaitLimit(cluster, name, undefined);
}

/** Waits until every broker reports the limit, which is undefined for a deleted topic. */
function awaitLimit(cluster: Cluster, name: string, limit: string | undefined): Promise<void> {
  return cluster.retrying(async () => {
    for (const { nodeId } of (await cluster.metadata([])).brokers) {
      if ((await topicConfigs(await cluster.broker(nodeId), [name], SIZE_LIMIT)).get(name) !== limit) {
        throw new KafkaError('REQUEST_TIMED_OUT', `broker ${nodeId} has not yet applied the change to ${name}`);
      }
    }
  });
}
