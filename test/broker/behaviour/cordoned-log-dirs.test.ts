/** Tests the `cordoned.log.dirs` config (KIP-1066). */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { AlterConfigOp, ConfigResourceType } from '../../../protocol/constants.ts';
import { ErrorCode } from '../../../protocol/errors.ts';
import * as api from '../../support/apis.ts';
import { startTestBroker } from '../../support/test-broker.ts';

it('a cordoned log directory keeps its replicas but is assigned no new ones', async () => {
  const first = await mkdtemp(join(tmpdir(), 'samsa-first-'));
  const second = await mkdtemp(join(tmpdir(), 'samsa-second-'));
  for (const path of [first, second]) onTestFinished(() => rm(path, { recursive: true, force: true }));
  const samsa = await startTestBroker({ 'log.dirs': `${first},${second}`, 'broker.heartbeat.interval.ms': '20' });
  const client = await samsa.connect();
  const cordon = async (value: string) => {
    const configs = [{ name: 'cordoned.log.dirs', configOperation: AlterConfigOp.SET, value }];
    const resources = [{ resourceType: ConfigResourceType.BROKER, resourceName: '1', configs }];
    return (await client.request(api.incrementalAlterConfigs, 1, { resources })).responses[0]!.errorCode;
  };
  const create = async (name: string, assignments?: { partitionIndex: number; brokerIds: number[] }[]) => {
    const counts = assignments === undefined ? { numPartitions: 4, replicationFactor: 1 } : { assignments };
    const { topics } = await client.request(api.createTopics, 7, {
      topics: [{ name, numPartitions: -1, replicationFactor: -1, ...counts }],
    });
    return topics[0]!.errorCode;
  };
  const partitionsIn = async (topic: string) => {
    const { results } = await client.request(api.describeLogDirs, 5, { topics: null });
    const count = (path: string) => {
      const { topics } = results.find(({ logDir }) => logDir === path)!;
      return topics.find(({ name }) => name === topic)?.partitions.length ?? 0;
    };
    return { partitions: [count(first), count(second)], isCordoned: results.map(({ isCordoned }) => isCordoned) };
  };

  expect(await create('before')).toBe(ErrorCode.NONE);
  expect(await cordon('/nowhere')).toBe(ErrorCode.INVALID_REQUEST);
  expect(await cordon(first)).toBe(ErrorCode.NONE);
  const known = () => samsa.broker.credentials.image().brokers.get(1)?.cordonedDirectories?.length;
  await expect.poll(known).toBe(1);
  expect(await create('after')).toBe(ErrorCode.NONE);
  expect(await partitionsIn('before')).toEqual({ partitions: [2, 2], isCordoned: [true, false] });
  expect(await partitionsIn('after')).toEqual({ partitions: [0, 4], isCordoned: [true, false] });
  const dirs = [{ path: first, topics: [{ name: 'after', partitions: [0] }] }];
  const { results } = await client.request(api.alterReplicaLogDirs, 2, { dirs });
  expect(results[0]!.partitions[0]!.errorCode).toBe(ErrorCode.INVALID_REPLICA_ASSIGNMENT);

  expect(await cordon('*')).toBe(ErrorCode.NONE);
  await expect.poll(known).toBe(2);
  expect(await create('nowhere')).toBe(ErrorCode.INVALID_REPLICATION_FACTOR);
  expect(await create('nowhere', [{ partitionIndex: 0, brokerIds: [1] }])).toBe(ErrorCode.INVALID_REPLICA_ASSIGNMENT);
});
