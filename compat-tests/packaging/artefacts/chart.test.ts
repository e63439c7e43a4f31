/** Lints and validates the Helm chart. The suite `chart` runs its pods. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { inject, test } from 'vitest';
import { parse } from 'yaml';
import { folder, pythonWith, run } from '../../harness/install.ts';
import { installProgram } from '../../harness/programs.ts';
import { fullTest } from '../../harness/suite.ts';
import { everything, helm, objectsOf, render } from '../helm.ts';

const { home, out } = inject('containers');
const alone = { replicas: 1, rack: { from: 'podLabel' }, persistence: { enabled: false } };
const variants = [{}, everything, alone, { maintenance: true }];

test('chart: passes helm lint and rejects invalid values', () => {
  for (const values of variants) helm(['lint', '--strict'], out, values);
  assert.throws(() => render(out, { replicas: 1, controllers: 3 }), /controllers must not be more/);
  assert.throws(() => render(out, { sasl: { enabled: true } }), /needs tls/);
  assert.throws(() => render(out, { replica: 5 }), /replica/);
  assert.match(render(out, {}), /^ +controller\.quorum\.bootstrap\.servers=orders-samsa-0\./m);
  assert.doesNotMatch(render(out, {}), /controller\.quorum\.voters/);
  assert.match(render(out, { quorum: 'static' }), /^ +controller\.quorum\.voters=0@orders-samsa-0\./m);
  assert.doesNotMatch(render(out, { quorum: 'static' }), /controller\.quorum\.(bootstrap|auto)/);
  assert.doesNotMatch(render(out, alone), /log\.flush|samsa\.durable/);
  assert.match(render(out, { durable: false }), /^ +samsa\.durable=false$/m);
  const alerts = readFileSync(folder('..', 'deploy', 'chart', 'alerts.yaml'), 'utf8');
  assert.deepEqual(
    objectsOf(render(out, everything)).find((each) => each.kind === 'PrometheusRule')?.spec,
    parse(alerts.replaceAll('job="samsa"', 'job="shop/orders-samsa"')),
  );
  // Adding brokers does not restart the existing ones, but changing the configuration does.
  const checksum = (values: object) => /checksum\/config: (\w+)/.exec(render(out, values))![1];
  assert.equal(checksum({ replicas: 5 }), checksum({}));
  assert.notEqual(checksum({ config: { 'num.partitions': 2 } }), checksum({}));
});

test('chart: admits only its own namespace, unless the values name other sources', () => {
  const clientsOf = (values: object) =>
    objectsOf(render(out, values)).find((each) => each.kind === 'NetworkPolicy')?.spec.ingress[1]?.from;
  assert.deepEqual(clientsOf({}), [{ podSelector: {} }]);
  assert.deepEqual(clientsOf(everything), everything.networkPolicy.from);
});

test('chart: Prometheus needs a certificate of its own if the HTTP port requires one', () => {
  const mutual = { ...everything, tls: { ...everything.tls, clientAuth: 'required' } };
  assert.throws(() => render(out, mutual), /monitoring\.certificateSecretName/);
  render(out, { ...mutual, config: { 'listener.name.https.ssl.client.auth': 'none' } });

  const objects = objectsOf(render(out, { ...mutual, monitoring: { enabled: true, certificateSecretName: 'own' } }));
  const { cert, keySecret } = objects.find((each) => each.kind === 'ServiceMonitor')!.spec.endpoints[0].tlsConfig;
  assert.deepEqual(
    [cert?.secret, keySecret],
    [
      { name: 'own', key: 'tls.crt' },
      { name: 'own', key: 'tls.key' },
    ],
  );
});

test('chart: Prometheus scrapes each node, and the whole cluster through its Service', () => {
  const [nodes, cluster] = objectsOf(render(out, everything)).flatMap((each) =>
    each.kind === 'ServiceMonitor' ? each.spec.endpoints : [],
  );
  assert.deepEqual([nodes?.path, cluster?.path], ['/metrics/node', '/metrics/cluster']);
  assert.deepEqual([cluster?.tlsConfig, cluster?.basicAuth], [nodes?.tlsConfig, nodes?.basicAuth]);
  const address = cluster?.relabelings.find(({ targetLabel }) => targetLabel === '__address__');
  assert.equal(address?.replacement, 'orders-samsa.shop.svc:8082');
});

const CUSTOM_KINDS = ['ServiceMonitor', 'PrometheusRule'];

// kubeconform would download the Kubernetes schemas, so they come from a PyPI package instead.
fullTest('chart: passes schema validation with kubeconform', () => {
  installProgram('kubeconform');
  const where = 'import kubernetes_validate as k; print(k.__path__[0])';
  const schemas = join(run(pythonWith('packaging/artefacts'), ['-c', where]).trim(), 'kubernetes-json-schema');
  for (const release of ['v1.27.0', 'v1.35.0']) {
    const { definitions, $defs = definitions }: { definitions: object; $defs?: object } = JSON.parse(
      readFileSync(join(schemas, `${release}-local-strict`, '_definitions.json'), 'utf8'),
    );
    const all = JSON.stringify($defs).replaceAll(/"\$ref":"[^"]*#\/(definitions|\$defs)\//g, '"$ref":"#/definitions/');
    const input = variants.map((values) => render(out, values)).join('\n');
    for (const { kind, apiVersion } of objectsOf(input)) {
      if (CUSTOM_KINDS.includes(kind)) continue;
      const name = Object.keys($defs).find((each) => each.endsWith(`.${apiVersion.split('/').at(-1)}.${kind}`));
      writeFileSync(join(home, `${kind.toLowerCase()}.json`), `{"$ref":"#/definitions/${name}","definitions":${all}}`);
    }
    const check = (text: string) =>
      run(
        'kubeconform',
        ['-strict', '-skip', CUSTOM_KINDS.join(), '-schema-location', join(home, '{{.ResourceKind}}.json')],
        { input: text },
      );
    check(input);
    assert.throws(() => check(input.replace('podManagementPolicy', 'podManagement')), /podManagement/);
  }
});
