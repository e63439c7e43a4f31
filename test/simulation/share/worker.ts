/** A share group worker that randomly accepts, releases, rejects, renews or abandons records, and sometimes crashes. */
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import type { Cluster } from '../../../src/client/cluster.ts';
import { ConnectionError } from '../../../src/common/net/client-socket.ts';
import {
  ACCEPT,
  type Ack,
  deliveredBy,
  partitionsOf,
  RawShareMember,
  REJECT,
  RELEASE,
  RENEW,
} from '../../support/share-member.ts';
import type { BrokerCluster, Node } from '../broker-cluster.ts';
import { CLIENT_PROPERTIES } from '../transactions/transaction-clients.ts';
import type { Hold, ShareHistory } from './history.ts';

export const TOPIC = 'jobs';
export const PARTITIONS = [0, 1];
export const LOCK_MS = 1000;

export interface WorkerOptions {
  readonly world: BrokerCluster;
  readonly history: ShareHistory;
  readonly groupId: string;
  readonly topicId: string;
  readonly isCalm: () => boolean;
}

interface Held {
  readonly partition: number;
  readonly offset: number;
  readonly hold: Hold;
}

/** One share session with one broker. */
interface Session {
  readonly name: string;
  readonly node: Node;
  readonly member: RawShareMember;
  held: Held[];
}

export class Worker {
  readonly #name: string;
  readonly #options: WorkerOptions;
  readonly #client: Cluster;
  #sessions = 0;

  constructor(name: string, options: WorkerOptions) {
    this.#name = name;
    this.#options = options;
    this.#client = options.world.newClient(CLIENT_PROPERTIES);
  }

