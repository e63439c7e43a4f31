import { partitionName } from '../../../../protocol/topic-partition.ts';
import { suggest } from '../../../common/text/advice.ts';
import { count, shellCommand } from '../../../common/text/wording.ts';
import type { BlockedQueue } from '../evidence.ts';
import { type Detection, type Detector, found, seconds, showRecord, stallMs } from './detector.ts';

/** One unfinished record keeps a share partition from delivering more, although its workers are idle. */
export const blockedQueue: Detector = (evidence) =>
  evidence.queues
    .filter(({ sinceMs }) => evidence.nowMs - sinceMs >= stallMs(evidence))
    .map((queue) => describe(queue, evidence.nowMs));

function describe({ groupId, sinceMs, maxLocks, waiting, ...record }: BlockedQueue, nowMs: number): Detection {
  const text =
    `Queue ${groupId} has delivered nothing for ${seconds(nowMs - sinceMs)}, ` +
    `with ${count(waiting, 'record')} waiting, ` +
    `because offset ${record.offset} of ${partitionName(record)} is unfinished. ` +
    `A partition delivers at most ${maxLocks} records past its oldest unfinished one.`;
  const advice = 'Give the handler a timeout, or move long jobs to a queue of their own.';
  const commands = [showRecord('See the job', record, record.offset)];
  if (maxLocks < 4000) {
    commands.push(
      suggest(
        'To wait less often, raise the limit',
        shellCommand`samsa config set group ${groupId} share.partition.max.record.locks=4000`,
      ),
    );
  }
  return found(undefined, { code: 'stalled-consumer', status: 'warning', groupId, ...record, text, advice, commands });
}
