/**
 * Tests `samsa start --brokers N` on several machines, simulated by network namespaces: `npm run test:compat --
 * machines --full`. Two machines host a topic under load, a third joins and receives its share, the first fails
 * permanently, and a fourth replaces it.
 *
 *   --short           only three machines on loopback addresses that join with TLS, which needs no namespaces
 *   --partitions N    of the topic under load (300)
 *   --throttle RATE   for `samsa cluster balance` (3MB)
 */
import assert from 'node:assert/strict';
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { mkdtempSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { generate } from 'selfsigned';
import { afterAll, beforeAll, beforeEach, describe, test } from 'vitest';
import { onExit, temporaryDirectory } from '../harness/cleanup.ts';
import type { Network } from '../harness/cluster.ts';
import { exec, samsaCommand } from '../harness/commands.ts';
import { hasNamespaces, type Namespaces, namespaces } from '../harness/namespaces.ts';
import { childrenOf } from '../harness/proc.ts';
import { Raw, type Requester } from '../harness/raw/connection.ts';
import type { Service } from '../harness/service.ts';
import { isShort, step, suiteOptions } from '../harness/suite.ts';
import { STALL_MS, until } from '../harness/wait.ts';
import { startWriter } from './writer.ts';

const options = suiteOptions({
  partitions: { type: 'string', default: '300' },
  throttle: { type: 'string', default: '3MB' },
});
const timeoutMs = 180_000;
/** Each broker needs over 10 MB of data, because the balancer ignores differences of 1 MB. */
const leastBytes = 12 * 2 ** 20;
const brokerResource = 4;

const data = temporaryDirectory('machines');
const machines: Machine[] = [];

/** Gives machines their addresses, and runs commands on them. */
type Place = Pick<Network, 'host' | 'command'>;

class Machine {
  readonly number: number;
  readonly host: string;
  readonly address: string;
  readonly directory: string;
  readonly process: ChildProcessWithoutNullStreams;
  readonly ended: Promise<unknown>;
  log = '';

  constructor(place: Place, number: number, args: string[], directory = mkdtempSync(join(data, 'machine-'))) {
    this.number = number;
    this.host = place.host(number);
    this.address = `${this.host}:9092`;
    this.directory = directory;
    const start = samsaCommand('start', '--set', `log.dirs=${this.directory}`, ...args);
    const [command, ...rest] = place.command(number, start);
    this.process = spawn(command, rest);
    this.ended = new Promise((resolve) => this.process.once('close', resolve));
    for (const stream of [this.process.stdout, this.process.stderr]) {
      stream.on('data', (chunk) => {
        this.log += chunk;
      });
    }
    machines.push(this);
  }

  get isRunning() {
    return this.process.exitCode === null && this.process.signalCode === null;
  }

  async ready() {
    await until(`machine ${this.number}`, () => !this.isRunning || this.log.includes('nodes are ready'), timeoutMs);
    assert.match(this.log, /all \d+ nodes are ready/);
    return this;
  }

  /** Kills all processes of this machine immediately. */
  async kill() {
    if (!this.isRunning) return;
    const pid = this.process.pid!;
    // Pause the supervisor first, or it would restart its nodes.
    this.process.kill('SIGSTOP');
    for (const each of [...childrenOf(pid), pid]) process.kill(each, 'SIGKILL');
    await this.ended;
  }

  readonly request: Requester = async (api, version, body) => {
    const raw = await Raw.connect(this.address);
    try {
      return await raw.request(api, version, body);
    } finally {
      raw.close();
    }
  };

  /** Runs a `samsa` command against this machine's first broker. Resolves with its output, even if it fails. */
  async samsa(...args: string[]) {
    const { out, err, code } = await exec(samsaCommand(...args, '-b', this.address));
    return { text: out + err, code };
  }

  /** Returns the size in bytes of the log segments on disk for each of the machine's brokers. */
  bytes() {
    const isLog = (path: string) => /^(?!__cluster_metadata)[^/]*-\d+\/\d+\.log$/.test(path);
    const sizeOf = (path: string) => statSync(path, { throwIfNoEntry: false })?.size ?? 0;
    const logsOf = (node: string) => readdirSync(node).filter((name) => /-\d+$/.test(name));
    return readdirSync(this.directory)
      .filter((name) => name.startsWith('node'))
      .map((name) => join(this.directory, name))
      .map((node) =>
        logsOf(node)
          .flatMap((log) => readdirSync(join(node, log)).map((file) => `${log}/${file}`))
          .filter(isLog)
          .reduce((sum, path) => sum + sizeOf(join(node, path)), 0),
      );
  }
}

/** Waits until the hosts of the quorum voters are exactly the given machines. */
function votersOn(...wanted: Machine[]) {
  const hosts = wanted.map(({ host }) => host).join();
  const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }];
  const areThere = async () => {
    const { nodes } = await wanted[0]!.request('DescribeQuorum', 2, { topics });
    const found = nodes.map(({ listeners }) => listeners[0]!.host);
    return found.sort().join() === hosts;
  };
  return until(`voters on ${hosts}`, areThere, timeoutMs);
}

