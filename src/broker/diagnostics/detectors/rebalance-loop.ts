import type { GroupView } from '../evidence.ts';
import { applicationOf, nameOf, type Sender, termsOf } from '../libraries.ts';
import { type Detection, type Detector, found } from './detector.ts';

const MIN_REBALANCES = 4;
/** A membership shorter than this is suspicious. Instances live longer, even between rolling restarts. */
const SHORT_LIFE_MS = 20_000;
const WINDOW_MS = 120_000;

/** One client keeps making a group rebalance, by joining and leaving or by switching its subscription. */
export const rebalanceLoop: Detector = ({ groups, nowMs }) =>
  groups.flatMap((group) => {
    const { groupId, history } = group;
    const flaps = mostOften(history.flaps.filter(({ atMs }) => nowMs - atMs < WINDOW_MS));
    if (flaps !== undefined) return describeFlaps(groupId, flaps[0]!.client, flaps.length);

    const visits = shortVisits(group, nowMs);
    return visits === undefined ? [] : describeVisits(groupId, visits[0]!.client, visits.length);
  });

function describeFlaps(groupId: string, client: Sender, times: number): Detection {
  const text =
    `Group ${groupId} keeps rebalancing, because ${nameOf(client)} has switched its subscription ` +
    `back and forth ${times} times within two minutes.`;
  const advice = 'Subscribe once, to all topics. To stop reading a topic for a while, pause its partitions.';
  return found(client, { code: 'rebalance-loop', status: 'warning', groupId, text, advice });
}

function describeVisits(groupId: string, client: Sender, times: number): Detection {
  const text =
    `Group ${groupId} keeps rebalancing, because ${nameOf(client)} has joined and left it ${times} times ` +
    'within two minutes. Each rebalance interrupts the other members.';
  const advice =
    'Check whether it is crashing. Otherwise, keep one consumer open ' +
    `instead of creating a new one for each task, or give it its own ${termsOf(client).groupId}.`;
  return found(client, { code: 'rebalance-loop', status: 'warning', groupId, text, advice });
}

/**
 * Finds one application's short memberships. Another member must have stayed throughout, which rules out a rolling
 * restart.
 */
function shortVisits({ history: { memberships } }: GroupView, nowMs: number) {
  const stayedSinceMs = memberships.reduce(
    (min, { end, joinedMs }) => (end === null ? Math.min(min, joinedMs) : min),
    Number.POSITIVE_INFINITY,
  );

  const short = memberships.filter(({ joinedMs, endedMs, isStatic }) => {
    // A static member restarts without a rebalance.
    if (isStatic || endedMs === null) return false;

    const hasAnotherStayed = joinedMs > stayedSinceMs;
    const wasShort = endedMs - joinedMs < SHORT_LIFE_MS;
    const isRecent = nowMs - endedMs < WINDOW_MS;
    return hasAnotherStayed && wasShort && isRecent;
  });

  // Instances that came and went together were one scaling event.
  const consecutive = short
    .toSorted((a, b) => a.joinedMs - b.joinedMs)
    .filter(({ joinedMs }, at, sorted) => at === 0 || joinedMs >= sorted[at - 1]!.endedMs!);
  return mostOften(consecutive);
}

function mostOften<T extends { readonly client: Sender }>(events: readonly T[]): T[] | undefined {
  const byApplication = Map.groupBy(events, ({ client }) => applicationOf(client));
  return byApplication.values().find(({ length }) => length >= MIN_REBALANCES);
}
