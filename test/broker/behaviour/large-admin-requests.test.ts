import { describe, expect, it } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { offsetCommitRequest, offsetCommitResponse } from '../../../protocol/schema/08-offset-commit.ts';
import { deleteTopicsRequest, deleteTopicsResponse } from '../../../protocol/schema/20-delete-topics.ts';
import { describeLogDirsRequest, describeLogDirsResponse } from '../../../protocol/schema/35-describe-log-dirs.ts';
import { INCREMENTAL_ALTER_CONFIGS } from '../../../protocol/schema/44-incremental-alter-configs.ts';
import { CONSUMER_GROUP_HEARTBEAT } from '../../../protocol/schema/68-consumer-group-heartbeat.ts';
import { SHARE_GROUP_HEARTBEAT } from '../../../protocol/schema/76-share-group-heartbeat.ts';
import * as api from '../../support/apis.ts';
import { isLong } from '../../support/long.ts';
import { startTestBroker } from '../../support/test-broker.ts';

const PARTS = isLong ? 100_000 : 20_000;
const numbers = Array.from({ length: PARTS }, (_, i) => i);

/**
 * Guards against request handling that is quadratic in the number of entries, which would block all clients for
 * minutes.
 */
describe(`with ${PARTS} entries in a request`, () => {
  const withoutRights = {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  };

  it('IncrementalAlterConfigs responds even if the client is unauthorized', { tags: 'both' }, async () => {
    const client = await (await startTestBroker(withoutRights)).connect();
    const resources = numbers.map((i) => ({ resourceType: 2, resourceName: String(i), configs: [] }));
    const { responses } = await client.request(INCREMENTAL_ALTER_CONFIGS, 1, {
      resources,
    });
    expect(responses).toHaveLength(PARTS);
  });

  it('DeleteTopics responds even if the client is unauthorized', { tags: 'both' }, async () => {
    const client = await (await startTestBroker(withoutRights)).connect();
    const topics = numbers.map((i) => ({ name: String(i) }));
    const { responses } = await client.request([deleteTopicsRequest, deleteTopicsResponse], 6, { topics });
    expect(responses).toHaveLength(PARTS);
  });

  it('heartbeats are rejected if the client may not describe the last of their topics', async () => {
    const samsa = await startTestBroker({ ...withoutRights, 'allow.everyone.if.no.acl.found': 'true' });
    const client = await samsa.connect();
    // Retry topics need an ACL even in this mode.
    const subscribedTopicNames = [...numbers.slice(0, 4000).map(String), 'samsa.retry.payments'];
    const join = { groupId: 'g', memberId: 'm', memberEpoch: 0, subscribedTopicNames };
    const share = await client.request(SHARE_GROUP_HEARTBEAT, 1, join);
    const consumer = await client.request(CONSUMER_GROUP_HEARTBEAT, 1, join);
    expect([share.errorCode, consumer.errorCode]).toEqual(Array(2).fill(ErrorCode.TOPIC_AUTHORIZATION_FAILED));
  });

  it.each([
    ['share', SHARE_GROUP_HEARTBEAT],
    ['consumer', CONSUMER_GROUP_HEARTBEAT],
  ] as const)('a %s group cannot subscribe to ever more missing topics', { tags: 'long' }, async (_, heartbeat) => {
    const client = await (await startTestBroker()).connect();
    await client.request(api.findCoordinator, 4, { coordinatorKeys: ['g'] });
    const join = async (memberId: string, count: number) => {
      const subscribedTopicNames = numbers.slice(0, count).map((i) => `${memberId}${i}`);
      const fields = { groupId: 'g', memberId, rebalanceTimeoutMs: 1000, topicPartitions: [], subscribedTopicNames };
      return (await client.request(heartbeat as typeof CONSUMER_GROUP_HEARTBEAT, 1, fields)).errorCode;
    };
    await expect.poll(() => join('a', 1)).toBe(ErrorCode.NONE);
    const codes = [await join('a', 25_000), await join('b', 25_000), await join('c', 1), await join('b', 25_000)];
    expect(codes).toEqual([ErrorCode.NONE, ErrorCode.NONE, ErrorCode.GROUP_MAX_SIZE_REACHED, ErrorCode.NONE]);
  });

  it('OffsetCommit responds even if the partitions are unknown', { tags: 'both' }, async () => {
    const client = await (await startTestBroker()).connect();
    await client.request(api.createTopics, 7, { topics: [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }] });
    const partitions = numbers.map((i) => ({ partitionIndex: i + 1, committedOffset: 0 }));
    const { topics } = await client.request([offsetCommitRequest, offsetCommitResponse], 8, {
      groupId: 'g',
      topics: [{ name: 'orders', partitions }],
    });
    expect(topics[0]?.partitions).toHaveLength(PARTS);
  });

  it('DescribeConfigs describes a broker only once even if it is listed many times', { tags: 'both' }, async () => {
    const client = await (await startTestBroker()).connect();
    const resources = numbers.map(() => ({ resourceType: 4, resourceName: '1', configurationKeys: null }));
    const { results } = await client.request(api.describeConfigs, 4, { resources });
    expect(results.map(({ errorCode, resourceName }) => [errorCode, resourceName])).toEqual([[ErrorCode.NONE, '1']]);
  });

  it('DescribeConfigs does not block other clients', async () => {
    const samsa = await startTestBroker();
    const client = await samsa.connect();
    const other = await samsa.connect();
    const resources = numbers
      .slice(0, 3_000)
      .map((i) => ({ resourceType: 32, resourceName: String(i), configurationKeys: null }));
    const described = client.request(api.describeConfigs, 4, { resources }).then(({ results }) => results.length);
    const metadata = other.request(api.metadata, 12, { topics: [] }).then(({ brokers }) => brokers.length);
    expect(await Promise.race([described, metadata])).toBe(1);
    expect(await described).toBe(3_000);
  });

  it('DescribeLogDirs responds even if the same topic is listed many times', { tags: 'both' }, async () => {
    const client = await (await startTestBroker()).connect();
    // Each topic and each partition counts toward the limit of 100,000 elements.
    const topics = numbers.slice(0, PARTS / 2).map((i) => ({ topic: 'orders', partitions: [i] }));
    const { results } = await client.request([describeLogDirsRequest, describeLogDirsResponse], 4, { topics });
    expect(results).toHaveLength(1);
  });
});
