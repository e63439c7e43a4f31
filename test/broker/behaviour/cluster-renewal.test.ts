/** The TLS files of three mTLS nodes are replaced while a producer writes (ADR 0220). */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../compat-tests/harness/ports.ts';
import { clusterHealth } from '../../../src/admin/health/cluster-health.ts';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { Broker } from '../../../src/broker/node/broker.ts';
import { Cluster } from '../../../src/client/cluster.ts';
import { clientConfig } from '../../../src/client/connection/client-config.ts';
import { Producer } from '../../../src/client/produce/producer.ts';
import { sleep } from '../../../src/common/async/sleep.ts';
import { SystemClock } from '../../../src/common/platform/clock.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { authority, type IssuedCertificate } from '../../support/certificates.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const IDS = [0, 1, 2];
const DAY_MS = 86_400_000;
const WRITE_INTERVAL_MS = 20;
const NODE = { CN: 'node' };
const ca = authority();
const nextCa = authority('next authority');

async function clusterUnderTraffic() {
  const home = mkdtempSync(join(tmpdir(), 'samsa-test-'));
  onTestFinished(() => rmSync(home, { recursive: true, force: true }));
  const install = (ids: readonly number[], { key, cert }: IssuedCertificate, trusted: string): void => {
    for (const id of ids) {
      writeFileSync(join(home, `${id}.pem`), key + cert);
      writeFileSync(join(home, `${id}-ca.pem`), trusted);
    }
  };
  const first = ca.issue(NODE);
  install(IDS, first, ca.cert);
  const ports = await Promise.all(Array.from({ length: 9 }, () => freePort()));
  const at = (id: number, listener: number) => `localhost:${ports[3 * id + listener]}`;
  const lines: string[] = [];
  const start = (id: number) => {
    const set = [
      `node.id=${id}`,
      'process.roles=broker,controller',
      `controller.quorum.voters=${IDS.map((each) => `${each}@${at(each, 2)}`)}`,
      `listeners=CLIENTS://${at(id, 0)},NODES://${at(id, 1)},CONTROLLER://${at(id, 2)}`,
      'controller.listener.names=CONTROLLER',
      'inter.broker.listener.name=NODES',
      'listener.security.protocol.map=CLIENTS:PLAINTEXT,NODES:SSL,CONTROLLER:SSL',
      'ssl.client.auth=required',
      'ssl.keystore.type=PEM',
      `ssl.keystore.location=${join(home, `${id}.pem`)}`,
      'ssl.truststore.type=PEM',
      `ssl.truststore.location=${join(home, `${id}-ca.pem`)}`,
      'default.replication.factor=3',
      'min.insync.replicas=2',
      `log.dirs=${join(home, String(id))}`,
    ];
    const { config } = loadBrokerConfig({ set, env: { CLUSTER_ID: '4L6g3nShT-eMCtK--X86sw' } });
    return Broker.start({ config, logger: linesLogger(lines) });
  };
  const brokers = await Promise.all(IDS.map(start));
  onTestFinished(async () => void (await Promise.all(brokers.map((broker) => broker.stop()))));

  const clock = new SystemClock();
  const config = clientConfig(new Map([['bootstrap.servers', IDS.map((id) => at(id, 0)).join()]]), () => '');
  const cluster = new Cluster(config, { clock, random: systemRandom });
  onTestFinished(() => cluster.close());
  const producer = new Producer(cluster, { acks: -1 });
  const errors: unknown[] = [];
  let isWriting = true;
  const write = async () => {
    for (; isWriting; await sleep(clock, WRITE_INTERVAL_MS)) {
      errors.push((await producer.send('orders', [{ value: 'tea' }]))[0]!.error);
    }
  };
  const traffic = write().catch((failure: unknown) => errors.push(failure));
  return {
    first,
    install,
    /** Installs the files on all nodes, and waits until both TLS listeners of each have loaded them. */
    async renew(issued: IssuedCertificate, trusted: string) {
      lines.length = 0;
      install(IDS, issued, trusted);
      await expect.poll(() => lines.filter((line) => line.includes('reloaded the listener'))).toHaveLength(6);
    },
    async warnings(reason: string) {
      const { findings } = await clusterHealth(cluster, NEVER_MS);
      return findings.filter(({ text }) => text.includes('TLS files') && text.includes(reason));
    },
    /** A restart makes the other nodes open and accept new connections. */
    async restart(id: number) {
      await brokers[id]!.stop();
      brokers[id] = await start(id);
      await expect.poll(async () => (await cluster.topic('orders')).partitions[0]!.isrNodes).toHaveLength(3);
    },
    async expectNoFailedWrite() {
      isWriting = false;
      await traffic;
      expect(new Set(errors)).toEqual(new Set([null]));
    },
  };
}

test('bad renewals are refused with a warning, until a good one follows', { tags: 'long' }, async () => {
  const nodes = await clusterUnderTraffic();
  const validity = { notBefore: new Date(Date.now() + DAY_MS), notAfter: new Date(Date.now() + 2 * DAY_MS) };
  for (const [issued, trusted, reason] of [
    [ca.issue(NODE, undefined, { usage: 'serverAuth' }), ca, 'clientAuth'],
    [nextCa.issue(NODE), ca, 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'],
    [ca.issue(NODE, undefined, { validity }), ca, 'valid only from'],
    [nextCa.issue(NODE), nextCa, 'the current certificate'],
  ] as const) {
    nodes.install([0, 1], issued, trusted.cert);
    await expect.poll(() => nodes.warnings(reason), { interval: 500 }).toHaveLength(4);
    await nodes.restart(2);
  }
  await nodes.renew(ca.issue(NODE), ca.cert);
  await expect.poll(() => nodes.warnings('')).toEqual([]);
  await nodes.restart(0);
  await nodes.expectNoFailedWrite();
});

test('the CA is rotated in the documented order', { tags: 'long' }, async () => {
  const nodes = await clusterUnderTraffic();
  const renewed = nextCa.issue(NODE);
  await nodes.renew(nodes.first, ca.cert + nextCa.cert);
  await nodes.renew(renewed, ca.cert + nextCa.cert);
  await nodes.renew(renewed, nextCa.cert);
  await nodes.restart(0);
  expect(await nodes.warnings('')).toEqual([]);
  await nodes.expectNoFailedWrite();
});

test('a CA that is replaced together with the certificate is refused, with a way out', { tags: 'long' }, async () => {
  const nodes = await clusterUnderTraffic();
  const renewed = nextCa.issue(NODE);
  nodes.install(IDS, renewed, nextCa.cert);
  await expect.poll(() => nodes.warnings('the current certificate'), { interval: 500 }).toHaveLength(6);
  expect((await nodes.warnings(''))[0]!.text).toMatch(/both CAs in the truststore.*restart all nodes/);

  await nodes.renew(renewed, ca.cert + nextCa.cert);
  await nodes.restart(0);
  await nodes.expectNoFailedWrite();
});
