import { RECENT_MS, type Timeout } from '../evidence.ts';
import { nameOf, termsOf } from '../libraries.ts';
import { type Detection, type Detector, found, seconds } from './detector.ts';

/** One departure at the end of the poll interval may be a coincidence, but not this many in a row. */
const MIN_SUSPECTED_TIMEOUTS = 3;

/**
 * A member has lost its partitions although its process kept running. Only kafkajs sends heartbeats between calls of
 * the handler. Other clients miss them when the process or the network stalls, which need not be the application's
 * fault.
 */
export const slowHandler: Detector = ({ groups, nowMs }) =>
  groups.flatMap(({ groupId, history: { timeout } }) => {
    // Keep the finding for one more timeout, because a handler that stays slow needs that long to time out again.
    if (timeout === null || nowMs - timeout.atMs > timeout.timeoutMs + RECENT_MS) return [];

    const isHandler = {
      poll: true,
      'suspected poll': timeout.times >= MIN_SUSPECTED_TIMEOUTS,
      session: timeout.client.family === 'kafkajs',
    }[timeout.kind];
    return describe(groupId, timeout, isHandler);
  });

function describe(groupId: string, { client, kind, timeoutMs, times }: Timeout, isHandler: boolean): Detection {
  const terms = termsOf(client);
  const interval = `${terms.pollInterval} (${seconds(timeoutMs)})`;
  const blame = isHandler ? 'The handler is probably too slow. ' : '';

  const { cause, advice } = {
    poll: { cause: `did not poll within ${interval}`, advice: `The handler is too slow. ${terms.slowHandler}.` },
    'suspected poll': {
      cause: `left after making no progress for ${interval}`,
      advice: `Unless it unsubscribed, the handler is too slow. ${terms.slowHandler}.`,
    },
    session: {
      cause: `sent no heartbeat within its session timeout (${seconds(timeoutMs)})`,
      advice: `${blame}${terms.missedHeartbeats}.`,
    },
  }[kind];

  const repeats = times > 1 ? `It has lost them ${times} times in a row, and the group has rebalanced each time. ` : '';
  const text =
    `${nameOf(client)} lost its partitions in group ${groupId}, because it ${cause}. ${repeats}` +
    'Records that it had not committed are delivered again.';
  return found(client, { code: 'slow-handler', status: isHandler ? 'warning' : 'note', groupId, text, advice });
}
