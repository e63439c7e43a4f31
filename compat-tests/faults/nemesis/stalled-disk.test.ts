/**
 * Stalls and saturates the emulated cloud volumes of real nodes, under the Java and librdkafka clients of the fault
 * suite. Brokers and idempotent producers have their default timeouts. Needs root, loop devices and FUSE.
 *
 *   --short   shortens the stalls to 30 s and the backfills to 30 s
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeAll, onTestFinished, test } from 'vitest';
import { faultsOf } from '../../../test/simulation/transactions/check-history.ts';
import { Cluster, type ClusterNode } from '../../harness/cluster.ts';
import { outputOf } from '../../harness/commands.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { Raw, requesterOf } from '../../harness/raw/connection.ts';
import { isShort } from '../../harness/suite.ts';
import { timed, until } from '../../harness/wait.ts';
import { Clients } from './clients.ts';
import { prepareSandbox } from './machines.ts';
import { activeController, expectInSync } from './replication.ts';
import { Volume } from './volume.ts';

const LONG_STALL_MS = isShort ? 30_000 : 60_000;
const BACKFILL_SECONDS = isShort ? 30 : 120;
/** The default of `broker.session.timeout.ms`. */
const SESSION_TIMEOUT_MS = 9000;
const HANDOVER_MS = 20_000;
const MAX_FREEZES = 4;
const RECOVERY_TIMEOUT_MS = 180_000;
/** What a node logs about a stalled directory. */
const STALL_WARNING = /is stalled/;

beforeAll(prepareSandbox);

test.each(['a broker', 'the active controller'])('writes resume while the volume of %s is stalled', async (victim) => {
  // The stall may catch a write on the event loop, and the whole process then freezes (ADR 0300). Such a node cannot
  // hand over, so it gets the checks of an unresponsive node, and the handover is tested with another stall.
  for (let stalls = 1; ; stalls++) {
    const site = await startSite();
    const controller = await activeController(site.nodes[0]!);
    const node = site.nodes.find(({ id }) => (id === controller.leaderId) === (victim === 'the active controller'))!;

    const { longestWriteMs, longestPingMs } = await site.observe(async () => {
      await Promise.all([site.stall([node], LONG_STALL_MS), site.expectReplaced(node)]);
    }, node);
    console.log(`the event loop of node ${node.id} did not respond for at most ${longestPingMs} ms`);

    const hasFrozen = longestPingMs > SESSION_TIMEOUT_MS;
    // A client of a frozen process waits for its request timeout. In librdkafka, that is 60 s, which outlasts the stall.
    const limitMs = hasFrozen ? LONG_STALL_MS + 10_000 : HANDOVER_MS;
    assert.ok(longestWriteMs <= limitMs, `a write waited for ${longestWriteMs} ms`);
    if (!hasFrozen) return assert.match(node.log, STALL_WARNING);

    assert.ok(stalls < MAX_FREEZES, `the process froze in all of ${stalls} stalls`);
    await site.end();
  }
});

test('a stall of 5 s causes no handover and no election', async () => {
  const site = await startSite();
  await site.withoutHandover(async () => {
    for (const node of site.nodes) await site.stall([node], 5000);
  });
});

test.each([
  { mode: 'durable', isDurable: true },
  { mode: 'not durable', isDurable: false },
])('a backfill that saturates the volumes causes no handover and no election: $mode', async ({ isDurable }) => {
  const site = await startSite({ isDurable, megabytesPerSecond: 30 });
  await site.clients.createTopic('old', site.nodes.length, []);
  await site.withoutHandover(async () => {
    const script = folder('faults/nemesis', 'backfill.py');
    const rate = await outputOf([pythonWith('clients/librdkafka'), script, site.address, 'old', `${BACKFILL_SECONDS}`]);
    console.log(`the backfill wrote ${rate.trim()} MB/s`);
  });
});

