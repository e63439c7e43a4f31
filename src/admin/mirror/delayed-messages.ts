/**
 * Copies a source's pending delayed messages at promotion (ADR 0130). They are not in their topics until they are due,
 * so the mirror's fetchers never see them.
 */

import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from '../../../protocol/constants.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { mirroredProducerId } from '../../../protocol/samsa/producer-ids.ts';
import { FETCH } from '../../../protocol/schema/01-fetch.ts';
import { listOffsetsRequest } from '../../../protocol/schema/02-list-offsets.ts';
import { DESCRIBE_PRODUCERS } from '../../../protocol/schema/61-describe-producers.ts';
import { partitionKey, partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../../client/cluster.ts';
import { FETCH_VERSION } from '../../client/consume/fetch.ts';
import { listOffsets, offsetOf } from '../../client/consume/offsets.ts';
import { STORED_BATCHES, scan } from '../../client/consume/scan.ts';
import { throwIfFailed } from '../../client/errors.ts';
import { scheduledCount } from '../../client/samsa/scheduling.ts';
import { type IntegerKey, integerKey } from '../../common/collections/safe-keys.ts';
import { SCHEDULED_MESSAGES_TOPIC } from '../../common/config/system-topics.ts';
import { count } from '../../common/text/wording.ts';
import {
  type CopyOfTarget,
  copyPending,
  findPending,
  isAtOrBefore,
  lackOfRoom,
  type SchedulerLog,
} from '../copy/pending-messages.ts';
import type { MirrorTopic } from './mirror-topics.ts';

/**
 * The first ListOffsets version for which brokers reject an unknown special timestamp. Before Kafka 3.9, they treat it
 * as an ordinary timestamp and return an offset.
 */
const FIRST_STRICT_LIST_OFFSETS_VERSION = 9;
/** A promotion stores one offset per scheduler partition in a config value. Samsa creates 6 partitions. */
const MAX_SCHEDULER_PARTITIONS = 256;

export const SCHEDULER_PERMISSIONS = `that needs Read and DescribeConfigs on ${SCHEDULED_MESSAGES_TOPIC}, and ClusterAction on the cluster`;

/**
 * Counts the pending delayed messages for these topics. Unlike `scheduledCount`, it is safe to call on a cluster that
 * runs any release of Apache Kafka.
 */
export async function delayedMessageCount(source: Cluster, topics: readonly string[]): Promise<number> {
  const version = (await source.any()).versionOf(listOffsetsRequest) ?? 0;
  if (version < FIRST_STRICT_LIST_OFFSETS_VERSION) return 0;
  // Other implementations of the protocol may not reject the special timestamp in the way that Kafka does.
  const [scheduler] = (await source.retrying(() => source.metadata([SCHEDULED_MESSAGES_TOPIC]))).topics;
  return scheduler?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION ? 0 : scheduledCount(source, topics);
}

/** Whether __scheduled_messages exists, and the user may read it. */
export async function mayReadScheduler(cluster: Cluster): Promise<boolean> {
  const place = { topic: SCHEDULED_MESSAGES_TOPIC, partition: 0 };
  const { topics } = await cluster.retrying(() => cluster.metadata([place.topic]));
  if (topics[0]?.errorCode !== ErrorCode.NONE) return false;
  return cluster.retryingIn(place, async () => {
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }];
    const body = { maxWaitMs: 0, minBytes: 0, maxBytes: 1, topics: [{ topic: place.topic, partitions }] };
    const { responses } = await cluster.toLeaderOf(place, FETCH, body, { maxVersion: FETCH_VERSION });
    return responses[0]?.partitions[0]?.errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  });
}

