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

  /** Each renewer takes 30,000 bytes. */
  const token = (renewerCount: number) => ({
    owner: 'User:a',
    requester: 'User:a',
    renewers: Array.from({ length: renewerCount }, (_, i) => `User:${i}`.padEnd(30_000, 'x')),
    maxLifetimeMs: -1,
  });
  const FITTING_RENEWERS = Math.floor(MAX_BATCH_BYTES / 30_000);

  it('is rejected, and the node keeps running', async () => {
    const requests = requestsTo(test.node.controller);
    await expect(requests.createToken(token(FITTING_RENEWERS + 1))).rejects.toMatchObject({
      error: 'RECORD_LIST_TOO_LARGE',
    });
    await requests.createToken(token(1));
    expect(test.failures).toEqual([]);
    expect(test.node.image().kept.size).toBe(1);
  });

  it('succeeds if it is made just small enough for the record to fit', async () => {
    await requestsTo(test.node.controller).createToken(token(FITTING_RENEWERS));
    expect(test.failures).toEqual([]);
    expect(test.node.image().kept.size).toBe(1);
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
