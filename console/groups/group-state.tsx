interface GroupStateProps {
  readonly state: string;
}

/** Shows a Kafka group state in lowercase words: `PreparingRebalance` becomes “preparing rebalance”. */
export function GroupState({ state }: GroupStateProps) {
  const words = state.replace(/\B[A-Z]/g, ' $&').toLowerCase();
  return <span className={state === 'Stable' ? 'badge good' : 'badge'}>{words}</span>;
}
