/** The brokers under comparison. Each is a separate process, with its data on the same kind of file system. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { startSamsa } from '../../compat-tests/support/broker.mjs';
import { startKafka } from '../../compat-tests/support/kafka.mjs';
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
const isCheckout = (name) => name.includes('/');

/** The brokers that are running or still starting. They are killed if the benchmark is interrupted. */
const running = new Set();

export function killBrokers() {
  for (const { killing } of running) killing.abort();
  for (const { folder } of running) remove(folder);
}

/**
 * Starts a broker. Returns `{ name, pid, address, readyMs, topics, stop }`.
 * @param folder the parent of the new data directory
 * @param profile where Samsa writes its CPU profile on shutdown
 * @param more additional settings
 */
export async function startBroker(name, { folder, profile }, more = []) {
  const entry = { killing: new AbortController(), folder: mkdtempSync(join(folder, 'samsa-bench-')) };
  const where = { folder: entry.folder, profile, signal: entry.killing.signal };
  const forget = () => {
    running.delete(entry);
    remove(entry.folder);
  };
  running.add(entry);
  try {
    const broker = await startWithTopics(name, where, [...settings, ...more]);
    return { ...broker, stop: () => broker.stop().finally(forget) };
  } catch (error) {
    entry.killing.abort();
    forget();
    throw error;
  }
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

async function startWithTopics(name, { folder, profile, signal }, settings) {
  const nodeArgs = profile === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${profile}`];
  const broker =
    name === 'kafka'
      ? await startKafka({ under: folder, settings, java: kafkaHeap, signal })
      : await startSamsa({ under: folder, settings, nodeArgs, signal, ...(isCheckout(name) && { checkout: name }) });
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
