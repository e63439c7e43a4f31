import { X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { clusterHealth } from '../../../src/admin/health/cluster-health.ts';
import { CertificateExpiry } from '../../../src/broker/security/certificate-expiry.ts';
import { diagnose } from '../../../src/cli/commands/diagnosis.ts';
import { clientConfig } from '../../../src/client/connection/client-config.ts';
import { nodeNetwork } from '../../../src/common/platform/network/node-network.ts';
import { systemRandom } from '../../../src/common/platform/random.ts';
import { startHttp } from '../../services/http/support.ts';
import * as api from '../../support/apis.ts';
import { authority } from '../../support/certificates.ts';
import { StoppedClock } from '../../support/clocks.ts';
import { eventually } from '../../support/eventually.ts';
import { linesLogger } from '../../support/lines-logger.ts';
import { startTestBroker } from '../../support/test-broker.ts';
import { NEVER_MS } from '../../support/timeouts.ts';

const DAY_MS = 86_400_000;
const ca = authority();

/** Issues a one-year certificate that expires in `days` days. */
function expiringIn(days: number, nowMs = Date.now()) {
  const notAfter = new Date(nowMs + days * DAY_MS);
  const validity = { notBefore: new Date(notAfter.getTime() - 365 * DAY_MS), notAfter };
  const { cert, key } = ca.issue({ CN: 'broker' }, undefined, { validity });
  return { cert: cert.replaceAll('\r', ''), key };
}

function keystore(listener: string, { cert, key }: { cert: string; key: string }) {
  const prefix = `listener.name.${listener}.ssl.keystore`;
  return { [`${prefix}.type`]: 'PEM', [`${prefix}.certificate.chain`]: cert, [`${prefix}.key`]: key };
}

const LISTENERS = {
  listeners: 'PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0,CONTROLLER://127.0.0.1:0',
  'controller.listener.names': 'CONTROLLER',
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:SSL',
};

test('a warning is logged daily, starting 30 days before a certificate expires', async () => {
  const clock = new StoppedClock();
  const lines: string[] = [];
  const expiry = new CertificateExpiry(1, clock, linesLogger(lines));
  expiry.track('SSL', expiringIn(31, clock.now()).cert);
  await clock.advance(0.9 * DAY_MS);
  expect(lines).toEqual([]);
  await clock.advance(1.5 * DAY_MS);
  expect(lines).toEqual(Array(2).fill(expect.stringMatching(/"CN=broker" of listener SSL on node 1 expires at /)));
  expiry.close();
});

test('a certificate expiry warning is logged at startup and after a reload', async () => {
  const lines: string[] = [];
  const settings = { ...LISTENERS, ...keystore('ssl', expiringIn(100)), ...keystore('controller', expiringIn(5)) };
  const { connect } = await startTestBroker(settings, undefined, lines);
  const warned = () => lines.flatMap((line) => /of listener (\w+) on node 1 expires/.exec(line)?.[1] ?? []);
  expect(warned()).toEqual(['CONTROLLER']);
  const { cert: value } = expiringIn(3);
  const configs = [{ name: 'listener.name.ssl.ssl.keystore.certificate.chain', configOperation: 0, value }];
  await (await connect()).request(api.incrementalAlterConfigs, 1, {
    resources: [{ resourceType: 4, resourceName: '1', configs }],
  });
  await eventually(() => expect(warned()).toEqual(['CONTROLLER', 'SSL']));
});

test('metrics, cluster health and samsa doctor report certificate expiry for the Kafka, controller and HTTPS listeners', async () => {
  const ssl = expiringIn(10);
  const https = expiringIn(-1);
  const { broker, port } = await startHttp({
    ...LISTENERS,
    'http.listeners': 'https://127.0.0.1:0',
    ...keystore('ssl', { ...ssl, cert: ssl.cert + ca.cert.replaceAll('\r', '') }),
    ...keystore('controller', expiringIn(100)),
    ...keystore('https', https),
  });
  const family = (await broker.metrics()).find(({ name }) => name === 'samsa_certificate_expiration_timestamp_seconds');
  const samples = [...family!.samples];
  expect(samples.map(({ labels }) => `${labels!.listener} ${labels!.subject}`)).toEqual([
    'SSL CN=broker',
    'SSL CN=test authority',
    'CONTROLLER CN=broker',
    'https CN=broker',
  ]);
  expect(samples[0]!.value).toBe(Date.parse(new X509Certificate(ssl.cert).validTo) / 1000);
  const { findings } = await clusterHealth(broker.localClient().cluster, NEVER_MS);
  const diagnosed: { readonly text: string }[] = [];
  const config = clientConfig(new Map([['bootstrap.servers', `127.0.0.1:${port}`]]), () => '');
  const ports = { clock: new StoppedClock(), network: nodeNetwork, random: systemRandom };
  for await (const finding of diagnose({ host: '127.0.0.1', port }, config, ports)) diagnosed.push(finding);
  const expiring = { status: 'warning', text: expect.stringContaining('listener SSL on node 1 expires') };
  const expired = { status: 'problem', text: expect.stringContaining('listener https on node 1 expired') };
  const isAboutCertificate = ({ text }: { text: string }): boolean => text.includes('certificate');
  // The most severe finding comes first.
  expect(findings.filter(isAboutCertificate)).toMatchObject([expired, expiring]);
  expect(diagnosed.filter(isAboutCertificate)).toMatchObject([expired, expiring]);
});
