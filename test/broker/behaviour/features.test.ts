import { describe, expect, it } from 'vitest';
import { ErrorCode } from '../../../protocol/errors.ts';
import { describeQuorumRequest, describeQuorumResponse } from '../../../protocol/schema/55-describe-quorum.ts';
import {
  controllerRegistrationRequest,
  controllerRegistrationResponse,
} from '../../../protocol/schema/70-controller-registration.ts';
import {
  unregisterControllerRequest,
  unregisterControllerResponse,
} from '../../../protocol/schema/94-unregister-controller.ts';
import { NEW_CLUSTER_VERSION } from '../../../src/broker/metadata/releases.ts';
import { NO_DIRECTORY } from '../../../src/broker/raft/replica-key.ts';
import * as api from '../../support/apis.ts';
import { directoryOf } from '../../support/formatted-directory.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { startTestBroker, WITH_CONTROLLER } from '../../support/test-broker.ts';

/** The metadata.version level for Kafka 3.6 (3.6-IV2). */
const KAFKA_3_6 = 14;
const REGISTER = [controllerRegistrationRequest, controllerRegistrationResponse] as const;
const UNREGISTER = [unregisterControllerRequest, unregisterControllerResponse] as const;
const UPGRADE = 1;
const SAFE_DOWNGRADE = 2;
const UNSAFE_DOWNGRADE = 3;

async function levels(client: RawClient) {
  const response = await client.request(api.apiVersions, 4, { clientSoftwareName: 't', clientSoftwareVersion: '1' });
  return Object.fromEntries(response.finalizedFeatures.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]));
}

async function update(client: RawClient, updates: [string, number, number][], validateOnly = false) {
  const { errorCode, errorMessage } = await client.request(api.updateFeatures, 2, {
    featureUpdates: updates.map(([feature, maxVersionLevel, upgradeType]) => ({
      feature,
      maxVersionLevel,
      upgradeType,
    })),
    validateOnly,
  });
  return [errorCode, errorMessage];
}

