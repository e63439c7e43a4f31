/** Creates a broker's topics before a run, then counts their records and deletes them. */
import { Raw } from '../../compat-tests/harness/raw/connection.ts';
import { until } from '../../compat-tests/harness/wait.ts';

const INVALID_REPLICATION_FACTOR = 38;
const NOT_CONTROLLER = 41;
const TOPIC_RESOURCE = 2;
const SET_OPERATION = 0;
let made = 0;

export type Topic = Awaited<ReturnType<Topics['create']>>;
type Configs = Record<string, string | number>;

export class Topics {
  #raw!: Raw;

  static async connect(address: string): Promise<Topics> {
    const topics = new Topics();
    topics.#raw = await Raw.connect(address);
    return topics;
  }

  close() {
    this.#raw.close();
  }

  /**
   * Creates a topic, and waits until it is writable.
   * @param replicas the replica IDs for every partition, starting with this broker as leader. Default: one replica
   */
  async create(partitions: number, configs: Configs = {}, replicas?: number[]) {
    const name = `bench-${process.pid}-${made++}`;
    await until(`topic ${name} to be created`, () => this.#tryToCreate(name, partitions, configs, replicas));
    const topicId = await until(`${partitions} partitions to have leaders`, () => this.#idOnceLed(name, partitions));
    // Apache Kafka's metadata lists a partition leader shortly before it can serve requests.
    await until(`${partitions} partitions to be served`, async () => {
      const found = await this.#listEnds(name, partitions);
      return found.every(({ errorCode }) => errorCode === 0);
    });
    return {
      name,
      topicId,
      produce: (batch: Buffer) => this.#produce(topicId, batch),
      endOffsets: () => this.#endOffsets(name, partitions),
      setConfig: (key: string, value: string) => this.#setConfig(name, key, value),
      delete: () => this.#delete(name),
    };
  }

  /** Resolves when group coordinators are available. The first call creates the offsets topic. */
  async findCoordinator() {
    await until('a coordinator', async () => {
      const { coordinators } = await this.#raw.request('FindCoordinator', 4, {
        keyType: 0,
        coordinatorKeys: ['bench'],
      });
      return coordinators[0]!.errorCode === 0;
    });
  }

  /** Returns false while a newly started broker has not yet joined its cluster. */
  async #tryToCreate(name: string, partitions: number, configs: Configs, replicas?: number[]) {
    const values = Object.entries(configs).map(([key, value]) => ({ name: key, value: `${value}` }));
    const place =
      replicas === undefined
        ? { numPartitions: partitions, replicationFactor: 1 }
        : {
            numPartitions: -1,
            replicationFactor: -1,
            assignments: Array.from({ length: partitions }, (_, partitionIndex) => ({
              partitionIndex,
              brokerIds: replicas,
            })),
          };
    const { topics } = await this.#raw.request('CreateTopics', 7, {
      topics: [{ name, ...place, configs: values }],
      timeoutMs: 30_000,
    });
    const { errorCode, errorMessage } = topics[0]!;
    if (errorCode === INVALID_REPLICATION_FACTOR || errorCode === NOT_CONTROLLER) return false;
    if (errorCode !== 0) throw new Error(`topic ${name}: error ${errorCode}, ${errorMessage}`);
    return true;
  }

  /** Produces one batch to partition 0 with acks=all. */
  async #produce(topicId: string, records: Buffer) {
    const { responses } = await this.#raw.request('Produce', 13, {
      transactionalId: null,
      acks: -1,
      timeoutMs: 30_000,
      topicData: [{ topicId, partitionData: [{ index: 0, records }] }],
    });
    const { errorCode } = responses[0]!.partitionResponses[0]!;
    if (errorCode !== 0) throw new Error(`a record was rejected: error ${errorCode}`);
  }

  async #idOnceLed(name: string, partitions: number) {
    const { topics } = await this.#raw.request('Metadata', 9, { topics: [{ name }], allowAutoTopicCreation: false });
    const topic = topics[0]!;
    const led = topic.partitions.filter(({ errorCode, leaderId }) => errorCode === 0 && leaderId >= 0);
    if (topic.errorCode !== 0 || led.length < partitions) return undefined;
    const { topics: described } = await this.#raw.request('Metadata', 12, { topics: [{ name }] });
    return described[0]!.topicId;
  }

  /** Returns the topic's end offsets in an array indexed by partition. */
  async #endOffsets(name: string, partitions: number) {
    const endOffsets: number[] = [];
    for (const { partitionIndex, errorCode, offset } of await this.#listEnds(name, partitions)) {
      if (errorCode !== 0) throw new Error(`end offset of ${name}-${partitionIndex}: error ${errorCode}`);
      endOffsets[partitionIndex] = Number(offset);
    }
    return endOffsets;
  }

  async #listEnds(name: string, partitions: number) {
    const wanted = Array.from({ length: partitions }, (_, partitionIndex) => ({ partitionIndex, timestamp: -1n }));
    const { topics } = await this.#raw.request('ListOffsets', 7, {
      replicaId: -1,
      topics: [{ name, partitions: wanted }],
    });
    return topics[0]!.partitions;
  }

  async #setConfig(name: string, key: string, value: string) {
    const configs = [{ name: key, configOperation: SET_OPERATION, value }];
    const { responses } = await this.#raw.request('IncrementalAlterConfigs', 1, {
      resources: [{ resourceType: TOPIC_RESOURCE, resourceName: name, configs }],
    });

    const { errorCode } = responses[0]!;
    if (errorCode !== 0) {
      throw new Error(`${key} of topic ${name} was not set: error ${errorCode}`);
    }
  }

  async #delete(name: string) {
    const { responses } = await this.#raw.request('DeleteTopics', 6, { topics: [{ name }], timeoutMs: 30_000 });
    if (responses[0]!.errorCode !== 0) {
      throw new Error(`topic ${name} was not deleted: error ${responses[0]!.errorCode}`);
    }
  }
}
