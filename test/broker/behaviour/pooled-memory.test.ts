/**
 * Batch buffers are pooled (`common/collections/buffer-pool.ts`). To detect any use after free, these tests overwrite
 * each buffer as soon as it is returned to the pool.
 */
import { expect, it } from 'vitest';
import { codec } from '../../../protocol/codec.ts';
import { batches, records } from '../../../protocol/records/batch.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { responseHeader } from '../../../protocol/schema/response-header.ts';
import { Reader } from '../../../protocol/wire/reader.ts';
import * as api from '../../support/apis.ts';
import { encodeFrame, type RawClient } from '../../support/raw-client.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const VERSION = 12;
const FETCHES = 12;
const SIZES = [300, 20_000, 3000, 70_000, 200_000, 5000, 500_000, 40_000];

async function produce(client: RawClient, value: Buffer): Promise<number> {
  const batch = buildBatch([{ timestamp: 1000, key: null, value }]);
  const { responses } = await client.request(api.produce, 9, {
    acks: -1,
    timeoutMs: NEVER_MS,
    topicData: [{ name: 'orders', partitionData: [{ index: 0, records: batch }] }],
  });
  const { errorCode, baseOffset } = responses[0]!.partitionResponses[0]!;
  expect(errorCode).toBe(0);
  return baseOffset;
}

/** Fetches up to 1 MiB from `fetchOffset`, verifies each record, and resolves with their offsets. */
async function fetchFrom(client: RawClient, fetchOffset: number, version = VERSION): Promise<number[]> {
  const partition = { partition: 0, fetchOffset, currentLeaderEpoch: -1, partitionMaxBytes: 1 << 20 };
  const body = { maxWaitMs: 0, minBytes: 1, sessionEpoch: -1, topics: [{ topic: 'orders', partitions: [partition] }] };
  const reader = new Reader(await client.sendFrame(encodeFrame(api.fetch[0], version, 1, body, 'raw')));
  codec(responseHeader, version >= 12 ? 1 : 0).decode(reader);
  const stored = codec(api.fetch[1], version).decode(reader).responses[0]!.partitions[0]!.records!;
  return [...batches(stored)].map((batch) => {
    expect(batch.isValid()).toBe(true);
    const [record] = [...records(batch)];
    expect(record!.value!.equals(valueAt(record!.offset))).toBe(true);
    return record!.offset;
  });
}

function valueAt(offset: number): Buffer {
  return Buffer.alloc(SIZES[offset % SIZES.length]!, `record ${offset} `);
}

async function startWithTopic(settings: Record<string, string> = {}) {
  const samsa = await startTestBroker(settings);
  const client = await samsa.connect();
  const slow = await samsa.connect();
  await client.request(api.createTopics, 7, {
    topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }],
  });
  let end = 0;
  const produceAll = async (count: number): Promise<number> => {
    for (let i = 0; i < count; i++) expect(await produce(client, valueAt(end))).toBe(end++);
    return end;
  };
  return { samsa, client, slow, produceAll };
}

it('records read from the tail cache reach a slow consumer unchanged while the log grows', async () => {
  const { slow, produceAll } = await startWithTopic();
  let end = await produceAll(SIZES.length);
  for (let round = 0; round < 4; round++) {
    slow.socket.pause();
    const from = end - SIZES.length;
    const responses = Array.from({ length: FETCHES }, (_, i) => fetchFrom(slow, from + (i % 6)));
    // The tail cache holds 1 MiB per log. Append three times that much while the responses wait for the consumer.
    end = await produceAll(3 * SIZES.length);
    slow.socket.resume();
    for (const [i, offsets] of (await Promise.all(responses)).entries()) expect(offsets[0]).toBe(from + (i % 6));
  }
});

it('records read from a file reach a slow consumer unchanged while other consumers are reading', async () => {
  const { client, slow, produceAll } = await startWithTopic();
  // Produce enough that the earliest records are evicted from the tail cache and must be read from the file.
  await produceAll(4 * SIZES.length);
  for (let round = 0; round < 4; round++) {
    slow.socket.pause();
    const responses = Array.from({ length: FETCHES }, (_, i) => fetchFrom(slow, i % 6));
    for (let from = 8; from < 16; from++) expect((await fetchFrom(client, from))[0]).toBe(from);
    slow.socket.resume();
    for (const [i, offsets] of (await Promise.all(responses)).entries()) expect(offsets[0]).toBe(i % 6);
  }
});

it('records sent directly from a file match those read into memory, and the memory for a response is freed if the client disconnects', async () => {
  const { samsa, client, produceAll } = await startWithTopic({ 'samsa.fetch.max.in.flight.bytes': '3000000' });
  await produceAll(4 * SIZES.length);
  // Fetch versions before 10 read records into memory to check for zstd, whereas later versions can send them directly
  // from the file. Repeat several times, because the first fetches only detect the file system type.
  for (let round = 0; round < 5; round++) {
    const read = await fetchFrom(client, 3, 9);
    const sent = await fetchFrom(client, 3);
    expect(read).toEqual([3, 4, 5, 6, 7, 8, 9, 10, 11]);
    expect(sent).toEqual(read);
  }
  for (let round = 0; round < 10; round++) {
    const gone = await samsa.connect();
    gone.socket.pause();
    for (let i = 0; i < FETCHES; i++) void fetchFrom(gone, i % 6).catch(() => {});
    await fetchFrom(client, 3);
    gone.socket.destroy();
    await gone.closed;
  }
  // If the disconnect had not freed the in-flight memory, this fetch would return only one batch.
  expect(await fetchFrom(client, 3, 9)).toHaveLength(9);
});
