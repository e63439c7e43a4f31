import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { formatDirectories } from '../../../src/broker/metadata/directories/format.ts';
import type { MetadataImage } from '../../../src/broker/metadata/image/image.ts';
import { metadataVersionName, NEW_CLUSTER_VERSION } from '../../../src/broker/metadata/releases.ts';
import { defaultSnapshotConfig } from '../../../src/broker/metadata/snapshot-generator.ts';
import { openRaftLog } from '../../../src/broker/raft/open-raft-log.ts';
import { requestsTo } from '../../support/controller.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { TestNode } from './test-node.ts';

const SCRAM = 11;
const DELEGATION_TOKENS = 14;
/** The metadata.version level of 3.6-IV2, which predates controller registrations (KIP-919). */
const BEFORE_CONTROLLERS = 14;
/** The metadata.version level of 3.7-IV1, which predates directory IDs (KIP-858). */
const BEFORE_DIRECTORIES = 16;

/** Returns the content of a metadata image, without its offset, epoch and controller ID. */
function content({ offset: _offset, epoch: _epoch, controllerId: _id, configs: _configs, ...fields }: MetadataImage) {
  return fields;
}

describe('a cluster formatted for an older release', () => {
  let test: TestNode;
  beforeEach(() => {
    test = new TestNode();
  });
  afterEach(() => test.remove());

  const levels = Array.from({ length: NEW_CLUSTER_VERSION - 6 }, (_, i) => i + 7);

  const format = (metadataVersion: number) =>
    formatDirectories({
      ...test.options(),
      controllerEndpoint: { name: 'CONTROLLER', host: 'localhost', port: 19193 },
      quorum: { kind: 'standalone' },
      metadataVersion,
      features: new Map(),
      scram: [],
      ignoreFormatted: false,
    });

  it('keeps its partition leaders after an upgrade to a metadata.version that has directory IDs', async () => {
    await format(BEFORE_DIRECTORIES);
    const node = await test.startBroker({ openLog: openRaftLog });
    const { controller } = node;
    const topic = { name: 'a', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };
    await requestsTo(controller).createTopics({ topics: [topic], validateOnly: false });
    const updates = [{ feature: 'metadata.version', level: levels.at(-1)!, upgradeType: 1 }];
    const directoryId = node.directoryIds.get(test.logDir)!;
    const registered = node.image().brokers.get(1)!;
    expect(registered.directories).toEqual([]);
    await controller.updateFeatures({ updates, validateOnly: false });
    const assignments = [{ directoryId, topicId: node.image().topicsByName.get('a')!.id, partition: 0 }];
    const brokerEpoch = test.life.epoch;
    expect(await requestsTo(controller).assignReplicasToDirs({ brokerId: 1, brokerEpoch, assignments })).toMatchObject([
      { error: null },
    ]);
    expect(node.image().topicsByName.get('a')?.partitions.get(0)).toMatchObject({
      leader: 1,
      isr: [1],
      leaderEpoch: 0,
      directories: [directoryId],
    });
    expect(node.image().brokers.get(1)).toEqual({ ...registered, directories: [directoryId] });
    await test.node.close();
  });

  it('logs a warning and keeps running if it cannot register its log directories after an upgrade', async () => {
    await format(BEFORE_DIRECTORIES);
    const lines: string[] = [];
    const node = await test.startBroker({ logger: linesLogger(lines) });
    vi.spyOn(node.controller, 'registerBroker').mockRejectedValue(new Error('unreachable'));
    const updates = [{ feature: 'metadata.version', level: levels.at(-1)!, upgradeType: 1 }];
    await node.controller.updateFeatures({ updates, validateOnly: false });
    await expect.poll(() => lines).toContainEqual(expect.stringContaining('failed to register the log directories'));
    expect(test.failures).toEqual([]);
    await node.close();
  });

  it('registers its controller after an upgrade to a metadata.version that supports controller registration', async () => {
    await format(BEFORE_CONTROLLERS);
    const node = await test.startBroker({ openLog: openRaftLog });
    expect(node.image().controllers.size).toBe(0);
    const updates = [{ feature: 'metadata.version', level: levels.at(-1)!, upgradeType: 1 }];
    await node.controller.updateFeatures({ updates, validateOnly: true });
    expect(node.image().controllers.size).toBe(0);
    await node.controller.updateFeatures({ updates, validateOnly: false });
    expect(node.image().controllers.get(1)?.endpoints).toMatchObject([{ name: 'CONTROLLER', port: 19193 }]);
    await node.close();
  });

  it.each(levels.map((level) => [metadataVersionName(level), level] as const))(
    'can be modified, snapshotted and reloaded at metadata.version %s',
    async (_release, metadataVersion) => {
      await format(metadataVersion);
      await test.startBroker({ openLog: openRaftLog, snapshotConfig: { ...defaultSnapshotConfig, maxBytes: 1 } });
      const { controller } = test.node;
      await requestsTo(controller).createTopics({
        topics: ['a', 'b'].map((name) => ({
          name,
          numPartitions: 2,
          replicationFactor: 1,
          assignments: [],
          configs: [{ name: 'retention.ms', value: '1' }],
        })),
        validateOnly: false,
      });
      await requestsTo(controller).createPartitions({
        topics: [{ name: 'a', count: 3, assignments: null }],
        validateOnly: false,
      });
      await requestsTo(controller).deleteTopics([{ name: 'b' }]);
      await requestsTo(controller).allocateProducerIds(1, test.life.epoch);
      await requestsTo(controller).alterClientQuotas({
        alterations: [{ entity: new Map([['user', null]]), ops: [{ key: 'producer_byte_rate', value: 1 }] }],
        unknownHosts: new Set(),
        validateOnly: false,
      });
      await requestsTo(controller).createAcls([
        {
          resourceType: 2,
          resourceName: 't',
          patternType: 3,
          principal: 'User:a',
          host: '*',
          operation: 3,
          permissionType: 3,
        },
      ]);
      const keys = { iterations: 4096, salt: Buffer.alloc(8), saltedPassword: Buffer.alloc(32) };
      const scram = await requestsTo(controller).alterScramCredentials({
        deletions: [],
        upsertions: [{ name: 'alice', mechanism: 1, ...keys }],
      });
      expect(scram[0]?.error?.error).toBe(metadataVersion < SCRAM ? 'UNSUPPORTED_VERSION' : undefined);
      const token = requestsTo(controller).createToken({
        owner: 'User:a',
        requester: 'User:a',
        renewers: [],
        maxLifetimeMs: -1,
      });
      if (metadataVersion < DELEGATION_TOKENS) {
        await expect(token).rejects.toMatchObject({ error: 'UNSUPPORTED_VERSION' });
      } else await token;
      await test.stopBroker();
      const before = content(test.node.image());
      const directory = join(test.logDir, '__cluster_metadata-0');
      const snapshots = readdirSync(directory).filter((name) => name.endsWith('.checkpoint'));
      expect(snapshots.length).toBeGreaterThan(1);
      await test.start({ openLog: openRaftLog });
      expect(content(test.node.image())).toEqual({ ...before, controllers: test.node.image().controllers });
      expect(test.failures).toEqual([]);
      await test.node.close();
    },
  );
});