test.each([1, 3])('if all volumes of %d nodes stall, writes resume when they do', async (size) => {
  const site = await startSite({ size });
  const { longestWriteMs } = await site.observe(() => site.stall(site.nodes, 30_000));
  assert.ok(longestWriteMs <= 30_000 + 10_000, `a write waited for ${longestWriteMs} ms`);
});

/** Starts a cluster with one volume per node, and the clients. All of them end with the scenario. */
async function startSite({ size = 3, isDurable = true, megabytesPerSecond = 125 } = {}) {
  const volumes: Volume[] = [];
  for (let count = 0; count < size; count++) volumes.push(await Volume.mount(megabytesPerSecond));
  const minInSync = Math.min(size, 2);
  const cluster = new Cluster({
    settings: [
      ...['offsets.topic', 'transaction.state.log'].flatMap((topic) => [
        `${topic}.num.partitions=3`,
        `${topic}.replication.factor=${size}`,
      ]),
      `min.insync.replicas=${minInSync}`,
      `transaction.state.log.min.isr=${minInSync}`,
      ...(isDurable ? [] : ['samsa.durable=false']),
    ],
    dataOf: (id) => join(volumes[id - 1]!.path, 'data'),
  });
  let clients: Clients | undefined;
  onTestFinished(async ({ task }) => {
    if (task.result?.state === 'fail') for (const node of cluster.nodes) node.printLog();
    clients?.kill();
    for (const volume of volumes) volume.resume();
    await cluster.end();
    for (const volume of volumes) volume.unmount();
  });

  await cluster.start(...Array<'samsa'>(size).fill('samsa'));
  clients = new Clients(cluster.address, cluster.folder, { hasDefaultProduceTimeouts: true });
  for (const topic of ['input', 'output']) await clients.createTopic(topic, size, []);
  return new Site(cluster, volumes, clients);
}

class Site {
  readonly nodes: ClusterNode[];
  readonly address: string;
  readonly clients: Clients;
  readonly #volumes: Volume[];

  constructor({ nodes, address }: Cluster, volumes: Volume[], clients: Clients) {
    this.nodes = nodes;
    this.address = address;
    this.clients = clients;
    this.#volumes = volumes;
  }