/**
 * Returns all partitions, including those of internal topics. Each partition's `hosts` lists the distinct hosts of its
 * live replicas.
 */
async function partitionsAt(machine: Machine) {
  const { brokers, topics } = await machine.request('Metadata', 12, { topics: null });
  const hostOf = (id: number) => brokers.find(({ nodeId }) => nodeId === id)?.host ?? [];
  return topics.flatMap(({ name, partitions }) =>
    partitions.map((each) => ({ ...each, name, hosts: new Set(each.replicaNodes.flatMap(hostOf)) })),
  );
}

type Partition = Awaited<ReturnType<typeof partitionsAt>>[number];

/** Waits until all partitions have three in-sync replicas, spread over `count` machines. */
function replicasOn(count: number, at: Machine) {
  const isWhole = ({ replicaNodes, isrNodes, offlineReplicas, hosts }: Partition) =>
    replicaNodes.length === 3 && isrNodes.length === 3 && offlineReplicas.length === 0 && hosts.size === count;
  const areWhole = async () => (await sleep(250, await partitionsAt(at))).every(isWhole);
  return until(`three replicas on ${count} machines`, areWhole, timeoutMs);
}

function assertEven(what: string, values: number[]) {
  console.log(`${what}: ${values.join(' ')}`);
  const average = values.reduce((sum, value) => sum + value) / values.length;
  assert.ok(
    values.every((value) => Math.abs(value - average) <= average / 10),
    `${what} deviate more than 10% from their average: ${values}`,
  );
}

async function killAll() {
  await Promise.all(machines.splice(0).map((machine) => machine.kill()));
}

beforeEach(({ onTestFailed }) => {
  onTestFailed(() => {
    for (const { host, log } of machines) console.log(`the log of ${host} ends with:\n${log.slice(-2500)}`);
  });
});

describe('on loopback addresses', () => {
  afterAll(killAll);

  test('two machines join the first one concurrently over TLS, and each of them runs a quorum voter', async () => {
    const network = `127.${randomInt(1, 255)}.${randomInt(0, 256)}`;
    const place: Place = { host: (number) => `${network}.${number}`, command: (_, command) => command };
    const altNames = [1, 2, 3].map((number) => ({ type: 7 as const, ip: place.host(number) }));
    const extensions = [{ name: 'subjectAltName' as const, altNames }];
    const { private: key, cert } = await generate([{ name: 'commonName', value: 'node' }], { extensions });
    const keystore = join(data, 'keystore.pem');
    const truststore = join(data, 'truststore.pem');
    writeFileSync(keystore, key + cert);
    writeFileSync(truststore, cert);
    const start = (number: number, ...more: string[]) => {
      const host = place.host(number);
      const settings = [
        `listeners=PLAINTEXT://${host}:9092,CONTROLLER://${host}:9093,SSL://${host}:9094`,
        'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL,SSL:SSL',
        'inter.broker.listener.name=SSL',
        'ssl.client.auth=required',
        'ssl.keystore.type=PEM',
        `ssl.keystore.location=${keystore}`,
        'ssl.truststore.type=PEM',
        `ssl.truststore.location=${truststore}`,
      ];
      return new Machine(place, number, [
        '--host',
        host,
        ...more,
        ...settings.flatMap((each) => ['--set', each]),
      ]).ready();
    };

    const first = await start(1);
    const others = await Promise.all([2, 3].map((number) => start(number, '--join', first.host)));
    await votersOn(first, ...others);
    await until(
      'three brokers',
      async () => (await first.request('Metadata', 12, { topics: [] })).brokers.length === 3,
    );
    const created = await first.samsa('topic', 'create', 'spread');
    assert.equal(created.code, 0, created.text);
    await replicasOn(3, first);
  });
});

if (!isShort) {
  // Network namespaces need Linux, root and the command `ip`.
  describe.runIf(hasNamespaces())('in network namespaces', () => {
    describe('a local cluster', openToOthers);
    describe('under load', growUnderLoad);
  });
}