describe('features', () => {
  it('can be downgraded and upgraded, appear in ApiVersions, and survive a restart', async () => {
    const samsa = await startTestBroker();
    const client = await samsa.connect();
    expect(await levels(client)).toMatchObject({ 'group.version': 1, 'metadata.version': NEW_CLUSTER_VERSION });
    expect(await update(client, [['group.version', 0, SAFE_DOWNGRADE]], true)).toEqual([0, null]);
    expect(await levels(client)).toMatchObject({ 'group.version': 1 });
    expect(await update(client, [['group.version', 0, SAFE_DOWNGRADE]])).toEqual([0, null]);
    expect(await levels(client)).not.toHaveProperty('group.version');
    const restarted = await (await samsa.restart()).connect();
    expect(await levels(restarted)).not.toHaveProperty('group.version');
    expect(await update(restarted, [['group.version', 1, UPGRADE]])).toEqual([0, null]);
    expect(await levels(restarted)).toMatchObject({ 'group.version': 1 });
  });

  it('can be upgraded from Kafka 3.6 to the latest levels while the cluster is in use', async () => {
    const samsa = await startTestBroker({}, await directoryOf('3.6'));
    const client = await samsa.connect();
    const create = (name: string) =>
      client.request(api.createTopics, 7, { topics: [{ name, numPartitions: 1, replicationFactor: 1 }] });
    await create('before');
    const leaders = async (by: RawClient) => {
      const { topics } = await by.request(api.metadata, 12, { topics: null });
      return topics.flatMap(({ name, partitions }) => partitions.map(({ leaderId }) => `${name} ${leaderId}`));
    };
    expect(await levels(client)).toEqual({ 'metadata.version': KAFKA_3_6, 'kraft.version': 1 });
    expect(await update(client, [['metadata.version', NEW_CLUSTER_VERSION, UPGRADE]])).toEqual([0, null]);
    // Create two topics: by the time the second one exists, the broker has reported the log directory of the first.
    for (const name of ['after', 'last']) await create(name);
    expect((await leaders(client)).slice(0, 2)).toEqual(['before 1', 'after 1']);
    expect(await leaders(await (await samsa.restart()).connect())).toEqual(['before 1', 'after 1', 'last 1']);
  });

  it('can be upgraded on a static quorum, which then records its voter in the metadata log', async () => {
    const settings = { ...WITH_CONTROLLER, 'controller.quorum.voters': '1@localhost:9093' };
    const samsa = await startTestBroker(settings, await directoryOf('3.6', 'static'));
    const client = await samsa.connect();
    const voter = async (by: RawClient) => {
      const { topics } = await by.request([describeQuorumRequest, describeQuorumResponse], 2, {
        topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }],
      });
      return topics[0]?.partitions[0]?.currentVoters[0]?.replicaDirectoryId;
    };
    expect(await levels(client)).toEqual({ 'metadata.version': KAFKA_3_6 });
    expect(await voter(client)).toBe(NO_DIRECTORY);
    const newest: [string, number, number][] = [
      ['metadata.version', NEW_CLUSTER_VERSION, UPGRADE],
      ['kraft.version', 1, UPGRADE],
    ];
    expect(await update(client, newest, true)).toEqual([0, null]);
    expect(await levels(client)).toEqual({ 'metadata.version': KAFKA_3_6 });
    expect(await update(client, newest)).toEqual([0, null]);
    const directoryId = await voter(client);
    expect(directoryId).not.toBe(NO_DIRECTORY);
    // Repeating the update is a no-op.
    expect(await update(client, newest)).toEqual([0, null]);
    const restarted = await (await samsa.restart()).connect();
    expect(await levels(restarted)).toEqual({ 'metadata.version': NEW_CLUSTER_VERSION, 'kraft.version': 1 });
    expect(await voter(restarted)).toBe(directoryId);
    expect((await update(restarted, [['kraft.version', 0, SAFE_DOWNGRADE]]))[0]).toBe(ErrorCode.INVALID_UPDATE_VERSION);
  });

  // Error codes match Apache Kafka's for the same requests.
  it.each<[string, number, number, RegExp]>([
    [
      'metadata.version',
      NEW_CLUSTER_VERSION + 1,
      UPGRADE,
      new RegExp(`metadata.version to level ${NEW_CLUSTER_VERSION + 1}: controller 1 .* 7 to ${NEW_CLUSTER_VERSION}`),
    ],
    ['metadata.version', 29, SAFE_DOWNGRADE, /metadata\.version to level 29: .*cannot store/],
    ['metadata.version', 29, UNSAFE_DOWNGRADE, /metadata\.version to level 29: .*cannot store/],
    ['nope', 1, UPGRADE, /nope to level 1: controller 1 does not know/],
    ['nope', 0, UPGRADE, /nope to level 0: .*no such feature/],
    ['group.version', 0, UPGRADE, /group\.version to level 0: .*level 1.*request a downgrade/],
    ['kraft.version', 0, UPGRADE, /kraft\.version to level 0: .*request a downgrade/],
    ['kraft.version', 0, SAFE_DOWNGRADE, /kraft\.version to level 0: .*static/],
    ['group.version', 1, 0, /group\.version to level 1: 0 is not an upgrade type/],
    ['group.version', -1, SAFE_DOWNGRADE, /group\.version to level -1: .*start at 0/],
  ])(
    'are all left unchanged if one update in the request is invalid (%s, level %i, upgrade type %i)',
    async (feature, level, type, reason) => {
      const client = await (await startTestBroker()).connect();
      const both: [string, number, number][] = [
        ['share.version', 0, SAFE_DOWNGRADE],
        [feature, level, type],
      ];
      const before = await levels(client);
      expect(await update(client, both)).toEqual([ErrorCode.INVALID_UPDATE_VERSION, expect.stringMatching(reason)]);
      expect(await levels(client)).toEqual(before);
    },
  );

  it('can be updated with a request that sets kraft.version to its current level', async () => {
    const client = await (await startTestBroker()).connect();
    expect(await update(client, [['kraft.version', 1, UPGRADE]])).toEqual([0, null]);
    expect(await levels(client)).toMatchObject({ 'kraft.version': 1 });
  });

  it('each get their own result in UpdateFeatures versions 0 and 1', async () => {
    const client = await (await startTestBroker()).connect();
    const featureUpdates = [{ feature: 'group.version', maxVersionLevel: 0, allowDowngrade: true }];
    const { errorCode, results } = await client.request(api.updateFeatures, 0, { featureUpdates });
    expect([errorCode, results]).toEqual([0, [{ feature: 'group.version', errorCode: 0, errorMessage: 'NONE' }]]);
    const again = await client.request(api.updateFeatures, 0, {
      featureUpdates: [{ feature: 'share.version', maxVersionLevel: 0, allowDowngrade: false }],
    });
    expect(again.errorCode).toBe(ErrorCode.INVALID_UPDATE_VERSION);
  });
});

