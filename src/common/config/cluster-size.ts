/** Derives the cluster layout from the number of brokers. */

/** Limits the number of controllers, since a larger quorum would not make the cluster safer. */
export const MAX_CONTROLLERS = 3;
const MAX_REPLICAS = 3;
/** The maximum for `--brokers`: the number of node IDs available per machine. */
export const MAX_NODES = 99;

/**
 * Returns how many of the first brokers also act as controllers. A two-broker cluster gets only one controller, because
 * a quorum of two voters cannot tolerate a failure either.
 */
export function controllerCount(brokers: number): number {
  return brokers === 2 ? 1 : Math.min(brokers, MAX_CONTROLLERS);
}

export function replicationFactor(brokers: number): number {
  return Math.max(1, Math.min(brokers, MAX_REPLICAS));
}
