/** A session saves a client from repeating itself. It never saves a request from being authorized. */
import { describe, expect, it } from 'vitest';
import { AclOperation, AclPermission, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { FINAL_EPOCH } from '../../../protocol/constants.ts';
import { errorName } from '../../../protocol/errors.ts';
import { SHARE_FETCH } from '../../../protocol/schema/78-share-fetch.ts';
import { SHARE_ACKNOWLEDGE } from '../../../protocol/schema/79-share-acknowledge.ts';
import { PLAIN } from '../../services/http/logins.ts';
import * as api from '../../support/apis.ts';
import type { RawClient } from '../../support/raw-client.ts';
import { registerSecondBroker, SECOND } from '../../support/second-broker.ts';
import { startTestBroker, WITH_CONTROLLER } from '../../support/test-broker.ts';

const CONSUMER = -1;
const DEBUGGER = -2;
const FOLLOWER = SECOND;
const ORDERS = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1000 }] }];

/** Starts a broker with an empty topic `orders`, which alice and bob may read. Broker 2 follows it as the user node. */
async function startSecured() {
  const samsa = await startTestBroker({
    ...WITH_CONTROLLER,
    listeners: `${WITH_CONTROLLER.listeners},SASL://127.0.0.1:0`,
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL:SASL_PLAINTEXT',
    'listener.name.sasl.sasl.enabled.mechanisms': 'PLAIN',
    'listener.name.sasl.plain.sasl.jaas.config': `${PLAIN} user_alice="pw" user_bob="pw" user_node="pw";`,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
    'broker.session.timeout.ms': '3600000',
    'share.coordinator.state.topic.num.partitions': '1',
  });
  const controller = await samsa.connect('CONTROLLER');
  await registerSecondBroker(controller, samsa.broker.clusterId);

  const admin = await samsa.connect();
  const assignments = [{ partitionIndex: 0, brokerIds: [1, FOLLOWER] }];
  const { topics } = await admin.request(api.createTopics, 7, {
    topics: [{ name: 'orders', numPartitions: -1, replicationFactor: -1, assignments }],
  });

  const addAcl = (permissionType: number, user: string, operation: number, resourceType: number, name: string) => {
    const resource = { resourceType, resourceName: name, resourcePatternType: PatternType.LITERAL };
    const creations = [{ ...resource, principal: `User:${user}`, host: '*', operation, permissionType }];
    return admin.request(api.createAcls, 3, { creations });
  };
  await addAcl(AclPermission.ALLOW, '*', AclOperation.READ, ResourceType.TOPIC, 'orders');
  await addAcl(AclPermission.ALLOW, '*', AclOperation.READ, ResourceType.GROUP, 'workers');
  await addAcl(AclPermission.ALLOW, 'node', AclOperation.CLUSTER_ACTION, ResourceType.CLUSTER, 'kafka-cluster');

  return {
    topicId: topics[0]!.topicId,
    deny: (user: string, resourceType: number, name: string) =>
      addAcl(AclPermission.DENY, user, AclOperation.ALL, resourceType, name),
    async connect(user: string) {
      const client = await samsa.connect('SASL');
      await client.request(api.saslHandshake, 1, { mechanism: 'PLAIN' });
      await client.request(api.saslAuthenticate, 2, { authBytes: Buffer.from(`\0${user}\0pw`) });
      return client;
    },
  };
}

/** The names of the errors in a response, at its top level or in its partitions. */
function errorsOf(response: {
  readonly errorCode: number;
  readonly responses: readonly { readonly partitions: readonly { readonly errorCode: number }[] }[];
}): string[] {
  const parts = [response, ...response.responses.flatMap(({ partitions }) => partitions)];
  return parts.map(({ errorCode }) => errorName(errorCode)).filter((name) => name !== 'NONE');
}

