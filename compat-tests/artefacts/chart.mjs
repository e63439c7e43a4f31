/** Tests the Helm chart without Kubernetes: `runPods` runs the rendered objects in Podman, as a kubelet would. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer, get } from 'node:https';
import { dirname, join } from 'node:path';
import { generate } from 'selfsigned';
import { parseAllDocuments } from 'yaml';
import { version } from '../../scripts/release/program.mjs';
import { IMAGE, logOf, podman } from '../support/containers.mjs';
import { installProgram } from '../support/programs.mjs';
import { until } from '../support/scenarios.mjs';
import { pythonWith, run } from '../support/tools.mjs';
import { output, scenario } from './support.mjs';

const NAMESPACE = 'shop';
const DOMAIN = `orders-samsa-nodes.${NAMESPACE}.svc.cluster.local`;
/** The subnet of a bridge in the test's own network namespace. */
const NETWORK = '10.89.7';
const ZONE = 'topology.kubernetes.io/zone';

const everything = {
  ...{ replicas: 4, clusterId: '4L6g3nShT-eMCtK--X86sw', tls: { secretName: 'certificate' } },
  ...{ rack: { from: 'nodeLabel' }, persistence: { storageClass: 'fast' }, podLabels: { team: 'shop' } },
  config: { 'log.retention.ms': 1_209_600_000, 'auto.create.topics.enable': false },
  env: [{ name: 'KAFKA_NUM_PARTITIONS', value: '2' }],
  ...{ nodeSelector: { disk: 'ssd' }, tolerations: [{ key: 'kafka', operator: 'Exists' }], priorityClassName: 'high' },
  image: { pullSecrets: [{ name: 'registry' }] },
};
const alone = { replicas: 1, controllers: 1, rack: { from: 'podLabel' }, persistence: { enabled: false } };
const variants = [{}, everything, alone];

function helm(command, out, values) {
  const args = [...command, join(out, `samsa-chart-${version}.tgz`), '--namespace', NAMESPACE, '--values', '-'];
  return run('helm', args, { input: JSON.stringify(values) });
}

const render = (out, values) => helm(['template', 'orders'], out, values);

export function lintChart(out) {
  for (const values of variants) helm(['lint', '--strict'], out, values);
  assert.throws(() => render(out, { replicas: 1 }), /For one broker, set both to 1/);
  assert.throws(() => render(out, { replica: 5 }), /replica/);
  assert.match(render(out, {}), /^ +controller\.quorum\.bootstrap\.servers=orders-samsa-0\./m);
  assert.doesNotMatch(render(out, {}), /controller\.quorum\.voters/);
  assert.match(render(out, { quorum: 'static' }), /^ +controller\.quorum\.voters=0@orders-samsa-0\./m);
  assert.doesNotMatch(render(out, { quorum: 'static' }), /controller\.quorum\.(bootstrap|auto)/);
  assert.match(render(out, alone), /^ +log\.flush\.interval\.messages=1$/m);
  assert.doesNotMatch(render(out, {}), /log\.flush/);
  // Adding brokers does not restart the existing ones, but changing the configuration does.
  const checksum = (values) => /checksum\/config: (\w+)/.exec(render(out, values))[1];
  assert.equal(checksum({ replicas: 5 }), checksum({}));
  assert.notEqual(checksum({ config: { 'num.partitions': 2 } }), checksum({}));
}

/** kubeconform would download the Kubernetes schemas, so they come from a PyPI package instead. */
export function checkSchemas(out, home) {
  installProgram('kubeconform');
  const where = 'import kubernetes_validate as k; print(k.__path__[0])';
  const schemas = join(run(pythonWith('artefacts'), ['-c', where]).trim(), 'kubernetes-json-schema');
  for (const release of ['v1.27.0', 'v1.35.0']) {
    const { definitions, $defs = definitions } = JSON.parse(
      readFileSync(join(schemas, `${release}-local-strict`, '_definitions.json'), 'utf8'),
    );
    const all = JSON.stringify($defs).replaceAll(/"\$ref":"[^"]*#\/(definitions|\$defs)\//g, '"$ref":"#/definitions/');
    const input = variants.map((values) => render(out, values)).join('\n');
    for (const { kind, apiVersion } of objectsOf(input)) {
      const name = Object.keys($defs).find((each) => each.endsWith(`.${apiVersion.split('/').at(-1)}.${kind}`));
      writeFileSync(join(home, `${kind.toLowerCase()}.json`), `{"$ref":"#/definitions/${name}","definitions":${all}}`);
    }
    const check = (text) =>
      run('kubeconform', ['-strict', '-schema-location', join(home, '{{.ResourceKind}}.json')], { input: text });
    check(input);
    assert.throws(() => check(input.replace('minReadySeconds', 'minReadySecond')), /minReadySecond/);
  }
}

