/** Tests metadata handling in a cluster of real brokers that run on simulated machines. */
import { expect, it } from 'vitest';
import { AlterConfigOp, ConfigResourceType } from '../../protocol/constants.ts';
import { ErrorCode } from '../../protocol/errors.ts';
import * as api from '../support/apis.ts';
import { BrokerCluster, imageOf, SOON_MS } from './broker-cluster.ts';
import { bytesOf } from './cluster/replica-watch.ts';
import { TransactionalProducer } from './transactions/transactional-producer.ts';

const IDS = [1, 2, 3];
/** The value of `broker.session.timeout.ms`. Kafka checks for expired sessions 8 times per timeout period. */
const SESSION_MS = 9000;

it('three nodes elect a controller, and a new topic is immediately usable on the broker that handled CreateTopics', async () => {
  const world = new BrokerCluster(1);
  await world.boot(IDS);
  const controllers = () => world.nodes.map((node) => [...imageOf(node).controllers.keys()].sort());
  await world.until('all controllers are registered', () => controllers().join() === '1,2,3,1,2,3,1,2,3', SOON_MS);
  for (const node of world.nodes) {
    const name = `by-${node.id}`;
    expect(await world.finish(world.createTopic(node, name, 1))).toMatchObject({ errorCode: ErrorCode.NONE });
    const partitions = [...imageOf(node).topicsByName.get(name)!.partitions.values()];
    expect(partitions.map(({ leader }) => leader).sort()).toEqual(IDS);
  }
});

it('an unresponsive controller does not block the other nodes, and its broker is fenced when its session expires', async () => {
  const world = new BrokerCluster(2);
  await world.boot(IDS);
  const { id, machine } = world.controller!;
  machine.losePower();
  const lostMs = world.time.monotonic();
  // These requests are sent before the nodes detect the failure, and are handled by the next controller.
  for (const node of world.nodes) {
    const created = await world.finish(world.createTopic(node, `after-${node.id}`, 2));
    expect(created.errorCode).toBe(ErrorCode.NONE);
  }
  expect(world.time.monotonic() - lostMs).toBeLessThan(SESSION_MS);
  const others = IDS.filter((each) => each !== id);
  await world.until('the broker is fenced', () => world.allKnow(others), SOON_MS);
  expect(world.time.monotonic() - lostMs).toBeGreaterThan(SESSION_MS);
  await world.run(2 * SESSION_MS);
  expect(world.allKnow(others)).toBe(true);
  world.start(machine);
  await world.until('it is unfenced again', () => world.allKnow(IDS), SOON_MS);
});

it('a node can run without the controller role', async () => {
  const world = new BrokerCluster(5);
  await world.boot([1, 4], [1]);
  const node = world.nodes[1]!;
  expect(await world.finish(world.createTopic(node, 'two', 2))).toMatchObject({ errorCode: ErrorCode.NONE });
  const three = await world.finish(world.createTopic(node, 'three', 3));
  expect(three.errorCode).toBe(ErrorCode.INVALID_REPLICATION_FACTOR);
  const broker = await world.finish(world.newClient().broker(4));
  const request = { transactionalId: null, transactionTimeoutMs: 1000 };
  expect(await world.finish(broker.send(api.initProducerId, request))).toMatchObject({ errorCode: 0, producerId: 0 });
});

it('a broker validates changes to its own configs, because the controller cannot validate them', async () => {
  const world = new BrokerCluster(7);
  await world.boot([1, 4], [1]);
  const broker = await world.finish(world.newClient().broker(4));
  const setListeners = async (value: string) => {
    const configs = [{ name: 'listeners', configOperation: AlterConfigOp.SET, value }];
    const resources = [{ resourceType: ConfigResourceType.BROKER, resourceName: '4', configs }];
    const { responses } = await world.finish(broker.send(api.incrementalAlterConfigs, { resources }));
    return responses[0]!.errorCode;
  };
  expect(await setListeners('PLAINTEXT://node1:9092,CONTROLLER://node1:9093')).toBe(ErrorCode.INVALID_REQUEST);
  expect(await setListeners('PLAINTEXT://node4:9092,CONTROLLER://node4:9093')).toBe(ErrorCode.NONE);
});

it('a client that has already reached one broker keeps retrying when another broker is unreachable', async () => {
  const world = new BrokerCluster(6);
  await world.boot([1, 2], [1]);
  const client = world.newClient();
  await world.finish(client.any());
  const { machine } = world.nodes[1]!;
  machine.kill();
  const connecting = client.retrying(() => client.at({ host: machine.name, port: 9092 }));
  await world.run(10);
  world.start(machine);
  expect((await world.finish(connecting)).isClosed).toBe(false);
});

it('a restarted broker does not write under the leader epochs that it held before the restart', async () => {
  const world = new BrokerCluster(7);
  const settings = {
    'transaction.state.log.num.partitions': '2',
    'transaction.state.log.replication.factor': '1',
    'transaction.state.log.min.isr': '1',
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': '500',
    'log.flush.interval.messages': '1',
  };
  await world.boot([1, 2], [1], settings);
  await world.finish(world.createTopic(world.nodes[0]!, 'orders', 1));
  const client = world.newClient();
  const { machine } = world.nodes[1]!;
  // The second broker is the coordinator for at least one of these IDs.
  for (const transactionalId of ['a', 'b']) {
    const options = {
      transactionalId,
      transactionVersion: 2,
      transactionTimeoutMs: 1000,
      retryTimeoutMs: 10_000,
    } as const;
    const producer = new TransactionalProducer(client, options);
    await world.finish(producer.init());
    await world.finish(producer.send({ topic: 'orders', partition: 0 }, ['open']));
  }
  const states = () => [0, 1].map((partition) => bytesOf(machine.disk, `__transaction_state-${partition}`)?.length);
  const before = states();
  machine.losePower();
  expect(before.some((length) => length !== undefined && length > 0)).toBe(true);
  // The broker cannot register until the session of its previous incarnation expires.
  world.start(machine);
  await world.run(5000);
  expect(states()).toEqual(before);
});

it('a partition that was created while its only broker was down can be used when the broker returns', async () => {
  const world = new BrokerCluster(8);
  await world.boot(IDS);
  await world.finish(world.createTopic(world.nodes[0]!, 'earlier', 3));
  // Wait until each broker has saved to disk which version of the cluster metadata its logs correspond to.
  await world.run(SESSION_MS);
  const { id, machine } = world.nodes.find((node) => node !== world.controller)!;
  machine.losePower();
  // The controller has not detected the failure yet.
  const assignments = [{ partitionIndex: 0, brokerIds: [id] }];
  const topic = { name: 'late', numPartitions: -1, replicationFactor: -1, assignments };
  const broker = await world.finish(world.newClient().any());
  const created = await world.finish(broker.send(api.createTopics, { topics: [topic] }));
  expect(created.topics[0]).toMatchObject({ errorCode: ErrorCode.NONE });
  await world.run(2 * SESSION_MS);
  world.start(machine);
  await world.until('it is unfenced again', () => world.allKnow(IDS), SOON_MS);
  const replica = world.nodes.find((node) => node.id === id)!.broker.replicas.find('late', 0);
  expect(replica).toMatchObject({ isLeader: true });
});
