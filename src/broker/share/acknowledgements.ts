/** Parses the acknowledgements that members send for their acquired records. */
import { AcknowledgeType } from '../../../protocol/constants.ts';
import { KafkaError } from '../../../protocol/errors.ts';
import { MAX_ERROR_LENGTH } from '../../../protocol/samsa/dead-letters.ts';
import type { OffsetRange } from './window.ts';

/** An acknowledgement batch as sent by clients. It has either one type for all offsets or one type per offset. */
export interface AcknowledgementBatch extends OffsetRange {
  readonly acknowledgeTypes: readonly number[];
  readonly errorMessage?: string | null;
  readonly isUnused?: boolean;
  readonly retry?: Buffer | null;
}

export interface Acknowledgement extends OffsetRange {
  readonly type: number;
  /** The error message that the consumer reported for these records. */
  readonly error?: Buffer | undefined;
  /** True for a RELEASE acknowledgement if the consumer never passed the records to its message handler (ADR 0053). */
  readonly isUnused?: boolean;
  /** For the release of one record, its copy for the retry topic (ADR 0098). */
  readonly retry?: Buffer | null;
}

/**
 * Validates a partition's acknowledgement batches and converts them to offset ranges in ascending order, each with a
 * single acknowledgement type.
 * @param mayRenew whether the request declares that it contains lock renewals (KIP-1222)
 * @throws INVALID_REQUEST, or INVALID_RECORD_STATE if an offset is acknowledged twice
 */
export function parseAcknowledgements(batches: readonly AcknowledgementBatch[], mayRenew: boolean): Acknowledgement[] {
  const ranges: Acknowledgement[] = [];
  let previousOffset = -1;
  for (const batch of batches) {
    const {
      firstOffset,
      lastOffset,
      acknowledgeTypes: types,
      errorMessage = null,
      isUnused = false,
      retry = null,
    } = batch;
    const error = errorMessage === null ? undefined : Buffer.from(errorMessage.slice(0, MAX_ERROR_LENGTH));

    const fault = faultOf(batch, previousOffset, mayRenew);
    if (fault !== undefined) {
      throw new KafkaError(
        'INVALID_REQUEST',
        `the acknowledgement batch for offsets ${firstOffset} to ${lastOffset} ${fault}`,
      );
    }
    if (firstOffset === previousOffset && ranges.length > 0) {
      throw new KafkaError('INVALID_RECORD_STATE', `offset ${firstOffset} is acknowledged twice`);
    }

    // Consecutive offsets with the same acknowledgement type form one range.
    let start = 0;
    for (let at = 1; at < types.length; at++) {
      if (types[at] === types[start]) continue;
      ranges.push({
        firstOffset: firstOffset + start,
        lastOffset: firstOffset + at - 1,
        type: types[start]!,
        error,
        isUnused,
      });
      start = at;
    }
    ranges.push({ firstOffset: firstOffset + start, lastOffset, type: types[start]!, error, isUnused, retry });
    previousOffset = lastOffset;
  }

  return ranges;
}

function faultOf(
  { firstOffset, lastOffset, acknowledgeTypes: types, isUnused, retry }: AcknowledgementBatch,
  previousOffset: number,
  mayRenew: boolean,
): string | undefined {
  if (firstOffset > lastOffset) return 'has a first offset greater than its last offset';
  if (firstOffset < previousOffset) return 'overlaps or precedes the previous batch';
  if (types.length !== 1 && types.length !== lastOffset - firstOffset + 1) {
    return `has ${types.length} acknowledge types; expected one, or one per offset`;
  }
  if (retry && (firstOffset < lastOffset || types[0] !== AcknowledgeType.RELEASE || isUnused)) {
    return 'has a retry, but does not release one failed record';
  }
  const highest = mayRenew ? AcknowledgeType.RENEW : AcknowledgeType.REJECT;
  const unknown = types.find((type) => type < 0 || type > highest);
  if (unknown === AcknowledgeType.RENEW) return 'renews a lock, which requires version 2 and IsRenewAck';
  return unknown === undefined ? undefined : `has unknown type ${unknown}`;
}
