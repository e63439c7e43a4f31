/**
 * The current batch of reassignments started by automatic balancing. The batch is stored in the cluster metadata, so
 * that another broker can take over and finish it (ADR 0062).
 */
import { AlterConfigOp } from '../../../protocol/constants.ts';
import type { Move } from '../../admin/balancer/layout.ts';
import { ALL_BROKERS } from '../../admin/excluded-brokers.ts';
import type { Cluster } from '../../client/cluster.ts';
import { alterConfigs } from '../../client/configs.ts';
import type { MetadataImage } from '../metadata/image/image.ts';

const KEY = 'samsa.auto.balance.moves';

export interface Batch {
  readonly bytesPerSecond: number;
  readonly moves: readonly Move[];
}

/**
 * Returns the batch stored in the metadata, or undefined if there is none. A malformed value is treated as an empty
 * batch.
 */
export function batchIn(image: MetadataImage): Batch | undefined {
  const text = image.configs(ALL_BROKERS.type, ALL_BROKERS.name).get(KEY);
  if (text === undefined) return undefined;
  try {
    const { bytesPerSecond, moves } = JSON.parse(text);
    if (Number.isSafeInteger(bytesPerSecond) && moves.every(isMove)) return { bytesPerSecond, moves };
  } catch {
    // The value is not valid JSON or has no `moves` array, so treat it as an empty batch.
  }
  return { bytesPerSecond: 0, moves: [] };
}

/** Stores the batch in the metadata, or removes it if null. */
export function storeBatch(cluster: Cluster, batch: Batch | null): Promise<void> {
  const configOperation = batch === null ? AlterConfigOp.DELETE : AlterConfigOp.SET;
  const change = { name: KEY, value: batch && JSON.stringify(batch), configOperation };
  return cluster.retrying(() => alterConfigs(cluster, ALL_BROKERS, [change]));
}

function isMove({ topic, partition, from, to }: Move): boolean {
  return typeof topic === 'string' && to.length === from.length && [partition, ...from, ...to].every(Number.isInteger);
}
