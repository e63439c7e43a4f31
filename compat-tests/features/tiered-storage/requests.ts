/** Requests shared by the tiered storage suites. */
import assert from 'node:assert/strict';
import type { Raw } from '../../harness/raw/connection.ts';

export type Configs = Record<string, unknown>;

export interface Outcome {
  readonly errorCode: number;
  readonly errorMessage: string | null;
}

/** The ListOffsets sentinel timestamps. */
export const MARKS = {
  latest: -1,
  earliest: -2,
  maxTimestamp: -3,
  earliestLocal: -4,
  latestTiered: -5,
  earliestPending: -6,
};

/** Creates a topic, and resolves with the topic's entry in the CreateTopics response. */
export async function createTopic(raw: Raw, name: string, configs: Configs, numPartitions = 1) {
  const entries = Object.entries(configs).map(([key, value]) => ({ name: key, value: String(value) }));
  const topics = [{ name, numPartitions, replicationFactor: 1, configs: entries }];
  return (await raw.request('CreateTopics', 7, { topics, timeoutMs: 30_000 })).topics[0]!;
}

export function assertDone({ errorCode, errorMessage }: Outcome) {
  assert.equal(errorCode, 0, errorMessage ?? undefined);
}

/** Sends a ListOffsets request, and resolves with the partition's entry in the response. */
export async function listOffset(raw: Raw, name: string, partitionIndex: number, timestamp: number) {
  const topics = [{ name, partitions: [{ partitionIndex, timestamp: BigInt(timestamp) }] }];
  const response = await raw.request('ListOffsets', 11, { replicaId: -1, topics, timeoutMs: 30_000 });
  return response.topics[0]!.partitions[0]!;
}