  async stall(nodes: ClusterNode[], durationMs: number): Promise<void> {
    const volumes = nodes.map(({ id }) => this.#volumes[id - 1]!);
    console.log(`${new Date().toISOString()} stalling node ${nodes.map(({ id }) => id)}`);
    for (const volume of volumes) volume.stall();
    await sleep(durationMs);
    for (const volume of volumes) volume.resume();
    await this.#awaitRecovery();
  }

  /**
   * Runs the clients before, during and after `disturb`, and checks their history. Returns the longest wait for an
   * idempotent write, and for a request to `watched` that needs no disk.
   */
  async observe(disturb: () => Promise<void>, watched = this.nodes[0]!) {
    await this.clients.start({ input: 'input', output: 'output', groupProtocol: 'classic', seed: 1 });
    await this.#awaitRecovery();

    const startUs = Number(process.hrtime.bigint() / 1000n);
    const longestPingMs = await longestPing(watched, disturb);
    await this.#awaitRecovery();

    const { transactions } = await this.#checkHistory();
    const waits = ['java', 'librdkafka'].map((client) => {
      const writes = transactions
        .filter(({ name }) => name.startsWith(`${client}-produce`))
        .flatMap(({ writes }) => writes.filter(({ sentAt }) => sentAt >= startUs));
      assert.ok(writes.length > 0, `${client} wrote nothing`);
      const sortedMs = writes
        .map(({ sentAt, acknowledgedAt }) => (acknowledgedAt - sentAt) / 1000)
        .sort((a, b) => a - b);
      const median = Math.round(sortedMs[Math.floor(sortedMs.length / 2)]!);
      const longest = Math.round(sortedMs.at(-1)!);
      console.log(`${writes.length} writes of ${client} took ${median} ms (median), ${longest} ms (longest)`);
      return longest;
    });
    return { longestWriteMs: Math.max(...waits), longestPingMs };
  }

  /** Asserts that other nodes soon lead all partitions, whether `stalled` hands them over or its session expires. */
  async expectReplaced(stalled: ClusterNode): Promise<void> {
    const others = this.nodes.filter((node) => node !== stalled);
    const isReplaced = async () => {
      const { brokers, topics } = await requesterOf(others[0]!.address)('Metadata', 12, { topics: null });
      const leaders = topics.flatMap(({ partitions }) => partitions.map(({ leaderId }) => leaderId));
      return brokers.length === others.length && leaders.every((leader) => others.some(({ id }) => id === leader));
    };
    await until(`other nodes to replace node ${stalled.id}`, isReplaced, HANDOVER_MS);
  }

  /** Frees the machine for another site. */
  async end(): Promise<void> {
    this.clients.kill();
    await Promise.all(this.nodes.map((node) => node.end()));
  }

  async withoutHandover(disturb: () => Promise<void>): Promise<void> {
    await this.observe(async () => {
      const before = await this.#leadership();
      await disturb();
      await this.#awaitRecovery();
      assert.deepEqual(await this.#leadership(), before);
    });
    for (const node of this.nodes) assert.doesNotMatch(node.log, STALL_WARNING);
  }

  /** The active controller, and each partition's leader, with their epochs. */
  async #leadership() {
    const raw = await Raw.connect(this.nodes[0]!.address);
    const { topics } = await raw.request('Metadata', 12, { topics: null }).finally(() => raw.close());
    const leaders = topics.flatMap(({ name, partitions }) =>
      partitions.map(
        ({ partitionIndex, leaderId, leaderEpoch }) => `${name}-${partitionIndex} ${leaderId} ${leaderEpoch}`,
      ),
    );
    return { controller: await activeController(this.nodes[0]!), leaders: leaders.sort() };
  }

  /** Waits until every worker has completed more operations, and all replicas are in sync. */
  async #awaitRecovery(): Promise<void> {
    const before = await this.clients.progress();
    await this.#eventually(async () => {
      await this.clients.expectProgress(before, 3);
      await expectInSync(this.nodes);
    });
  }

  async #checkHistory() {
    await this.clients.stop(['produce', 'transact', 'copy', 'read']);
    await until(
      'the clients have stopped',
      async () => (await this.clients.progress()).size === 0,
      RECOVERY_TIMEOUT_MS,
    );

    const originals = await this.#eventually(() => this.clients.readAll('input'));
    const copies = await this.#eventually(() => this.clients.readAll('output'));
    const { transactions, reads } = this.clients.events('input');
    assert.deepEqual(
      faultsOf({ transactions, reads, finalReads: [...originals, ...copies], copiedPartitions: [] }),
      [],
    );
    return { transactions };
  }

  /** Repeats `attempt` until it succeeds. No node may exit meanwhile. */
  async #eventually<T>(attempt: () => Promise<T>): Promise<T> {
    const deadlineMs = performance.now() + RECOVERY_TIMEOUT_MS;
    for (;;) {
      for (const node of this.nodes) node.expectRunning();
      try {
        return await attempt();
      } catch (failure) {
        if (performance.now() > deadlineMs) throw failure;
      }
      await sleep(200);
    }
  }
}

/** Returns the longest wait for an ApiVersions response while `work` runs, which shows whether the event loop froze. */
async function longestPing({ address }: ClusterNode, work: () => Promise<void>): Promise<number> {
  let isDone = false;
  let longestMs = 0;

  async function ping(): Promise<void> {
    // Use a new connection each time, because a node closes its clients' connections when it hands over.
    const raw = await Raw.connect(address, { responseTimeoutMs: RECOVERY_TIMEOUT_MS });
    await raw.requestOrClosed('ApiVersions', 0, {}).finally(() => raw.close());
  }
  async function keepPinging(): Promise<void> {
    for (; !isDone; await sleep(250)) longestMs = Math.max(longestMs, await timed(ping));
  }

  await Promise.all([keepPinging(), work().finally(() => (isDone = true))]);
  return Math.round(longestMs);
}
