import { readdirSync, readlinkSync } from 'node:fs';
import { expect, it } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import * as api from '../../support/apis.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const PARTITIONS = 300;
const MOST_OPEN = 16;
/** A fetch of more partitions has a time limit, so on a slow machine it may return no records for the last ones. */
const PER_FETCH = 100;

/** Counts the `.log` files under a directory that this process has open, if the OS exposes them. */
function openLogs(directory: string): number {
  if (process.platform !== 'linux') return 0;
  const targets = readdirSync('/proc/self/fd').map((descriptor) => {
    try {
      return readlinkSync(`/proc/self/fd/${descriptor}`);
    } catch {
      // The file descriptor that was used to list the directory has already been closed, so skip it.
      return '';
    }
  });
  // Count only the logs of the test topic, not the metadata log.
  return targets.filter((path) => path.startsWith(`${directory}/many-`) && path.endsWith('.log')).length;
}

async function produceToAll(client: RawClient, round: number): Promise<void> {
  const partitionData = Array.from({ length: PARTITIONS }, (_, index) => ({
    index,
    records: buildBatch([{ timestamp: Date.now(), key: null, value: Buffer.from(`${round} of ${index}.`) }]),
  }));
  const { responses } = await client.request(api.produce, 9, {
    acks: -1,
    timeoutMs: NEVER_MS,
    transactionalId: null,
    topicData: [{ name: 'many', partitionData }],
  });
  const results = responses[0]!.partitionResponses.map(({ index, errorCode, baseOffset }) => [
    index,
    errorCode,
    baseOffset,
  ]);
  expect(results.sort(([a], [b]) => a! - b!)).toEqual(Array.from({ length: PARTITIONS }, (_, i) => [i, 0, round]));
}

async function fetchAll(client: RawClient, rounds: number): Promise<void> {
  for (let first = 0; first < PARTITIONS; first += PER_FETCH) await fetchFrom(client, first, rounds);
}

async function fetchFrom(client: RawClient, first: number, rounds: number): Promise<void> {
  const partitions = Array.from({ length: PER_FETCH }, (_, index) => ({
    partition: first + index,
    fetchOffset: 0,
    partitionMaxBytes: 100_000,
  }));
  const { responses } = await client.request(api.fetch, 11, {
    replicaId: -1,
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: 100_000_000,
    isolationLevel: 0,
    sessionId: 0,
    sessionEpoch: -1,
    topics: [{ topic: 'many', partitions }],
    forgottenTopicsData: [],
    rackId: '',
  });
  for (const { partitionIndex, errorCode, records } of responses[0]!.partitions) {
    expect(errorCode).toBe(0);
    const text = String(records);
    for (let round = 0; round < rounds; round++) expect(text).toContain(`${round} of ${partitionIndex}.`);
  }
}

it('hundreds of partitions can be written and read with few open files, before and after a restart', {
  tags: 'long',
}, async () => {
  const samsa = await startTestBroker({ 'samsa.log.max.open.files': String(MOST_OPEN) });
  const client = await samsa.connect();
  const topic = { name: 'many', numPartitions: PARTITIONS, replicationFactor: 1 };
  await client.request(api.createTopics, 7, { topics: [topic] });
  for (let round = 0; round < 3; round++) {
    await produceToAll(client, round);
    expect(openLogs(samsa.directory)).toBeLessThanOrEqual(MOST_OPEN);
  }
  const again = await samsa.restart();
  expect(openLogs(again.directory)).toBe(0);
  const reader = await again.connect();
  await fetchAll(reader, 3);
  expect(openLogs(again.directory)).toBeLessThanOrEqual(MOST_OPEN);
  await produceToAll(reader, 3);
  await fetchAll(reader, 4);
});