  /** Consumes `partition` from its leader, along with the other partitions that this broker leads. */
  async work(partition: number, isOver: () => boolean): Promise<void> {
    const { world } = this.#options;
    while (!isOver()) {
      const connections = this.#client.createChild();
      try {
        const session = await this.#open(connections, partition);
        while (session !== undefined && !isOver() && !world.chance(0.04) && (await this.#step(session))) {
          await world.sleep(world.chance(0.03) ? world.between([0, 1.5 * LOCK_MS]) : world.between([0, 60]));
        }
        if (world.chance(0.5)) await session?.member.acknowledge({}, { shareSessionEpoch: -1 });
      } catch (failure) {
        if (!(failure instanceof KafkaError || failure instanceof ConnectionError)) throw failure;
        world.tell(`${this.#name}: ${failure.message}`);
      }
      connections.close();
      await world.sleep(world.between([10, 200]));
    }
  }

  /**
   * Acquires records, and then neither acknowledges them nor closes the connection. Resolves with the acquired records,
   * as `partition:offset`.
   */
  async freeze(partition: number): Promise<string[]> {
    const fetched = await (await this.#open(this.#client, partition))?.member.fetch({ maxWaitMs: 500 });
    return fetched === undefined ? [] : deliveredBy(fetched).map((each) => `${each.partition}:${each.offset}`);
  }

  /** Connects to any broker that believes it is the leader, even if it has already been replaced. */
  async #open(connections: Cluster, partition: number): Promise<Session | undefined> {
    const { world, groupId, topicId } = this.#options;
    const leads = ({ broker }: Node, each: number) => broker.replicas.find(TOPIC, each)?.isLeader === true;
    const node = world.pick(world.nodes.filter((each) => leads(each, partition)));
    if (node === undefined) return undefined;
    const link = await connections.at({ host: node.machine.name, port: 9092 });
    // The node may have been killed and restarted in the meantime.
    if (!world.nodes.includes(node)) return undefined;
    const name = `${this.#name}.${++this.#sessions}`;
    const partitions = PARTITIONS.filter((each) => each === partition || leads(node, each));
    return { name, node, member: new RawShareMember(link, groupId, name, topicId, partitions), held: [] };
  }

  /** Sends one request in the session, and resolves to true if the worker should keep using that session. */
  async #step(session: Session): Promise<boolean> {
    const { world, history } = this.#options;
    const { node, member } = session;
    const before = session.held;
    const said = this.#decide(session);
    const acks: Record<number, Ack[]> = {};
    for (const [{ partition, offset }, type] of said) {
      acks[partition] = [...(acks[partition] ?? []), [offset, offset, type]];
    }
    const epochs = () => PARTITIONS.map((each) => node.broker.replicas.find(TOPIC, each)?.leaderEpoch ?? -1);
    const askedMs = world.time.monotonic();
    const askedEpochs = epochs();
    const isApart = [...said.values()].includes(RENEW) || (said.size > 0 && world.chance(0.5));
    const limits = {
      maxWaitMs: world.count(0, 400),
      maxRecords: world.count(1, 12),
      shareAcquireMode: world.count(0, 1),
    };
    const fetched = isApart ? undefined : await member.fetch({ ...limits, batchSize: 4 }, acks);
    const response = fetched ?? (await member.acknowledge(acks));
    if (response.errorCode !== ErrorCode.NONE) return false;
    const receivedMs = world.time.monotonic();
    const leaderEpochs = epochs();
    const results = new Map(
      fetched === undefined
        ? response.responses[0]?.partitions.map((each) => [each.partitionIndex, each.errorCode] as const)
        : partitionsOf(fetched).map((each) => [each.partitionIndex, each.acknowledgeErrorCode] as const),
    );
    for (const held of before) {
      const { hold, partition } = held;
      const leaderEpoch = leaderEpochs[partition]!;
      if (leaderEpoch === hold.leaderEpoch) hold.provenUntilMs = Math.min(askedMs, hold.lockedUntilMs);
      const result = said.has(held) ? results.get(partition) : undefined;
      if (result === ErrorCode.INVALID_RECORD_STATE) hold.ending = undefined;
      if (result !== ErrorCode.NONE) continue;
      // If another worker has already finished the record, a late lock renewal succeeds but has no effect.
      if (said.get(held) === RENEW && receivedMs < hold.lockedUntilMs) hold.lockedUntilMs = askedMs + LOCK_MS;
      if (hold.ending === undefined) continue;
      hold.confirmed = { atMs: receivedMs, leaderEpoch };
      // Occasionally crash the broker, to detect whether it responded before persisting the state.
      if (!this.#options.isCalm() && world.chance(0.003)) world.crash(node.machine);
    }
    if (fetched === undefined) return true;
    for (const { partition, offset, value } of deliveredBy(fetched)) {
      const times = { askedMs, receivedMs, lockedUntilMs: askedMs + LOCK_MS, provenUntilMs: 0 };
      const hold = {
        record: `${partition}:${offset}`,
        worker: session.name,
        value,
        leaderEpoch: askedEpochs[partition]!,
        ...times,
      };
      history.add(hold);
      session.held.push({ partition, offset, hold });
    }
    return partitionsOf(fetched).every((each) => each.errorCode === ErrorCode.NONE);
  }

  /**
   * The acknowledgements for the next request, in ascending order. Unacknowledged and renewed records stay in the
   * session.
   */
  #decide(session: Session): Map<Held, number> {
    const { world } = this.#options;
    const said = new Map<Held, number>();
    const kept = new Map<string, Held>();
    // A record whose lock expired may have been redelivered.
    const latest = new Map(session.held.map((each) => [each.hold.record, each]));
    for (const held of [...latest.values()].sort((a, b) => a.offset - b.offset)) {
      const dice = world.random.float();
      const type = dice < 0.6 ? ACCEPT : dice < 0.75 ? RELEASE : dice < 0.79 ? REJECT : dice < 0.83 ? RENEW : undefined;
      if (type !== undefined) said.set(held, type);
      if (type === ACCEPT || type === REJECT) held.hold.ending = type === ACCEPT ? 'accept' : 'reject';
      if (type === RENEW || (type === undefined && dice < 0.98)) kept.set(held.hold.record, held);
    }
    session.held = [...kept.values()];
    return said;
  }
}
