/**
 * A Samsa or Apache Kafka broker with an authorizer, and the topics, groups, transactions and tokens that the cases
 * refer to.
 */
import { buildBatch } from 'samsa-kafka/protocol';
import { type Listener, startBroker } from '../../harness/broker.ts';
import type { Kind } from '../../harness/broker-process.ts';
import { freePort } from '../../harness/ports.ts';
import { Raw, type Requester, type RequestOf } from '../../harness/raw/connection.ts';
import { coordinatorReady, joining } from '../../harness/raw/streams-member.ts';
import { until } from '../../harness/wait.ts';
import { aclsOf, publicAcl, type User, users } from './users.ts';

const superUser = users.find(({ name }) => name === 'super')!;
const logins = users.map(({ id }) => `user_${id}="${id}"`).join(' ');
/** A timeout longer than the whole test run, so that group members and transactions do not expire. */
const LONG_MS = 900_000;

export const records = buildBatch([{ timestamp: Date.now(), key: null, value: Buffer.from('v') }]);

/** Starts a broker with an authorizer. Users authenticate on `ports.broker` and `ports.controller`. */
export async function startGuarded(kind: Kind) {
  const ports = { broker: await freePort(), controller: await freePort() };
  const listeners: Listener[] = [
    { name: 'USERS', port: ports.broker, protocol: 'SASL_PLAINTEXT' },
    { name: 'ADMINS', port: ports.controller, protocol: 'SASL_PLAINTEXT' },
  ];
  const settings = [
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    `super.users=User:ANONYMOUS;User:${superUser.id}`,
    'controller.listener.names=CONTROLLER,ADMINS',
    'delegation.token.secret.key=secret',
    'group.initial.rebalance.delay.ms=0',
    ...['offsets.topic', 'transaction.state.log', 'share.coordinator.state.topic'].map(
      (of) => `${of}.num.partitions=1`,
    ),
    ...['consumer', 'share', 'streams'].flatMap((type) => [
      `group.${type}.session.timeout.ms=${LONG_MS}`,
      `group.${type}.max.session.timeout.ms=${LONG_MS}`,
    ]),
    'group.streams.initial.rebalance.delay.ms=0',
    ...['users', 'admins'].flatMap((name) => [
      `listener.name.${name}.sasl.enabled.mechanisms=PLAIN`,
      `listener.name.${name}.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required ${logins};`,
    ]),
  ];
  if (kind === 'samsa') {
    listeners.unshift({ name: 'CONTROLLER', port: await freePort(), protocol: 'PLAINTEXT' });
    settings.push('node.id=1');
  }
  return { broker: await startBroker({ kind, listeners, settings }), ports };
}

export async function logIn(port: number, { id }: User) {
  const raw = await Raw.connect(`127.0.0.1:${port}`);
  await raw.request('SaslHandshake', 1, { mechanism: 'PLAIN' });
  const { errorCode } = await raw.request('SaslAuthenticate', 2, { authBytes: Buffer.from(`\0${id}\0${id}`) });
  if (errorCode !== 0) throw new Error(`${id} cannot authenticate: error ${errorCode}`);
  return raw;
}

export interface World {
  /** By topic name. */
  readonly topicIds: Record<string, string>;
  /** Identifies a delegation token that `User:owner` owns. */
  readonly hmac: Buffer;
}

