/** Determines which batches the leader of a mirror partition appends to its log (ADR 0093). */
import { KafkaError } from '../../../../protocol/errors.ts';
import { allBatches, type BatchView } from '../../../../protocol/records/batch.ts';
import { buildEndTxnMarker } from '../../../../protocol/records/control.ts';
import { MAX_APPEND_OFFSETS, type MirrorOperation, RESTORE_MIRROR } from '../../../../protocol/samsa/mirror.ts';
import { mirroredProducerId } from '../../../../protocol/samsa/producer-ids.ts';
import { shellCommand } from '../../../common/text/wording.ts';
import { readMarker } from '../admission/producer-checks.ts';
import type { LogState } from '../log-state.ts';
import { validateForFollower } from './batch-validator.ts';
import type { ProducerState } from './producer-state.ts';

/** Building this many markers takes about 5 ms, so a promotion aborts many open transactions in several steps. */
const MARKERS_PER_STEP = 500;
/** Steps get larger beyond this number, because each append may roll a segment and write a producer snapshot. */
const MAX_STEPS = 50;

/** @throws POLICY_VIOLATION if the log belongs to a mirror topic, which accepts only mirror operations */
export function checkNotMirror({ name, config }: LogState): void {
  if (config.mirror === null) return;
  const { mirror } = config.mirror;
  const until =
    mirror === RESTORE_MIRROR
      ? 'samsa restore has finished'
      : `its mirror is promoted: ${shellCommand`samsa mirror promote ${mirror}`}`;
  throw new KafkaError('POLICY_VIOLATION', `${name} is read-only until ${until}`);
}

/**
 * Returns the batches to append for a mirror operation, all in one buffer. They start at the log end offset and have no
 * gaps.
 * @throws OFFSET_OUT_OF_RANGE if `records` do not start at the log end offset, or POLICY_VIOLATION if the topic does
 * not accept them
 */
export function mirrorBatches(log: LogState, operation: MirrorOperation, records: Buffer, nowMs: number): BatchView[] {
  const { name, nextOffset } = log;
  const { mirror } = log.config;
  if (operation === 'stop') {
    // The mirror has already been promoted to a regular topic, so any open transactions belong to local producers and
    // must not be aborted.
    if (mirror === null) return [];
    if (mirror.isStopping) return allBatches(Buffer.concat(abortMarkers(log.producers, nextOffset, nowMs)));
    throw new KafkaError('LEADER_NOT_AVAILABLE', `the leader of ${name} has not seen the promotion of its topic yet`);
  }

  if (mirror === null || mirror.isStopping) {
    throw new KafkaError('POLICY_VIOLATION', `${name} is not a mirror partition, or has been promoted`);
  }

  const found = validateForFollower(records, name);
  let offset = nextOffset;
  let bytes = 0;
  for (const batch of found) {
    if (batch.baseOffset !== offset || batch.nextOffset <= offset) {
      const message = `cannot mirror offsets ${batch.baseOffset} to ${batch.lastOffset} into ${name}: expected offset ${offset}`;
      throw new KafkaError('OFFSET_OUT_OF_RANGE', message);
    }

    // Parse the marker now to validate it. It is parsed again to update the producer state, and that step must not fail
    // once the append has begun.
    if (batch.isControl && batch.producerId >= 0) readMarker(batch);
    offset = batch.nextOffset;
    bytes += batch.sizeInBytes;
  }

  if (bytes !== records.length) throw new KafkaError('INVALID_RECORD', `the last batch for ${name} is incomplete`);
  if (offset - nextOffset > MAX_APPEND_OFFSETS) {
    throw new KafkaError('INVALID_RECORD', `one append to ${name} cannot span ${offset - nextOffset} offsets`);
  }
  return found;
}

/**
 * Rewrites a batch from the source cluster with this cluster's leader epoch and with a producer ID that cannot collide
 * with a local producer's.
 */
export function adoptBatch(batch: BatchView, leaderEpoch: number): void {
  // Message formats from before Kafka 0.11 have neither a leader epoch nor a producer ID.
  if (batch.magic < 2) return;
  batch.setPartitionLeaderEpoch(leaderEpoch);
  const producerId = mirroredProducerId(batch.producerId);
  if (producerId !== batch.producerId) batch.setProducerId(producerId);
}

/**
 * Builds abort markers for the first `maxCount` of the open transactions, at consecutive offsets from `baseOffset`. It
 * builds only as many as fit in one step, so callers repeat it for the rest.
 */
export function abortMarkers(
  producers: Pick<ProducerState, 'size' | 'ongoing'>,
  baseOffset: number,
  timestamp: number,
  maxCount = Number.POSITIVE_INFINITY,
): Buffer[] {
  const count = Math.min(maxCount, Math.max(MARKERS_PER_STEP, producers.size / MAX_STEPS));
  const markers: Buffer[] = [];
  for (const { producerId, producerEpoch, coordinatorEpoch } of producers.ongoing()) {
    if (markers.length >= count) break;
    markers.push(
      buildEndTxnMarker({
        type: 'abort',
        producerId,
        producerEpoch,
        timestamp,
        coordinatorEpoch: Math.max(coordinatorEpoch, 0),
        baseOffset: baseOffset + markers.length,
      }),
    );
  }
  return markers;
}
