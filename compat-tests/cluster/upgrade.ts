/**
 * Upgrades a cluster from the Apache Kafka 4.3 feature level to 4.4 while clients run. Apache Kafka 4.3.1 nodes are
 * first replaced by a newer Apache Kafka or by Samsa, on their existing data directories.
 */
import assert from 'node:assert/strict';
import type { Kind } from '../harness/broker-process.ts';
import type { Cluster, ClusterNode } from '../harness/cluster.ts';
import { featureRelease } from '../harness/install.ts';
import type { Toolbox } from '../harness/java/toolbox.ts';
import { Raw } from '../harness/raw/connection.ts';
import type { Service } from '../harness/service.ts';
import { step } from '../harness/suite.ts';
import { until } from '../harness/wait.ts';
import { toolOutput } from './support.ts';

export const fromLevel = '4.3';
/** Enables the authorizer. Nodes and clients are super users, so ACLs do not restrict them. */
export const settings = [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:ANONYMOUS',
  'offsets.topic.num.partitions=4',
  'transaction.state.log.num.partitions=4',
];

/** A running cluster, with Apache Kafka's tools and the commands of its writer. */
export interface Run {
  readonly cluster: Cluster;
  readonly tools: Toolbox;
  readonly ask: Service['ask'];
}

interface UpgradeOptions {
  /** The kinds of node that replace those of the earlier release, by node ID. */
  readonly newer: Record<number, Kind>;
  /** The kind of node that must be the active controller during the upgrade. */
  readonly active: Kind;
}

/** Declares the steps of the upgrade. `current` returns the cluster once it is running. */
export function upgradeSteps(current: () => Run, { newer, active }: UpgradeOptions): void {
  step('a transactional client copies records as they are produced', async () => {
    const { cluster, ask } = current();
    await ask(`create copy 4 ${cluster.nodes.length}`);
    await ask('copy copy');
    await ask(`settle ${cluster.nodes.length}`);
  });

  step('each kind of controller rejects the upgrade', async () => {
    const run = current();
    const kinds = run.cluster.nodes.filter(({ isController }) => isController).map(({ kind }) => kind);
    await untilActive(run, new Set(kinds), () => expectRefusal(run));
  });
  for (const [id, kind] of Object.entries(newer)) {
    step(`node ${id} restarts as ${kind}`, async () => {
      const { cluster, ask } = current();
      const node = cluster.node(Number(id));
      await node.stop();
      node.kind = kind;
      await node.start();
      await ask(`settle ${cluster.nodes.length}`);
    });
  }
  step(`${active} performs the upgrade`, async () => {
    const run = current();
    await untilActive(run, new Set([active]));
    await toolOutput(run.tools, `kafka-features upgrade --release-version ${featureRelease}`);
    const levels = await toolOutput(run.tools, 'kafka-features describe');
    assert.match(levels, new RegExp(`metadata\\.version.*FinalizedVersionLevel: ${featureRelease}-`));
    assert.match(levels, /share\.version.*FinalizedVersionLevel: 2/);
  });

  step('an ACL for a range of host addresses propagates to all brokers', () => limitByRange(current()));
  step('a removed controller is unregistered', () => unregisterOne(current()));
}

/**
 * Repeatedly restarts the active controller, until a node of each of the given kinds has been the active controller.
 * After a graceful shutdown, the voter with the lowest ID wins if the logs are equally long (`LeaderState` in Apache
 * Kafka), so two nodes can take turns forever. From the third restart on, the node is therefore killed.
 */
async function untilActive({ cluster, ask }: Run, kinds: Set<Kind>, check?: () => Promise<void>) {
  for (let time = 1; ; time++) {
    const node = cluster.node(Number(await ask('controller')));
    if (kinds.delete(node.kind)) await check?.();
    if (kinds.size === 0) return;
    const isGraceful = time <= 2;
    console.log(`the active controller, ${node.name}, is ${isGraceful ? 'restarted' : 'killed'}`);
    assert.ok(time <= 20, `${[...kinds]} never won`);
    await (isGraceful ? node.stop() : node.kill());
    await ask(`resume ${cluster.nodes.length - 1}`);
    await node.start();
    await ask(`settle ${cluster.nodes.length}`);
  }
}

/** Asserts that the upgrade is rejected because of a node's supported levels, in the words of either controller. */
async function expectRefusal({ tools }: Run) {
  const { code, out, err } = await tools.run(`kafka-features upgrade --release-version ${featureRelease}`, {
    isPrivate: true,
  });
  assert.equal(code, 1);
  const reason = /metadata\.version.* (broker|controller) \d (only supports versions 7-30|supports levels 7 to 30)/i;
  assert.match(`${out}${err}`, reason);
}

async function limitByRange({ cluster, tools }: Run) {
  const range = '10.0.0.0/8';
  await toolOutput(
    tools,
    `kafka-acls --add --allow-principal User:alice --allow-host ${range} --operation Read --topic load`,
  );
  for (const { isBroker, address } of cluster.nodes) {
    if (!isBroker) continue;
    const raw = await Raw.connect(address);
    // In each filter field, the value 1 means ANY.
    const filter = { resourceTypeFilter: 1, patternTypeFilter: 1, operation: 1, permissionType: 1 };
    const all = { resourceNameFilter: null, principalFilter: null, hostFilter: null };
    // Poll for the ACL, because only the broker that the tool contacted is guaranteed to have the new metadata already.
    const hosts = await until(`an ACL on ${address}`, async () => {
      const { resources } = await raw.request('DescribeAcls', 3, { ...filter, ...all });
      return resources.length > 0 && resources.flatMap(({ acls }) => acls.map(({ host }) => host));
    }).finally(() => raw.close());
    assert.deepEqual(hosts, [range], address);
  }
}

async function unregisterOne({ cluster, tools }: Run) {
  const gone = await cluster.add('samsa:controller');
  const controllers = cluster.nodes.filter((node) => node.isController && node !== gone);
  const isKnown = async ({ controllerAddress }: ClusterNode) =>
    (await controllersAt(controllerAddress)).includes(gone.id);
  for (const node of controllers) await until(`node ${node.id} to know ${gone.id}`, () => isKnown(node));
  await gone.stop();
  await toolOutput(tools, `kafka-cluster unregister-controller --id ${gone.id}`);
  for (const node of controllers) {
    await until(`node ${node.id} to forget ${gone.id}`, async () => !(await isKnown(node)));
  }
}

/** The IDs of all registered controllers, as reported by one of them. */
async function controllersAt(address: string) {
  const raw = await Raw.connect(address);
  const { brokers } = await raw.request('DescribeCluster', 1, { endpointType: 2 });
  raw.close();
  return brokers.map(({ brokerId }) => brokerId);
}
