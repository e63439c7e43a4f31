/** States, for each cause of a loss or a wrong order, the events around the affected input that show it. */
import type { Cause } from './cause-texts.ts';
import type { Evidence } from './evidence.ts';
import { eventsOf, FAILURES, type Input, type RecordEvent } from './record-events.ts';

/** Events in this order, with any others between them. A list within it stands for any one of its events. */
type Sequence = readonly (RecordEvent | readonly RecordEvent[])[];

interface Rule {
  readonly cause: Cause;
  readonly present: Sequence;
  /** None of these may occur. */
  readonly absent: readonly Sequence[];
}

const CONSUMED: readonly RecordEvent[] = ['fetched', 'redelivered'];
/** The failures whose moment is known. During an outage, the application's attempts do not reach Samsa. */
const SEEN_FAILURES: readonly RecordEvent[] = ['call-failed', 'call-abandoned', 'call-unconfirmed', 'write-refused'];
const LOST_WRITES: readonly RecordEvent[] = ['write-refused', 'write-dropped', 'broker-down'];
const INTERRUPTIONS: readonly RecordEvent[] = ['restarted', ...FAILURES, 'write-dropped'];

const AHEAD_OF_RETRY: readonly Rule[] = [
  { cause: 'commitAheadOfRetry', present: [CONSUMED, SEEN_FAILURES, 'committed', 'late-retry'], absent: [] },
  {
    cause: 'commitAheadOfRetry',
    present: [CONSUMED, 'dependency-down', 'committed', 'call-succeeded'],
    absent: [['call-succeeded', 'committed'], ['restarted']],
  },
];

/** The application keeps running after a failure, and gets through its input without a retry. */
function movesOn(cause: Cause, failures: readonly RecordEvent[]): Rule {
  return { cause, present: [failures, 'finished'], absent: [['late-retry']] };
}

/** The first rule that fits names the cause. */
export const LOSS_RULES: readonly Rule[] = [
  { cause: 'droppedBatch', present: [CONSUMED, 'bad-record'], absent: [[FAILURES]] },
  { cause: 'skippedAsDone', present: ['redelivered', 'finished'], absent: [[INTERRUPTIONS]] },
  { cause: 'latestOffset', present: [CONSUMED, 'restarted'], absent: [['committed']] },
  ...AHEAD_OF_RETRY,

  // The commit is a part of the shutdown.
  { cause: 'commitOnShutdown', present: [CONSUMED, FAILURES, 'terminated', 'committed'], absent: [] },
  { cause: 'commitOnShutdown', present: [CONSUMED, 'terminated', FAILURES, 'committed'], absent: [] },
  { cause: 'earlyExit', present: [CONSUMED, 'terminated', 'committed', ['write-dropped', 'call-dropped']], absent: [] },
  { cause: 'abandonedBatch', present: [CONSUMED, 'terminated', 'committed'], absent: [[FAILURES, 'committed']] },
  {
    cause: 'commitOnClose',
    present: [CONSUMED, SEEN_FAILURES, 'committed', 'exited'],
    absent: [['terminated'], ['worked-on']],
  },
  { cause: 'commitBeforeExit', present: [CONSUMED, FAILURES, 'committed', 'exited'], absent: [['terminated']] },

  movesOn('ignoredStatus', ['call-failed']),
  movesOn('abandonedWork', ['call-unconfirmed']),
  movesOn('swallowedDependencyError', ['dependency-down', 'call-abandoned']),
  movesOn('skippedAbort', ['aborted']),
  movesOn('swallowedError', LOST_WRITES),

  // The commit comes first, and then the instance ends.
  { cause: 'earlyCommit', present: [CONSUMED, 'committed', 'restarted'], absent: [[FAILURES, 'committed']] },
  { cause: 'earlyResponse', present: ['requested', 'committed', 'restarted'], absent: [[FAILURES, 'committed']] },
  { cause: 'earlyAcknowledgement', present: ['acquired', 'restarted'], absent: [[FAILURES]] },
  { cause: 'earlyExit', present: ['started', 'terminated', 'write-dropped'], absent: [] },
  { cause: 'skippedAsSent', present: ['started', 'write-dropped', 'restarted'], absent: [] },

  // Nothing has failed.
  { cause: 'overflow', present: ['backlog', 'finished'], absent: [[INTERRUPTIONS]] },
  { cause: 'commitOnRevoke', present: ['rebalances', 'committed'], absent: [[INTERRUPTIONS], ['call-succeeded']] },
];

/** These apply to an update that has overwritten a later one. */
export const ORDER_RULES: readonly Rule[] = [
  ...AHEAD_OF_RETRY,
  { cause: 'lateRetry', present: [[...FAILURES, 'call-repeated', 'write-dropped']], absent: [] },
];

/**
 * Returns the cause for the first affected item that has one. If an item may stem from several inputs, and their events
 * show different causes, it has none.
 * @param inputs for each item, the inputs from which it may stem
 */
export function causeFrom(rules: readonly Rule[], inputs: readonly (readonly Input[])[], evidence: Evidence): Cause {
  for (const candidates of inputs) {
    const causes = candidates.flatMap((input) => {
      const events = eventsOf(input, evidence);
      const fits = ({ present, absent }: Rule): boolean =>
        occurs(present, events) && !absent.some((sequence) => occurs(sequence, events));
      return rules.find(fits)?.cause ?? [];
    });
    if (new Set(causes).size === 1) return causes[0]!;
  }
  return 'unknown';
}

function occurs(sequence: Sequence, events: readonly RecordEvent[]): boolean {
  const steps = sequence.map((step) => [step].flat());
  let matched = 0;
  for (const event of events) {
    if (steps[matched]?.includes(event)) matched++;
  }
  return matched === steps.length;
}
