/**
 * A control returns when its effect has happened, or it fails. This table runs each control against each client and
 * group protocol, and asserts what the client itself has observed. `--short` leaves out the controls of a cluster.
 *
 * Each client's program is a service (`harness/service.ts`) with these commands:
 *
 * - `consume SERVERS NAME GROUP TOPIC PROTOCOL` starts a read_committed consumer, and `close NAME` closes it.
 * - `events NAME` lists its callbacks in order: `assigned:P`, `revoked:P`, `lost:P` and `record:VALUE`.
 * - `begin SERVERS ID TOPIC` writes to partition 0 in a transaction with a timeout of a minute, and `commit` commits it.
 */
import { type EmbeddedBroker, type EmbeddedCluster, startBroker, startCluster } from 'samsa-kafka';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { METADATA } from '../../../protocol/schema/03-metadata.ts';
import { ELECT_LEADERS } from '../../../protocol/schema/43-elect-leaders.ts';
import { type Command, typescript } from '../../harness/commands.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { compileJava, quickJvm } from '../../harness/java/jvm.ts';
import { type Service, startService } from '../../harness/service.ts';
import { fullTest } from '../../harness/suite.ts';
import { eventually, HANG_MS } from '../../harness/wait.ts';

const HERE = 'features/controls';
const PROGRAMS: Record<string, () => Command> = {
  kafkajs: () => typescript(folder(HERE, 'client.ts')),
  librdkafka: () => [pythonWith('clients/librdkafka'), folder(HERE, 'client.py')],
  java: () => ['java', ...quickJvm, '-cp', compileJava(HERE, ['Controlled']), 'Controlled'],
};
/** `consumer` is the protocol of KIP-848. kafkajs has only the eager one. */
const PROTOCOLS = ['eager', 'cooperative', 'consumer'];
const PARTITIONS = [0, 1, 2, 3];
const HOUR_MS = 3_600_000;
const patiently = { timeout: HANG_MS };

/** The names in one cell of the table, and its client. */
class Cell {
  static #count = 0;
  /** Of both the topic and the group. */
  readonly name = `cell-${++Cell.#count}`;
  readonly samsa: EmbeddedBroker | EmbeddedCluster;
  readonly #client: Service;
  readonly #protocol: string;
  #consumers = 0;

  constructor(samsa: EmbeddedBroker | EmbeddedCluster, client: Service, protocol: string) {
    this.samsa = samsa;
    this.#client = client;
    this.#protocol = protocol;
  }

