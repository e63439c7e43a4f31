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

const IDLE: readonly TransactionState[] = ['EMPTY', 'COMPLETE_COMMIT', 'COMPLETE_ABORT'];

/**
 * EMPTY means that a producer is initialized but has no transaction. PREPARE_* records the outcome; markers are then
 * written to all partitions, and COMPLETE_* follows. From transaction.version 2, a producer may commit or abort in
 * any idle state.
 *
 * Kafka also has the states Dead (6) and PrepareEpochFence (7), which it never writes.
 */
export const STATES: Readonly<Record<TransactionState, StateRow>> = {
  EMPTY: { id: 0, name: 'Empty', predecessors: IDLE, isIdle: true },
  ONGOING: { id: 1, name: 'Ongoing', predecessors: ['ONGOING', ...IDLE], isIdle: false },
  PREPARE_COMMIT: { id: 2, name: 'PrepareCommit', predecessors: ['ONGOING', ...IDLE], isIdle: false },
  PREPARE_ABORT: { id: 3, name: 'PrepareAbort', predecessors: ['ONGOING', ...IDLE], isIdle: false },
  COMPLETE_COMMIT: { id: 4, name: 'CompleteCommit', predecessors: ['PREPARE_COMMIT'], isIdle: true },
  COMPLETE_ABORT: { id: 5, name: 'CompleteAbort', predecessors: ['PREPARE_ABORT'], isIdle: true },
};

/** State names that filters accept, although no listed transaction ever has these states. */
const TRANSIENT_NAMES: readonly string[] = ['Dead', 'PrepareEpochFence'];

const ALL = Object.keys(STATES) as TransactionState[];

export function stateWithId(id: number): TransactionState | undefined {
  return ALL.find((state) => STATES[state].id === id);
}

export function isStateName(name: string): boolean {
  return TRANSIENT_NAMES.includes(name) || ALL.some((state) => STATES[state].name === name);
}
