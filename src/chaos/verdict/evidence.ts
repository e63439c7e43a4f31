/** What a run leaves for the checkers. It is plain data, so a verdict needs no process and no broker. */
import type { RequestOutcome } from '../input/requests.ts';
import type { Item, Outputs } from '../outputs/item.ts';
import type { Entry, Trait } from '../run/history.ts';

export interface Evidence {
  /** Every topic that the application has read or written, and the state unless its command failed. */
  readonly outputs: Outputs;
  /** The same topics after the reference run. */
  readonly baseline: Outputs;
  /** The `--dead-letters` flags. */
  readonly deadLetterOutputs: readonly string[];
  /** The topics that the application reads, excluding lookup tables, whose records cause no output. */
  readonly readTopics: ReadonlySet<string>;
  /** Includes those to which the broker writes the dead letters of the application's share groups. */
  readonly writtenTopics: ReadonlySet<string>;
  readonly transactionalTopics: ReadonlySet<string>;
  /** By request number. A request that was never sent has no entry. */
  readonly requests: ReadonlyMap<number, RequestOutcome>;
  /** Whether the application still runs on input that Samsa cannot see, so that missing output may yet be sent. */
  readonly mayStillSend: boolean;
  /** Whether the application has left some input unprocessed. */
  readonly isUnfinished: boolean;
  /** Describes how the application failed to recover on its own. */
  readonly stall: string | undefined;
  /** Undefined without `--check`. */
  readonly isCheckPassed: boolean | undefined;
  readonly traits: ReadonlySet<Trait>;
  readonly timeline: readonly Entry[];
}

/** Whether a paused instance may have written to an output after it was replaced. A transaction would have been fenced. */
export function mayBeOverwritten({ topic }: Pick<Item, 'topic'>, { traits, transactionalTopics }: Evidence): boolean {
  return traits.has('two-instances') && !transactionalTopics.has(topic);
}
