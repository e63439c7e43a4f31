/** Scenarios that use Kafka's Java client as the producer, the consumer, or both. */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { compileJava } from '../../compat-tests/harness/java/jvm.ts';
import { runTool, tool } from '../../compat-tests/harness/java/run-tool.ts';
import type { BenchBroker } from './brokers.ts';
import { holdMemory } from './held-memory.ts';
import { cpuSeconds, residentMb } from './proc.ts';
import type { Scenario, Timing } from './scenarios.ts';
import type { Figures } from './table.ts';
import type { Topic } from './topics.ts';

/** The warm-up period at the start of each run. It is not measured, because the run's topic and connections are new. */
const LATENCY_WARMUP_SECONDS = 2;
/**
 * The JVM compiles a method only after many calls, in both broker and client. At 1,000 requests per second, Apache
 * Kafka's p50 fell from 6 ms to 1.1 ms in the first 36 s, and to 0.4-0.6 ms after that.
 */
const LATENCY_BROKER_WARMUP_SECONDS = 45;

interface LatencyOptions {
  readonly title: string;
  readonly partitions: number;
  readonly rate: number;
  readonly recordBytes: number;
  readonly lingerMs: number;
  readonly seconds: number;
}

/** End-to-end latency at `rate` records per second, measured by bench/java/Latency.java for `seconds` in each run. */
export function javaLatencyScenario({
  title,
  partitions,
  rate,
  recordBytes,
  lingerMs,
  seconds: measuredSeconds,
}: LatencyOptions): Scenario {
  let client: MeasuringClient | undefined;
  const run = async (broker: BenchBroker, ...seconds: [warmUp: number, measured: number]) => {
    client ??= new MeasuringClient('Latency');
    const topic = await broker.topics.create(partitions);
    const workload = [broker.address, topic.name, partitions, rate, recordBytes, lingerMs];
    const watched = await watch(broker, () => client!.run<{ messages: number }>([...workload, ...seconds]));
    await topic.delete();
    const { messages, ...latencies } = watched.result;
    return { messagesPerSecond: messages / seconds[1], ...watched.figures, ...latencies };
  };
  return {
    title,
    kafkaWarmupSeconds: LATENCY_BROKER_WARMUP_SECONDS,
    warmUp: (broker, seconds) => run(broker, seconds, 1),
    run: (broker) => run(broker, LATENCY_WARMUP_SECONDS, measuredSeconds),
    end: () => client?.end(),
  };
}

/**
 * The warm-up is shorter than for the latency scenarios, because transactions run back to back and the JVM therefore
 * compiles their code sooner.
 */
const TRANSACTIONS_BROKER_WARMUP_SECONDS = 30;

/**
 * Defines a scenario in which bench/java/Transactions.java runs one transaction after another. The `records` option is
 * the number of records per transaction.
 */
export function javaTransactionsScenario({ title, records }: { title: string; records: number }): Scenario {
  let client: MeasuringClient | undefined;
  const run = async (broker: BenchBroker, ...seconds: [warmUp: number, measured: number]) => {
    client ??= new MeasuringClient('Transactions');
    const topic = await broker.topics.create(1);
    const watched = await watch(broker, () => client!.run([broker.address, topic.name, records, ...seconds]));
    await topic.delete();
    return { ...watched.figures, ...watched.result };
  };
  return {
    title,
    kafkaWarmupSeconds: TRANSACTIONS_BROKER_WARMUP_SECONDS,
    warmUp: (broker, seconds) => run(broker, seconds, 1),
    run: (broker, { warmupSeconds, seconds }) => run(broker, warmupSeconds, seconds),
    end: () => client?.end(),
  };
}

/**
 * Defines a scenario in which share consumers, run by bench/java/Queues.java, process a backlog. The number of records
 * in the backlog is `backlogPerSecond` multiplied by `--seconds`.
 */
export function javaQueueScenario({
  title,
  consumers,
  backlogPerSecond,
}: {
  title: string;
  consumers: number;
  backlogPerSecond: number;
}): Scenario {
  let client: MeasuringClient | undefined;
  const run = async (broker: BenchBroker, timing: Timing) => {
    client ??= new MeasuringClient('Queues');
    const topic = await broker.topics.create(1);
    const figures = await client.run([
      broker.address,
      topic.name,
      consumers,
      Math.round(timing.seconds * backlogPerSecond),
      broker.pid,
    ]);
    await topic.delete();
    return { ...figures, residentMb: residentMb(broker.pid) };
  };
  return {
    title,
    run,
    end: () => client?.end(),
  };
}

/** The Java client that takes the measurements. All runs share one JVM. */
export class MeasuringClient {
  #child;
  #responses;
  #ended;

  constructor(mainClass: string) {
    const args = ['-Xmx512m', '-cp', compileJava('../bench/java', [mainClass]), mainClass];
    this.#child = spawn('java', args, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#responses = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
    this.#ended = new Promise((resolve) => this.#child.once('exit', resolve));
  }

