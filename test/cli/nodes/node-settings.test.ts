import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import type { BrokerConfig } from '../../../src/broker/config/broker-config.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { formatDirectories } from '../../../src/broker/metadata/directories/format.ts';
import { readMetaProperties } from '../../../src/broker/metadata/directories/meta-properties.ts';
import { NEW_CLUSTER_VERSION } from '../../../src/broker/metadata/releases.ts';
import { checkForNodes, checkNodeDirectories, formatNodes } from '../../../src/cli/nodes/node-directories.ts';
import { planNodes } from '../../../src/cli/nodes/node-settings.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { MemoryFileSystem } from '../../../src/common/platform/files/memory-file-system.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';

function configOf(...set: readonly string[]): BrokerConfig {
  return loadBrokerConfig({ set: ['log.dirs=/data', ...set] }).config;
}

/** Returns the configuration that each node's process would load. */
function nodesOf(brokers: number, ...set: readonly string[]): BrokerConfig[] {
  return planNodes(configOf(...set), brokers).map(({ settings }) => configOf(...set, ...settings));
}

const endpoints = (listeners: readonly { name?: string; scheme?: string; host: string | null; port: number }[]) =>
  listeners.map(({ name, scheme, host, port }) => `${name ?? scheme}://${host}:${port}`);

test('each node has its own ports and directories, and the first three are controllers', () => {
  const nodes = nodesOf(4, 'http.listeners=http://localhost:8082');
  expect(nodes.map(({ nodeId }) => nodeId)).toEqual([1, 2, 3, 4]);
  expect(nodes.map(({ logDirs }) => logDirs)).toEqual([1, 2, 3, 4].map((id) => [resolve(`/data/node${id}`)]));
  expect(endpoints(nodes[1]!.listeners)).toEqual(['PLAINTEXT://localhost:9102', 'CONTROLLER://localhost:9103']);
  expect(endpoints(nodes[3]!.listeners)).toEqual(['PLAINTEXT://localhost:9122']);
  expect(endpoints(nodes[2]!.httpListeners)).toEqual(['http://localhost:8102']);
  expect(nodes.map(({ roles }) => roles.controller)).toEqual([true, true, true, false]);
  const controllers = [9093, 9103, 9113].map((port) => ({ host: 'localhost', port }));
  for (const { quorumBootstrapServers } of nodes) expect(quorumBootstrapServers).toEqual(controllers);
});

test('a two-node cluster has one controller, since a quorum of two cannot survive a failure', () => {
  expect(nodesOf(2).map(({ roles }) => roles.controller)).toEqual([true, false]);
});

test('the configured listeners, including controller listeners, apply to all nodes', () => {
  const [, second] = nodesOf(
    3,
    'listeners=PLAINTEXT://:9092,CONTROLLER://:9095',
    'controller.listener.names=CONTROLLER',
    'advertised.listeners=PLAINTEXT://kafka.example:9092',
  );
  expect(endpoints(second!.advertisedListeners)).toEqual(['PLAINTEXT://kafka.example:9102']);
  expect(second!.quorumBootstrapServers.map(({ port }) => port)).toEqual([9095, 9105, 9115]);
});

test.each([
  [
    'an HTTP port ten below the client port',
    'listeners=PLAINTEXT://localhost:9092',
    'http.listeners=http://localhost:9082',
  ],
  [
    'an HTTP listener on the default controller port',
    'listeners=PLAINTEXT://localhost:9092',
    'http.listeners=http://localhost:9093',
  ],
  [
    'listeners that are ten and eleven ports apart',
    'listeners=A://localhost:9092,B://localhost:9102,C://localhost:9113',
    'listener.security.protocol.map=A:PLAINTEXT,B:PLAINTEXT,C:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'inter.broker.listener.name=A',
    'http.listeners=http://localhost:9193',
  ],
])('node ports do not collide with %s', (_, ...set) => {
  const ports = nodesOf(99, ...set).flatMap(({ listeners, httpListeners }) =>
    [...listeners, ...httpListeners].map(({ port }) => port),
  );
  expect(ports.length).toBeGreaterThan(200);
  expect(new Set(ports).size).toBe(ports.length);
});

test('a cluster is rejected if its nodes would need port numbers above the valid range', () => {
  expect(() => nodesOf(3, 'listeners=PLAINTEXT://localhost:65530')).toThrow(
    /would go up to 65551, above the maximum of 65535/,
  );
  expect(nodesOf(3, 'listeners=PLAINTEXT://localhost:0')[2]!.listeners[0]!.port).toBe(0);
});

const clock = new SystemClock();

async function formatted(brokers: number, fs = new MemoryFileSystem()): Promise<MemoryFileSystem> {
  const config = configOf();
  const nodes = planNodes(config, brokers);
  checkNodeDirectories(fs, config, nodes);
  await formatNodes(config, nodes, { fs, clock, random: systemRandom });
  return fs;
}

test('a cluster can be restarted with more nodes, but restarting it with fewer fails and suggests a fix', async () => {
  const fs = await formatted(2);
  const before = readMetaProperties(fs, '/data/node1')!;
  await formatted(4, fs);
  expect(readMetaProperties(fs, '/data/node1')).toEqual(before);
  expect(readMetaProperties(fs, '/data/node4')).toMatchObject({ clusterId: before.clusterId, nodeId: 4 });
  await expect(formatted(3, fs)).rejects.toThrow(
    /^\S*[\\/]data has the data of 4 nodes, so start 4: --brokers 4\. .* delete \S*[\\/]data[\\/]node4$/,
  );
  // The error suggests keeping three nodes, because shrinking to one node would delete two of the three controllers.
  await expect(formatted(1, fs)).rejects.toThrow(/To use 3, .* delete \S*[\\/]data[\\/]node4$/);
  await expect(formatted(1, await formatted(3))).rejects.toThrow(/--brokers 3\. They are controllers/);
});

test('a standalone broker refuses to start in a directory that holds cluster data', async () => {
  const fs = await formatted(3);
  expect(() => checkForNodes(configOf(), fs)).toThrow(
    `${resolve('/data')} has the data of a cluster of 3 nodes: start it with --brokers 3`,
  );
  expect(() => checkForNodes(configOf('log.dirs=/data/node1'), fs)).not.toThrow();
  await fs.remove('/data/node1');
  expect(() => checkForNodes(configOf(), fs)).toThrow('--brokers 3');
});

test('a cluster refuses to start in a directory that holds standalone broker data', async () => {
  const fs = new MemoryFileSystem();
  await formatDirectories({
    nodeId: 1,
    logDirs: ['/data'],
    metadataLogDir: '/data',
    fs,
    clock,
    random: systemRandom,
    controllerEndpoint: { name: 'CONTROLLER', host: 'localhost', port: 9093 },
    quorum: { kind: 'standalone' },
    metadataVersion: NEW_CLUSTER_VERSION,
    features: new Map(),
    scram: [],
    ignoreFormatted: false,
  });
  await expect(formatted(3, fs)).rejects.toThrow(
    /^\S*[\\/]data has the data of a single broker.* \S*[\\/]data[\\/]node1\./,
  );
});
