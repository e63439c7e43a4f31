/** The states of a transactional ID (Kafka's `TransactionState`). */
export type TransactionState =
  'EMPTY' | 'ONGOING' | 'PREPARE_COMMIT' | 'PREPARE_ABORT' | 'COMPLETE_COMMIT' | 'COMPLETE_ABORT';

interface StateRow {
  /** The numeric code that represents the state in __transaction_state records. */
  readonly id: number;
  /** The state name that is reported to clients. */
  readonly name: string;
  readonly predecessors: readonly TransactionState[];
  /** Whether a transactional ID in this state may expire. */
  readonly isIdle: boolean;
}

/**
 * EMPTY means that a producer is initialized but has no transaction. PREPARE_* records the outcome; markers are then
 * written to all partitions, and COMPLETE_* follows. From transaction.version 2, a producer may commit or abort in
 * any idle state.
 *
 * Kafka also has the states Dead (6) and PrepareEpochFence (7), which it never writes.
 */
export const STATES: Readonly<Record<TransactionState, StateRow>> = {
  EMPTY: {
    id: 0,
    name: 'Empty',
    predecessors: ['EMPTY', 'COMPLETE_COMMIT', 'COMPLETE_ABORT'],
    isIdle: true,
  },
  ONGOING: {
    id: 1,
    name: 'Ongoing',
    predecessors: ['ONGOING', 'EMPTY', 'COMPLETE_COMMIT', 'COMPLETE_ABORT'],
    isIdle: false,
  },
  PREPARE_COMMIT: {
    id: 2,
    name: 'PrepareCommit',
    predecessors: ['ONGOING', 'EMPTY', 'COMPLETE_COMMIT', 'COMPLETE_ABORT'],
    isIdle: false,
  },
  PREPARE_ABORT: {
    id: 3,
    name: 'PrepareAbort',
    predecessors: ['ONGOING', 'EMPTY', 'COMPLETE_COMMIT', 'COMPLETE_ABORT'],
    isIdle: false,
  },
  COMPLETE_COMMIT: { id: 4, name: 'CompleteCommit', predecessors: ['PREPARE_COMMIT'], isIdle: true },
  COMPLETE_ABORT: { id: 5, name: 'CompleteAbort', predecessors: ['PREPARE_ABORT'], isIdle: true },
};

/** State names that filters accept, although no listed transaction ever has these states. */
const TRANSIENT_NAMES: readonly string[] = ['Dead', 'PrepareEpochFence'];

const BY_ID = new Map(entries().map(([state, { id }]) => [id, state]));
const NAMES: ReadonlySet<string> = new Set([...entries().map(([, { name }]) => name), ...TRANSIENT_NAMES]);

export function stateWithId(id: number): TransactionState | undefined {
  return BY_ID.get(id);
}

export function isStateName(name: string): boolean {
  return NAMES.has(name);
}

function entries(): [TransactionState, StateRow][] {
  return Object.entries(STATES) as [TransactionState, StateRow][];
}
