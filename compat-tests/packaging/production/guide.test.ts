/**
 * Runs the commands of docs/guides/operating/production.md, section by section, against machines with systemd. An
 * application writes and Prometheus watches meanwhile.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { copyFileSync, mkdirSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeAll } from 'vitest';
import { fileNameOf, ownTarget } from '../../../scripts/release/targets.mjs';
import { exec, outputOf } from '../../harness/commands.ts';
import { podman, useContainers } from '../../harness/containers.ts';
import { folder } from '../../harness/install.ts';
import { isShort, step } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { boot, PROMETHEUS, writeSsh } from './machines.ts';
import { createNetwork, type Network } from './network.ts';
import { startTraffic, type Traffic } from './traffic.ts';

const NODES = ['node1', 'node2', 'node3'];
const read = (...path: string[]) => readFileSync(folder('..', ...path), 'utf8');

/** The commands of each section that has some, by heading. */
const sections = new Map(
  read('docs', 'guides', 'operating', 'production.md')
    .split(/^## /m)
    .map(
      (text) => [text.split('\n')[0], Array.from(text.matchAll(/^```sh\n(.*?)^```$/gms), ([, code]) => code)] as const,
    )
    .filter(([, blocks]) => blocks.length > 0),
);

async function query(expression: string) {
  const response = await fetch(`http://127.0.0.1:9090/api/v1/query?query=${encodeURIComponent(expression)}`);
  const { data } = (await response.json()) as { data: { result: { metric: { alertname: string } }[] } };
  return data.result;
}

/** Waits until exactly `count` pending or firing alerts match the selector. */
async function untilAlerts(count: number, selector: string): Promise<void> {
  let names: string[] = [];
  const isReached = async () => {
    names = (await query(`group by (alertname) (ALERTS{${selector}})`)).map(({ metric }) => metric.alertname);
    return names.length === count || sleep(1000, false);
  };
  await until(`${count} alerts`, isReached, 420_000).catch(({ message }: Error) =>
    assert.fail(`${message}, found ${names}`),
  );
}

const { out } = useContainers();
const cwd = join(out, 'workstation');
const bin = join(out, 'bin');
const env = { PATH: bin + delimiter + process.env.PATH, SAMSA_CACHE_DIR: join(out, 'cache') };
// Each command gets the variables that the previous ones have exported, as in one shell.
const shell = (code: string) =>
  outputOf(['bash', '-ec', `[ ! -f .exports ] || . ./.exports\n${code}\nexport -p > .exports`], {
    cwd,
    env,
    timeoutMs: 900_000,
  });
const unused = new Set(sections.keys());
const run = (heading: string) => {
  unused.delete(heading);
  return shell(sections.get(heading)!.join(''));
};
const file = (name: string) => readFileSync(join(cwd, name), 'utf8').trim();
const records = () => shell('samsa consume orders -o earliest -e');
const pids = () => shell(NODES.map((host) => `ssh ${host} systemctl show --value -p MainPID samsa`).join('\n'));
let network: Network;
let traffic: Traffic;

beforeAll(async () => {
  network = await createNetwork(out);
  for (const directory of [cwd, bin]) mkdirSync(directory);
  writeSsh(bin);
  for (const to of [join(cwd, 'samsa-linux-x64'), join(bin, 'samsa')]) {
    copyFileSync(join(out, fileNameOf(ownTarget())), to);
  }
  copyFileSync(folder('..', 'deploy', 'samsa.service'), join(cwd, 'samsa.service'));
  copyFileSync(folder('..', 'deploy', 'chart', 'alerts.yaml'), join(cwd, 'alerts.yaml'));
});

afterEach(async ({ task }) => {
  if (task.result?.state !== 'fail') return;
  for (const name of [...NODES, 'node4']) {
    console.error((await exec(['podman', 'exec', name, 'journalctl', '-u', 'samsa', '-n', '30'])).out);
  }
});

step('three empty machines become a cluster', async () => {
  for (const name of NODES) await boot(network, name);
  await run('Create certificates');
  await run('Write the node script');
  assert.match(await run('Start the cluster'), /3 controllers in sync/);
});

step('an application can use its topic, and nothing else', async () => {
  await run('Add users');
  assert.match(await run('Connect an application'), /^hello$/m);
  await assert.rejects(shell('samsa topic delete orders --yes --command-config billing.properties'), /AUTHORIZATION/);
  assert.match(await shell('samsa config get topic orders min.insync.replicas'), /=2 /);
  traffic = await startTraffic({
    brokers: NODES.map((host) => `${host}:9092`),
    ssl: { ca: file('ca.pem') },
    sasl: { mechanism: 'scram-sha-512', username: 'billing', password: file('billing.password') },
  });
});

step('Prometheus finds every metric that the alerts use', async () => {
  await run('Monitor it');
  await run('Back it up');
  spawn(PROMETHEUS, ['--config.file=prometheus.yml', '--storage.tsdb.path=metrics'], { cwd, stdio: 'ignore' });
  await until('three targets', async () => (await query('up == 1').catch(() => [])).length === 3, 120_000);
  for (const [name] of file('alerts.yaml').matchAll(/\w+(?=\{job)/g)) {
    await until(name, async () => (await query(name)).length > 0);
  }
});

step('an upgrade restarts every node, loses nothing and raises no alert', async () => {
  const before = (await pids()).split('\n');
  console.log(`longest write ${await traffic.longestWriteMs(() => run('Upgrade'))} ms`);
  const after = (await pids()).trim().split('\n');
  for (const [at, pid] of after.entries()) assert.notEqual(pid, before[at]);
  await traffic.checkRecords(records);
  // Prometheus must have scraped and evaluated the upgraded cluster.
  const isScraped = `count(up == 1 and timestamp(up) > ${Date.now() / 1000}) == 3`;
  await until('a scrape', async () => (await sleep(1000, query(isScraped))).length > 0, 120_000);
  await sleep(15_000);
  await untilAlerts(0, 'severity="critical"');
  assert.deepEqual(await query('max_over_time(ALERTS{alertstate="firing"}[1h])'), []);
});

step('a lost machine is replaced, under its name and under another', async () => {
  await boot(network, 'node3');
  await run('Replace a machine');
  assert.match(await shell('samsa cluster'), /3 controllers in sync\n.*all replicas in sync/);
  await network.remove('node3');
  await until('exit code 1', async () => (await shell('samsa cluster > /dev/null || echo $?')) === '1\n');
  await boot(network, 'node4');
  await run('Move to a machine with another name');
  assert.match(await shell('samsa cluster'), /node4.*3 controllers in sync\n.*all replicas in sync/s);
  await traffic.checkRecords(records);
});

step('the backup is restored on empty machines', async () => {
  await traffic.stop();
  await run('Back it up');
  const sorted = async () => (await records()).split('\n').sort();
  const backedUp = await sorted();
  await network.remove('node1', 'node2', 'node4');
  for (const name of NODES) await boot(network, name);
  await run('Start the cluster');
  assert.match(await run('Restore a backup'), /orders/);
  assert.deepEqual(await sorted(), backedUp);
  await shell('echo again | samsa produce orders --command-config billing.properties');
});

step("the unit respects the operator's log directories", async () => {
  const directories = 'log.dirs=/srv/samsa/a,/srv/samsa/b';
  await podman(
    'exec',
    'node1',
    'bash',
    '-ec',
    `systemctl stop samsa; install -d -o samsa /srv/samsa
      mv /var/lib/samsa/data /srv/samsa/a; echo ${directories} >> /etc/samsa/server.properties; systemctl start samsa`,
  );
  assert.match(await shell('samsa cluster log-dirs'), /1 +\/srv\/samsa\/a +[1-9].*1 +\/srv\/samsa\/b/s);
});

step('every command of the guide has run', () => assert.deepEqual([...unused], []));

/** Causes a real failure, on top of the earlier ones. alerts.test.ts covers the remaining alerts. */
function raises(cause: string, names: string[], commands: string): void {
  step(`${cause}: ${names.join(', ')}`, async () => {
    const selector = `alertname=~"Samsa(${names.join('|')})"`;
    await untilAlerts(0, selector);
    await shell(commands);
    // The short form does not wait out each alert's `for` period.
    await untilAlerts(names.length, isShort ? selector : `${selector},alertstate="firing"`);
  });
}

raises(
  'a failed disk, a full disk, an old certificate and a stopped node',
  ['DiskFailed', 'DiskFilling', 'DiskFull', 'CertificateExpiring', 'NodeDown', 'PartitionsOffline', 'WritesRejected'],
  `bash -e <(sed 's/-days [0-9]*/-days 7/' certificate.sh) node node1
    ssh node1 'cat > /etc/samsa/node.pem' < node1.pem
    ssh node1 'systemctl stop samsa; rm -r /srv/samsa/b; touch /srv/samsa/b; systemctl start samsa'
    samsa topic create single -p 3 -r 1
    samsa topic create pair -p 1 -r 2 -c min.insync.replicas=1
    samsa cluster moves start pair-0=2,3
    samsa topic create strict -c min.insync.replicas=3
    ssh node2 'set -- $(df -B1 --output=avail,size /var/lib/samsa | tail -1); fallocate -l $(($1 - $2 / 11)) /var/lib/samsa/junk'
    ssh node3 systemctl stop samsa`,
);

raises('two nodes of three are down', ['NoController'], 'ssh node2 systemctl kill --signal=STOP samsa');

raises(
  'an unclean election',
  ['RecordsLost'],
  `ssh node3 systemctl start samsa
    samsa cluster elect pair --unclean --yes`,
);

step('a dead cluster alerts within two minutes', async () => {
  await untilAlerts(0, 'alertname="SamsaClusterDown"');
  const killedMs = Date.now();
  await network.remove(...NODES);
  await untilAlerts(1, 'alertname="SamsaClusterDown",alertstate="firing"');
  assert.ok(Date.now() - killedMs <= 120_000);
});
