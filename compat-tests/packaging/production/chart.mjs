/** `npm run test:compat -- chart`: operates the Helm chart's pods under traffic. `SCENARIO=REGEX` selects by name. */
import assert from 'node:assert/strict';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { generate } from 'selfsigned';
import { podman, release, runIsolated, withContainers } from '../../harness/containers.mjs';
import { folder } from '../../harness/install.ts';
import { installProgram } from '../../harness/programs.ts';
import { everything } from '../artefacts/chart.mjs';
import { scenario } from '../artefacts/support.mjs';
import { get, hostOf, Release, ZONE, zoneOf } from './kubernetes.mjs';
import { createNetwork, GATEWAY } from './network.mjs';
import { PARTITIONS, startTraffic } from './traffic.mjs';

const MAX_WRITE_MS = 5000;
const BROKERS = [0, 1, 2].map((index) => `${hostOf(index)}:9092`);
const CREATE = `topic create orders -p ${PARTITIONS}`;
const ACLS = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:CN=samsa;User:admin',
};

const scenarios = {
  async 'installs with TLS, SASL, ACLs, racks, monitoring and an init file, and upgrades'(chart, write) {
    await chart.apply({ ...everything, config: { ...everything.config, ...ACLS } });
    await chart.samsa('acl add --principal billing --topic orders --operation write');
    const { nodes } = JSON.parse(await chart.samsa('cluster --json'));
    assert.deepEqual(
      nodes.map(({ roles, rack }) => `${roles} ${rack}`),
      ['broker,controller zone-0', 'broker,controller zone-1', 'broker,controller zone-2', 'broker zone-0'],
    );
    // The init file's topic may have been placed before a broker of the third zone had registered.
    await chart.samsa(`topic create spread -p ${PARTITIONS}`);
    const [{ partitions }] = JSON.parse(await chart.samsa('topic describe spread --json'));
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
    return `${await check(chart, traffic)}, longest write ${longestMs} ms`;
  },

  async 'grows from one broker to three, and stays durable'(chart, write) {
    await chart.apply({ replicas: 1 });
    await chart.samsa(CREATE);
    const traffic = await write();
    // The group's offsets topic starts with one replica too.
    await chart.samsa('consume orders --group billing -o earliest --count 1');
    await chart.apply({ replicas: 3 });
    assert.match(await chart.samsa('cluster'), /3 controllers in sync/);
    assert.match(await chart.samsa('config get topic orders flush.messages'), /^flush.messages=1 /);
    await chart.samsa('topic create new');
    assert.match(await chart.samsa('config get topic new min.insync.replicas'), /=2 /);
    assert.match(await chart.samsa('topic describe new'), /\d,\d,\d/);
    await check(chart, traffic);
    await chart.samsa('topic alter * -r 3');
    assert.doesNotMatch(await chart.samsa('cluster'), /the loss of one broker/);
    return check(chart, traffic);
  },

  'drains with volumes': (chart, write) => drain(chart, write, {}),
  'drains without volumes': (chart, write) => drain(chart, write, { persistence: { enabled: false } }),
  'drains with static voters': (chart, write) => drain(chart, write, { quorum: 'static' }),

  async 'restarts completely, and recovers in maintenance mode from the loss of two volumes'(chart) {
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
  },
};

async function drain(chart, write, values) {
  await chart.apply(values);
  await chart.samsa(CREATE);
  const traffic = await write();
  const longestMs = await traffic.longestWriteMs(() => chart.drain());
  assert.match(await chart.samsa('cluster'), /3 controllers in sync/);
  const result = `${await check(chart, traffic)}, longest write ${longestMs} ms`;
  assert.ok(longestMs <= MAX_WRITE_MS, result);
  return result;
}

function check(chart, traffic) {
  return traffic.checkRecords(() => chart.samsa('consume orders -o earliest -e'));
}

async function runScenarios(out) {
  const network = await createNetwork(out);
  const altNames = [...[0, 1, 2, 3].map((index) => ({ type: 2, value: hostOf(index) })), { type: 7, ip: GATEWAY }];
  const extensions = [{ name: 'subjectAltName', altNames }];
  const { private: key, cert } = await generate([{ name: 'commonName', value: 'samsa' }], { extensions });
  const existing = {
    Secret: { certificate: { 'tls.key': key, 'tls.crt': cert, 'ca.crt': cert } },
    ConfigMap: { topics: { 'topics.yaml': `topics: [{ name: orders, partitions: ${PARTITIONS} }]` } },
  };
  // A stub of the Kubernetes API server that serves node objects.
  createServer({ key, cert }, ({ url, headers }, response) => {
    response.writeHead(headers.authorization === 'Bearer token' && url.startsWith('/api/v1/nodes/node-') ? 200 : 403);
    response.end(JSON.stringify({ metadata: { labels: { [ZONE]: zoneOf(url) } } }));
  }).listen(443);

  for (const [name, work] of Object.entries(scenarios)) {
    if (!name.match(process.env.SCENARIO ?? '')) continue;
    const chart = new Release(out, network, existing);
    let traffic;
    const write = async (options) => (traffic = await startTraffic({ brokers: BROKERS, ...options }));
    await scenario(name, () =>
      work(chart, write).catch((failure) => {
        console.error(chart.logs());
        throw failure;
      }),
    );
    await traffic?.stop();
    await chart.uninstall();
  }
  process.exit();
}

const [out] = process.argv.slice(2).filter((arg) => !arg.startsWith('--'));
if (out !== undefined) await runScenarios(out);
installProgram('helm');
await withContainers((home) => {
  release(join(home, 'release'), 'chart', 'image');
  runIsolated(folder('packaging/production', 'chart.mjs'), [join(home, 'release')]);
});
