import { explanationOf, isTransient } from '../error-codes.ts';
import { type Failure, TRANSIENT_GAP_MS } from '../evidence.ts';
import { nameOf, termsOf } from '../libraries.ts';
import { type Detection, type Detector, found } from './detector.ts';

const MIN_REPEATS = 3;
/** A transient error is reported after this long, which exceeds a leader election or a coordinator failover. */
const TRANSIENT_MS = 15_000;

/**
 * The broker keeps returning an error to a client. An error that is always a mistake is a warning the first time,
 * because many clients do not retry it.
 */
export const requestFailed: Detector = ({ failures, nowMs }) =>
  failures.flatMap((failure) => {
    const { api, error, count, sinceMs, atMs } = failure;
    if (explanationOf(error).isMistakeIn?.test(api)) return describe(failure, 'warning');

    const hasLasted = !isTransient(error) || (atMs - sinceMs >= TRANSIENT_MS && nowMs - atMs < TRANSIENT_GAP_MS);
    return count >= MIN_REPEATS && hasLasted ? describe(failure, 'note') : [];
  });

function describe(failure: Failure, status: Detection['status']): Detection {
  const { client, api, error, message, count, groupId, topic, transactionalId } = failure;
  const { cause, fix, commandsFor } = explanationOf(error);
  const times = count > 1 ? ` ${count} times` : '';
  const subject = topic ?? (groupId === null ? transactionalId : `group ${groupId}`);
  const request = subject === null ? api : `${api} for ${subject}`;
  const reason = (message ?? cause)?.replace(/\.?$/, '.');
  const why = reason === undefined ? '' : ` ${reason[0]!.toUpperCase()}${reason.slice(1)}`;

  const text = `${nameOf(client)} has received ${error}${times} from ${request}.${why}`;
  const advice = fix(termsOf(client), failure);
  const commands = commandsFor?.(failure) ?? [];
  return found(client, { code: 'request-failed', status, groupId, topic, transactionalId, text, advice, commands });
}
