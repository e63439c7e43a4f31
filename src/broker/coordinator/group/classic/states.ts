export type ClassicState = 'EMPTY' | 'PREPARING_REBALANCE' | 'COMPLETING_REBALANCE' | 'STABLE' | 'DEAD';

export const VALID_PREDECESSORS: Readonly<Record<ClassicState, readonly ClassicState[]>> = {
  EMPTY: ['PREPARING_REBALANCE'],
  PREPARING_REBALANCE: ['STABLE', 'COMPLETING_REBALANCE', 'EMPTY'],
  COMPLETING_REBALANCE: ['PREPARING_REBALANCE'],
  STABLE: ['COMPLETING_REBALANCE'],
  DEAD: ['STABLE', 'PREPARING_REBALANCE', 'COMPLETING_REBALANCE', 'EMPTY', 'DEAD'],
};

/** The group state names that clients see. */
export const STATE_NAMES: Readonly<Record<ClassicState, string>> = {
  EMPTY: 'Empty',
  PREPARING_REBALANCE: 'PreparingRebalance',
  COMPLETING_REBALANCE: 'CompletingRebalance',
  STABLE: 'Stable',
  DEAD: 'Dead',
};