/** Creates the resources and the ACLs. */
export async function populate(ports: Record<'broker' | 'controller', number>): Promise<World> {
  const admin = await logIn(ports.broker, superUser);
  const { request } = admin;
  /** Retries a request until it succeeds, since coordinators and leaders load in the background. */
  const done: Requester = async (api, version, body) => {
    let text = '';
    return until(api, async () => {
      const response = await request(api, version, body);
      text = JSON.stringify(response, (_, value) => (typeof value === 'bigint' ? 0 : value));
      return !/rrorCode":[^0]/.test(text) && response;
    }).catch((cause) => Promise.reject(new Error(`${api}: ${text}`, { cause })));
  };

  const names = ['a-topic', 'secret', 'public', ...users.flatMap(({ id }) => [`a-doomed-${id}`, `a-doomed-id-${id}`])];
  const created = await done('CreateTopics', 7, {
    timeoutMs: 30_000,
    topics: names.map((name) => ({ name, numPartitions: 1, replicationFactor: 1 })),
  });
  const both = ['a-topic', 'secret'];
  const topicData = both.map((name) => ({ name, partitionData: [{ index: 0, records }] }));
  await done('Produce', 9, { acks: -1, timeoutMs: 30_000, topicData });

  await coordinatorReady(request, 'a-group');
  const offsets = both.map((name) => ({ name, partitions: [{ partitionIndex: 0, committedOffset: 1 }] }));
  for (const groupId of ['a-group', 'secret', ...users.map(({ id }) => `a-doomed-${id}`)]) {
    await done('OffsetCommit', 8, { groupId, topics: offsets });
  }
  for (const [suffix, topic] of [
    ['', 'a-topic'],
    ['-of-secret', 'secret'],
  ] as const) {
    const subscription = { subscribedTopicNames: [topic] };
    await assigned(done, 'Consumer', `a-consumer${suffix}`, {
      ...subscription,
      rebalanceTimeoutMs: LONG_MS,
      topicPartitions: [],
    });
    await assigned(done, 'Share', `a-share${suffix}`, subscription);
    const topology = { epoch: 0, subtopologies: [{ subtopologyId: '0', sourceTopics: [topic] }] };
    await assigned(done, 'Streams', `a-streams${suffix}`, joining(`a-streams${suffix}`, 'member', topology));
  }

  for (const transactionalId of ['a-txn', 'secret']) {
    await done('FindCoordinator', 4, { keyType: 1, coordinatorKeys: [transactionalId] });
    const producer = await done('InitProducerId', 4, { transactionalId, transactionTimeoutMs: LONG_MS });
    await done('AddPartitionsToTxn', 3, {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: producer.producerId,
      v3AndBelowProducerEpoch: producer.producerEpoch,
      v3AndBelowTopics: both.map((name) => ({ name, partitions: [0] })),
    });
  }
  const owner = { ownerPrincipalType: 'User', ownerPrincipalName: 'owner', maxLifetimeMs: -1 };
  const { hmac } = await done('CreateDelegationToken', 3, owner);
  const subscription = { resourceType: 16, resourceName: 'metrics', configs: [{ name: 'metrics', value: '*' }] };
  const group = {
    resourceType: 32,
    resourceName: 'a-group',
    configs: [{ name: 'share.isolation.level', value: 'read_committed' }],
  };
  // Both brokers already store this value, but Samsa lists it and refuses its removal only once chosen (ADR 0061).
  const cluster = { resourceType: 4, resourceName: '', configs: [{ name: 'min.insync.replicas', value: '1' }] };
  await done('IncrementalAlterConfigs', 1, { resources: [subscription, group, cluster] });

  await done('CreateAcls', 3, { creations: users.flatMap(aclsOf) });
  await done('CreateAcls', 3, { creations: [publicAcl] });
  admin.close();
  // Apache Kafka responds before it applies a change. ACLs are applied in order, so wait for the last one on each
  // listener.
  const nobody = users.find(({ name }) => name === 'nothing')!;
  const broker = await logIn(ports.broker, nobody);
  const controller = await logIn(ports.controller, nobody);
  await until('the ACLs', async () => {
    const { topics } = await broker.request('Metadata', 9, { topics: null });
    const { responses } = await controller.request('DeleteTopics', 6, {
      topics: [{ name: null, topicId: created.topics.find(({ name }) => name === 'public')!.topicId }],
      timeoutMs: 30_000,
    });
    return topics.length > 0 && responses[0]!.name === 'public';
  });
  broker.close();
  controller.close();
  return { topicIds: Object.fromEntries(created.topics.map(({ name, topicId }) => [name, topicId])), hmac };
}

type GroupType = 'Consumer' | 'Share' | 'Streams';

/** Joins a group as a new member, and sends heartbeats until the member is assigned a partition or a task. */
async function assigned(
  done: Requester,
  type: GroupType,
  groupId: string,
  first: RequestOf<`${GroupType}GroupHeartbeat`>,
) {
  let body: RequestOf<`${GroupType}GroupHeartbeat`> = { groupId, memberId: 'member', memberEpoch: 0, ...first };
  await until(`the assignment of ${groupId}`, async () => {
    const response = await done(`${type}GroupHeartbeat`, 1, body);
    body = { groupId, memberId: 'member', memberEpoch: response.memberEpoch };
    const owned = 'assignment' in response ? response.assignment?.topicPartitions : response.activeTasks;
    return (owned ?? []).length > 0;
  });
}
