/**
 * Copies a backlog from Apache Kafka into Samsa with a mirror and with MirrorMaker 2: `node scripts/run.mjs bench/micro/mirror.ts [MB]`.
 * The CPU time is that of the destination broker plus MirrorMaker. Each is measured on a second backlog, after it has
 * copied a first one of the same size, so that startup and JIT compilation do not count.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildBatch } from 'samsa-kafka/protocol';
import { type Broker, startBroker } from '../../compat-tests/harness/broker.ts';
import { temporaryDirectory } from '../../compat-tests/harness/cleanup.ts';
import { outputOf, samsaCommand } from '../../compat-tests/harness/commands.ts';
import { type JavaProcess, jarsOf, startJavaProcess } from '../../compat-tests/harness/java/jvm.ts';
import { Raw } from '../../compat-tests/harness/raw/connection.ts';
import { until } from '../../compat-tests/harness/wait.ts';
import { cpuSeconds } from '../support/proc.ts';

const PARTITIONS = [0, 1, 2, 3, 4, 5];
const RECORDS_PER_BATCH = 100;
const FULL_JIT = ['-Xmx1g', '-XX:TieredStopAtLevel=4'];
const rounds = Math.ceil((Number(process.argv[2] ?? 1000) * 10) / PARTITIONS.length);
const megabytes = (rounds * PARTITIONS.length) / 10;
const under = temporaryDirectory('mirror', '/dev/shm');
const samsa = (at: Broker, line: string) => outputOf(samsaCommand(...line.split(' '), '-b', at.address));

/** Starts to copy a topic. Resolves with the process that copies it, unless the destination does. */
type Copier = (source: Broker, destination: Broker, topic: string) => Promise<JavaProcess | undefined>;

const copiers: Record<string, Copier> = {
  async mirror(source, destination, topic) {
    await samsa(destination, `mirror start old --from ${source.address} --topics ${topic}`);
    return undefined;
  },
  async 'MirrorMaker 2'(source, destination, topic) {
    const lines = [
      'clusters=a,b',
      `a.bootstrap.servers=${source.address}`,
      `b.bootstrap.servers=${destination.address}`,
      'a->b.enabled=true',
      `a->b.topics=${topic}`,
      'tasks.max=2',
      'plugin.discovery=service_load',
      'replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy',
      'b.producer.batch.size=262144',
      'b.producer.linger.ms=10',
      'replication.factor=1',
      ...['offset-syncs', 'checkpoints', 'heartbeats'].map((what) => `${what}.topic.replication.factor=1`),
      ...['config', 'offset', 'status'].map((what) => `${what}.storage.replication.factor=1`),
    ];
    const file = join(under, 'mm2.properties');
    writeFileSync(file, lines.join('\n'));
    return startJavaProcess(
      jarsOf('clients/connect/pom.xml'),
      'org.apache.kafka.connect.mirror.MirrorMaker',
      [file],
      FULL_JIT,
    );
  },
};

const source = await startBroker({ kind: 'kafka', under, java: FULL_JIT });
try {
  for (const [at, [name, start]] of Object.entries(copiers).entries()) await measure(name, start, `topic${at}`);
} finally {
  await source.kill();
}

async function measure(name: string, start: Copier, topic: string) {
  const destination = await startBroker({ under });
  let copier: JavaProcess | undefined;
  try {
    await samsa(source, `topic create ${topic} -p ${PARTITIONS.length}`);
    await fill(topic);
    copier = await start(source, destination, topic);
    const raw = await Raw.connect(destination.address, { responseTimeoutMs: 300_000 });
    const partitions = PARTITIONS.map((partitionIndex) => ({ partitionIndex, timestamp: -1n }));
    const hasCopied = (backlogs: number) => async () => {
      const { topics } = await raw.request('ListOffsets', 6, { replicaId: -1, topics: [{ name: topic, partitions }] });
      return topics[0]!.partitions.every(({ offset }) => offset >= backlogs * rounds * RECORDS_PER_BATCH);
    };
    await until('the first backlog', hasCopied(1), 300_000);
    const pids = [destination.pid, ...(copier === undefined ? [] : [copier.pid])];
    // Pause the process while the second backlog builds up. Unlike a restart, pausing preserves its JIT-compiled code.
    process.kill(pids.at(-1)!, 'SIGSTOP');
    await fill(topic);
    const startMs = performance.now();
    const startCpu = cpuSeconds(pids);
    process.kill(pids.at(-1)!, 'SIGCONT');
    await until('the second backlog', hasCopied(2), 300_000);
    const rate = (1000 * megabytes) / (performance.now() - startMs);
    const cpu = (1000 * (cpuSeconds(pids) - startCpu)) / megabytes;
    console.log(`${name}: ${rate.toFixed(0)} MB/s, ${cpu.toFixed(2)} CPU s/GB`);
    raw.close();
  } finally {
    await Promise.all([copier?.kill(), destination.kill()]);
    await destination.close();
  }
}

async function fill(name: string) {
  const raw = await Raw.connect(source.address, { responseTimeoutMs: 60_000 });
  const record = { timestamp: Date.now(), key: null, value: Buffer.alloc(1000, 'x') };
  const records = buildBatch(Array(RECORDS_PER_BATCH).fill(record));
  for (let round = 0; round < rounds; round++) {
    let left = PARTITIONS;
    while (left.length > 0) {
      const topicData = [{ name, partitionData: left.map((index) => ({ index, records })) }];
      const { responses } = await raw.request('Produce', 9, { acks: 1, timeoutMs: 30_000, topicData });
      // Retry the partitions that returned an error, because the leaders of a new topic may not be ready yet.
      left = responses[0]!.partitionResponses.flatMap(({ index, errorCode }) => (errorCode === 0 ? [] : [index]));
    }
  }
  raw.close();
}