  /** Starts a consumer, and returns a function that lists its events of some kinds, or all of them. */
  async consumer(): Promise<(...kinds: string[]) => Promise<string[]>> {
    const clientId = `${this.name}-${++this.#consumers}`;
    const { bootstrapServers } = this.samsa;
    await this.#client.ask(`consume ${bootstrapServers} ${clientId} ${this.name} ${this.name} ${this.#protocol}`);
    onTestFinished(async () => void (await this.#client.ask(`close ${clientId}`)));

    return async (...kinds) => {
      const events = (await this.#client.ask(`events ${clientId}`)).split(' ').filter((event) => event !== '');
      return events.filter((event) => kinds.length === 0 || kinds.includes(event.split(':')[0]!));
    };
  }

  /** Creates the topic, and starts a consumer that has all its partitions and has received `first`. */
  async consuming(partitions = PARTITIONS) {
    await this.samsa.createTopic(this.name, { numPartitions: partitions.length });
    await this.produce('first');
    const events = await this.consumer();
    await received(events, 'first');
    await eventually(async () => expect(ownedAfter(await events())).toEqual(partitions));
    return events;
  }

  async produce(value: string): Promise<void> {
    await this.samsa.produce(this.name, { partition: 0, value });
  }

  async begin(): Promise<void> {
    await this.#client.ask(`begin ${this.samsa.bootstrapServers} ${this.name} ${this.name}`);
  }

  commit(): Promise<string> {
    return this.#client.ask('commit');
  }
}

type Events = Awaited<ReturnType<Cell['consumer']>>;

/** Waits for a record, and returns the events before it. */
function received(events: Events, value: string): Promise<string[]> {
  return eventually(async () => {
    const all = await events();
    expect(all).toContain(`record:${value}`);
    return all.slice(0, all.indexOf(`record:${value}`));
  });
}

function ownedAfter(events: readonly string[]): number[] {
  const owned = new Set<number>();
  for (const [kind, partition] of events.map((event) => event.split(':'))) {
    if (kind === 'assigned') owned.add(Number(partition));
    else if (kind !== 'record') owned.delete(Number(partition));
  }
  return [...owned].sort();
}

const allLost = PARTITIONS.map((partition) => `lost:${partition}`);
const FENCED = /fenced|epoch/i;

let broker: EmbeddedBroker;
let cluster: EmbeddedCluster;
/** With the default of 50 ms, the idle consumers would use most of the CPU time. */
const configs = { 'samsa.fetch.max.wait.ms': 300 };

beforeAll(async () => {
  [broker, cluster] = await Promise.all([startBroker({ configs, storage: 'temporary' }), startCluster({ configs })]);
  return () => Promise.all([broker.close(), cluster.close()]);
});

describe.each(Object.keys(PROGRAMS))('%s', (name) => {
  let client: Service;
  beforeAll(() => {
    client = startService(name, PROGRAMS[name]!());
  }, 10 * HANG_MS);
  afterAll(() => client.kill());

  describe.each(name === 'kafkajs' ? ['eager'] : PROTOCOLS)('%s', (protocol) => {
    const cellOf = (samsa: Cell['samsa']): Cell => new Cell(samsa, client, protocol);

    test('rebalance: partitions have been revoked, and come back', async () => {
      const cell = cellOf(broker);
      const events = await cell.consuming();
      await broker.rebalance(cell.name, patiently);
      expect(await events('revoked')).not.toEqual([]);
      await eventually(async () => expect(ownedAfter(await events())).toEqual(PARTITIONS));
      expect(await events('lost')).toEqual([]);
    });

    fullTest('rebalance: partitions of two members have been revoked in a cluster, and come back', async () => {
      const cell = cellOf(cluster);
      const members = [await cell.consuming(), await cell.consumer()];
      const shares = () => Promise.all(members.map(async (events) => ownedAfter(await events()).length));
      const revocations = async () => (await Promise.all(members.map((events) => events('revoked')))).flat().length;
      await eventually(async () => expect(await shares()).toEqual([2, 2]));
      const before = await revocations();

      await cluster.rebalance(cell.name, patiently);
      expect(await revocations()).toBeGreaterThan(before);
      await eventually(async () => expect(await shares()).toEqual([2, 2]));
    });

    test('rebalance: a single partition has been revoked, or the call fails', async () => {
      const cell = cellOf(broker);
      const events = await cell.consuming([0]);
      const rebalance = broker.rebalance(cell.name, patiently);
      if (protocol === 'eager') await rebalance;
      else await expect(rebalance).rejects.toMatchObject({ code: 'NO_EFFECT' });
      expect(await events('revoked')).toEqual(protocol === 'eager' ? ['revoked:0'] : []);
    });

    test('expireMembers: the partitions are lost before the next record', async () => {
      const cell = cellOf(broker);
      const events = await cell.consuming();
      await broker.expireMembers(cell.name, patiently);
      await cell.produce('next');
      expect(await received(events, 'next')).toEqual(expect.arrayContaining(allLost));
    });

    test('redeliver: the old record arrives again before the next one', async () => {
      const cell = cellOf(broker);
      const events = await cell.consuming();
      await broker.redeliver(cell.name, { topic: cell.name, ...patiently });
      await cell.produce('next');
      await received(events, 'next');
      expect(await events('record')).toEqual(['record:first', 'record:first', 'record:next']);
    });

    test('fenceProducer: the transaction is aborted, and its producer cannot commit', async () => {
      const cell = cellOf(broker);
      const events = await cell.consuming();
      await cell.begin();
      await cell.produce('next');
      await broker.fenceProducer(cell.name);
      expect(await broker.records(cell.name)).toHaveLength(2);
      await expect(cell.commit()).rejects.toThrow(FENCED);
      await received(events, 'next');
      expect(await events('record')).toEqual(['record:first', 'record:next']);
    });

    test('compact: a new consumer receives only the last record of each key', async () => {
      const cell = cellOf(broker);
      await broker.createTopic(cell.name, { configs: { 'cleanup.policy': 'compact' } });
      for (const value of ['a1', 'b1', 'a2', 'c1']) await broker.produce(cell.name, { key: value[0]!, value });
      await broker.compact(cell.name, patiently);
      const events = await cell.consumer();
      await received(events, 'c1');
      expect(await events('record')).toEqual(['record:b1', 'record:a2', 'record:c1']);
    });

    test('clock.advance: a delay and a transaction have ended, and the consumer keeps its partitions', async () => {
      const cell = cellOf(broker);
      const events = await cell.consuming();
      await cell.begin();
      await broker.produce(cell.name, { partition: 0, value: 'delayed', delayMs: HOUR_MS });
      await broker.clock.advance(HOUR_MS);
      await cell.produce('next');
      await expect(cell.commit()).rejects.toThrow(FENCED);
      await received(events, 'next');
      expect(await events('record', 'revoked', 'lost')).toEqual(['record:first', 'record:delayed', 'record:next']);
    });

    /** The brokers that the cluster's first other broker tells its clients about. */
    async function seenBesides(nodeId: number) {
      const { client } = cluster.brokers.find((each) => each.nodeId !== nodeId)!;
      const { brokers } = await client.request(METADATA, 12, { topics: [] });
      return brokers.map((each) => each.nodeId);
    }

    fullTest('kill: the others have taken over, and the consumer receives the next record from them', async () => {
      const cell = cellOf(cluster);
      const events = await cell.consuming();
      const leader = await cluster.leaderOf(cell.name);
      await cluster.kill(leader);
      onTestFinished(() => cluster.start(leader));
      expect(await seenBesides(leader.nodeId)).not.toContain(leader.nodeId);
      await cell.produce('next');
      await received(events, 'next');
    });

    fullTest('isolate and heal: the consumer receives what was written in between from the healed broker', async () => {
      const cell = cellOf(cluster);
      const events = await cell.consuming();
      const leader = await cluster.leaderOf(cell.name);
      await cluster.isolate(leader);
      expect(await seenBesides(leader.nodeId)).not.toContain(leader.nodeId);
      await cell.produce('meanwhile');

      await cluster.heal(leader);
      // This election fails unless the healed replica is in sync.
      const topicPartitions = [{ topic: cell.name, partitions: [0] }];
      await cluster.client.request(ELECT_LEADERS, 2, { electionType: 0, topicPartitions, timeoutMs: HANG_MS });
      await eventually(async () => expect((await cluster.leaderOf(cell.name)).nodeId).toBe(leader.nodeId));
      await cell.produce('next');
      expect(await received(events, 'next')).toContain('record:meanwhile');
    });
  });
});
