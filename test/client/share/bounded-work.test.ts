/** A share consumer can run inside a broker, so its work per response must be linear. These tests count that work. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { buildBatch } from '../../../protocol/records/builder.ts';
import type { TopicIdPartition } from '../../../protocol/topic-partition.ts';
import { ShareSession } from '../../../src/client/share/share-session.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { startBroker } from '../../../src/index.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

/** Counts how often the key of a partition is computed, by the reads of its topic ID. */
function counter() {
  const counted = {
    reads: 0,
    watch: ({ topicId, ...rest }: TopicIdPartition): TopicIdPartition => ({
      ...rest,
      get topicId() {
        counted.reads++;
        return topicId;
      },
    }),
  };
  return counted;
}

test('a partition that is lost does not cost a look at the locks of other partitions', async () => {
  const topicId = 'A'.repeat(22);
  const counted = counter();
  const locked = counted.watch({ topic: 'jobs', topicId, partition: 0 });
  const lost = Array.from({ length: 20 }, (_, at) => ({ topic: 'jobs', topicId, partition: at + 1 }));
  const records = buildBatch(Array(100).fill({ timestamp: 0, key: null, value: null }));
  const acquiredRecords = [{ firstOffset: 0, lastOffset: 99, deliveryCount: 1 }];
  const responses = [
    [{ partitionIndex: 0, errorCode: ErrorCode.NONE, records, acquiredRecords }],
    lost.map(({ partition }) => ({ partitionIndex: partition, errorCode: ErrorCode.UNKNOWN_TOPIC_ID })),
    [{ partitionIndex: 0, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }],
  ];
  const link = {
    versionOf: () => 2,
    close() {},
    send: async () => ({
      errorCode: ErrorCode.NONE,
      acquisitionLockTimeoutMs: NEVER_MS,
      responses: [{ topicId, partitions: responses.shift() }],
    }),
  };
  const cluster = {
    createChild: () => cluster,
    broker: async () => link,
    close() {},
    ports: { clock: new SystemClock() },
  };
  const options = { nodeId: 1, groupId: 'jobs', memberId: 'm', onAcknowledgement() {} };
  // The fake has only what a session uses.
  const session = new ShareSession({ ...options, cluster: cluster as never });
  onTestFinished(() => session.close());
  const fetch = () => session.fetch([locked, ...lost], 100, 0);
  await fetch();
  counted.reads = 0;
  expect([(await fetch()).errors.length, session.lockCount]).toEqual([20, 100]);
  expect(counted.reads).toBeLessThan(100);
  await fetch();
  expect(session.lockCount).toBe(0);
});

test('failed partitions are not each compared with all partitions of their leader', async () => {
  const broker = await startBroker({ topics: { jobs: 30 } });
  onTestFinished(() => broker.close());
  const counted = counter();
  const fetch = vi.spyOn(ShareSession.prototype, 'fetch').mockImplementationOnce(async (partitions) => {
    const error = new KafkaError('NOT_LEADER_OR_FOLLOWER', 'the leader has changed');
    return { deliveries: [], isEmpty: true, errors: partitions.map((each) => [counted.watch(each), error] as const) };
  });
  onTestFinished(() => fetch.mockRestore());
  broker.queue('jobs').process(() => {});
  await expect.poll(() => counted.reads).toBeGreaterThan(0);
  expect(counted.reads).toBeLessThanOrEqual(3 * 30);
});
