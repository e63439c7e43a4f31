/** A Kafka Connect worker process in distributed mode, and its REST API. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connectClassPath } from '../../harness/install.ts';
import { startJavaProcess } from '../../harness/java/jvm.ts';
import { freePort } from '../../harness/ports.ts';
import { restOf } from '../rest.mjs';

const startLimitMs = 90_000;
const stopLimitMs = 30_000;

/**
 * Starts a worker and resolves when its REST API responds, which may be before it joins the group.
 * @param home an earlier worker, whose port is reused
 * @param settings lines of the worker's properties file
 */
export async function startConnectWorker({ address, groupId, home, settings = [] }) {
  const port = home?.port ?? (await freePort());
  const own = mkdtempSync(join(tmpdir(), 'connect-worker-'));
  const properties = join(own, 'connect-distributed.properties');
  const lines = [
    `bootstrap.servers=${address}`,
    `group.id=${groupId}`,
    `listeners=http://127.0.0.1:${port}`,
    'rest.advertised.host.name=127.0.0.1',
    'plugin.discovery=service_load',
    ...['config', 'offset', 'status'].map((what) => `${what}.storage.topic=${groupId}-${what}`),
    ...['config', 'offset', 'status'].map((what) => `${what}.storage.replication.factor=1`),
    ...settings,
  ];
  writeFileSync(properties, `${lines.join('\n')}\n`);
  const main = 'org.apache.kafka.connect.cli.ConnectDistributed';
  const worker = startJavaProcess(connectClassPath(), main, [properties], [], stopLimitMs);
  const { pid, log } = worker;
  const end = async (ending) => {
    const how = await ending;
    rmSync(own, { recursive: true, force: true });
    return how;
  };

  const rest = restOf(`http://127.0.0.1:${port}`);
  const endAt = Date.now() + startLimitMs;
  for (;;) {
    const response = await rest('GET', '/').catch(() => undefined);
    if (response !== undefined) break;
    if (worker.hasExited() || Date.now() > endAt) {
      const how = await end(worker.kill());
      throw new Error(`the Connect worker did not respond (${how}):\n${log().slice(-8000)}`);
    }
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
  return {
    /** The worker ID that appears in task statuses. */
    id: `127.0.0.1:${port}`,
    home: { port },
    ...{ pid, rest, log },
    kill: () => end(worker.kill()),
    /** Sends SIGTERM to the worker. Resolves with its exit code, or with the signal that terminated it. */
    stop: () => end(worker.stop()),
  };
}
