/** The planned operations. Each resolves once it is complete and all replicas are in sync. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Cluster, ClusterNode } from '../../harness/cluster.ts';
import { type EntryOf, type Requester, requesterOf } from '../../harness/raw/connection.ts';
import { eventually, HANG_MS, until } from '../../harness/wait.ts';
import { activeController, expectInSync } from '../nemesis/replication.ts';

export const REPLICAS = 3;
const PAUSE_MS = 2000;
/** How long a follower has been paused when a shutdown begins, so that producers have several batches in flight. */
const HEAD_START_MS = 300;
/** Apache Kafka may not finish its shutdown once the quorum is gone. Docker kills a container after this long. */
const KAFKA_GRACE_MS = 10_000;

type Assignment = EntryOf<'AlterPartitionReassignments', 'topics'> & { name: string };

/** What a client does during an election. */
interface ElectionSteps {
  /** Runs just before the follower pauses. */
  before(): Promise<void>;
  /** Runs as soon as the new leaders lead, without waiting for the follower. */
  after(): Promise<void>;
}

interface Partition {
  readonly leaderId: number;
  readonly replicaNodes: number[];
}

export class Operator {
  readonly #cluster: Cluster;
  readonly #nodes: ClusterNode[];
  readonly #pausesFollower: boolean;
  #paused: ClusterNode | undefined;

  /** @param pausesFollower whether a follower is paused for two seconds during each operation */
  constructor(cluster: Cluster, pausesFollower: boolean) {
    this.#cluster = cluster;
    this.#nodes = cluster.nodes;
    this.#pausesFollower = pausesFollower;
  }

  async createTopics(names: string[], numPartitions: number): Promise<void> {
    await this.awaitInSync();
    const topics = names.map((name) => ({ name, numPartitions, replicationFactor: REPLICAS }));
    const response = await this.#request('CreateTopics', 7, { topics, timeoutMs: HANG_MS });
    expectSuccess(response.topics);
    await this.awaitInSync();
  }

  async restartAll(): Promise<void> {
    await this.#restart(this.#nodes, await this.#follower(this.#nodes));
  }

  async restartInTurn(): Promise<void> {
    for (const node of this.#nodes) {
      const others = this.#nodes.filter((other) => other !== node);
      await this.#restart([node], await this.#follower(others));
    }
  }

  /** Gives every partition a new preferred leader, and elects it. */
  async electPreferredLeaders(steps?: ElectionSteps): Promise<void> {
    const follower = await this.#follower(this.#nodes);
    const topics = await this.#assignments(({ leaderId, replicaNodes }) => {
      const preferred = replicaNodes.find((id) => id !== leaderId && id !== follower.id)!;
      return [preferred, ...replicaNodes.filter((id) => id !== preferred)];
    });
    await this.#reassign(topics);

    await steps?.before();
    await this.#whilePaused(follower, async () => {
      const response = await this.#request('ElectLeaders', 2, { topicPartitions: null, timeoutMs: HANG_MS });
      expectSuccess([response, ...response.replicaElectionResults.flatMap(({ partitionResult }) => partitionResult)]);
      await until('the preferred leaders to lead', async () =>
        (await this.#partitions()).every(({ leaderId, replicaNodes }) => leaderId === replicaNodes[0]),
      );
      await steps?.after();
    });
    await this.awaitInSync();
  }

  /** Replaces the leader of each internal partition with the broker that has no replica of it. */
  async reassignInternalTopics(): Promise<void> {
    const follower = await this.#follower(this.#nodes);
    if (this.#nodes.length === REPLICAS) {
      await this.#cluster.add(`${follower.kind}:broker`);
      await this.awaitInSync();
    }

    const topics = await this.#assignments(({ leaderId, replicaNodes }) => {
      const spare = this.#nodes.find(({ id }) => !replicaNodes.includes(id))!;
      return [...replicaNodes.filter((id) => id !== leaderId), spare.id];
    });
    const internal = topics.filter(({ name }) => name.startsWith('__'));
    assert.deepEqual(internal.map(({ name }) => name).sort(), ['__consumer_offsets', '__transaction_state']);

    await this.#whilePaused(follower, () => this.#reassign(internal));
    await this.awaitInSync();
  }

  async awaitInSync(): Promise<void> {
    await eventually(() => expectInSync(this.#nodes, REPLICAS));
  }

  async #restart(nodes: ClusterNode[], follower: ClusterNode): Promise<void> {
    await this.#whilePaused(follower, async () => {
      await sleep(HEAD_START_MS);
      await Promise.all(
        nodes.map((node) => (nodes.length > 1 && node.kind !== 'samsa' ? stopOrKill(node) : node.stop())),
      );
    });
    await Promise.all(nodes.map((node) => node.start()));
    await this.awaitInSync();
  }

  async #whilePaused(follower: ClusterNode, work: () => Promise<void>): Promise<void> {
    if (!this.#pausesFollower) return work();
    follower.signal('SIGSTOP');
    this.#paused = follower;
    await Promise.all([work(), sleep(PAUSE_MS).then(() => follower.signal('SIGCONT'))]);
    this.#paused = undefined;
  }

  /**
   * Picks the node that leads the fewest partitions. It is never the active controller, because the operation would
   * then wait until the pause is over.
   */
  async #follower(candidates: ClusterNode[]): Promise<ClusterNode> {
    const controller = await activeController(this.#nodes[0]!);
    const partitions = await this.#partitions();
    const ledBy = ({ id }: ClusterNode) => partitions.filter(({ leaderId }) => leaderId === id).length;
    return candidates.filter(({ id }) => id !== controller.leaderId).sort((a, b) => ledBy(a) - ledBy(b))[0]!;
  }

  async #assignments(replicasOf: (partition: Partition) => number[]): Promise<Assignment[]> {
    return (await this.#topics()).map(({ name, partitions }) => ({
      name: name!,
      partitions: partitions.map((each) => ({ partitionIndex: each.partitionIndex, replicas: replicasOf(each) })),
    }));
  }

  /** Resolves once the reassignments are complete. */
  async #reassign(topics: Assignment[]): Promise<void> {
    const response = await this.#request('AlterPartitionReassignments', 0, { topics, timeoutMs: HANG_MS });
    expectSuccess([response, ...response.responses.flatMap(({ partitions }) => partitions)]);

    await eventually(async () => {
      const pending = await this.#request('ListPartitionReassignments', 0, { topics: null, timeoutMs: HANG_MS });
      expectSuccess([pending]);
      assert.deepEqual(pending.topics, []);
    });
  }

  async #topics() {
    return (await this.#request('Metadata', 12, { topics: null })).topics;
  }

  async #partitions(): Promise<Partition[]> {
    return (await this.#topics()).flatMap(({ partitions }) => partitions);
  }

  /** Sends a request to a node that is not paused. */
  readonly #request: Requester = (api, version, body) => {
    const { address } = this.#nodes.find((node) => node !== this.#paused)!;
    return requesterOf(address)(api, version, body);
  };
}

async function stopOrKill(node: ClusterNode): Promise<void> {
  node.terminate();
  const timer = setTimeout(() => {
    console.log(`${node.name} has not shut down after ${KAFKA_GRACE_MS} ms, and is killed`);
    node.signal('SIGKILL');
  }, KAFKA_GRACE_MS);
  await node.exited;
  clearTimeout(timer);
}

export function expectSuccess(results: { errorCode: number }[]): void {
  assert.deepEqual(
    results.filter(({ errorCode }) => errorCode !== 0),
    [],
  );
}
