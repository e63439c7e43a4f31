import { describe, expect, it } from 'vitest';
import { buildBatch } from '../../../protocol/records/builder.ts';
import { brokerHandlers } from '../../../src/broker/handlers/table.ts';
import { type Random, seededRandom } from '../../../src/common/platform/random.ts';
import * as api from '../../support/apis.ts';
import { encodeFrame, RawClient } from '../../support/raw-client.ts';
import { startTestBroker, type TestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

/** Sends malformed bytes. The broker must respond or close the connection; it must never hang. */
async function send(samsa: TestBroker, bytes: Buffer, half = true): Promise<void> {
  const client = await RawClient.connect(samsa.port);
  client.sendBytes(bytes);
  // After a half-close no more bytes can arrive, so the broker must close the connection itself.
  if (half) client.socket.end();
  await client.closed;
}

function sized(frame: Buffer, size = frame.length): Buffer {
  const prefix = Buffer.alloc(4);
  prefix.writeInt32BE(size);
  return Buffer.concat([prefix, frame]);
}

/** Asserts that the broker still responds to requests and has not lost any acknowledged records. */
async function expectAlive(samsa: TestBroker, client: RawClient, endOffset: number): Promise<void> {
  const { topics } = await client.request(api.listOffsets, 7, {
    replicaId: -1,
    topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: -1n }] }],
  });
  expect(topics[0]?.partitions[0]).toMatchObject({ errorCode: 0, offset: endOffset });
  const fresh = await samsa.connect();
  expect((await fresh.request(api.metadata, 12, { topics: [] })).brokers).toHaveLength(1);
}

async function withRecord() {
  const samsa = await startTestBroker({ 'socket.request.max.bytes': '1000000' });
  const client = await samsa.connect();
  await client.request(api.createTopics, 7, { topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }] });
  const { responses } = await client.request(api.produce, 9, produceBody());
  expect(responses[0]?.partitionResponses[0]?.errorCode).toBe(0);
  return { samsa, client };
}

function produceBody() {
  const records = buildBatch([{ timestamp: 1, key: null, value: Buffer.from('kept') }]);
  return { acks: -1, timeoutMs: NEVER_MS, topicData: [{ name: 'orders', partitionData: [{ index: 0, records }] }] };
}

describe('malformed input', () => {
  it.each([
    ['a frame length of 2 GiB', sized(Buffer.from('00120000', 'hex'), 0x7fffffff)],
    ['a negative frame length', sized(Buffer.from('00120000', 'hex'), -1)],
    ['a frame length of −2^31', sized(Buffer.from('00120000', 'hex'), -(2 ** 31))],
    ['an empty frame', sized(Buffer.alloc(0))],
    ['a frame of one byte', sized(Buffer.alloc(1))],
    ['a truncated header', sized(Buffer.from('001200000000', 'hex'))],
    ['an HTTP request', Buffer.from('GET / HTTP/1.1\r\nHost: localhost\r\n\r\n')],
    ['a TLS handshake', Buffer.from('16030100c8010000c40303', 'hex')],
    [
      'a client ID that extends past the frame',
      sized(Buffer.from('0012000000000001 7fff 61'.replaceAll(' ', ''), 'hex')),
    ],
    ['an array of 2^31 − 1 topics', sized(Buffer.from('0003000100000001ffff7fffffff', 'hex'))],
    ['an array of −2 topics', sized(Buffer.from('0003000100000001fffffffffffe', 'hex'))],
  ])('%s does not affect other clients', async (_what, bytes) => {
    const { samsa, client } = await withRecord();
    await send(samsa, bytes);
    await expectAlive(samsa, client, 1);
  });

  it('a batch with a bad CRC is rejected, and nothing is appended', async () => {
    const { samsa, client } = await withRecord();
    const body = produceBody();
    body.topicData[0]!.partitionData[0]!.records[30]! ^= 1;
    const { responses } = await client.request(api.produce, 9, body);
    expect(responses[0]?.partitionResponses[0]?.errorCode).toBe(2);
    await expectAlive(samsa, client, 1);
  });

  it('a request with more than 10,000 tagged fields closes the connection, as in Kafka', async () => {
    const client = await (await startTestBroker()).connect();
    const request = (count: number) => {
      const unknownTaggedFields = Array.from({ length: count }, () => ({ tag: 99, data: Buffer.alloc(0) }));
      const software = { clientSoftwareName: 'raw', clientSoftwareVersion: '1' };
      return client.request(api.apiVersions, 4, { ...software, unknownTaggedFields });
    };
    expect((await request(10_000)).errorCode).toBe(0);
    await expect(request(10_001)).rejects.toThrow('connection closed');
  });

  it('random frames, random bodies and corrupted requests never crash the broker', async () => {
    const { samsa, client } = await withRecord();
    const random = seededRandom(20261124);
    const good = encodeFrame(api.produce[0], 9, 1, produceBody());
    for (let round = 0; round < 300; round++) await send(samsa, hostileBytes(random, good));
    const { topics } = await client.request(api.listOffsets, 7, {
      replicaId: -1,
      topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: -1n }] }],
    });
    // A corrupted Produce request may still be valid, so only check that the log is intact.
    await expectAlive(samsa, client, topics[0]!.partitions[0]!.offset);
  });
});

