/** Derives the cluster layout from the number of brokers. */

/** Limits the number of controllers, since a larger quorum would not make the cluster safer. */
export const MAX_CONTROLLERS = 3;
const MAX_REPLICAS = 3;
/** The maximum for `--brokers`: the number of node IDs available per machine. */
export const MAX_NODES = 99;

/**
 * The first brokers double as controllers. A two-voter quorum tolerates no failure, so a two-broker cluster gets one
 * controller.
 */
export function controllerCount(brokers: number): number {
  return brokers === 2 ? 1 : Math.min(brokers, MAX_CONTROLLERS);
}

export function replicationFactor(brokers: number): number {
  return Math.max(1, Math.min(brokers, MAX_REPLICAS));
}
