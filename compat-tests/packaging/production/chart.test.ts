/** Operates the Helm chart's pods under traffic. */
import assert from 'node:assert/strict';
import { createServer } from 'node:https';
import type { KafkaConfig } from 'kafkajs';
import { generate } from 'selfsigned';
import { beforeAll, beforeEach, onTestFinished, test } from 'vitest';
import { podman, useContainers } from '../../harness/containers.ts';
import { fullTest } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { everything } from '../helm.ts';
import { type Data, get, hostOf, Release, ZONE, zoneOf } from './kubernetes.ts';
import { createNetwork, GATEWAY, type Network } from './network.ts';
import { PARTITIONS, startTraffic, type Traffic } from './traffic.ts';

const MAX_WRITE_MS = 5000;
const BROKERS = [0, 1, 2].map((index) => `${hostOf(index)}:9092`);
const CREATE = `topic create orders -p ${PARTITIONS}`;
const ACLS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:CN=samsa;User:admin',
};
/** Long enough for the pods to start and to load the next certificate. */
const SHORT_LIFETIME_MS = 120_000;
const altNames = [
  ...[0, 1, 2, 3].map((index) => ({ type: 2 as const, value: hostOf(index) })),
  { type: 7 as const, ip: GATEWAY },
];
const extensions = [{ name: 'subjectAltName' as const, altNames }];

const { out } = useContainers();
let network: Network;
let existing: Data;
let chart: Release;

beforeAll(async () => {
  network = await createNetwork(out);
  const { private: key, cert } = await generate([{ name: 'commonName', value: 'samsa' }], { extensions });
  existing = {
    Secret: { certificate: { 'tls.key': key, 'tls.crt': cert, 'ca.crt': cert } },
    ConfigMap: { topics: { 'topics.yaml': `topics: [{ name: orders, partitions: ${PARTITIONS} }]` } },
  };
  // A stub of the Kubernetes API server that serves node objects.
  createServer({ key, cert }, ({ url = '', headers }, response) => {
    response.writeHead(headers.authorization === 'Bearer token' && url.startsWith('/api/v1/nodes/node-') ? 200 : 403);
    response.end(JSON.stringify({ metadata: { labels: { [ZONE]: zoneOf(url) } } }));
  }).listen(443);
});

beforeEach(({ task }) => {
  chart = new Release(out, network, existing);
  onTestFinished(async () => {
    if (task.result?.state === 'fail') console.error(chart.logs());
    await chart.uninstall();
  });
});

test('installs with TLS, SASL, ACLs, racks, monitoring and an init file, and upgrades', async () => {
  await chart.apply({ ...everything, config: { ...everything.config, ...ACLS } });
  await chart.samsa('acl add --principal billing --topic orders --operation write');
  const { nodes }: { nodes: { roles: string; rack: string }[] } = JSON.parse(await chart.samsa('cluster --json'));
  assert.deepEqual(
    nodes.map(({ roles, rack }) => `${roles} ${rack}`),
    ['broker,controller zone-0', 'broker,controller zone-1', 'broker,controller zone-2', 'broker zone-0'],
  );
  // The init file's topic may have been placed before a broker of the third zone had registered.
  await chart.samsa(`topic create spread -p ${PARTITIONS}`);
  const [{ partitions }]: [{ partitions: { replicas: string }[] }] = JSON.parse(
    await chart.samsa('topic describe spread --json'),
  );
  const zones = partitions.map(({ replicas }) => new Set(replicas.split(',').map(zoneOf)).size);
  assert.deepEqual(zones, Array(PARTITIONS).fill(3));

  const [{ scheme, tlsConfig, basicAuth }] = chart.find('ServiceMonitor').spec.endpoints;
  const tls = { ca: chart.secret(tlsConfig.ca.secret), servername: tlsConfig.serverName };
  const auth = `${chart.secret(basicAuth.username)}:${chart.secret(basicAuth.password)}`;
  const url = `${scheme}://${chart.addressOf(3)}:8082/metrics`;
  assert.equal((await get(url, tls)).status, 401);
  assert.match((await get(url, { ...tls, auth })).text, /^samsa_disk_usable_bytes\S+ [1-9]/m);
  // The probes' port also accepts IPv6.
  await podman('exec', 'orders-samsa-0', 'bash', '-c', ': < /dev/tcp/::1/8082');

  const password = chart.secret({ name: 'orders-samsa-users', key: 'billing' });
  const traffic = await write({
    ssl: { ca: tls.ca },
    sasl: { mechanism: 'scram-sha-512', username: 'billing', password },
  });
  const upgraded = { ...everything, config: { ...ACLS, 'log.retention.ms': 86_400_000 } };
  const longestMs = await traffic.longestWriteMs(() => chart.apply(upgraded));
  assert.match(await chart.samsa('config get topic orders retention.ms'), /=86400000/);
  await check(traffic);
  console.log(`longest write ${longestMs} ms`);
});

