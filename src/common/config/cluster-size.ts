/** The shape of a cluster of which only the number of brokers is given. */

/** More would not make the cluster safer. */
export const MAX_CONTROLLERS = 3;
const MAX_REPLICAS = 3;
/** The most that `--brokers` allows. A machine has so many node ids. */
export const MAX_NODES = 99;

/** The first brokers are also controllers. A quorum of two stops when either of them does, so two brokers have one. */
export function controllerCount(brokers: number): number {
  return brokers === 2 ? 1 : Math.min(brokers, MAX_CONTROLLERS);
}

export function replicationFactor(brokers: number): number {
  return Math.max(1, Math.min(brokers, MAX_REPLICAS));
}
