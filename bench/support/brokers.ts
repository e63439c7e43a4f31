/** The brokers under comparison. Each is a separate process, with its data on the same kind of file system. */
import { writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { type Listener, startBroker as startProcess } from '../../compat-tests/harness/broker.ts';
import { Cluster } from '../../compat-tests/harness/cluster.ts';
import { installShippedNode } from '../../compat-tests/harness/install.ts';
import { tlsListener } from '../../compat-tests/harness/tls.ts';
import { FLUSHING_KAFKA } from './table.ts';
import { Topics } from './topics.ts';

export interface Where {
  /** The parent of the data directories. */
  readonly folder: string;
  /** Whether Samsa flushes before it acknowledges, as it does by default. Apache Kafka does so only as `FLUSHING_KAFKA`. */
  readonly isDurable: boolean;
  /** Where Samsa writes its CPU profile on shutdown. */
  readonly profile: string | undefined;
}

export interface BenchBroker {
  readonly pid: number;
  readonly address: string;
  readonly folder: string;
  readonly logDirectory: string;
  readonly readyMs: number;
  readonly topics: Topics;
  /** The properties file with which a Java client connects. */
  readonly clientConfig?: string;
  readonly stop: () => Promise<void>;
}

/** These settings make the broker remove deleted segments promptly, which frees their memory before the next run. */
export const settings = [
  'log.segment.delete.delay.ms=0',
  'log.retention.check.interval.ms=1000',
  'log.initial.task.delay.ms=1000',
  'auto.create.topics.enable=false',
  // Allows the `queue-drain` scenario to use a shorter heartbeat interval for its share group.
  'group.share.min.heartbeat.interval.ms=500',
];

export const isKafka = (name: string): boolean => name === 'kafka' || name === FLUSHING_KAFKA;

function flushing(name: string, isDurable: boolean): string[] {
  if (name === FLUSHING_KAFKA) return ['log.flush.interval.messages=1'];
  // Apache Kafka ignores this setting.
  return isDurable ? [] : ['samsa.durable=false'];
}

export const kafkaHeap = ['-Xms1G', '-Xmx1G'];

/** Whether the broker to compare against is another built checkout of Samsa, for before/after comparisons. */
export const isCheckout = (name: string): boolean => name.includes('/');

/** The name of this checkout on the Node that the executables contain. */
const SHIPPED_NODE = 'shipped-node';

/** The Node that runs a Samsa broker. */
export const nodeOf = (name: string): string => (name === SHIPPED_NODE ? installShippedNode() : process.execPath);

const kindOf = (name: string) => (isKafka(name) ? 'kafka' : 'samsa');
const checkoutOf = (name: string) => (isCheckout(name) ? name : undefined);

/** @param more additional settings */
export async function startBroker(
  name: string,
  { folder, isDurable, profile }: Where,
  more: string[] = [],
  listeners: Listener[] = [],
): Promise<BenchBroker> {
  const broker = await startProcess({
    kind: kindOf(name),
    checkout: checkoutOf(name),
    node: nodeOf(name),
    java: kafkaHeap,
    nodeArgs: profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${resolve(profile)}`],
    under: folder,
    settings: [...settings, ...flushing(name, isDurable), ...more],
    listeners,
  });
  const { pid, address, home, data, readyMs } = broker;
  const topics = await Topics.connect(address);
  const stop = () => {
    topics.close();
    return broker.close();
  };
  return { pid, address, folder: home, logDirectory: data, readyMs, topics, stop };
}

/** Starts a cluster of combined broker and controller nodes. */
export async function startCluster(name: string, { folder, isDurable }: Where, size: number): Promise<Cluster> {
  const cluster = new Cluster({
    settings: [...settings, ...flushing(name, isDurable)],
    under: folder,
    java: kafkaHeap,
    checkout: checkoutOf(name),
    node: nodeOf(name),
  });
  await cluster.start(...Array.from({ length: size }, () => kindOf(name)));
  return cluster;
}

/** Like `startBroker`, with the data in the temporary directory even if the other scenarios run in memory. */
export const startOnDisk: typeof startBroker = (name, where, ...rest) =>
  startBroker(name, { ...where, folder: tmpdir() }, ...rest);

/** Like `startOnDisk`, but `address` is a TLS listener. */
export async function startWithTls(name: string, where: Where): Promise<BenchBroker> {
  const { address, settings, listeners, keystore, truststore } = await tlsListener();
  const broker = await startOnDisk(name, where, settings, listeners);
  const clientConfig = join(broker.folder, 'client.properties');
  const lines = [
    'security.protocol=SSL',
    'ssl.endpoint.identification.algorithm=',
    'ssl.keystore.type=PEM',
    `ssl.keystore.location=${keystore}`,
    'ssl.truststore.type=PEM',
    `ssl.truststore.location=${truststore}`,
  ];
  writeFileSync(clientConfig, lines.join('\n'));
  return { ...broker, address, clientConfig };
}
