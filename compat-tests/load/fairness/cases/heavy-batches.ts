/**
 * Test cases with batches that are expensive to validate. Most of the batches expand from 0.03 MB to 33 MB when
 * decompressed.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import type { Broker } from '../../../harness/broker.ts';
import type { BodyOf } from '../../../harness/http.ts';
import { GZIP, rawBatch, varint } from '../../../harness/raw/batch.ts';
import { Raw } from '../../../harness/raw/connection.ts';
import type { Case } from '../case.ts';

const recordCount = 33;
const valueBytes = 1_000_000;
const topic = 'compressed';
const responseTimeoutMs = 120_000;

let batch: Buffer;

/** Builds a batch of records that have the same key and large values. */
function heldBatch() {
  const value = Buffer.alloc(valueBytes);
  const records = Array.from({ length: recordCount }, (_, offset) => {
    const fields = Buffer.concat([
      Buffer.of(0, 0),
      varint(offset),
      varint(1),
      Buffer.from('k'),
      varint(valueBytes),
      value,
    ]);
    return [varint(fields.length + 1), fields, Buffer.of(0)];
  });
  return rawBatch([gzipSync(Buffer.concat(records.flat()))], { count: recordCount, flags: GZIP });
}

/** Builds a batch with as many minimum-size records as will fit. */
function smallRecords() {
  const records = Array.from({ length: 95_000 }, (_, offset) => {
    const fields = Buffer.concat([Buffer.of(0, 0), varint(offset), Buffer.of(1, 1, 0)]);
    return Buffer.concat([varint(fields.length), fields]);
  });
  return rawBatch([Buffer.concat(records)], { count: records.length });
}

async function createTopic({ address }: Broker, configs: Record<string, string> = {}, numPartitions = 1) {
  batch ??= heldBatch();
  const client = await Raw.connect(address, { responseTimeoutMs });
  const { topics } = await client.request('CreateTopics', 6, {
    topics: [
      {
        name: topic,
        numPartitions,
        replicationFactor: 1,
        assignments: [],
        configs: Object.entries(configs).map(([name, value]) => ({ name, value })),
      },
    ],
    timeoutMs: 10_000,
  });
  client.close();
  if (topics[0]!.errorCode !== 0) throw new Error(`CreateTopics: ${topics[0]!.errorMessage}`);
}

/** Produces the batch to `partitions` partitions in one request, and returns the error codes. */
async function produce({ address }: Broker, partitions = 1, records = batch) {
  const client = await Raw.connect(address, { responseTimeoutMs });
  const { responses } = await client.request('Produce', 9, {
    transactionalId: null,
    acks: -1,
    timeoutMs: 60_000,
    topicData: [{ name: topic, partitionData: Array.from({ length: partitions }, (_, index) => ({ index, records })) }],
  });
  client.close();
  return responses[0]!.partitionResponses.map(({ errorCode }) => errorCode);
}

function expectAll(codes: number[], expected: number) {
  if (!codes.every((code) => code === expected)) throw new Error(`Produce: errors ${codes}, not ${expected}`);
}

const messageTooLarge = 10;

export const heavyBatches: Case[] = [
  {
    name: 'ninety batches of small records in one request',
    prepare: (broker) => createTopic(broker, {}, 90),
    run: async (broker) => expectAll(await produce(broker, 90, smallRecords()), 0),
  },
  {
    name: 'six lookups by timestamp in a batch that decompresses to 33 MB',
    async prepare(broker) {
      await createTopic(broker);
      expectAll(await produce(broker), 0);
    },
    async run({ address }) {
      const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: 1n }];
      const topics = [{ name: topic, partitions }];
      const found = await Promise.all(
        Array.from({ length: 6 }, async () => {
          const client = await Raw.connect(address, { responseTimeoutMs });
          const response = await client.request('ListOffsets', 7, { replicaId: -1, topics });
          client.close();
          return response.topics[0]!.partitions[0]!.offset;
        }),
      );
      if (found.some((offset) => offset !== 0)) throw new Error(`ListOffsets: ${found}`);
    },
  },
  ...[8, 20].map(
    (count): Case => ({
      name: `${count} batches that decompress to 33 MB, produced to a compacted topic in one request`,
      prepare: (broker) => createTopic(broker, { 'cleanup.policy': 'compact' }, count),
      run: async (broker) => expectAll(await produce(broker, count), 0),
    }),
  ),
  {
    name: 'four batches that decompress to 33 MB, produced to a topic that stores them uncompressed',
    prepare: (broker) => createTopic(broker, { 'compression.type': 'uncompressed' }, 4),
    run: async (broker) => expectAll(await produce(broker, 4), messageTooLarge),
  },
  {
    name: 'HTTP consumers of a batch that decompresses to 33 MB',
    async prepare(broker) {
      await createTopic(broker);
      expectAll(await produce(broker), 0);
    },
    async run({ url }) {
      const counts = await Promise.all(
        Array.from({ length: 4 }, async () => {
          const response = await fetch(`${url}/consume?topic=${topic}&max=3&format=base64`);
          return response.ok ? ((await response.json()) as BodyOf<'page'>).messages.length : response.status;
        }),
      );
      return `responses ${counts}`;
    },
  },
  {
    name: 'compaction of a batch that decompresses to 33 MB',
    broker: { settings: ['log.cleaner.backoff.ms=100'] },
    async prepare(broker) {
      await createTopic(broker, {
        'cleanup.policy': 'compact',
        'min.cleanable.dirty.ratio': '0',
        'segment.ms': '1000',
      });
    },
    async run(broker) {
      for (let round = 0; round < 3; round++) {
        expectAll(await produce(broker), 0);
        await sleep(1500);
      }
    },
  },
];