describe('responses that would be far larger than their requests', () => {
  it.each([1900, 12_000])(
    '%i entries under a long name get 1 MiB of error messages, and all their codes',
    async (length) => {
      const client = await (await startTestBroker()).connect();
      const partitionIndexes = Array.from({ length }, (_, index) => index);
      // The longest name that an error message quotes in full.
      const name = '€'.repeat(249);
      const { topics } = await client.request(api.describeProducers, 0, {
        topics: [{ name, partitionIndexes }],
      });
      const { partitions } = topics[0]!;
      expect(partitions.filter(({ errorCode }) => errorCode === 17)).toHaveLength(length);
      expect(partitions[0]!.errorMessage).toContain(name);
      const messages = partitions.map(({ errorMessage }) => errorMessage).join('');
      expect(Buffer.byteLength(messages)).toBeLessThan(1024 * 1024 + 2000);
    },
  );

  it('a Produce response lists 10,000 invalid records, and rejects further batches without a list', async () => {
    const client = await (await startTestBroker()).connect();
    const configs = [{ name: 'cleanup.policy', value: 'compact' }];
    await client.request(api.createTopics, 7, {
      topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1, configs }],
    });
    const records = buildBatch(Array(1000).fill({ timestamp: 1, key: null, value: null }));
    const topicData = [{ name: 'orders', partitionData: Array(12).fill({ index: 0, records }) }];
    const { responses } = await client.request(api.produce, 9, { ...produceBody(), topicData });
    const { partitionResponses } = responses[0]!;
    expect(partitionResponses.map(({ errorCode }) => errorCode)).toEqual(Array(12).fill(87));
    expect(partitionResponses.flatMap(({ recordErrors }) => recordErrors).length).toBe(10_000);
  });
});

function hostileBytes(random: Random, good: Buffer): Buffer {
  const pick = (below: number): number => Math.floor(random.float() * below);
  switch (pick(3)) {
    case 0:
      return random.bytes(1 + pick(200));
    case 1: {
      // Build a request that has a valid header and a random body.
      const { request } = brokerHandlers[pick(brokerHandlers.length)]!;
      const header = Buffer.alloc(10);
      header.writeInt16BE(request.apiKey!, 0);
      header.writeInt16BE(pick(12), 2);
      header.writeInt32BE(7, 4);
      header.writeInt16BE(-1, 8);
      return sized(Buffer.concat([header, random.bytes(pick(300))]));
    }
    default: {
      const damaged = Buffer.from(good);
      for (let i = 0; i <= pick(4); i++) damaged[pick(damaged.length)] = pick(256);
      return sized(damaged.subarray(0, 1 + pick(damaged.length)));
    }
  }
}
