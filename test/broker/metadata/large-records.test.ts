import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { inBatches } from '../../../src/broker/metadata/control/batches.ts';
import { type MetadataRecord, metadataRecord } from '../../../src/broker/metadata/image/records.ts';
import { openRaftLog } from '../../../src/broker/raft/open-raft-log.ts';
import { requestsTo } from '../../support/controller.ts';
import { TestCluster } from './control/test-cluster.ts';
import { TestNode } from './test-node.ts';

/** Kafka's size limit for a metadata log batch. */
const MAX_BATCH_BYTES = 8 * 1024 * 1024;

describe('a request that generates a record too large for a metadata log batch', () => {
  let test: TestNode;
  beforeEach(async () => {
    test = new TestNode();
    await test.startBroker({ openLog: openRaftLog });
  });
  afterEach(async () => {
    await test.node.close();
    test.remove();
  });

  const user = (name: string, saltBytes: number) => ({
    deletions: [],
    upsertions: [
      { name, mechanism: 1, iterations: 4096, salt: Buffer.alloc(saltBytes), saltedPassword: Buffer.alloc(32) },
    ],
  });

  it('is rejected, and the node keeps running', async () => {
    const { controller } = test.node;
    await expect(requestsTo(controller).alterScramCredentials(user('large', MAX_BATCH_BYTES))).rejects.toMatchObject({
      error: 'RECORD_LIST_TOO_LARGE',
    });
    const renewers = Array.from({ length: 300 }, (_, i) => `User:${i}${'x'.repeat(30_000)}`);
    await expect(
      requestsTo(controller).createToken({ owner: 'User:a', requester: 'User:a', renewers, maxLifetimeMs: -1 }),
    ).rejects.toMatchObject({ error: 'RECORD_LIST_TOO_LARGE' });
    expect(await requestsTo(controller).alterScramCredentials(user('small', 16))).toEqual([
      { user: 'small', error: null },
    ]);
    expect(test.failures).toEqual([]);
    expect(Array.from(test.node.image().scramCredentials.values(), (each) => each.user)).toEqual(['small']);
  });

  it('succeeds if it is made just small enough for the record to fit', async () => {
    const { controller } = test.node;
    expect(await requestsTo(controller).alterScramCredentials(user('large', MAX_BATCH_BYTES - 1024))).toEqual([
      { user: 'large', error: null },
    ]);
    expect(test.failures).toEqual([]);
  });
});

describe('an atomic operation with more records than fit into one batch', () => {
  const records = new Array<MetadataRecord>(10_001).fill(metadataRecord('NoOpRecord', 0, {}));

  it('is wrapped in a metadata transaction', () => {
    const batches = inBatches(records, new TestCluster().state, true);
    expect(batches.map(({ length }) => length)).toEqual([10_000, 3]);
    expect(batches[0]![0]!.type).toBe('BeginTransactionRecord');
    expect(batches[1]!.at(-1)!.type).toBe('EndTransactionRecord');
  });

  it('is rejected before metadata.version 3.6-IV1, which introduced transactions', () => {
    const { state } = new TestCluster({ features: { 'metadata.version': 12 } });
    expect(() => inBatches(records, state, true)).toThrow(expect.objectContaining({ error: 'POLICY_VIOLATION' }));
  });
});
