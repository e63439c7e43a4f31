/** A cluster with one filled topic, and what a drill can do to it and observe in it. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { appendFileSync, existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { batches, buildBatch, records } from 'samsa-kafka/protocol';
import type { Kind } from '../../harness/broker-process.ts';
import { onExit, removeDirectory, temporaryDirectory } from '../../harness/cleanup.ts';
import { Cluster, type ClusterNode, type NodeDescription } from '../../harness/cluster.ts';
import { outputOf, samsaCommand } from '../../harness/commands.ts';
import { fresh } from '../../harness/random.ts';
import { type ApiName, Raw, type RequestOf } from '../../harness/raw/connection.ts';
import { until } from '../../harness/wait.ts';

const limitMs = 90_000;
const httpPort = 8080;
const OFFSET_OUT_OF_RANGE = 1;
const CORRUPT_MESSAGE = 2;
const TOPIC_ALREADY_EXISTS = 36;
const BATCH_RECORDS = 250;
const SETTINGS = ['offsets.topic.num.partitions=1', 'offsets.topic.replication.factor=1'];

export interface SiteOptions {
  readonly brokers?: number;
  /** The number of log directories per broker. */
  readonly disks?: number;
  /** Puts each broker's data on a file system of this size, which needs root. */
  readonly diskMb?: number;
  readonly settings?: string[];
}

export interface FillOptions {
  readonly batchCount?: number;
  readonly configs?: Record<string, string>;
}

export type Outcome = 'intact' | 'empty' | 'offline' | 'corrupt' | 'down';
type OffsetRange = [from: number, to?: number | undefined];

export class Site {
  readonly kind: Kind;
  readonly cluster: Cluster;
  topic = '';
  /** The acknowledged values by offset, without those that the drill has destroyed. */
  readonly written = new Map<number, string>();
  readonly #brokers: number;
  readonly #unmounts: (() => void)[] = [];
  readonly #scratch = temporaryDirectory('drill');

