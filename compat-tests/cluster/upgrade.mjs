/**
 * Upgrades a cluster from the Apache Kafka 4.3 feature level to 4.4 while clients run. Apache Kafka 4.3.1 nodes are
 * first replaced by a newer Apache Kafka or by Samsa, on their existing data directories.
 */
import assert from 'node:assert/strict';
import { featureRelease } from '../harness/install.ts';
import { Raw } from '../harness/raw/connection.ts';
import { until } from '../harness/wait.ts';

export const fromLevel = '4.3';
/** Enables the authorizer. Nodes and clients are super users, so ACLs do not restrict them. */
export const settings = [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:ANONYMOUS',
  ...['offsets.topic.num.partitions=4', 'transaction.state.log.num.partitions=4'],
];

/**
 * @param newer the kinds of node (Samsa or Apache Kafka) that replace the nodes of the earlier release
 * @param active the kind of node that must be the active controller during the upgrade; by default, any kind
 * @param isShort skips the preliminary step that makes each kind of node the active controller in turn
 */
export async function upgrade(run, { newer, active, isShort }) {
  const { cluster, step, ask, tool } = run;
  await step('a transactional client copies records as they are produced', async () => {
    await ask(`create copy 4 ${cluster.nodes.length}`);
    await ask('copy copy');
    await ask(`settle ${cluster.nodes.length}`);
  });
  const refuses = (node) => step(`${nameOf(node)} rejects the upgrade`, () => expectRefusal(run));
  if (isShort) await refuses(await activeNode(run));
  else await untilActive(run, new Set(cluster.nodes.filter(({ isController }) => isController).map(kindOf)), refuses);

  const old = cluster.nodes.filter(({ kind }) => kind.includes('-'));
  for (const [at, node] of old.entries()) {
    await step(`${nameOf(node)} restarts as ${newer[at]}`, async () => {
      await node.stop();
      node.kind = newer[at];
      await node.start();
      await ask(`settle ${cluster.nodes.length}`);
    });
  }
  if (active !== undefined) await untilActive(run, new Set([active]), () => {});
  await step(`${nameOf(await activeNode(run))} performs the upgrade`, async () => {
    await tool(`kafka-features upgrade --release-version ${featureRelease}`);
    const levels = await tool('kafka-features describe');
    assert.match(levels, new RegExp(`metadata\\.version.*FinalizedVersionLevel: ${featureRelease}-`));
    assert.match(levels, /share\.version.*FinalizedVersionLevel: 2/);
  });
  await step('an ACL for a range of host addresses propagates to all brokers', () => limitByRange(run));
  await step('a removed controller is unregistered', () => unregisterOne(run));
}

/**
 * Repeatedly restarts the active controller, until a node of each of the given kinds has been the active controller.
 * After a graceful shutdown, the voter with the lowest ID wins if the logs are equally long (`LeaderState` in Apache
 * Kafka), so two nodes can take turns forever. From the third restart on, the node is therefore killed.
 */
async function untilActive(run, kinds, check) {
  const { cluster, step, ask } = run;
  for (let time = 1; ; time++) {
    const node = await activeNode(run);
    if (kinds.delete(node.kind)) await check(node);
    if (kinds.size === 0) return;
    const isGraceful = time <= 2;
    await step(`the active controller, ${nameOf(node)}, is ${isGraceful ? 'restarted' : 'killed'}`, async () => {
      assert.ok(time <= 20, `${[...kinds]} never won`);
      await (isGraceful ? node.stop() : node.kill());
      await ask(`resume ${cluster.nodes.length - 1}`);
      await node.start();
      await ask(`settle ${cluster.nodes.length}`);
    });
  }
}

/** Asserts that the upgrade is rejected with the error messages of Apache Kafka's `FeatureControlManager`. */
async function expectRefusal({ tools }) {
  const { code, out, err } = await tools.run(`kafka-features upgrade --release-version ${featureRelease}`, {
    isPrivate: true,
  });
  assert.equal(code, 1);
  const reason =
    /Invalid update version \d+ for feature metadata\.version\. (Broker|Local controller) \d only supports versions 7-30/;
  assert.match(`${out}${err}`, reason);
}

async function limitByRange({ cluster, tool }) {
  const range = '10.0.0.0/8';
  await tool(`kafka-acls --add --allow-principal User:alice --allow-host ${range} --operation Read --topic load`);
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

async function unregisterOne({ cluster, tool }) {
  const gone = await cluster.add('samsa:controller');
  const controllers = cluster.nodes.filter((node) => node.isController && node !== gone);
  const isKnown = async ({ controllerAddress }) => (await controllersAt(controllerAddress)).includes(gone.id);
  for (const node of controllers) await until(`node ${node.id} to know ${gone.id}`, () => isKnown(node));
  await gone.stop();
  await tool(`kafka-cluster unregister-controller --id ${gone.id}`);
  for (const node of controllers)
    await until(`node ${node.id} to forget ${gone.id}`, async () => !(await isKnown(node)));
}

/** The IDs of all registered controllers, as reported by one of them. */
async function controllersAt(address) {
  const raw = await Raw.connect(address);
  const { brokers } = await raw.request('DescribeCluster', 1, { endpointType: 2 });
  raw.close();
  return brokers.map(({ brokerId }) => brokerId);
}

async function activeNode({ cluster, ask }) {
  return cluster.node(Number(await ask('controller')));
}

function kindOf({ kind }) {
  return kind;
}

function nameOf({ id, kind }) {
  return `node ${id} (${kind})`;
}
