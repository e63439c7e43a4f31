/** Non-transactional clients: producers with acks=all and acks=1, read_uncommitted readers, and a consumer group. */
import { KafkaError } from '../../../protocol/errors.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { PartitionReader } from '../../../src/client/consume/partition-reader.ts';
import { GroupConsumer } from '../../../src/client/groups/group-consumer.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { ConnectionError } from '../../../src/common/net/client-socket.ts';
import { CLIENT } from '../broker-cluster.ts';
import type { Read } from '../transactions/history.ts';
import type { Recorder } from '../transactions/recorder.ts';
import { type BrokerWorld, CLIENT_PROPERTIES } from '../transactions/transaction-clients.ts';

export interface OrdinaryClientsOptions {
  readonly world: BrokerWorld;
  readonly recorder: Recorder;
  readonly topic: string;
  readonly partitions: readonly TopicPartition[];
  /** Called with the last record of each batch that was acknowledged. */
  readonly onAcknowledged?: (partition: TopicPartition, offset: number, value: string, acks: 1 | -1) => void;
}

export class OrdinaryClients {
  /** The results of all reads made by the read_uncommitted readers. */
  readonly reads: Read[] = [];
  /** The records that the group consumed, as `topic-partition:offset`. */
  readonly consumed = new Set<string>();
  readonly #options: OrdinaryClientsOptions;

  constructor(options: OrdinaryClientsOptions) {
    this.#options = options;
  }

  /**
   * Produces batches until `isOver`. Batches with acks=all are retried until acknowledged; the others are sent once.
   */
  async write(name: string, acks: 1 | -1, isOver: () => boolean): Promise<void> {
    const { world, recorder, topic, partitions, onAcknowledged } = this.#options;
    const producer = new Producer(world.newClient(CLIENT_PROPERTIES), { acks });
    for (let i = 0; !isOver(); i++) {
      const place = world.pick(partitions)!;
      const { partition } = place;
      const messages = Array.from({ length: world.count(1, 3) }, (_, at) => ({
        partition,
        value: `${name}#${i}.${at}`,
      }));
      // Occasionally reset a connection to test deduplication: a lost response forces a retry.
      if (!isOver() && world.chance(0.05)) {
        const machine = world.pick(world.machines)!.name;
        world.time.after(world.between([0, 10]), () => world.network.reset(CLIENT, machine));
      }
      const batch = recorder.begin(`${name}#${i}`);
      const send = async (): Promise<number> => {
        const delivery = await producer.prepare(topic, messages);
        const [outcome] =
          acks === 1 ? await producer.deliver(delivery, { acks }) : await producer.send(topic, messages);
        if (outcome!.error !== null) throw outcome!.error;
        onAcknowledged?.(place, outcome!.offset + messages.length - 1, messages.at(-1)!.value, acks);
        return outcome!.offset;
      };
      await batch
        .commit(async () => {
          await batch.write(partitionName(place), messages, send);
          return acks === 1 ? 'unknown' : 'committed';
        })
        .catch((failure) => this.#expect(failure, name));
      await world.sleep(world.between([0, 200]));
    }
  }

  /** Reads with read_uncommitted isolation until `isOver` returns true. */
  async read(reader: string, isOver: () => boolean): Promise<void> {
    const { world, recorder, partitions } = this.#options;
    const messages = new PartitionReader(world.newClient(CLIENT_PROPERTIES));
    while (!isOver()) {
      messages.assign(partitions.map((each) => ({ ...each, offset: 0 })));
      do {
        const batches = await messages.poll();
        this.reads.push(...batches.map((batch) => recorder.read(reader, batch)));
        await world.sleep(world.between([0, 200]));
      } while (!isOver() && !world.chance(0.05));
    }
  }

  /**
   * Consumes as a group member until `isOver`. Occasionally leaves and rejoins, and does so more often while it
   * receives no records, because a join can wait minutes for a coordinator that has lost power. The Java consumer
   * also gives JoinGroup the rebalance timeout plus 5 s (`AbstractCoordinator.sendJoinGroupRequest`).
   */
  async consume(groupId: string, isOver: () => boolean): Promise<void> {
    const { world, topic } = this.#options;
    const client = world.newClient({ ...CLIENT_PROPERTIES, 'session.timeout.ms': '6000' });
    while (!isOver()) {
      const consumer = new GroupConsumer(client, { groupId, topics: [topic], offsetReset: 'earliest' });
      let isIdle = false;
      do {
        const batches = await consumer.poll().catch((failure) => {
          this.#expect(failure, groupId);
          return [];
        });
        isIdle = batches.every(({ messages }) => messages.length === 0);
        for (const { messages, ...place } of batches) {
          for (const { offset } of messages) this.consumed.add(`${partitionName(place)}:${offset}`);
        }
      } while (!isOver() && !world.chance(isIdle ? 0.2 : 0.05));
      await consumer.close().catch((failure) => this.#expect(failure, groupId));
    }
  }

  #expect(failure: unknown, name: string): void {
    const { world } = this.#options;
    if (failure instanceof KafkaError || failure instanceof ConnectionError) world.tell(`${name}: ${failure.message}`);
    else world.fail(failure);
  }
}
