import type { GroupPartition } from '../evidence.ts';
import { nameOf, type Sender, termsOf } from '../libraries.ts';
import { type Detection, type Detector, found } from './detector.ts';

const MIN_PER_SECOND = 40;
/** On a slow link, the commits themselves limit the rate, so a group that is falling behind has a lower threshold. */
const MIN_PER_SECOND_IF_BEHIND = 5;
const BEHIND_SECONDS = 60;
const CURRENT_MS = 30_000;

/**
 * A group commits after each record, often enough to limit its throughput. It may want that, to minimize duplicates.
 */
export const commitPerRecord: Detector = ({ groups, nowMs }) =>
  groups.flatMap(({ groupId, partitions, history: { singleCommits } }) => {
    if (singleCommits === null) return [];

    const { client, perSecond, atMs } = singleCommits;
    const isBehind = assignedLag(partitions) > perSecond * BEHIND_SECONDS;
    const isFrequent = perSecond >= (isBehind ? MIN_PER_SECOND_IF_BEHIND : MIN_PER_SECOND);
    const isCurrent = nowMs - atMs <= CURRENT_MS;
    return isFrequent && isCurrent ? describe(groupId, client, perSecond) : [];
  });

/** The total lag of the partitions that are assigned to a member. */
function assignedLag(partitions: readonly GroupPartition[]): number {
  let lag = 0;
  for (const { committed, owner, log } of partitions) {
    if (owner && log && committed !== null) lag += log.highWatermark - committed;
  }
  return lag;
}

function describe(groupId: string, client: Sender, perSecond: number): Detection {
  const text =
    `${nameOf(client)} in group ${groupId} commits after every record, ${Math.round(perSecond)} times per second. ` +
    'Each commit is a round trip and a replicated write.';
  const advice = `${termsOf(client).commitLess}.`;
  return found(client, { code: 'commit-per-record', status: 'note', groupId, text, advice });
}
