/**
 * The matching step of a search. It runs in the sandbox, because clients control its cost through their search terms
 * and messages (ADR 0076).
 */
import { KafkaError } from '../../../../protocol/errors.ts';
import { SystemClock } from '../../../common/platform/clock.ts';
import type { Task } from '../../../common/platform/workers/sandbox.ts';
import { filterOf } from './filter.ts';
import type { Content } from './searched-message.ts';

interface SearchInput {
  readonly search: string;
  /** Null stands for a message that a prefilter has ruled out. */
  readonly messages: readonly (Content | null)[];
  /** The task's time budget. Once it has elapsed, no more messages are examined. */
  readonly maxMs: number;
}

/**
 * Returns whether each examined message matches. At least one message is always examined. Throws INVALID_REQUEST for an
 * invalid search.
 */
export const matchMessages: Task<SearchInput, boolean[]> = {
  name: 'search/match',
  errors: [KafkaError],
  run({ search, messages, maxMs }) {
    const matches = filterOf(search);
    const clock = new SystemClock();
    const endMs = clock.monotonic() + maxMs;
    const results: boolean[] = [];
    for (const message of messages) {
      results.push(message !== null && matches(message));
      if (message !== null && clock.monotonic() >= endMs) break;
    }
    return results;
  },
};
