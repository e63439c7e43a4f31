import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { supportedFeatures } from '../../../src/broker/metadata/features.ts';
import { securityRecords } from '../../../src/broker/metadata/image/security-records.ts';
import { requestsTo } from '../../support/controller.ts';
import { TestNode } from './test-node.ts';

const topic = (name: string) => ({
  topics: [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }],
  validateOnly: false,
});

describe('a failed write to the metadata log', () => {
  let test: TestNode;
  beforeEach(async () => {
    test = new TestNode();
    await test.startBroker();
    await requestsTo(test.node.controller).createTopics(topic('before'));
  });
  afterEach(() => test.remove());

  it('makes the request fail, and its changes never become visible, even after a restart', async () => {
    const { controller } = test.node;
    test.log.failure = new Error('EIO');
    const asked = [
      requestsTo(controller).createTopics(topic('lost')),
      requestsTo(controller).createTopics(topic('also lost')),
    ];
    for (const response of asked) await expect(response).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    expect(test.failures.map(({ message }) => message)).toEqual(['EIO']);
    expect([...test.node.image().topicsByName.keys()]).toEqual(['before']);
    await expect(requestsTo(controller).createTopics(topic('after'))).rejects.toMatchObject({
      error: 'NOT_CONTROLLER',
    });
    await test.startBroker();
    expect([...test.node.image().topicsByName.keys()]).toEqual(['before']);
  });

  it('causes all pending metadata changes to be discarded', async () => {
    const { controller, clusterId } = test.node;
    const before = test.node.image();
    test.log.failure = new Error('EIO');
    const asked = {
      configs: requestsTo(controller).incrementalAlterConfigs(
        [{ resourceType: 2, resourceName: 'before', configs: [{ name: 'a', configOperation: 0, value: '1' }] }],
        false,
      ),
      quotas: requestsTo(controller).alterClientQuotas({
        alterations: [{ entity: new Map([['user', 'alice']]), ops: [{ key: 'producer_byte_rate', value: 1 }] }],
        unknownHosts: new Set(),
        validateOnly: false,
      }),
      scram: requestsTo(controller).alterScramCredentials({
        deletions: [],
        upsertions: [
          { name: 'alice', mechanism: 1, iterations: 4096, salt: Buffer.alloc(8), saltedPassword: Buffer.alloc(32) },
        ],
      }),
      features: controller.updateFeatures({
        updates: [{ feature: 'group.version', level: 0, upgradeType: 2 }],
        validateOnly: false,
      }),
      token: requestsTo(controller).createToken({
        owner: 'User:a',
        requester: 'User:a',
        renewers: [],
        maxLifetimeMs: -1,
      }),
      acls: requestsTo(controller).createAcls([
        {
          resourceType: 2,
          resourceName: 't',
          patternType: 3,
          principal: 'User:a',
          host: '*',
          operation: 3,
          permissionType: 3,
        },
      ]),
      producerIds: requestsTo(controller).allocateProducerIds(1, before.brokers.get(1)!.epoch),
      broker: controller.registerBroker({
        brokerId: 2,
        clusterId,
        incarnationId: 'AAAAAAAAAAAAAAAAAAAAyA',
        endpoints: [],
        rack: null,
        directories: ['AAAAAAAAAAAAAAAAAAAAyQ'],
        features: supportedFeatures,
        previousBrokerEpoch: -1,
      }),
    };
    for (const response of Object.values(asked)) {
      await expect(response).rejects.toMatchObject({ error: 'KAFKA_STORAGE_ERROR' });
    }
    expect(test.node.image()).toBe(before);
    await test.start();
    const { offset: _, epoch: __, ...after } = test.node.image();
    const { nextProducerId, scramCredentials, clientQuotas, brokers, features } = after;
    expect({ nextProducerId, scramCredentials, clientQuotas, features }).toEqual({
      nextProducerId: before.nextProducerId,
      scramCredentials: new Map(),
      clientQuotas: new Map(),
      features: before.features,
    });
    expect([...brokers.keys()]).toEqual([1]);
    expect(securityRecords(test.node.image())).toMatchObject({ acls: new Map(), tokens: new Map() });
    expect(test.node.image().configs(2, 'before').size).toBe(0);
  });
});

it('a metadata listener that throws is fatal to the node', async () => {
  const test = new TestNode();
  const node = await test.start();
  onTestFinished(async () => {
    await node.close();
    test.remove();
  });
  const failure = new Error('broken');
  await expect(node.addListener(() => Promise.reject(failure))).rejects.toThrow();
  expect(test.failures.map(({ cause }) => cause)).toEqual([failure]);
});
