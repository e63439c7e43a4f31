/**
 * The current batch of reassignments started by automatic balancing. The batch is stored in the cluster metadata, so
 * that another broker can take over and finish it (ADR 0057). Its throttle rate is stored until no broker has it.
 */
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import type { Move } from '../../admin/balancer/layout.ts';
import { ALL_BROKERS } from '../../admin/excluded-brokers.ts';
import { RATES, removeReassignmentThrottles } from '../../admin/reassignment-throttles.ts';
import type { Cluster } from '../../client/cluster.ts';
import { alterConfigs } from '../../client/resources/configs.ts';
import type { MetadataImage } from '../metadata/image/image.ts';

const MOVES_KEY = 'samsa.auto.balance.moves';
const RATES_KEY = 'samsa.auto.balance.rates';

export interface Batch {
  readonly bytesPerSecond: number;
  readonly moves: readonly Move[];
}

/**
 * Returns the batch stored in the metadata, or undefined if there is none. A malformed value is treated as an empty
 * batch.
 */
export function batchIn(image: MetadataImage): Batch | undefined {
  const text = image.configs(ALL_BROKERS.type, ALL_BROKERS.name).get(MOVES_KEY);
  if (text === undefined) return undefined;
  try {
    const { bytesPerSecond, moves } = JSON.parse(text);
    if (Number.isSafeInteger(bytesPerSecond) && moves.every(isMove)) return { bytesPerSecond, moves };
  } catch {
    // The value is not valid JSON or has no `moves` array, so treat it as an empty batch.
  }
  return { bytesPerSecond: 0, moves: [] };
}

/** Stores the batch and its throttle rate in one metadata change. */
export function storeBatch(cluster: Cluster, image: MetadataImage, batch: Batch): Promise<void> {
  const rates = new Set([...ratesInUse(image), `${batch.bytesPerSecond}`]);
  return store(cluster, { [MOVES_KEY]: JSON.stringify(batch), [RATES_KEY]: [...rates].join() });
}

export function removeBatch(cluster: Cluster): Promise<void> {
  return store(cluster, { [MOVES_KEY]: '' });
}

/**
 * Removes the throttle rates that completed batches have left on running brokers, and forgets the rates that no broker
 * has. A rate is left behind if the broker was down when the batch completed, or if other reassignments were in
 * progress. Call this between batches.
 */
export async function removeLeftoverRates(cluster: Cluster, image: MetadataImage): Promise<void> {
  const inUse = ratesInUse(image);
  for (const rate of inUse) {
    if (brokersWith(image, rate).every(({ fenced }) => fenced)) continue;
    await cluster.retrying(() => removeReassignmentThrottles(cluster, { moves: [], bytesPerSecond: Number(rate) }));
  }
  if (inUse.length < storedRates(image).length) await store(cluster, { [RATES_KEY]: inUse.join() });
}

function storedRates(image: MetadataImage): string[] {
  return image.configs(ALL_BROKERS.type, ALL_BROKERS.name).get(RATES_KEY)?.split(',') ?? [];
}

function ratesInUse(image: MetadataImage): string[] {
  return storedRates(image).filter((rate) => brokersWith(image, rate).length > 0);
}

function brokersWith(image: MetadataImage, rate: string) {
  return [...image.brokers.values()].filter(({ id }) =>
    RATES.some((name) => image.configs(ConfigResourceType.BROKER, `${id}`).get(name) === rate),
  );
}

/** Sets cluster-wide configs, and deletes those whose value is empty. */
function store(cluster: Cluster, values: Readonly<Record<string, string>>): Promise<void> {
  const changes = Object.entries(values).map(([name, value]) =>
    value === ''
      ? { name, value: null, configOperation: AlterConfigOp.DELETE }
      : { name, value, configOperation: AlterConfigOp.SET },
  );
  return cluster.retrying(() => alterConfigs(cluster, ALL_BROKERS, changes));
}

function isMove({ topic, partition, from, to }: Move): boolean {
  return typeof topic === 'string' && to.length === from.length && [partition, ...from, ...to].every(Number.isInteger);
}
