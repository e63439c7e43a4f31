import { RECENT_MS } from '../evidence.ts';
import { nameOf, termsOf } from '../libraries.ts';
import { type Detector, found, seconds } from './detector.ts';

/** A member has lost its partitions although its process kept running. */
export const slowHandler: Detector = ({ groups, nowMs }) =>
  groups.flatMap(({ groupId, history: { timeout } }) => {
    // If the handler stays slow, it takes another timeout until it happens again.
    if (timeout === null || nowMs - timeout.atMs > timeout.timeoutMs + RECENT_MS) return [];
    const { client, kind, timeoutMs } = timeout;
    const terms = termsOf(client);
    const cause =
      kind === 'poll'
        ? `did not poll within max.poll.interval.ms (${seconds(timeoutMs)})`
        : `sent no heartbeat within its session timeout (${seconds(timeoutMs)})`;
    return found(client, {
      code: 'slow-handler',
      status: 'warning',
      groupId,
      text: `${nameOf(client)} lost its partitions in group ${groupId}, because it ${cause}. Records that it had not committed are delivered again.`,
      advice: `The handler is probably too slow. ${kind === 'poll' ? terms.slowHandler : terms.missedHeartbeats}.`,
    });
  });