/** Opens a fetch session at the end of `orders`. Returns a function that sends a request without partitions in it. */
async function openFetchSession(opener: RawClient, openerId: number) {
  const opened = await opener.request(api.fetch, 12, { replicaId: openerId, sessionEpoch: 0, topics: ORDERS });
  const { sessionId } = opened;
  expect(errorsOf(opened)).toEqual([]);
  expect(sessionId).not.toBe(0);
  return async (client: RawClient, replicaId: number, sessionEpoch: number) =>
    errorsOf(await client.request(api.fetch, 12, { replicaId, sessionId, sessionEpoch, topics: [] }));
}

describe('a fetch session', () => {
  it.each([CONSUMER, DEBUGGER])('of replica ID %i needs ClusterAction to continue as a follower', async (replicaId) => {
    const alice = await (await startSecured()).connect('alice');
    const fetch = await openFetchSession(alice, replicaId);
    expect(await fetch(alice, replicaId, 1)).toEqual([]);
    expect(await fetch(alice, FOLLOWER, 2)).toEqual(['TOPIC_AUTHORIZATION_FAILED']);
  });

  it.each([
    ['alice', CONSUMER, ResourceType.TOPIC, 'orders', 'TOPIC_AUTHORIZATION_FAILED'],
    ['node', FOLLOWER, ResourceType.CLUSTER, 'kafka-cluster', 'FETCH_SESSION_ID_NOT_FOUND'],
  ])('of %s stops working once the permission is revoked', async (user, replicaId, resourceType, name, error) => {
    const { connect, deny } = await startSecured();
    const client = await connect(user);
    const fetch = await openFetchSession(client, replicaId);
    expect(await fetch(client, replicaId, 1)).toEqual([]);
    await deny(user, resourceType, name);
    expect(await fetch(client, replicaId, 2)).toEqual([error]);
  });

  it.each([
    ['alice', CONSUMER],
    ['node', FOLLOWER],
  ])(
    'of %s can be continued on another connection, but not used or closed by another user',
    async (user, replicaId) => {
      const { connect } = await startSecured();
      const fetch = await openFetchSession(await connect(user), replicaId);
      const bob = await connect('bob');
      for (const claimedId of [CONSUMER, FOLLOWER]) {
        expect(await fetch(bob, claimedId, 1)).toEqual(['FETCH_SESSION_ID_NOT_FOUND']);
        await fetch(bob, claimedId, 0);
        await fetch(bob, claimedId, FINAL_EPOCH);
      }
      expect(await fetch(await connect(user), replicaId, 1)).toEqual([]);
    },
  );
});

it('each request in a share session needs Read on the topic and on the group', async () => {
  const { connect, deny, topicId } = await startSecured();
  const member = { groupId: 'workers', memberId: 'worker' };
  const topics = [{ topicId, partitions: [{ partitionIndex: 0 }] }];
  const alice = await connect('alice');
  const bob = await connect('bob');
  expect(errorsOf(await alice.request(SHARE_FETCH, 1, { ...member, shareSessionEpoch: 0, topics }))).toEqual([]);

  const foreign = await bob.request(SHARE_FETCH, 1, { ...member, shareSessionEpoch: 1 });
  expect(errorsOf(foreign)).toEqual(['SHARE_SESSION_NOT_FOUND']);
  await deny('bob', ResourceType.GROUP, 'workers');
  const closed = await bob.request(SHARE_ACKNOWLEDGE, 1, { ...member, shareSessionEpoch: FINAL_EPOCH });
  expect(errorsOf(closed)).toEqual(['GROUP_AUTHORIZATION_FAILED']);
  expect(errorsOf(await alice.request(SHARE_FETCH, 1, { ...member, shareSessionEpoch: 1 }))).toEqual([]);

  await deny('alice', ResourceType.TOPIC, 'orders');
  const fetched = await alice.request(SHARE_FETCH, 1, { ...member, shareSessionEpoch: 2 });
  const acknowledged = await alice.request(SHARE_ACKNOWLEDGE, 1, { ...member, shareSessionEpoch: 3, topics });
  expect([fetched, acknowledged].flatMap(errorsOf)).toEqual(Array(2).fill('TOPIC_AUTHORIZATION_FAILED'));
});