describe('a broker that has been unregistered', () => {
  it('is removed from the metadata and leads no partitions until it restarts and re-registers', async () => {
    const samsa = await startTestBroker();
    const client = await samsa.connect();
    const topics = [{ name: 'orders', numPartitions: 1, replicationFactor: 1 }];
    await client.request(api.createTopics, 7, { topics });
    const unknown = await client.request(api.unregisterBroker, 0, { brokerId: 77 });
    expect([unknown.errorCode, unknown.errorMessage]).toEqual([
      ErrorCode.BROKER_ID_NOT_REGISTERED,
      expect.stringMatching(/no broker 77/),
    ]);
    expect((await client.request(api.unregisterBroker, 0, { brokerId: 1 })).errorCode).toBe(0);
    const leader = async (of: RawClient) => {
      const response = await of.request(api.metadata, 12, { topics: [{ name: 'orders' }] });
      return [response.brokers.length, response.topics[0]?.partitions[0]?.leaderId];
    };
    expect(await leader(client)).toEqual([0, -1]);
    expect(await leader(await (await samsa.restart()).connect())).toEqual([1, 1]);
  });
});

describe('unregistering a controller', () => {
  // Error codes match Apache Kafka 4.4.0.
  it('removes it from the metadata if metadata.version is 4.4-IV2 or later', async () => {
    const samsa = await startTestBroker(WITH_CONTROLLER, await directoryOf('4.3'));
    const client = await samsa.connect();
    const controller = await samsa.connect('CONTROLLER');
    const unregister = async (controllerId: number) => {
      const { errorCode, errorMessage } = await client.request(UNREGISTER, 0, { controllerId });
      return [errorCode, errorMessage];
    };
    const registered = () => [...samsa.broker.credentials.image().controllers.keys()];
    expect(await unregister(9)).toEqual([
      ErrorCode.UNSUPPORTED_VERSION,
      expect.stringMatching(/metadata\.version 4\.4-IV\d/),
    ]);
    expect(await update(client, [['metadata.version', NEW_CLUSTER_VERSION, UPGRADE]])).toEqual([0, null]);
    expect(await unregister(9)).toEqual([
      ErrorCode.CONTROLLER_ID_NOT_REGISTERED,
      expect.stringMatching(/no controller 9/),
    ]);
    const registration = { controllerId: 9, incarnationId: 'AAAAAAAAAAAAAAAAAAAAyA', zkMigrationReady: false };
    await controller.request(REGISTER, 0, { ...registration, listeners: [], features: [] });
    await expect.poll(registered).toEqual([1, 9]);
    expect(await unregister(9)).toEqual([0, '']);
    expect(registered()).toEqual([1]);
    expect(await unregister(1)).toEqual([ErrorCode.INVALID_REQUEST, expect.stringMatching(/1 is a voter/)]);
  });
});