fullTest('loads renewed certificates under mTLS traffic, and outlives the old ones', async () => {
  const ca = await generate([{ name: 'commonName', value: 'CA' }], {
    extensions: [{ name: 'basicConstraints', cA: true }],
  });
  const issue = (untilMs: number) =>
    generate([{ name: 'commonName', value: 'samsa' }], {
      extensions,
      algorithm: 'sha256',
      notAfterDate: new Date(untilMs),
      ca: { key: ca.private, cert: ca.cert },
    });
  const expiryMs = Date.now() + SHORT_LIFETIME_MS;
  const old = await issue(expiryMs);
  const renewed = await issue(expiryMs + 86_400_000);
  chart.updateSecret('certificate', { 'tls.key': old.private, 'tls.crt': old.cert, 'ca.crt': ca.cert });
  await chart.apply({ tls: { secretName: 'certificate', clientAuth: 'required' } });
  await chart.samsa(CREATE);
  const ssl = { ca: ca.cert, key: renewed.private, cert: renewed.cert };
  const traffic = await write({ ssl });
  const earlierErrors = traffic.errors.length;

  chart.updateSecret('certificate', { 'tls.key': renewed.private, 'tls.crt': renewed.cert });
  await until('the old certificate to expire', () => Date.now() > expiryMs, SHORT_LIFETIME_MS);
  await check(traffic);
  assert.deepEqual(traffic.errors.slice(earlierErrors), []);
  for (const index of [0, 1, 2]) {
    const health = await get(`https://${chart.addressOf(index)}:8082/health`, { ...ssl, servername: hostOf(index) });
    assert.equal(health.text, '{"status":"ok"}');
  }
  // The other nodes must connect to each restarted one, which shows that they also present the new certificate.
  await chart.drain();
  await check(traffic);
  assert.doesNotMatch(chart.logs(), /CERT_HAS_EXPIRED|certificate has expired/);
});

test('grows from one broker to three, and stays durable', async () => {
  await chart.apply({ replicas: 1 });
  await chart.samsa(CREATE);
  const traffic = await write();
  // The group's offsets topic starts with one replica too.
  await chart.samsa('consume orders --group billing -o earliest --count 1');
  await chart.apply({ replicas: 3 });
  assert.match(await chart.samsa('cluster'), /3 controllers in sync/);
  await chart.samsa('topic create new');
  assert.match(await chart.samsa('config get topic new min.insync.replicas'), /=2 /);
  assert.match(await chart.samsa('topic describe new'), /\d,\d,\d/);
  await check(traffic);
  await chart.samsa('topic alter * -r 3');
  assert.doesNotMatch(await chart.samsa('cluster'), /the loss of one broker/);
  await check(traffic);
});

fullTest('drains with volumes', () => drain({}));
test('drains without volumes', () => drain({ persistence: { enabled: false } }));
fullTest('drains with static voters', () => drain({ quorum: 'static' }));

test('restarts completely, and recovers in maintenance mode from the loss of two volumes', async () => {
  await chart.apply({});
  await chart.samsa(CREATE);
  await chart.samsa('produce orders', 'tea\n');
  await chart.deletePods();
  await chart.drain();
  chart.render({ maintenance: true });
  await chart.deletePods([1, 2]);
  await chart.samsa('cluster recover /etc/samsa/nodes/orders-samsa-0.properties --yes');
  chart.render({});
  await chart.deletePods();
  await chart.samsa('topic alter * -r 3');
  assert.match(await chart.samsa('cluster'), /3 controllers in sync/);
  assert.equal(await chart.samsa('consume orders -o earliest -e'), 'tea\n');
});

/** Writes to the cluster until the scenario ends. */
async function write(options?: Pick<KafkaConfig, 'ssl' | 'sasl'>): Promise<Traffic> {
  const traffic = await startTraffic({ brokers: BROKERS, ...options });
  onTestFinished(() => traffic.stop());
  return traffic;
}

async function drain(values: object): Promise<void> {
  await chart.apply(values);
  await chart.samsa(CREATE);
  const traffic = await write();
  const longestMs = await traffic.longestWriteMs(() => chart.drain());
  assert.match(await chart.samsa('cluster'), /3 controllers in sync/);
  await check(traffic);
  console.log(`longest write ${longestMs} ms`);
  assert.ok(longestMs <= MAX_WRITE_MS, `a write took ${longestMs} ms`);
}

function check(traffic: Traffic): Promise<void> {
  return traffic.checkRecords(() => chart.samsa('consume orders -o earliest -e'));
}
