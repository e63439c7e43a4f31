/**
 * Sends inter-node requests with valid and invalid values, as a buggy or malicious node would. The cluster may reject
 * or apply these requests, but it must keep running, and whatever it wrote must be readable after a restart.
 */
import { expect, test } from 'vitest';
import { errorName } from '../../protocol/errors.ts';
import { apis } from '../../protocol/schema/requests.ts';
import { supportedFeatures } from '../../src/broker/metadata/features.ts';
import type { MetadataImage } from '../../src/broker/metadata/image/image.ts';
import { BrokerConnection } from '../../src/client/connection/broker-connection.ts';
import { clientConfig } from '../../src/client/connection/client-config.ts';
import { BrokerCluster, CLIENT, imageOf } from '../simulation/broker-cluster.ts';
import { bodyOf, type KnownValues } from './bodies.ts';
import { fuzz, timeoutMs } from './support.ts';

const REQUESTS = 60;
/** The API keys of the requests used by the KRaft quorum. */
const OF_QUORUM = [1, 52, 53, 54, 59];
const OF_CONTROLLERS = [56, 58, 62, 63, 67, 70, 73, 82];
const OF_BROKERS = [1, 23, 24, 27];
const byKey = new Map(apis.map((each) => [each.request.apiKey, each]));

const ZERO_UUID = 'AAAAAAAAAAAAAAAAAAAAAA';

function ofQuorum(epoch: number, offset: number): KnownValues['byName'] {
  const epochs = [epoch, epoch, epoch + 1, epoch + 7];
  return {
    topicName: ['__cluster_metadata'],
    topic: ['__cluster_metadata'],
    name: ['__cluster_metadata'],
    topicId: ['AAAAAAAAAAAAAAAAAAAAAQ'],
    partitionIndex: [0],
    partition: [0],
    replicaId: [1, 2, 3],
    replicaEpoch: epochs,
    leaderEpoch: epochs,
    currentLeaderEpoch: epochs,
    lastOffsetEpoch: epochs,
    lastOffset: [offset, offset + 1000],
    fetchOffset: [0, offset, offset + 1000],
    lastFetchedEpoch: epochs,
  };
}

function known(
  { topicsByName, brokers, clusterId, offset, epoch: quorumEpoch }: MetadataImage,
  apiKey: number,
): KnownValues {
  const topic = topicsByName.get('t')!;
  const { epoch, directories } = brokers.get(2) ?? { epoch: 0, directories: [] };
  const { leaderEpoch, partitionEpoch } = topic.partitions.get(0)!;
  const node = [1, 2, 3];
  return {
    byName: {
      clusterId: [clusterId],
      brokerId: [2, 3],
      controllerId: node,
      replicaId: node,
      voterId: node,
      brokerEpoch: [epoch],
      previousBrokerEpoch: [-1, epoch],
      currentMetadataOffset: [offset],
      topicId: [topic.id],
      topic: ['t'],
      topicName: ['t'],
      id: directories,
      partitionIndex: [0, 1, 2],
      features: [supportedFeatures],
      logDirs: [directories],
      incarnationId: ['AAAAAAAAAAAAAAAAAAAAyA'],
      listeners: [[{ name: 'PLAINTEXT', host: 'node3', port: 9092, securityProtocol: 0 }]],
      leaderEpoch: [leaderEpoch],
      partitionEpoch: [partitionEpoch],
      currentLeaderEpoch: [-1, leaderEpoch],
      ...(OF_QUORUM.includes(apiKey) ? ofQuorum(quorumEpoch, offset) : {}),
    },
    oddness: 8,
    numbers: [...node, offset, epoch, leaderEpoch],
    strings: [clusterId, 't', 'PLAINTEXT', 'CONTROLLER', 'node1', '__cluster_metadata', '__transaction_state'],
    uuids: [topic.id, ...directories, ZERO_UUID, 'AAAAAAAAAAAAAAAAAAAAAQ', 'AAAAAAAAAAAAAAAAAAAAyQ'],
  };
}

test(
  'arbitrary requests from one node do not break the other nodes',
  () =>
    fuzz(1, async (random) => {
      const world = new BrokerCluster(1 + random.below(1 << 30));
      await world.boot([1, 2]);
      const [first] = world.nodes;
      const client = first!.broker.localClient();
      const create = async (name: string, replicationFactor: number) => {
        const [created] = await world.finish(client.createTopics([{ name, numPartitions: 3, replicationFactor }]));
        // The broker retries if the controller fails over before responding.
        expect(['NONE', 'TOPIC_ALREADY_EXISTS']).toContain(errorName(created!.errorCode));
      };
      await create('t', 2);
      const ports = { clock: world.time, random: world.random, network: world.network.host(CLIENT) };
      const config = { ...clientConfig(new Map(), () => ''), requestTimeoutMs: 1000 };
      for (let count = 0; count < REQUESTS; count++) {
        const isController = random.below(4) > 0;
        const { request, response } = byKey.get(
          random.one(isController ? [...OF_QUORUM, ...OF_CONTROLLERS] : OF_BROKERS),
        )!;
        const address = {
          host: random.below(4) > 0 ? (world.controller?.machine.name ?? 'node1') : 'node2',
          port: isController ? 9093 : 9092,
        };
        await world.time.finish(
          BrokerConnection.open(address, config, ports)
            .then((link) =>
              link
                .send(
                  [request, response],
                  bodyOf(
                    random,
                    request.fields,
                    link.versionOf(request)!,
                    known(imageOf(world.nodes[0]!), request.apiKey!),
                  ),
                )
                .finally(() => link.close()),
            )
            .catch(() => {}),
          60_000,
        );
      }
      await create('later', 1);
      for (const { machine } of world.nodes) machine.kill();
      for (const machine of world.machines) world.start(machine);
      await world.until('both nodes serve', () => world.nodes.length === 2, 60_000);
    }),
  timeoutMs,
);
