import { nameOf, type Sender, termsOf } from '../libraries.ts';
import { type Detector, type Found, found } from './detector.ts';

const MIN_PER_SECOND = 40;
/** On a slow link, the commits themselves limit the rate, so a group that is falling behind has a lower threshold. */
const MIN_PER_SECOND_IF_BEHIND = 5;
const BEHIND_SECONDS = 60;
const CURRENT_MS = 30_000;

/** A group commits after each record, often enough to limit its throughput. It may want that, to minimize duplicates. */
export const commitPerRecord: Detector = ({ groups, nowMs }) =>
  groups.flatMap(({ groupId, partitions, history: { singleCommits } }) => {
    if (singleCommits === null) return [];
    const { client, perSecond, atMs } = singleCommits;
    const lag = partitions.reduce(
      (sum, { committed, owner, log }) =>
        sum + (owner && log && committed !== null ? log.highWatermark - committed : 0),
      0,
    );
    const isBehind = lag > perSecond * BEHIND_SECONDS;
    const isFrequent = perSecond >= (isBehind ? MIN_PER_SECOND_IF_BEHIND : MIN_PER_SECOND);
    return isFrequent && nowMs - atMs <= CURRENT_MS ? describe(groupId, client, perSecond) : [];
  });

function describe(groupId: string, client: Sender, perSecond: number): Found {
  const text = `${nameOf(client)} in group ${groupId} commits after every record, ${Math.round(perSecond)} times per second. Each commit is a round trip and a replicated write.`;
  const advice = `${termsOf(client).commitLess}.`;
  return found(client, { code: 'commit-per-record', status: 'note', groupId, text, advice });
}
