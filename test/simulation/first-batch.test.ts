/** A producer's second batch reaches a new leader before the retry of its first one (ADR 0112). */
import { expect, it } from 'vitest';
import { errorName } from '../../protocol/errors.ts';
import { produced, valuesIn } from '../broker/log/fixture.ts';
import * as api from '../support/apis.ts';
import { CLIENT_HABITS, type ClientHabits } from '../support/client-habits.ts';
import { BrokerCluster, SOON_MS } from './broker-cluster.ts';
import { ORDERS } from './observed-cluster.ts';

/** Broker 1 leads in the end, after an election if another broker is the first replica. */
async function cluster(
  brokerIds: number[],
  { softwareName: clientSoftwareName }: ClientHabits = CLIENT_HABITS.librdkafka,
) {
  const world = new BrokerCluster(1);
  await world.boot([1, 2], [1], { 'min.insync.replicas': '1' });
  const [leader, other] = world.nodes;
  const connect = () => world.finish(world.newClient().at({ host: 'node1', port: 9092 }));
  const assignments = [{ partitionIndex: 0, brokerIds }];
  const topics = [{ name: 'orders', numPartitions: -1, replicationFactor: -1, assignments }];
  await world.finish((await connect()).send(api.createTopics, { topics }));
  await world.run(2000);
  await world.finish(other!.broker.stop());
  await world.run(2000);
  /** Pipelines batches with these sequence numbers on a new connection, and returns their errors. */
  const sendAs = async (producerId: number, ...sequences: number[]) => {
    const link = await connect();
    await world.finish(link.send(api.apiVersions, { clientSoftwareName, clientSoftwareVersion: '1' }));
    const sent = sequences.map(async (sequence) => {
      const topicData = [
        { name: 'orders', partitionData: [{ index: 0, records: produced(producerId, sequence, [`v${sequence}`]) }] },
      ];
      const { responses } = await link.send(
        api.produce,
        { acks: -1, timeoutMs: SOON_MS, topicData },
        { maxVersion: 12 },
      );
      return errorName(responses[0]!.partitionResponses[0]!.errorCode);
    });
    return world.finish(Promise.all(sent));
  };
  const send = (...sequences: number[]) => sendAs(7, ...sequences);
  return { send, sendAs, stored: () => world.finish(valuesIn(leader!.broker.replicas.get(ORDERS).log)) };
}

it('a new leader rejects the batches that have overtaken the first one', async () => {
  const { send, stored } = await cluster([2, 1]);
  expect(await send(1, 2, 0, 1, 2)).toEqual(['NOT_ENOUGH_REPLICAS', 'NOT_ENOUGH_REPLICAS', 'NONE', 'NONE', 'NONE']);
  expect(await stored()).toEqual(['v0', 'v1', 'v2']);
});

it('an expired producer continues after one retry, even on a new connection', async () => {
  const { send } = await cluster([2, 1]);
  expect([await send(5), await send(5, 6)]).toEqual([['NOT_ENOUGH_REPLICAS'], ['NONE', 'NONE']]);
});

it('other libraries are not asked to retry, because KafkaJS would then lose records', async () => {
  const { send, sendAs } = await cluster([2, 1], CLIENT_HABITS.kafkajs);
  await sendAs(8, 0);
  expect(await send(5)).toEqual(['NONE']);
});

it('the first leader accepts any sequence number once it has records', async () => {
  const { send, sendAs } = await cluster([1, 2]);
  await sendAs(8, 0);
  expect(await send(5)).toEqual(['NONE']);
});
