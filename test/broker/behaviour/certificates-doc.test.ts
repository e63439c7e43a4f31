/** What docs/network.md says about certificates and TLS between nodes, run as it is written. Only hosts, ports and directories differ. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../compat-tests/support/ports.mjs';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import { loadClientConfig } from '../../../src/cli/commands/session.ts';
import { Cluster } from '../../../src/client/cluster.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';

const page = readFileSync(join(import.meta.dirname, '../../../docs/network.md'), 'utf8');
const blockWith = (language: string, text: string): string => {
  const blocks = [...page.matchAll(/^```(\w+)\n([\s\S]*?)^```$/gm)].filter(([, each]) => each === language);
  return blocks.find(([, , block]) => block!.includes(text))![2]!;
};
const openssl = blockWith('sh', 'openssl req -x509');
const keytool = blockWith('sh', 'keytool -genkeypair');
const ofNode = blockWith('properties', 'node.id=1');
const ofClient = blockWith('properties', 'security.protocol=SSL');
const hasKeytool = spawnSync('keytool', ['-help']).error === undefined;

const inPkcs12 = (properties: string): string =>
  properties
    .replaceAll('.type=PEM', '.type=PKCS12')
    .replaceAll('ca.pem', 'truststore.p12')
    .replaceAll('.pem', '.p12')
    .concat('ssl.keystore.password=changeit\nssl.truststore.password=changeit\n');

test('three nodes and a client use the certificates of openssl', { tags: 'long' }, () =>
  connectNodes(openssl, (text) => text),
);

// It starts Java sixteen times.
test.skipIf(!hasKeytool)('three nodes and a client use the certificates of keytool', { tags: 'long' }, () =>
  connectNodes(keytool, inPkcs12),
);

async function connectNodes(script: string, format: (properties: string) => string): Promise<void> {
  const home = mkdtempSync(join(tmpdir(), 'samsa-certificates-'));
  onTestFinished(() => rmSync(home, { recursive: true, force: true }));
  const made = spawnSync('bash', ['-e', '-o', 'pipefail', '-c', script], { cwd: home, encoding: 'utf8' });
  expect(made.status, made.stderr).toBe(0);

  const ports = await Promise.all(Array.from({ length: 9 }, () => freePort()));
  const here = (properties: string): string =>
    properties
      .replaceAll('/etc/kafka', home)
      .replaceAll('/var/lib/samsa', join(home, 'data'))
      .replace(/node(\d):909(\d)/g, (_all, node, port) => `localhost:${ports[(node - 1) * 3 + (port - 1)]}`);
  const brokers = await Promise.all(
    [1, 2, 3].map((id) => {
      const own = format(ofNode)
        .replace('node.id=1', `node.id=${id}`)
        .replace(/^listeners=.*$/m, (line) => line.replaceAll('node1', `node${id}`))
        .replace(/node1\.(pem|p12)/, `node${id}.$1`)
        .replace('/var/lib/samsa', `/var/lib/samsa/${id}`);
      const file = join(home, `server${id}.properties`);
      writeFileSync(file, here(own));
      const { config, warnings } = loadBrokerConfig({ files: [file], env: { CLUSTER_ID: '4L6g3nShT-eMCtK--X86sw' } });
      expect(warnings).toEqual([]);
      return Broker.start({ config, logger: silentLogger });
    }),
  );
  onTestFinished(async () => void (await Promise.all(brokers.map((broker) => broker.stop()))));

  const commandConfig = join(home, 'client.properties');
  writeFileSync(commandConfig, here(format(ofClient)));
  const clientPorts = { clock: new SystemClock(), random: systemRandom };
  const cluster = new Cluster(await loadClientConfig({ commandConfig }, {}), clientPorts);
  onTestFinished(() => cluster.close());
  expect((await cluster.metadata(null)).brokers).toHaveLength(3);
}
