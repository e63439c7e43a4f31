import { expect, it } from 'vitest';
import { AclOperation, AclPermission, ResourceType } from '../../protocol/acls.ts';
import * as api from '../support/apis.ts';
import { BrokerCluster } from './broker-cluster.ts';
import { SECURE } from './secure-settings.ts';

it('nodes form a cluster over SASL, and forward requests on behalf of HTTP users', async () => {
  const world = new BrokerCluster(1);
  await world.boot([1, 2, 3], [1, 2, 3], SECURE);
  const [first] = world.nodes;
  const clientAs = (name: string) =>
    first!.broker.localClient({ principal: { type: 'User', name, tokenAuthenticated: false } });
  const node = clientAs('node');
  const alice = clientAs('alice');
  await world.finish(node.createTopics([{ name: 't', numPartitions: 3, replicationFactor: 1 }]));
  const { partitions } = await world.finish(node.topicMetadata('t'));
  expect(new Set(partitions.map(({ leaderId }) => leaderId)).size).toBe(3);
  const messages = partitions.map(({ partitionIndex: partition }) => ({ partition, value: 'x' }));
  const written = await world.finish(node.produce('t', messages));
  expect(written.map(({ error }) => error)).toEqual([null, null, null]);
  // Alice may describe the topic but not write to it, whichever broker leads the partition.
  const acl = { resourceType: ResourceType.TOPIC, resourceName: 't', principal: 'User:alice', host: '*' };
  const creations = [{ ...acl, operation: AclOperation.DESCRIBE, permissionType: AclPermission.ALLOW }];
  await world.finish(node.request(api.createAcls, 3, { creations }));
  const refused = await world.finish(alice.produce('t', messages));
  expect(refused.map(({ error }) => error?.error)).toEqual(messages.map(() => 'TOPIC_AUTHORIZATION_FAILED'));
  await world.finish(Promise.all([node.close(), alice.close()]));
});

it('controllers that authenticate with SCRAM can elect a leader before any of them has loaded cluster metadata', async () => {
  const login = 'org.apache.kafka.common.security.scram.ScramLoginModule required username="node" password="secret";';
  const world = new BrokerCluster(1);
  await world.boot([1, 2, 3], [1, 2, 3], {
    ...SECURE,
    'listener.name.controller.sasl.enabled.mechanisms': 'SCRAM-SHA-256',
    'sasl.mechanism.controller.protocol': 'SCRAM-SHA-256',
    'listener.name.controller.scram-sha-256.sasl.jaas.config': login,
  });
  const client = world.nodes[2]!.broker.localClient({
    principal: { type: 'User', name: 'node', tokenAuthenticated: false },
  });
  const [created] = await world.finish(client.createTopics([{ name: 't', numPartitions: 1, replicationFactor: 3 }]));
  expect(created!.errorCode).toBe(0);
  await world.finish(client.close());
});
