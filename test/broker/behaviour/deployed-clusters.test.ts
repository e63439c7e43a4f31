/** Checks that each example in deploy/ starts a working cluster using only the environment variables in its files. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { freePort } from '../../../compat-tests/harness/ports.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import { BrokerConnection } from '../../../src/client/connection/broker-connection.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { silentLogger } from '../../../src/common/platform/logging/logger.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import * as api from '../../support/apis.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

type Variables = Readonly<Record<string, string>>;

const read = (file: string): string => readFileSync(join(import.meta.dirname, '../../../deploy', file), 'utf8');

function composeNodes(): Variables[] {
  const { services } = parse(read('cluster.compose.yaml'), { merge: true });
  return Object.values<{ environment: object }>(services).map(({ environment }) =>
    Object.fromEntries(Object.entries(environment).map(([name, value]) => [name, String(value)])),
  );
}

/** Mimics Kubernetes: enumerates the pods and expands `$(POD_NAME)`. */
function kubernetesNodes(): Variables[] {
  const [set] = parseAllDocuments(read('kubernetes.yaml'))
    .map((document) => document.toJS())
    .filter(({ kind }) => kind === 'StatefulSet');
  const { env } = set.spec.template.spec.containers[0];
  return Array.from({ length: set.spec.replicas }, (_, index) => {
    const fields: Variables = {
      'metadata.name': `${set.metadata.name}-${index}`,
      "metadata.labels['apps.kubernetes.io/pod-index']": String(index),
    };
    const variables: Record<string, string> = {};
    for (const { name, value, valueFrom } of env) {
      const text: string = value ?? fields[valueFrom.fieldRef.fieldPath];
      variables[name] = text.replace(/\$\((\w+)\)/g, (_whole, other: string) => variables[other]!);
    }
    return variables;
  });
}

test.each([
  ['Compose', composeNodes()],
  ['Kubernetes', kubernetesNodes()],
])('the three nodes of the %s example form a cluster', { tags: 'long' }, async (_, nodes) => {
  const root = mkdtempSync(join(tmpdir(), 'samsa-deployed-'));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  const ports = await Promise.all(nodes.map(() => freePort()));
  const brokers = await Promise.all(
    nodes.map(async (node, index) => {
      const key = `KAFKA_CONTROLLER_QUORUM_${'KAFKA_CONTROLLER_QUORUM_VOTERS' in node ? 'VOTERS' : 'BOOTSTRAP_SERVERS'}`;
      const voters = node[key]!.split(',');
      // The node's entry in the voter list must use a host name that the node advertises to other nodes. If the entry
      // includes an ID, it must be the node's ID.
      const [, id = node.KAFKA_NODE_ID, host] = /^(?:(\d+)@)?([^:]+):/.exec(voters[index]!)!;
      expect(id).toBe(node.KAFKA_NODE_ID);
      expect(node.KAFKA_ADVERTISED_LISTENERS).toContain(`://${host}:`);
      const onLoopback = (listeners: string): string =>
        listeners.replace(
          /(\w+):\/\/[^,]+/g,
          (_listener, name) => `${name}://127.0.0.1:${name === 'CONTROLLER' ? ports[index] : 0}`,
        );
      const env = {
        ...node,
        [key]: voters.map((voter, at) => voter.replace(/[^@]+$/, `127.0.0.1:${ports[at]}`)).join(','),
        KAFKA_LISTENERS: onLoopback(node.KAFKA_LISTENERS!),
        KAFKA_ADVERTISED_LISTENERS: onLoopback(node.KAFKA_ADVERTISED_LISTENERS!),
      };
      const { config, warnings } = loadBrokerConfig({ env, set: [`log.dirs=${join(root, String(index))}`] });
      expect(warnings).toEqual([]);
      return Broker.start({ config, logger: silentLogger });
    }),
  );
  onTestFinished(async () => void (await Promise.all(brokers.map((broker) => broker.stop()))));
  const { port } = brokers[0]!.boundListeners.find(({ name }) => name !== 'CONTROLLER')!;
  const client = await BrokerConnection.open(
    { host: '127.0.0.1', port },
    { clientId: 'test', sasl: undefined, tls: undefined, requestTimeoutMs: NEVER_MS, connectTimeoutMs: NEVER_MS },
    { clock: new SystemClock(), random: systemRandom },
  );
  onTestFinished(() => client.close());
  // A replication factor of -1 selects the cluster default.
  const orders = { name: 'orders', numPartitions: 1, replicationFactor: -1 };
  const { topics } = await client.send(api.createTopics, {
    topics: [orders],
    timeoutMs: NEVER_MS,
    validateOnly: false,
  });
  expect(topics).toMatchObject([{ errorCode: 0, replicationFactor: 3 }]);
});
