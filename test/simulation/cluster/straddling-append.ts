/**
 * In this scenario, a leader is flushing one append while another waits in the log's queue, and then loses leadership.
 * It must reject the queued append. If that record were written in the new epoch, it would remain in the log in place
 * of the new leader's record.
 */
import { Producer } from '../../../src/client/produce/producer.ts';
import * as api from '../../support/apis.ts';
import { BrokerCluster, imageOf, SOON_MS } from '../broker-cluster.ts';
import { checkDisks } from './replica-watch.ts';
import { differentEnds, incomplete } from './run-cluster.ts';

const IDS = [1, 2, 3];
const TOPIC = 'orders';
const PREFERRED = 0;

export async function runStraddlingAppend(seed: number): Promise<void> {
  const world = new BrokerCluster(seed);
  await world.boot(IDS);
  await world.finish(world.createTopic(world.nodes[0]!, TOPIC, IDS.length, { 'flush.messages': '1' }));
  const partitionsOn = (node: (typeof world.nodes)[number]) => [
    ...(imageOf(node).topicsByName.get(TOPIC)?.partitions.values() ?? []),
  ];
  const isReady = () => world.nodes.every((node) => partitionsOn(node).length > 0) && incomplete(world).length === 0;
  await world.until('all nodes know the topic', isReady, SOON_MS);

  // Pick a leader other than the controller, whose disk must stay fast for the election.
  const { controller } = world;
  const { partition, leader } = partitionsOn(controller!).find((each) => each.leader !== controller!.id)!;
  const { machine, broker } = world.nodes.find(({ id }) => id === leader)!;
  const client = world.newClient();
  const producer = new Producer(client);
  const [first, second, ...later] = await world.finish(
    Promise.all(['first', 'second', 'a', 'b', 'c'].map((value) => producer.prepare(TOPIC, [{ partition, value }]))),
  );

  const { log } = broker.replicas.find(TOPIC, partition)!;
  machine.diskSlowness = 1000;
  const flushed = producer.deliver(first!, { acks: 1 });
  // The log end offset advances only after the flush, so inspect the segment file to find out whether the record has
  // been written.
  const segment = `${log.directory}/${'0'.repeat(20)}.log`;
  const isWritten = () => (machine.disk.startup.readFile(segment)?.length ?? 0) > 0;
  await world.until('the first record is written', isWritten, SOON_MS);
  machine.diskSlowness = 1;
  const queued = producer.deliver(second!, { acks: 1 });

  const replicas = [...IDS.filter((id) => id !== leader), leader];
  const reassigned = [{ name: TOPIC, partitions: [{ partitionIndex: partition, replicas }] }];
  const any = await world.finish(client.any());
  await world.finish(any.send(api.alterPartitionReassignments, { topics: reassigned }));
  const topicPartitions = [{ topic: TOPIC, partitions: [partition] }];
  await world.finish(any.send(api.electLeaders, { electionType: PREFERRED, topicPartitions }));
  const isElected = () => world.nodes.every((node) => partitionsOn(node)[partition]!.leader === replicas[0]);
  await world.until('another broker leads', isElected, SOON_MS);
  client.forgetLeader(TOPIC, partition);
  // Write more records to the new leader than the old leader has, so that the old leader's log end offset does not
  // reveal the divergence.
  for (const delivery of later) await world.finish(producer.deliver(delivery, { acks: 1 }));

  await world.finish(Promise.all([flushed, queued]));
  await world.until('all replicas have the same end', () => differentEnds(world).length === 0, SOON_MS);
  checkDisks(world.nodes);
}
