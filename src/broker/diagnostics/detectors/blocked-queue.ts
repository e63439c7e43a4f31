import { partitionName } from '../../../../protocol/topic-partition.ts';
import { count, shellCommand } from '../../../common/collections/wording.ts';
import type { BlockedQueue } from '../evidence.ts';
import { type Detection, type Detector, found, seconds, showRecord, stallMs } from './detector.ts';

/** One unfinished record keeps a share partition from delivering more, although its workers are idle. */
export const blockedQueue: Detector = (evidence) =>
  evidence.queues
    .filter(({ sinceMs }) => evidence.nowMs - sinceMs >= stallMs(evidence))
    .map((queue) => describe(queue, evidence.nowMs));

function describe({ groupId, sinceMs, maxLocks, waiting, ...record }: BlockedQueue, nowMs: number): Detection {
  const command = shellCommand`samsa config set group ${groupId} share.partition.max.record.locks=4000`;
  const raise = maxLocks < 4000 ? ` To wait less often, run: ${command}.` : '';

  const text =
    `Queue ${groupId} has delivered nothing for ${seconds(nowMs - sinceMs)}, ` +
    `with ${count(waiting, 'record')} waiting, ` +
    `because offset ${record.offset} of ${partitionName(record)} is unfinished. ` +
    `A partition delivers at most ${maxLocks} records past its oldest unfinished one.`;
  const advice =
    `Give the handler a timeout, or move long jobs to a queue of their own.${raise} ` +
    `See the job with: ${showRecord(record, record.offset)}`;
  return found(undefined, { code: 'stalled-consumer', status: 'warning', groupId, ...record, text, advice });
}