/** Returns a warning if the source cluster has, or might have, undelivered delayed messages for these topics. */
export async function delayedMessageWarnings(
  source: Cluster,
  destination: Cluster,
  topics: readonly string[],
): Promise<string[]> {
  try {
    const waiting = await delayedMessageCount(source, topics);
    if (waiting === 0) return [];
    const obstacle = (await mayReadScheduler(source))
      ? await lackOfRoom(destination, waiting, topics)
      : SCHEDULER_PERMISSIONS;
    const outcome =
      obstacle === null
        ? 'a promotion copies them, unless it is forced'
        : `a promotion cannot copy them, because ${obstacle}`;
    return [`the source has ${count(waiting, 'delayed message')} waiting; ${outcome}`];
  } catch (failure) {
    return [`the source may have delayed messages, which could not be counted: ${failure}`];
  }
}

/** The end offset of each partition of the source's __scheduled_messages. */
export async function schedulerEndOffsets(source: Cluster): Promise<number[]> {
  const { length } = (await source.topic(SCHEDULED_MESSAGES_TOPIC)).partitions;
  if (length > MAX_SCHEDULER_PARTITIONS) {
    throw new KafkaError('INVALID_PARTITIONS', `the source's ${SCHEDULED_MESSAGES_TOPIC} has ${length} partitions`);
  }
  const partitions = Array.from({ length }, (_, partition) => ({ topic: SCHEDULED_MESSAGES_TOPIC, partition }));
  const ends = await listOffsets(source, partitions, LATEST_TIMESTAMP);
  return partitions.map((each) => ends.get(partitionName(each))!);
}

/**
 * Copies the messages that were pending at the cut, and that have not arrived in the mirror topics since. Resolves with
 * the numbers of both kinds, and of later changes in the source. The topics must have stopped mirroring, and must not be writable yet.
 * @param cutOffsets the `schedulerEndOffsets` at a time up to which the topics have been copied completely
 */
export async function copyDelayedMessages(
  source: Cluster,
  destination: Cluster,
  topics: readonly MirrorTopic[],
  cutOffsets: readonly number[],
): Promise<{ copied: number; arrived: number; late: number }> {
  let copied = 0;
  let arrived = 0;
  let late = 0;

  const copies = new Map<string, CopyOfTarget>();
  for (const { name: topic, source: topicId, partitions } of topics) {
    for (let partition = 0; partition < partitions; partition++) {
      const place = { topic, partition };
      let sequences: Map<IntegerKey, number> | undefined;
      const has: CopyOfTarget['has'] = async ({ producerId, baseSequence }) => {
        sequences ??= await lastSequences(destination, place);
        const hasArrived = isAtOrBefore(baseSequence, sequences.get(integerKey(mirroredProducerId(producerId))));
        if (hasArrived) arrived++;
        return hasArrived;
      };
      copies.set(partitionKey({ topicId, partition }), { place, has });
    }
  }

  const endOffsets = await schedulerEndOffsets(source);
  for (const [partition, cutOffset] of cutOffsets.entries()) {
    const place = { topic: SCHEDULED_MESSAGES_TOPIC, partition };
    const log: SchedulerLog = {
      async *read() {
        const offset = await source.retrying(() => offsetOf(source, place, EARLIEST_TIMESTAMP));
        for await (const { batches = [] } of scan(
          source,
          { ...place, offset },
          endOffsets[partition]!,
          STORED_BATCHES,
        )) {
          yield batches;
        }
      },
      isBeforeCut: ({ baseOffset }) => baseOffset < cutOffset,
      onLateChange: () => void late++,
    };

    const offsets = await findPending(log, copies, destination.ports.timeBudget);
    copied += await copyPending(destination, log, copies, offsets);
  }

  return { copied, arrived, late };
}

/** The last sequence number of each producer in a partition, by producer ID. */
function lastSequences(cluster: Cluster, place: TopicPartition): Promise<Map<IntegerKey, number>> {
  return cluster.retryingIn(place, async () => {
    const body = { topics: [{ name: place.topic, partitionIndexes: [place.partition] }] };
    const found = (await cluster.toLeaderOf(place, DESCRIBE_PRODUCERS, body)).topics[0]!.partitions[0]!;
    throwIfFailed(found, `DescribeProducers for ${partitionName(place)}`);
    return new Map(found.activeProducers.map(({ producerId, lastSequence }) => [integerKey(producerId), lastSequence]));
  });
}
