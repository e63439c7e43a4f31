/** The brokers under comparison. Each is a separate process, with its data on the same kind of file system. */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { startKafka, startSamsa } from '../../compat-tests/harness/broker.ts';
import { Cluster } from '../../compat-tests/harness/cluster.ts';
import { tlsListener } from '../../compat-tests/harness/tls.ts';
import { Topics } from './topics.mjs';

/** These settings make the broker remove deleted segments promptly, which frees their memory before the next run. */
export const settings = [
  'log.segment.delete.delay.ms=0',
  'log.retention.check.interval.ms=1000',
  'log.initial.task.delay.ms=1000',
  'auto.create.topics.enable=false',
  // Allows the `queue-drain` scenario to use a shorter heartbeat interval for its share group.
  'group.share.min.heartbeat.interval.ms=500',
];
export const kafkaHeap = ['-Xms1G', '-Xmx1G'];

/** Whether the broker to compare against is another built checkout of Samsa, for before/after comparisons. */
export const isCheckout = (name) => name.includes('/');

/** The brokers that are running or still starting. They are killed if the benchmark is interrupted. */
const running = new Set();

export function killBrokers() {
  for (const { killing } of running) killing.abort();
  for (const { folder } of running) remove(folder);
}

/**
 * Starts a broker. Returns `{ name, pid, address, folder, readyMs, topics, stop }`.
 * @param folder the parent of the new data directory
 * @param profile where Samsa writes its CPU profile on shutdown
 * @param tls the result of `tlsListener`, to add a TLS listener
 * @param more additional settings
 */
export async function startBroker(name, { folder, profile, tls }, more = []) {
  const entry = { killing: new AbortController(), folder: mkdtempSync(join(folder, 'samsa-bench-')) };
  const where = { folder: entry.folder, profile, tls, signal: entry.killing.signal };
  const forget = () => {
    running.delete(entry);
    remove(entry.folder);
  };
  running.add(entry);
  try {
    const broker = await startWithTopics(name, where, [...settings, ...more]);
    return { ...broker, folder: entry.folder, stop: () => broker.stop().finally(forget) };
  } catch (error) {
    entry.killing.abort();
    forget();
    throw error;
  }
}

/** Starts a cluster of combined broker and controller nodes. */
export async function startCluster(name, { folder }, size) {
  const [kind, checkout] = isCheckout(name) ? ['samsa', name] : [name];
  const cluster = new Cluster({ settings, under: folder, java: kafkaHeap, checkout });
  await cluster.start(...Array(size).fill(kind));
  return cluster;
}

/** Like `startBroker`, with the data in the temporary directory instead of in memory. */
export function startOnDisk(name, where, more) {
  return startBroker(name, { ...where, folder: tmpdir() }, more);
}

/** Like `startOnDisk`. The broker also has `clientConfig`, a file with which a Java client connects over TLS. */
export async function startWithTls(name, where) {
  const tls = await tlsListener();
  const broker = await startOnDisk(name, { ...where, tls });
  const { COMPAT_TLS_KEYSTORE: keystore, COMPAT_TLS_TRUSTSTORE: truststore } = tls.environment;
  const clientConfig = join(dirname(keystore), 'client.properties');
  const lines = [
    'security.protocol=SSL',
    'ssl.endpoint.identification.algorithm=',
    ...['ssl.keystore.type=PEM', `ssl.keystore.location=${keystore}`],
    ...['ssl.truststore.type=PEM', `ssl.truststore.location=${truststore}`],
  ];
  writeFileSync(clientConfig, lines.join('\n'));
  return { ...broker, address: tls.address, clientConfig, stop: () => broker.stop().finally(tls.remove) };
}

/** Removes a directory, retrying if necessary, because a broker that was just killed may still create a file in it. */
function remove(folder) {
  const pause = new Int32Array(new SharedArrayBuffer(4));
  for (let tries = 0; existsSync(folder) && tries < 50; tries++) {
    try {
      rmSync(folder, { recursive: true });
    } catch {
      Atomics.wait(pause, 0, 0, 20);
    }
  }
}

async function startWithTopics(name, { folder, profile, tls, signal }, settings) {
  const nodeArgs = profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${profile}`];
  const [start, how] =
    name === 'kafka'
      ? [startKafka, { java: kafkaHeap, ...tls?.forKafka }]
      : [startSamsa, { nodeArgs, ...(isCheckout(name) && { checkout: resolve(name) }), ...tls?.how }];
  const broker = await start({ ...how, under: folder, settings: [...settings, ...(how.settings ?? [])], signal });
  const topics = await Topics.connect(broker.address);
  return {
    ...broker,
    name,
    topics,
    async stop() {
      topics.close();
      await broker.stop();
    },
  };
}
