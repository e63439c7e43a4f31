import type { MetadataImage } from './image/image.ts';

/**
 * Returns the broker that runs cluster-wide background tasks. This is the active controller if that node is also a live
 * broker, and otherwise the live broker with the lowest ID. A controller-only node cannot run these tasks, because it
 * has no credentials for the inter-broker listener.
 */
export function adminBrokerOf({ brokers, controllerId }: Pick<MetadataImage, 'brokers' | 'controllerId'>): number {
  const live = [...brokers.values()].flatMap(({ id, fenced, inControlledShutdown }) =>
    fenced || inControlledShutdown ? [] : [id],
  );
  return live.includes(controllerId) ? controllerId : Math.min(...live);
}
