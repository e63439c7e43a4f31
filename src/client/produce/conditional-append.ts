import { ErrorCode } from '../../../protocol/errors.ts';
import { PRODUCE_BY_NAME_VERSION, produce } from '../../../protocol/produce.ts';
import type { NewRecord } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { conditionalProducerId } from '../../../protocol/samsa/producer-ids.ts';
import type { TopicPartition } from '../../../protocol/topic-partition.ts';
import type { Cluster } from '../cluster.ts';
import { throwIfFailed } from '../errors.ts';

const TIMEOUT_MS = 10_000;

/**
 * Appends a batch in such a way that, of all the writers that saw the log end at `offset`, at most one succeeds (ADR
 * 0055). The producer ID is derived from that offset, so these writers all use the same producer ID and sequence
 * number. The leader then writes only the first batch, just as it deduplicates an idempotent producer's retries.
 *
 * Resolves with the base offset of the batch that was written, which may be another writer's, or with undefined if
 * another writer's batch has a different record count. After a retriable error, call it again with the same arguments.
 */
export async function appendOnce(
  cluster: Cluster,
  place: TopicPartition,
  offset: number,
  records: readonly NewRecord[],
): Promise<number | undefined> {
  const batch = buildBatch(records, { producerId: conditionalProducerId(offset), producerEpoch: 0, baseSequence: 0 });
  const responses = await produce(
    (api, body) => cluster.toLeaderOf(place, api, body, { maxVersion: PRODUCE_BY_NAME_VERSION }),
    { name: place.topic, partitionData: [{ index: place.partition, records: batch }] },
    { timeoutMs: TIMEOUT_MS },
  );
  const response = responses[0]!;
  if (response.errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER) return undefined;
  if (response.errorCode !== ErrorCode.NONE) cluster.forgetLeader(place.topic, place.partition);
  throwIfFailed(response, `Produce to ${place.topic}`);
  return response.baseOffset;
}
