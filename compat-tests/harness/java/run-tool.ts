/** Runs Apache Kafka's command-line tools the same way that their shell scripts do. */
import { spawn } from 'node:child_process';
import { kafkaJars, quickJvm } from './jvm.ts';

const limitMs = 90_000;
/** A performance tool writes up to a gigabyte, which takes minutes if the broker flushes each batch. */
const performanceLimitMs = 900_000;

export const tool = {
  topics: 'org.apache.kafka.tools.TopicCommand',
  groups: 'org.apache.kafka.tools.consumer.group.ConsumerGroupCommand',
  offsets: 'org.apache.kafka.tools.GetOffsetShell',
  logDirs: 'org.apache.kafka.tools.LogDirsCommand',
  leaderElection: 'org.apache.kafka.tools.LeaderElectionCommand',
  reassign: 'org.apache.kafka.tools.reassign.ReassignPartitionsCommand',
  consoleProducer: 'org.apache.kafka.tools.ConsoleProducer',
  consoleConsumer: 'org.apache.kafka.tools.consumer.ConsoleConsumer',
  verifiableProducer: 'org.apache.kafka.tools.VerifiableProducer',
  verifiableConsumer: 'org.apache.kafka.tools.VerifiableConsumer',
  producerPerformance: 'org.apache.kafka.tools.ProducerPerformance',
  consumerPerformance: 'org.apache.kafka.tools.ConsumerPerformance',
};

interface RunOptions {
  readonly input?: string;
  readonly until?: (output: string) => boolean;
  readonly classPath?: string;
}

/** Runs a tool and returns its standard output. A long-running tool is stopped once its output satisfies `until`. */
export function runTool(
  mainClass: string,
  args: readonly string[],
  { input = '', until, classPath = kafkaJars() }: RunOptions = {},
): Promise<string> {
  return new Promise((resolve, reject) => {
    // Only the performance tools run with full JIT compilation.
    const isPerformance = /Performance$/.test(mainClass);
    const options = isPerformance ? ['-Xmx512m'] : quickJvm;
    const child = spawn('java', [...options, '-cp', classPath, mainClass, ...args], {
      stdio: ['pipe', 'pipe', 'pipe'],
    });
    let out = '';
    let errors = '';
    let satisfied = false;
    const late = setTimeout(() => child.kill('SIGKILL'), isPerformance ? performanceLimitMs : limitMs);
    child.stdout.on('data', (chunk) => {
      out += chunk;
      if (until === undefined || satisfied || !until(out)) return;
      satisfied = true;
      child.kill('SIGTERM');
    });
    child.stderr.on('data', (chunk) => {
      errors += chunk;
    });
    child.on('error', reject);
    child.on('close', (code, signal) => {
      clearTimeout(late);
      if (satisfied || code === 0) {
        resolve(out);
      } else {
        reject(new Error(`${mainClass} ended with ${signal ?? `exit code ${code}`}\n${out}\n${errors}`.slice(0, 4000)));
      }
    });
    child.stdin.on('error', () => {});
    child.stdin.end(input);
  });
}

/**
 * Returns producer and consumer metrics for one partition under a load of 100,000 records per second, each of 100
 * bytes.
 */
export async function performance(address: string, topic: string, records: number) {
  const server = ['--bootstrap-server', address];
  await runTool(tool.topics, [...server, '--create', '--topic', topic, '--partitions', '1']);
  const produced = await runTool(tool.producerPerformance, [
    '--topic',
    topic,
    '--num-records',
    `${records}`,
    '--record-size',
    '100',
    '--throughput',
    '100000',
    '--warmup-records',
    `${Math.floor(records / 3)}`,
    '--command-property',
    `bootstrap.servers=${address}`,
  ]);
  const consumed = await runTool(tool.consumerPerformance, [
    ...server,
    '--topic',
    topic,
    '--num-records',
    `${records}`,
    '--timeout',
    '30000',
  ]);
  return { produced, consumed };
}
