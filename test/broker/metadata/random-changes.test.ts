import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { emptyImage, type MetadataImage } from '../../../src/broker/metadata/image/image.ts';
import { ImageBuilder } from '../../../src/broker/metadata/image/image-builder.ts';
import { imageRecords } from '../../../src/broker/metadata/image/image-records.ts';
import { decodeRecord } from '../../../src/broker/metadata/image/records.ts';
import { securityRecords } from '../../../src/broker/metadata/image/security-records.ts';
import type { QuorumController } from '../../../src/broker/metadata/quorum-controller.ts';
import { type Random, seededRandom } from '../../../src/common/platform/random.ts';
import { requestsTo } from '../../support/controller.ts';
import { seeds } from '../../support/long.ts';
import { TestNode } from './test-node.ts';

const CHANGES = 60;

/** Returns the content of a metadata image, without its offset, epoch and controller ID. */
function content({ offset: _offset, epoch: _epoch, controllerId: _id, configs: _configs, ...fields }: MetadataImage) {
  return fields;
}

/** Makes a random metadata change. Names are drawn from a small set, so that changes often affect the same resource. */
function change(random: Random, controller: QuorumController, image: MetadataImage): Promise<unknown> {
  const below = (count: number) => Math.floor(random.float() * count);
  const one = <T>(...values: T[]): T => values[below(values.length)]!;
  const name = one('a', 'b', 'c.d', 'c_d');
  const user = one('User:x', 'User:y');
  const changes: (() => Promise<unknown>)[] = [
    () =>
      requestsTo(controller).createTopics({
        topics: [
          {
            name,
            numPartitions: one(1, 3),
            replicationFactor: 1,
            assignments: [],
            configs: one([], [{ name: one('min.insync.replicas', 'retention.ms'), value: '1' }]),
          },
        ],
        validateOnly: one(true, false, false),
      }),
    () => requestsTo(controller).deleteTopics([{ name }]),
    () =>
      requestsTo(controller).createPartitions({ topics: [{ name, count: 5, assignments: null }], validateOnly: false }),
    () =>
      requestsTo(controller).incrementalAlterConfigs(
        [
          {
            resourceType: one(2, 4, 16, 32),
            resourceName: one(name, '', '1'),
            configs: [
              {
                name: one('cleanup.policy', 'min.insync.replicas'),
                configOperation: one(0, 1, 2, 3),
                value: one('compact', 'delete', '2'),
              },
            ],
          },
        ],
        false,
      ),
    () =>
      requestsTo(controller).alterConfigs(
        [{ resourceType: one(2, 4), resourceName: one(name, '1'), configs: [{ name: 'x', value: one('1', '2') }] }],
        false,
      ),
    () =>
      requestsTo(controller).alterClientQuotas({
        alterations: [
          {
            entity: new Map([[one('user', 'client-id'), one('x', null)]]),
            ops: [{ key: one('producer_byte_rate', 'consumer_byte_rate'), value: one(null, 1, 2) }],
          },
        ],
        unknownHosts: new Set<string>(),
        validateOnly: false,
      }),
    () =>
      requestsTo(controller).alterScramCredentials({
        deletions: [{ name: 'x', mechanism: one(1, 2) }],
        upsertions: [
          {
            name: 'y',
            mechanism: one(1, 2),
            iterations: 4096,
            salt: random.bytes(8),
            saltedPassword: random.bytes(32),
          },
        ],
      }),
    () =>
      requestsTo(controller).createAcls([
        {
          resourceType: 2,
          resourceName: name,
          patternType: one(3, 4),
          principal: user,
          host: '*',
          operation: one(3, 4),
          permissionType: one(2, 3),
        },
      ]),
    () =>
      requestsTo(controller).deleteAcls([
        {
          resourceType: 1,
          resourceName: one(name, null),
          patternType: one(1, 2),
          principal: user,
          host: null,
          operation: 1,
          permissionType: 1,
        },
      ]),
    () =>
      requestsTo(controller).createToken({
        owner: user,
        requester: user,
        renewers: one([], ['User:z']),
        maxLifetimeMs: -1,
      }),
    () => requestsTo(controller).allocateProducerIds(1, image.brokers.get(1)!.epoch),
    () =>
      controller.updateFeatures({
        updates: [{ feature: one('group.version', 'share.version'), level: one(0, 1), upgradeType: one(1, 2) }],
        validateOnly: false,
      }),
    () => requestsTo(controller).electLeaders({ electionType: one(0, 1), topics: null }),
    () =>
      requestsTo(controller).alterReassignments({
        topics: [{ name, partitions: [{ partitionIndex: 0, replicas: one([1], null) }] }],
        allowReplicationFactorChange: true,
      }),
  ];
  return one(...changes)();
}

describe('metadata after random client changes', () => {
  let test: TestNode;
  beforeEach(() => {
    test = new TestNode();
  });
  afterEach(() => test.remove());

  it.each(seeds(8, 40))(
    'is identical when loaded from the log and from a snapshot (seed %i)',
    { tags: 'both' },
    async (seed) => {
      const random = seededRandom(seed);
      await test.startBroker();
      for (let i = 0; i < CHANGES; i++) {
        // Run some changes concurrently, so that they see each other's uncommitted state.
        const together = Array.from({ length: 1 + Math.floor(random.float() * 3) }, () =>
          change(random, test.node.controller, test.node.image()),
        );
        for (const { status, reason } of (await Promise.allSettled(together)) as PromiseRejectedResult[]) {
          if (status === 'rejected') {
            expect(reason).toMatchObject({ name: 'KafkaError', error: expect.not.stringMatching(/UNKNOWN_SERVER/) });
          }
        }
      }
      expect(test.failures).toEqual([]);
      const image = test.node.image();
      const builder = new ImageBuilder(emptyImage(image.clusterId));
      for (const frame of imageRecords(image)) builder.replay(decodeRecord(frame));
      const read = content(builder.build(image).image);
      expect({ ...read, features: new Map([...read.features, ['kraft.version', 1]]) }).toEqual(content(image));
      expect(securityRecords(read)).toEqual(securityRecords(image));
      await test.node.close();
      const again = content((await test.start()).image());
      expect(again).toEqual({ ...content(image), controllers: again.controllers });
      await test.node.close();
    },
  );
});
