/** Derives the cluster layout from the number of brokers. */

/** The maximum number of controllers. A larger quorum would not make the cluster safer. */
export const MAX_CONTROLLERS = 3;
const MAX_REPLICAS = 3;
/** The maximum value of `--brokers`. It equals the number of node IDs that are available on each machine. */
export const MAX_NODES = 99;

/**
 * Returns how many brokers also act as controllers; the first brokers take this role. A two-broker cluster gets only
 * one controller, because a quorum of two voters would not tolerate a failure any better than a single voter.
 */
export function controllerCount(brokers: number): number {
  return brokers === 2 ? 1 : Math.min(brokers, MAX_CONTROLLERS);
}

export function replicationFactor(brokers: number): number {
  return Math.max(1, Math.min(brokers, MAX_REPLICAS));
}
