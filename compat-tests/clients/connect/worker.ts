/** A Kafka Connect worker process in distributed mode, and its REST API. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { jarsOf, startJavaProcess } from '../../harness/java/jvm.ts';
import { freePort } from '../../harness/ports.ts';
import { until } from '../../harness/wait.ts';
import { restOf } from '../rest.ts';

const startLimitMs = 90_000;
const stopLimitMs = 30_000;

export type ConnectWorker = Awaited<ReturnType<typeof startConnectWorker>>;

/**
 * Starts a worker and resolves when its REST API responds, which may be before it joins the group.
 * @param settings lines of the worker's properties file
 */
export async function startConnectWorker(address: string, groupId: string, settings: string[]) {
  const port = await freePort();
  const properties = join(temporaryDirectory('connect-worker'), 'connect-distributed.properties');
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
  const worker = startJavaProcess(jarsOf('clients/connect/pom.xml'), main, [properties], [], stopLimitMs);
  const rest = restOf(`http://127.0.0.1:${port}`);
  await until('the Connect worker', () => rest('GET', '/').catch(worker.hasExited), startLimitMs);
  if (worker.hasExited()) throw new Error(`the Connect worker has exited:\n${worker.log().slice(-8000)}`);
  // Task statuses name a worker by this ID.
  return { ...worker, rest, id: `127.0.0.1:${port}` };
}