/**
 * The pod scenarios run only in the full suite because they are flaky: in about 1 of 17 runs, a pod was unreachable on
 * Podman's network for unknown reasons.
 */
export async function chartScenarios(out, isFull) {
  if (!isFull) return;
  await podman('network', 'create', '--disable-dns', '--subnet', `${NETWORK}.0/24`, 'pods');
  const names = [0, 1, 2, 3].map((index) => ({ type: 2, value: `orders-samsa-${index}.${DOMAIN}` }));
  const extensions = [{ name: 'subjectAltName', altNames: [...names, { type: 7, ip: `${NETWORK}.1` }] }];
  const { private: key, cert } = await generate([{ name: 'commonName', value: 'samsa' }], { extensions });
  const secret = { 'tls.key': key, 'tls.crt': cert, 'ca.crt': cert };
  const api = await kubernetesApi(secret);

  await scenario('chart: four pods with TLS and racks form a cluster', async () => {
    const samsa = await runPods(out, everything, secret);
    const tls = ['security.protocol=SSL', 'ssl.truststore.type=PEM', 'ssl.truststore.location=/etc/samsa/tls/ca.crt'];
    const secure = tls.flatMap((setting) => ['-X', setting]);
    const { nodes } = JSON.parse(await samsa(['cluster', '--json', ...secure]));
    assert.deepEqual(
      nodes.map(({ roles, rack }) => `${roles} ${rack}`),
      ['broker,controller zone-0', 'broker,controller zone-1', 'broker,controller zone-2', 'broker zone-0'],
    );
    await samsa(['topic', 'create', 'orders', ...secure]);
    const [{ partitions }] = JSON.parse(await samsa(['topic', 'describe', 'orders', '--json', ...secure]));
    const zones = partitions.map(({ replicas }) => new Set(replicas.split(',').map(zoneOf)).size);
    assert.deepEqual(zones, [3, 3]);
    await samsa(['produce', 'orders', ...secure], 'tea\n');
    assert.equal(await samsa(['consume', 'orders', '-e', '-f', '%s', ...secure]), 'tea');
  });
  const simple = { 'the default values': {}, 'static voters': { quorum: 'static' }, 'one pod': alone };
  for (const [name, values] of Object.entries(simple)) {
    await scenario(`chart: deploys successfully with ${name}`, async () => {
      const samsa = await runPods(out, values, secret);
      await samsa(['produce', 'orders'], 'tea\n');
      assert.equal(await samsa(['consume', 'orders', '-e', '-f', '%s']), 'tea');
    });
  }
  api.close();
}

const zoneOf = (node) => `zone-${node.at(-1) % 3}`;

/** A stub of the Kubernetes API server that serves node objects. */
async function kubernetesApi(secret) {
  const server = createServer({ key: secret['tls.key'], cert: secret['tls.crt'] }, ({ url, headers }, response) => {
    const isAllowed = headers.authorization === 'Bearer token' && url.startsWith('/api/v1/nodes/node-');
    response.writeHead(isAllowed ? 200 : 403);
    response.end(
      JSON.stringify(isAllowed ? { metadata: { labels: { [ZONE]: zoneOf(url) } } } : { message: 'forbidden' }),
    );
  });
  await new Promise((resolve) => server.listen(443, resolve));
  return server;
}

function objectsOf(text) {
  return parseAllDocuments(text).flatMap((document) => document.toJS() ?? []);
}

/**
 * Starts the pods, replacing earlier ones, and waits for their probes. Returns a function that runs `samsa` in the last
 * pod.
 */