  async run<More = unknown>(args: (string | number)[]): Promise<Figures & More> {
    this.#child.stdin.write(`${args.join(' ')}\n`);
    const { value, done } = await this.#responses.next();
    if (done) throw new Error(`the Java client ended with exit code ${await this.#ended}`);
    return JSON.parse(value);
  }

  async end() {
    this.#child.stdin.end();
    await this.#ended;
  }
}

interface PerfToolsOptions {
  readonly title: string;
  readonly partitions: number;
  readonly recordBytes: number;
  readonly warmupRecords: number;
  readonly records: number;
  readonly throughput?: number;
}

/**
 * Runs kafka-producer-perf-test with default client settings. Unless `throughput` limits the rate,
 * kafka-consumer-perf-test then reads the records back. Each tool starts a new JVM, so the producer first sends
 * `warmupRecords`, which are not measured.
 */
export function perfToolsScenario({
  title,
  partitions,
  recordBytes,
  warmupRecords,
  records,
  throughput = -1,
}: PerfToolsOptions): Scenario {
  return {
    title,
    maxRounds: 3,
    async run(broker) {
      if (throughput === -1) holdMemory();
      const topic = await broker.topics.create(partitions);
      const all = records + warmupRecords;
      const produced = await watch(broker, () =>
        runTool(tool.producerPerformance, [
          '--topic',
          topic.name,
          '--num-records',
          `${all}`,
          '--warmup-records',
          `${warmupRecords}`,
          '--record-size',
          `${recordBytes}`,
          '--throughput',
          `${throughput}`,
          '--bootstrap-server',
          broker.address,
          ...clientOptions(broker),
        ]),
      );
      const gigabytes = (all * recordBytes) / 1e9;
      const consumed = throughput === -1 ? await consume(broker, topic, all, gigabytes) : {};
      await topic.delete();
      return {
        ...producerFigures(produced.result, recordBytes),
        brokerCpuPerGb: produced.figures.brokerCpuSeconds / gigabytes,
        ...consumed,
      };
    },
  };
}

function clientOptions({ clientConfig }: BenchBroker): string[] {
  return clientConfig === undefined ? [] : ['--command-config', clientConfig];
}

async function consume(broker: BenchBroker, topic: Topic, records: number, gigabytes: number): Promise<Figures> {
  const { result, figures } = await watch(broker, () =>
    runTool(tool.consumerPerformance, [
      '--bootstrap-server',
      broker.address,
      '--topic',
      topic.name,
      ...clientOptions(broker),
      '--num-records',
      `${records}`,
      '--timeout',
      '30000',
    ]),
  );
  return {
    consumeMbPerSecond: (consumerRate(result, records) / records) * gigabytes * 1000,
    consumeCpuPerGb: figures.brokerCpuSeconds / gigabytes,
  };
}

/** The tool's last line: `N records sent, R records/sec (… MB/sec), … ms avg latency, … ms max latency, 1 ms 50th, …`. */
function producerFigures(output: string, recordBytes: number): Figures {
  const summary = output.trim().split('\n').at(-1)!;
  const figure = (pattern: RegExp) => Number(pattern.exec(summary)?.[1] ?? Number.NaN);
  const messagesPerSecond = figure(/([\d.]+) records\/sec/);
  if (Number.isNaN(messagesPerSecond)) throw new Error(`the producer perf tool exited with: ${summary}`);
  return {
    mbPerSecond: (messagesPerSecond * recordBytes) / 1e6,
    messagesPerSecond,
    p50Ms: figure(/(\d+) ms 50th/),
    p95Ms: figure(/(\d+) ms 95th/),
    p99Ms: figure(/(\d+) ms 99th/),
    p999Ms: figure(/(\d+) ms 99.9th/),
  };
}

/**
 * Returns the consumer's rate in records per second. Only the time spent fetching counts, not the time spent on the
 * rebalance.
 */
function consumerRate(output: string, records: number): number {
  const [header = [], figures = []] = output
    .trim()
    .split('\n')
    .slice(-2)
    .map((line) => line.split(',').map((cell) => cell.trim()));
  const read = Object.fromEntries(header.map((name, index) => [name, Number(figures[index])]));
  if (read['data.consumed.in.nMsg'] !== records) {
    throw new Error(`${read['data.consumed.in.nMsg']} of ${records} records were consumed`);
  }
  return read['fetch.nMsg.sec']!;
}

/** Runs `work`, and returns its result and the broker's resource usage during the run. */
async function watch<T>(broker: BenchBroker, work: () => Promise<T>) {
  const before = cpuSeconds(broker.pid);
  const result = await work();
  return {
    result,
    figures: { brokerCpuSeconds: cpuSeconds(broker.pid) - before, residentMb: residentMb(broker.pid) },
  };
}
