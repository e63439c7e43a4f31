interface GroupStateProps {
  readonly state: string;
  /** Whether a warning concerns the group. A stable group can still be stuck. */
  readonly hasWarning?: boolean;
}

/** Shows a Kafka group state in lowercase words: `PreparingRebalance` becomes “preparing rebalance”. */
export function GroupState({ state, hasWarning = false }: GroupStateProps) {
  const words = state.replace(/\B[A-Z]/g, ' $&').toLowerCase();
  if (hasWarning) return <span className="badge warning">{words}, with a warning</span>;
  return <span className={state === 'Stable' ? 'badge good' : 'badge'}>{words}</span>;
}