  constructor(kind: Kind, { brokers = 1, disks = 1, diskMb, settings = [] }: SiteOptions) {
    this.kind = kind;
    this.#brokers = brokers;
    const dataOf = (id: number) => {
      const disk = this.scratch(`disk-${id}`);
      mkdirSync(disk);
      if (diskMb !== undefined) {
        execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${diskMb}m`, 'drill', disk]);
        this.#unmounts.push(onExit(() => execFileSync('umount', ['--lazy', disk])));
      }
      return join(disk, 'data');
    };
    const own = ({ address, data }: ClusterNode) => [
      ...(kind === 'samsa' ? [`http.listeners=http://${address.split(':')[0]}:${httpPort}`] : []),
      ...(disks === 2 ? [`log.dirs=${data},${data}-2`] : []),
    ];
    this.cluster = new Cluster({ settings: [...SETTINGS, ...settings, own], dataOf, under: this.#scratch });
  }

  get nodes(): ClusterNode[] {
    return this.cluster.nodes.filter(({ isBroker }) => isBroker);
  }

  get node(): ClusterNode {
    return this.cluster.node(1);
  }

  async open() {
    // Apache Kafka does not shut down without a quorum, so its brokers get a controller that keeps running.
    const isSplit = this.kind === 'kafka' && this.#brokers > 1;
    const nodes = Array<NodeDescription>(this.#brokers).fill(isSplit ? 'kafka:broker' : this.kind);
    if (isSplit) nodes.push('kafka:controller');
    await this.cluster.start(...nodes);
  }

  async close() {
    await this.cluster.end();
    for (const unmount of this.#unmounts) unmount();
    removeDirectory(this.#scratch);
  }

  scratch(name = fresh('scratch')) {
    return join(this.#scratch, name);
  }

  /** Creates a topic with about four segments, unless `configs` say otherwise. */
  async fill({ batchCount = 14, configs = {} }: FillOptions) {
    this.topic = fresh('orders');
    this.written.clear();
    const all = { 'segment.bytes': '1048576', 'min.insync.replicas': `${Math.min(2, this.nodes.length)}`, ...configs };
    const assignments = [{ partitionIndex: 0, brokerIds: this.nodes.map(({ id }) => id) }];
    const topic = { name: this.topic, numPartitions: -1, replicationFactor: -1, assignments };
    const topics = [{ ...topic, configs: Object.entries(all).map(([name, value]) => ({ name, value })) }];
    const create = () => this.request(this.node, 'CreateTopics', 7, { topics, timeoutMs: 10_000 });
    await until(
      'the topic',
      async () => [0, TOPIC_ALREADY_EXISTS].includes((await create()).topics[0]!.errorCode),
      limitMs,
    );
    for (let batch = 0; batch < batchCount; batch++) await until('a write', () => this.write(), limitMs);
  }

  async request<Api extends ApiName>(
    { address }: ClusterNode,
    api: Api,
    version: number,
    body: NoInfer<RequestOf<Api>>,
  ) {
    const raw = await Raw.connect(address, { responseTimeoutMs: 30_000 });
    return raw.request(api, version, body).finally(() => raw.close());
  }

  async partition() {
    const node = this.nodes.find(({ isRunning }) => isRunning)!;
    const body = { topics: [{ name: this.topic }], allowAutoTopicCreation: false };
    const [partition] = (await this.request(node, 'Metadata', 9, body)).topics[0]!.partitions;
    return { isr: partition?.isrNodes ?? [], leader: this.nodes.find(({ id }) => id === partition?.leaderId) };
  }

  /** Writes one batch, and returns whether it was acknowledged. Only records with acks=all must survive. */
  async write(acks = -1) {
    const { leader } = await this.partition();
    if (leader === undefined) return false;
    const values = Array.from({ length: BATCH_RECORDS }, () => randomUUID().padEnd(1000));
    const batch = buildBatch(values.map((value) => ({ timestamp: Date.now(), key: null, value: Buffer.from(value) })));
    const topicData = [{ name: this.topic, partitionData: [{ index: 0, records: batch }] }];
    const body = { transactionalId: null, acks, timeoutMs: 10_000, topicData };
    const { responses } = await this.request(leader, 'Produce', 9, body);
    const { errorCode, baseOffset } = responses[0]!.partitionResponses[0]!;
    if (errorCode === 0 && acks === -1) {
      for (const [at, value] of values.entries()) this.written.set(Number(baseOffset) + at, value);
    }
    return errorCode === 0;
  }

  /** Reads like a consumer at offset 0 with `auto.offset.reset=earliest`, and describes what it gets. */
  async read() {
    if (!this.nodes.some(({ isRunning }) => isRunning)) return 'down';
    const { leader } = await this.partition();
    if (leader === undefined) return 'offline';
    const found = new Map<number, string>();
    for (let offset = 0; ;) {
      const partitions = [{ partition: 0, fetchOffset: offset, partitionMaxBytes: 1 << 20 }];
      const body = { replicaId: -1, maxWaitMs: 0, minBytes: 0, topics: [{ topic: this.topic, partitions }] };
      const response = (await this.request(leader, 'Fetch', 11, body)).responses[0]!.partitions[0]!;
      if (response.errorCode === OFFSET_OUT_OF_RANGE && offset === 0) {
        const topics = [{ name: this.topic, partitions: [{ partitionIndex: 0, timestamp: -2n }] }];
        offset = Number(
          (await this.request(leader, 'ListOffsets', 7, { replicaId: -1, topics })).topics[0]!.partitions[0]!.offset,
        );
        if (offset > 0) continue;
      }
      if (response.errorCode !== 0) return response.errorCode === CORRUPT_MESSAGE ? 'corrupt' : 'offline';
      const before = offset;
      for (const batch of wholeBatches(response.records ?? Buffer.alloc(0))) {
        if (!batch.isValid()) return 'corrupt';
        for (const record of records(batch)) found.set(Number(record.offset), String(record.value));
        offset = batch.nextOffset;
      }
      if (offset === before) break;
    }
    const kept = [...this.written].filter(([offset, value]) => found.get(offset) === value).length;
    if (found.size === 0) return 'empty';
    return kept === this.written.size ? 'intact' : `${kept} of ${this.written.size} records`;
  }

  /**
   * Waits for an outcome: `intact`, `empty`, `offline`, `corrupt` or `down`. With the first two, writes must work and all
   * replicas be in sync. Samsa must then be healthy, and with the next two it must not be.
   */
  async expect(onSamsa: Outcome, onKafka = onSamsa) {
    const wanted = this.kind === 'samsa' ? onSamsa : onKafka;
    await this.eventually(async () => assert.equal(await this.read(), wanted));
    if (wanted === 'down') return;
    const works = wanted === 'intact' || wanted === 'empty';
    if (wanted === 'empty') this.written.clear();
    if (works) {
      await this.eventually(async () => assert.ok(await this.write(), 'a write is rejected'));
      await this.eventually(async () => assert.equal((await this.partition()).isr.length, this.nodes.length));
      await this.eventually(async () => assert.equal(await this.read(), 'intact'));
    }
    if (this.kind !== 'samsa') return;
    await this.eventually(async () => {
      const health = await this.health();
      assert.equal(
        health.every(({ status }) => status === 'ok'),
        works,
        JSON.stringify(health),
      );
      const problems = await this.problems();
      assert.equal(problems.length === 0, works, JSON.stringify(problems));
    });
  }

  /** @param rounds how many times the usual timeout to wait, for steps that need several delayed deletions */
  async eventually(check: () => Promise<unknown>, rounds = 1) {
    let last: unknown;
    const passes = () =>
      check().then(
        () => true,
        (error) => {
          last = error;
          return sleep(500, false);
        },
      );
    await until('a check', passes, rounds * limitMs).catch(() => Promise.reject(last));
  }

  /** The bodies of `/health` of the running brokers. */
  health() {
    return Promise.all(
      this.nodes.filter(({ isRunning }) => isRunning).map((node) => get<{ status: string }>(node, '/health')),
    );
  }

  /** The problems that the console and `samsa cluster` show. */
  async problems() {
    const { findings } = await get<{ findings: { status: string; commands?: { command: string }[] }[] }>(
      this.nodes.find(({ isRunning }) => isRunning)!,
      '/cluster',
    );
    return findings.filter(({ status }) => status === 'problem');
  }

  /** On Samsa, runs the command that `samsa cluster` advises, which must be the given one. */
  async follow(command: string) {
    if (this.kind !== 'samsa') return;
    await this.eventually(async () => {
      const suggested = (await this.problems())
        .flatMap(({ commands = [] }) => commands.map((each) => each.command))
        .join('\n');
      assert.ok(suggested.replaceAll('npx samsa-kafka', 'samsa').includes(`samsa ${command}`), suggested);
    });
    await this.run(`${command} --yes`);
  }

  /** Runs a `samsa` command, which must succeed. These work on Apache Kafka too. */
  async run(command: string) {
    await outputOf(samsaCommand(...command.split(' ')), { env: { SAMSA_BOOTSTRAP_SERVER: this.cluster.address } });
  }

  /** Stops the nodes gracefully, runs `change` on each, and starts them. A node may refuse to start. */
  async whileStopped(change: (node: ClusterNode) => unknown, nodes = this.nodes) {
    await Promise.all(nodes.map((node) => node.isRunning && node.stop()));
    for (const node of nodes) await change(node);
    await Promise.all(nodes.map((node) => node.start().catch((error) => assert.ok(!node.isRunning, error))));
  }

  /** Runs a shell command in a broker's log directory. `$LOG` is the partition directory. */
  shell(command: string, node = this.node) {
    const env = {
      ...process.env,
      LOG: this.log(node),
      DATA: node.data,
      SPARE: this.scratch(`${this.topic}-${node.id}`),
    };
    return execFileSync('sh', ['-ec', command], {
      cwd: existsSync(node.data) ? node.data : this.#scratch,
      env,
      encoding: 'utf8',
    });
  }

  /** Like `whileStopped`, with a shell command. */
  stopped(command: string, nodes = this.nodes) {
    return this.whileStopped((node) => this.shell(command, node), nodes);
  }

  configure(node: ClusterNode, setting: string) {
    appendFileSync(node.properties, `${setting}\n`);
  }

  log({ data } = this.node) {
    const places = [data, `${data}-2`].map((directory) => join(directory, `${this.topic}-0`));
    return places.find((path) => existsSync(path)) ?? places[0]!;
  }

  /** The base offsets of a broker's segments. */
  segments(node = this.node) {
    return readdirSync(this.log(node))
      .flatMap((name) => (name.endsWith('.log') ? Number.parseInt(name, 10) : []))
      .sort((a, b) => a - b);
  }

  /** Removes the files of the segments from `first` up to `end`, and returns their offset range. */
  removeSegments(node: ClusterNode, first: number, end: number, suffix = '.*'): OffsetRange {
    const offsets = this.segments(node);
    for (const offset of offsets.slice(first, end)) {
      this.shell(`rm "$LOG"/${String(offset).padStart(20, '0')}${suffix}`, node);
    }
    return [offsets[first]!, offsets.at(end)];
  }

  /** No longer expects the records from `from` up to `to`. */
  forget([from, to = Number.POSITIVE_INFINITY]: OffsetRange) {
    for (const offset of this.written.keys()) if (offset >= from && offset < to) this.written.delete(offset);
  }
}

async function get<T>({ address }: ClusterNode, path: string) {
  return (await fetch(`http://${address.split(':')[0]}:${httpPort}${path}`)).json() as Promise<T>;
}

/** A Fetch response may end with part of a batch. */
function wholeBatches(bytes: Buffer) {
  let end = 0;
  while (end + 12 <= bytes.length && end + 12 + bytes.readInt32BE(end + 8) <= bytes.length) {
    end += 12 + bytes.readInt32BE(end + 8);
  }
  return end === 0 ? [] : batches(bytes.subarray(0, end));
}