function openToOthers() {
  afterAll(killAll);

  step('three brokers on localhost restart with --host, and another machine joins them', async () => {
    const place = namespaces();
    onExit(() => place.end());
    const alone = await new Machine(place, 8, ['--brokers', '3']).ready();
    await alone.kill();
    const first = await new Machine(place, 8, ['--brokers', '3', '--host', alone.host], alone.directory).ready();
    const second = await new Machine(place, 9, ['--join', first.host]).ready();
    await votersOn(first, first, first);
    assert.match((await second.samsa('cluster')).text, /201 +broker,\s?controller .* machine-2 +up/);
  });
}

function growUnderLoad() {
  let place: Namespaces;
  const start = (number: number, ...more: string[]) =>
    new Machine(place, number, ['--brokers', '2', '--set', 'samsa.auto.voters.lost.ms=10000', ...more]).ready();
  let first: Machine;
  let second: Machine;
  let third: Machine;
  let writer: Service;
  let usualMs: number;

  beforeAll(() => {
    place = namespaces();
    onExit(() => place.end());
  });
  afterAll(killAll);

  step('two machines with two brokers each form a cluster', async () => {
    first = await start(1, '--host', place.host(1));
    second = await start(2, '--join', first.host);
  });

  step(`a producer writes to ${options.partitions} unevenly sized partitions with three replicas`, async () => {
    writer = startWriter(`${first.address},${second.address}`);
    await writer.ask(`create load ${options.partitions} 3 min.insync.replicas=2`);
    await writer.ask(`write load ${Math.ceil((250 * Number(options.partitions)) / 300)} 200`);
    await writer.ask('follow');
    await writer.ask('settle 4');
    await until('data on the brokers', async () => (await sleep(500, first.bytes()))[0]! > leastBytes, timeoutMs);
    await replicasOn(2, first);
  });

  step('samsa cluster and samsa doctor report the impact of losing a machine', async () => {
    for (const command of ['cluster', 'doctor']) {
      const { text } = await second.samsa(command);
      assert.ok(text.includes(`losing machine ${first.host} would stop the quorum`), text);
      assert.match(text, /losing machine \S+ would stop \d topics?: .*load/);
    }
    await writer.ask('p99');
    await sleep(15_000);
    usualMs = Number(await writer.ask('p99'));
  });

  step('after a third machine joins, every machine runs a quorum voter', async () => {
    third = await start(3, '--join', second.host);
    await votersOn(first, second, third);
  });

  step(
    'a single command spreads replicas across machines, and balances disk usage and partition leadership',
    async () => {
      await writer.ask('p99');
      const { text, code } = await third.samsa('cluster', 'balance', '--throttle', options.throttle);
      const balancingMs = Number(await writer.ask('p99'));
      assert.equal(code, 0, text);
      const partitions = await partitionsAt(third);
      assert.ok(partitions.some(({ name }) => name === '__consumer_offsets'));
      assert.deepEqual(
        partitions.filter(({ hosts, replicaNodes }) => hosts.size !== 3 || replicaNodes.length !== 3),
        [],
      );
      const ids = [1, 2, 201, 202, 301, 302];
      assertEven(
        'leaders',
        ids.map((id) => partitions.filter(({ leaderId }) => leaderId === id).length),
      );
      assertEven(
        'bytes',
        [first, second, third].flatMap((machine) => machine.bytes()),
      );
      assert.doesNotMatch((await third.samsa('cluster')).text, /the loss of|losing machine|but not a voter/);
      console.log(`the producer's p99: ${usualMs} ms before, ${balancingMs} ms during the command`);
      assert.ok(balancingMs < STALL_MS, 'the producer stalled');
    },
  );

  step('after the first machine fails permanently, every partition is restored to three replicas', async () => {
    const settings = {
      '': true,
      '.interval.ms': 2000,
      '.lost.broker.ms': 10_000,
      '.rest.ms': 2000,
      '.bytes.per.second': 2 ** 26,
    };
    const configs = Object.entries(settings).map(([key, value]) => ({
      name: `samsa.auto.balance${key}`,
      configOperation: 0,
      value: String(value),
    }));
    const resources = [{ resourceType: brokerResource, resourceName: '', configs }];
    const { responses } = await third.request('IncrementalAlterConfigs', 1, { resources, validateOnly: false });
    assert.equal(responses[0]!.errorCode, 0, String(responses[0]!.errorMessage));
    place.silence({ id: first.number });
    await first.kill();
    await writer.ask('resume 4');
    await replicasOn(2, second);
  });

  step("a fourth machine joins and automatically takes over the failed machine's voter role and replicas", async () => {
    const fourth = await start(4, '--join', third.host);
    await votersOn(second, third, fourth);
    await replicasOn(3, fourth);
  });

  step('no client saw an error, and every record is stored exactly once and in order', async () => {
    console.log(`${await writer.ask('check')} records`);
  });
}