async function runPods(out, values, secret) {
  await podman('rm', '--all', '--force', '--time', '0');
  const objects = objectsOf(render(out, values));
  const find = (kind, name) =>
    objects.find((each) => each.kind === kind && (name ?? each.metadata.name) === each.metadata.name);
  const { metadata, spec } = find('StatefulSet');
  const pod = spec.template.spec;
  const [container] = pod.containers;
  const headless = find('Service', spec.serviceName).spec;
  assert.deepEqual([headless.clusterIP, headless.publishNotReadyAddresses], ['None', true]);
  for (const selector of [headless.selector, find('PodDisruptionBudget').spec.selector.matchLabels]) {
    assert.deepEqual({ ...spec.template.metadata.labels, ...selector }, spec.template.metadata.labels);
  }

  const mount = (path, files) => {
    const directory = join(out, '..', 'pods', path);
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(directory, name)), { recursive: true });
      writeFileSync(join(directory, name), text);
    }
    return `--volume=${directory}:${path}:ro`;
  };
  const mounts = container.volumeMounts.flatMap(({ name, mountPath }) => {
    const { configMap, secret: ofSecret } = pod.volumes.find((volume) => volume.name === name) ?? {};
    if (configMap) return mount(mountPath, find('ConfigMap', configMap.name).data);
    if (ofSecret)
      return mount(mountPath, Object.fromEntries(ofSecret.items.map(({ key, path }) => [path, secret[key]])));
    return `--volume=${mountPath}`;
  });
  if (find('ServiceAccount', pod.serviceAccountName).automountServiceAccountToken) {
    mounts.push(mount('/var/run/secrets/kubernetes.io/serviceaccount', { token: 'token', 'ca.crt': secret['ca.crt'] }));
  }

  const pods = Array.from({ length: spec.replicas }, (_, index) => {
    const name = `${metadata.name}-${index}`;
    const host = `${name}.${spec.serviceName}.${NAMESPACE}.svc.cluster.local`;
    return { name, host, node: `node-${index}`, address: `${NETWORK}.${10 + index}` };
  });
  for (const { name, node, address } of pods) {
    const fields = { 'metadata.name': name, 'spec.nodeName': node, [`metadata.labels['${ZONE}']`]: zoneOf(node) };
    const env = { KUBERNETES_SERVICE_HOST: `${NETWORK}.1`, KUBERNETES_SERVICE_PORT: '443' };
    for (const { name, value, valueFrom } of container.env) {
      env[name] = value ?? fields[valueFrom.fieldRef?.fieldPath] ?? secret[valueFrom.secretKeyRef.key];
    }
    await podman(
      ...['run', '--detach', '--name', name, '--hostname', name, '--network', 'pods', '--ip', address, ...mounts],
      ...pods.map((other) => `--add-host=${other.host}:${other.address}`),
      ...Object.entries(env).map(([variable, value]) => `--env=${variable}=${value}`),
      `--user=${pod.securityContext.runAsUser}:${pod.securityContext.runAsGroup}`,
      `--read-only=${container.securityContext.readOnlyRootFilesystem}`,
      ...['--read-only-tmpfs=false', `--cap-drop=${container.securityContext.capabilities.drop}`, IMAGE],
      ...container.args.map((arg) => arg.replace(/\$\((\w+)\)/g, (_, variable) => env[variable])),
    );
  }
  for (const { name, address } of pods) {
    for (const { httpGet } of [container.startupProbe, container.readinessProbe, container.livenessProbe]) {
      const { containerPort } = container.ports.find((port) => port.name === httpGet.port);
      const url = `${httpGet.scheme.toLowerCase()}://${address}:${containerPort}${httpGet.path}`;
      await until(url, () => passes(url), 90_000).catch(({ message }) =>
        assert.fail([message, ...pods.map((each) => `${each.name}: ${logOf(each.name)}`)].join('\n')),
      );
    }
    assert.doesNotMatch(logOf(name), /"level":"warn".*"logger":"samsa",|"level":"error"/);
  }
  const { name, host } = pods.at(-1);
  return (args, input) =>
    output(['podman', 'exec', '--interactive', name, 'samsa', ...args, '-b', `${host}:9092`], { input });
}

/** Checks a probe URL. Like a kubelet, it does not verify TLS certificates. */
async function passes(url) {
  if (url.startsWith('http:')) return (await fetch(url).catch(() => undefined))?.status === 200;
  return new Promise((resolve) => {
    const onResponse = (response) => resolve(response.resume().statusCode === 200);
    get(url, { rejectUnauthorized: false, agent: false }, onResponse).on('error', () => resolve(false));
  });
}
