/** Runs Samsa or Apache Kafka on a persistent data directory. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startSamsa } from './broker.mjs';
import { startKafka } from './kafka.mjs';
import { freePort } from './ports.mjs';

/**
 * Starts a broker on the data directory `data`, which is formatted if it is empty and is not deleted afterward.
 * @param kind `samsa` or `kafka`
 */
export async function startBrokerOn(kind, data, { settings = [], port } = {}) {
  if (kind === 'kafka') return startKafka({ port, logDirs: [data], settings });
  const broker = await startSamsa({ home: { data, port }, settings });
  return { ...broker, stop: () => broker.stop({ keepData: true }) };
}

/** Starts a broker that can be killed and restarted at the same address. */
export async function startMortalBroker(kind, settings) {
  const data = mkdtempSync(join(tmpdir(), `mortal-${kind}-`));
  const port = await freePort();
  let broker = await startBrokerOn(kind, data, { settings, port });
  return {
    address: broker.address,
    log: () => broker.log?.() ?? '',
    async restart() {
      await broker.kill();
      broker = await startBrokerOn(kind, data, { settings, port });
    },
    async stop() {
      await broker.stop();
      rmSync(data, { recursive: true, force: true });
    },
  };
}
