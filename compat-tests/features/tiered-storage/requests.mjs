/** Requests shared by the tiered storage suites. `raw` is a `support/raw.mjs` connection. */
import assert from 'node:assert/strict';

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
export async function createTopic(raw, name, configs, numPartitions = 1) {
  const entries = Object.entries(configs).map(([key, value]) => ({ name: key, value: String(value) }));
  const topics = [{ name, numPartitions, replicationFactor: 1, configs: entries }];
  return (await raw.request('CreateTopics', 7, { topics, timeoutMs: 30_000 })).topics[0];
}

export function assertDone({ errorCode, errorMessage }) {
  assert.equal(errorCode, 0, errorMessage ?? undefined);
}

/** Sends a ListOffsets request, and resolves with the partition's entry in the response. */
export async function listOffset(raw, name, partitionIndex, timestamp) {
  const topics = [{ name, partitions: [{ partitionIndex, timestamp: BigInt(timestamp) }] }];
  const response = await raw.request('ListOffsets', 11, { replicaId: -1, topics, timeoutMs: 30_000 });
  return response.topics[0].partitions[0];
}
