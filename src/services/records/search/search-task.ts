/**
 * The matching step of a search. It runs in the sandbox, because clients control its cost through their search terms
 * and messages (ADR 0076).
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import { SystemClock } from '../../../common/platform/clock.ts';
import type { Task } from '../../../common/platform/workers/sandbox.ts';
import { filterOf, messageFilterOf } from './filter.ts';
import { type FieldTerm, fieldsIn, type Sighting, stillUnseen } from './hints.ts';
import type { Content } from './searched-message.ts';

interface SearchInput {
  readonly search: string;
  /** Null stands for a message that a prefilter has ruled out. */
  readonly messages: readonly (Content | null)[];
  /** The terms whose field no earlier message had. */
  readonly unseen: readonly FieldTerm[];
  /** The task's time budget. Once it has elapsed, no more messages are examined. */
  readonly maxMs: number;
}

export interface MatchResults {
  /** Whether each examined message matches. */
  readonly matches: boolean[];
  /** The indexes of the messages whose fields were not searched, because their JSON is too large to parse. */
  readonly tooLarge: number[];
  /** What the examined messages have for the `unseen` terms. */
  readonly seen: Sighting[];
}

/** Examines at least one message. Throws INVALID_REQUEST for an invalid search. */
export const matchMessages: Task<SearchInput, MatchResults> = {
  name: 'search/match',
  errors: [KafkaError],
  run({ search, messages, unseen, maxMs }) {
    const matches: boolean[] = [];
    const tooLarge: number[] = [];
    const isMatch = filterOf(search, () => tooLarge.push(matches.length));
    // Some messages cannot match, and were sent only because they may have an unseen field.
    const mayMatch = unseen.length > 0 ? messageFilterOf(search) : () => true;
    const seen: Sighting[] = [];
    let missing = unseen;

    const clock = new SystemClock();
    const endMs = clock.monotonic() + maxMs;
    for (const message of messages) {
      matches.push(message !== null && mayMatch(message) && isMatch(message));
      if (message !== null && missing.length > 0) {
        seen.push(...fieldsIn(message, missing));
        missing = stillUnseen(missing, seen);
      }
      if (message !== null && clock.monotonic() >= endMs) break;
    }
    return { matches, tooLarge, seen };
  },
};
