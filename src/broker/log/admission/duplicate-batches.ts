/** Recognizes the retry of a batch that is already stored (ADR 0112). */
import assert from 'node:assert';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { BatchView } from '../../../../protocol/records/batch.ts';
import { offSwitch } from '../../../common/config/safeguards.ts';
import type { Requester } from '../../../common/platform/workers/executor.ts';
import type { ProducedBatch } from '../appends/producer-entry.ts';
import type { ProducerState } from '../appends/producer-state.ts';
import type { BatchSource } from './producer-checks.ts';
import { mayRecall } from './recall-batches.ts';
import type { TargetPartition } from './target-partition.ts';

/** The part of an `AppendInfo` that describes the original of a duplicate. */
export interface Original {
  readonly baseOffset: number;
  readonly logAppendTimeMs: number;
}

/**
 * Checks the producers' epochs, sequences and transactions, for batches that will be appended at `offset`.
 * @returns the original of a duplicate, or `recall` if `recallBatches` must search the log for it first
 * @throws the errors of `ProducerChecks.check`
 */
export function findOriginal(
  producers: ProducerState,
  sent: readonly BatchView[],
  source: BatchSource,
  offset: number,
): ProducedBatch | 'recall' | undefined {
  for (const batch of sent) {
    let original: ProducedBatch | undefined;
    try {
      original = producers.check(batch, source, offset);
    } catch (rejection) {
      if (source.origin === 'client' && mayRecall(producers, batch)) return 'recall';
      throw rejection;
    }
    if (original === undefined) continue;
    assert(sent.length === 1, 'a duplicate batch would drop the other batches of its append');
    return original;
  }
  return undefined;
}

/**
 * Checks that a batch which repeats the sequence numbers of a stored one is its retry. After a failure, kafkajs gives
 * the same numbers to other records, which would be acknowledged without being stored.
 * @throws OUT_OF_ORDER_SEQUENCE_NUMBER, or a retriable error if the stored batch cannot be read
 */
export async function checkRetry(
  partition: TargetPartition,
  batch: BatchView,
  original: Original,
  requester: Requester,
): Promise<void> {
  const { log, name, leaderEpoch } = partition;
  const comparison = await log.compareWithStored(batch, original.baseOffset, requester).catch((cause: unknown) => {
    // After any other error, a producer would give up on a batch that is probably stored, or renumber and duplicate it.
    const message = `the batch at offset ${original.baseOffset} of ${name} could not be compared with its retry`;
    throw new KafkaError('REQUEST_TIMED_OUT', message, { cause });
  });
  // Once the stored records have been deleted, only their latest timestamp is left to compare.
  const isNewer = log.config.messageTimestampType === 'CreateTime' && batch.baseTimestamp > original.logAppendTimeMs;
  if (comparison === 'same' || (comparison === 'unknown' && !isNewer)) return;

  // A new leader may have replaced the stored batch during the comparison.
  partition.checkLeader(leaderEpoch);
  throw new KafkaError(
    'OUT_OF_ORDER_SEQUENCE_NUMBER',
    `producer ${batch.producerId} reused sequence ${batch.baseSequence} for other records than those at offset ${original.baseOffset} of ${name}; send them with a new producer (${offSwitch('duplicate-records')})`,
  );
}
