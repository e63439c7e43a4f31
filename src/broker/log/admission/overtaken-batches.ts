/**
 * A marker can be written while a batch of its transaction waits for a preparation. The batch could then pass the checks
 * as a part of the next transaction, so it is rejected. If its producer still wants it, the retry is verified again.
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import { BatchView } from '../../../../protocol/records/batch.ts';
import { BATCH_HEADER_BYTES, PRODUCER_ID } from '../../../../protocol/records/layout.ts';
import { readInt64 } from '../../../../protocol/wire/integers.ts';
import type { ProducerState } from '../appends/producer-state.ts';
import type { TransactionRules } from './producer-checks.ts';

export interface Overtakable {
  readonly records: Buffer;
  isOvertaken: boolean;
}

/** Call this when an append starts to wait. Its transaction's marker may have been ahead of it in the work queue. */
export function markIfEnded(append: Overtakable, rules: TransactionRules, producers: ProducerState): void {
  if (rules.mustBeVerified !== true || append.records.length < BATCH_HEADER_BYTES) return;
  const batch = new BatchView(append.records);
  append.isOvertaken ||= batch.isTransactional && batch.producerId >= 0 && !producers.isVerified(batch);
}

/** Call this when a marker is staged ahead of the waiting appends. */
export function markOvertaken(waiting: Iterable<Overtakable>, marker: Buffer): void {
  const producerId = producerIdOf(marker);
  for (const each of waiting) each.isOvertaken ||= producerIdOf(each.records) === producerId;
}

/** @throws REQUEST_TIMED_OUT */
export function checkNotOvertaken({ isOvertaken }: Overtakable, logName: string): void {
  if (!isOvertaken) return;
  throw new KafkaError('REQUEST_TIMED_OUT', `the producer's transaction ended in ${logName} while the batch waited`);
}

function producerIdOf(records: Buffer): number | undefined {
  return records.length < BATCH_HEADER_BYTES ? undefined : readInt64(records, PRODUCER_ID);
}
