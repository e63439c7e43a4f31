/** Runs the chart's rendered objects in Podman, as the StatefulSet controller, the kubelet and `kubectl drain` would. */
import assert from 'node:assert/strict';
import { chownSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { IMAGE, logOf, podman } from '../../harness/containers.mjs';
import { until } from '../../harness/wait.ts';
import { NAMESPACE, objectsOf, render } from '../artefacts/chart.mjs';
import { output } from '../artefacts/support.mjs';
import { GATEWAY } from './network.mjs';

export const ZONE = 'topology.kubernetes.io/zone';
export const zoneOf = (node) => `zone-${node.at(-1) % 3}`;
export const hostOf = (index) => `orders-samsa-${index}.orders-samsa-nodes.${NAMESPACE}.svc.cluster.local`;
const nameOf = (index) => `orders-samsa-${index}`;

export class Release {
  #out;
  #network;
  #home;
  #objects = [];
  /** The files of each Secret and ConfigMap, by kind and name. */
  #data;
  #pods = [];
  #endedLogs = [];

  /** @param existing the Secrets and ConfigMaps that the operator has created */
  constructor(out, network, existing) {
    this.#out = out;
    this.#network = network;
    this.#home = mkdtempSync(join(out, 'release-'));
    this.#data = structuredClone(existing);
  }

  find(kind, name) {
    return this.#objects.find((each) => each.kind === kind && (name ?? each.metadata.name) === each.metadata.name);
  }

  secret({ name, key }) {
    return this.#data.Secret[name][key];
  }

  /** `helm upgrade --install`, without waiting for pods. */
  render(values) {
    this.#objects = objectsOf(render(this.#out, values));
    for (const { kind, metadata, data } of this.#objects) {
      if (kind === 'ConfigMap') this.#data.ConfigMap[metadata.name] = data;
      if (kind !== 'Secret') continue;
      // The chart's `lookup` keeps generated passwords, but finds nothing without a cluster.
      const decoded = Object.fromEntries(Object.entries(data).map(([key, value]) => [key, atob(value)]));
      this.#data.Secret[metadata.name] = { ...decoded, ...this.#data.Secret[metadata.name] };
    }
    const { serviceName, template } = this.find('StatefulSet').spec;
    const headless = this.find('Service', serviceName).spec;
    assert.deepEqual([headless.clusterIP, headless.publishNotReadyAddresses], ['None', true]);
    for (const selector of [headless.selector, this.find('PodDisruptionBudget').spec.selector.matchLabels]) {
      assert.deepEqual({ ...template.metadata.labels, ...selector }, template.metadata.labels);
    }
  }

  /** Creates the missing pods together, then replaces outdated ones from the highest index down. */
  async apply(values) {
    this.render(values);
    const { replicas, template } = this.find('StatefulSet').spec;
    for (let index = this.#pods.length; index < replicas; index++) await this.#create(index);
    for (let index = replicas - 1; index >= 0; index--) {
      if (this.#pods[index].template !== JSON.stringify(template)) await this.#replace(index);
      await this.#ready(index);
    }
  }

  /** Evicts each pod as soon as the disruption budget allows. */
  async drain() {
    assert.equal(this.find('PodDisruptionBudget').spec.maxUnavailable, 1);
    for (const index of this.#pods.keys()) {
      await this.#replace(index);
      await this.#ready(index);
    }
  }

  /** `kubectl delete pod -l …`. The pods in `lost` also lose their volumes. */
  async deletePods(lost = []) {
    await this.#network.remove(...this.#pods.map((_, index) => nameOf(index)));
    for (const index of lost) rmSync(join(this.#home, `claim-${index}`), { recursive: true });
    for (const index of this.#pods.keys()) await this.#create(index);
    for (const index of this.#pods.keys()) await this.#ready(index);
  }

  async uninstall() {
    if (this.#pods.length > 0) await this.#network.remove(...this.#pods.map((_, index) => nameOf(index)));
  }

  /** `kubectl exec -i POD -- samsa …` in the first pod. */
  samsa(line, input) {
    return output(['podman', 'exec', '--interactive', nameOf(0), 'samsa', ...line.split(' ')], { input });
  }

  addressOf(index) {
    return this.#pods[index].address;
  }

  logs() {
    return [...this.#endedLogs, ...this.#pods.map((_, index) => `${nameOf(index)}:\n${logOf(nameOf(index))}`)].join(
      '\n',
    );
  }

  async #replace(index) {
    const { terminationGracePeriodSeconds } = JSON.parse(this.#pods[index].template).spec;
    await podman('stop', '--time', String(terminationGracePeriodSeconds), nameOf(index));
    assert.equal(await podman('inspect', '--format', '{{.State.ExitCode}}', nameOf(index)), '0');
    this.#endedLogs.push(`${nameOf(index)}, replaced:\n${await podman('logs', nameOf(index))}`);
    await this.#network.remove(nameOf(index));
    await this.#create(index);
  }

  async #create(index) {
    const { template } = this.find('StatefulSet').spec;
    const pod = template.spec;
    const [container] = pod.containers;
    const mount = (path, files, directory = mkdtempSync(join(this.#home, 'volume-'))) => {
      mkdirSync(directory, { recursive: true });
      chownSync(directory, pod.securityContext.runAsUser, pod.securityContext.fsGroup);
      for (const [name, text] of Object.entries(files ?? {})) writeFileSync(join(directory, name), text);
      return `--volume=${directory}:${path}${files === undefined ? '' : ':ro'}`;
    };
    const mounts = container.volumeMounts.map(({ name, mountPath }) => {
      const volume = pod.volumes.find((each) => each.name === name);
      if (volume === undefined) return mount(mountPath, undefined, join(this.#home, `claim-${index}`));
      if (volume.emptyDir) return mount(mountPath);
      const { configMap, secret } = volume;
      return mount(mountPath, configMap ? this.#data.ConfigMap[configMap.name] : this.#data.Secret[secret.secretName]);
    });
    if (this.find('ServiceAccount', pod.serviceAccountName).automountServiceAccountToken) {
      const files = { token: 'token', 'ca.crt': this.secret({ name: 'certificate', key: 'ca.crt' }) };
      mounts.push(mount('/var/run/secrets/kubernetes.io/serviceaccount', files));
    }
    const [name, node] = [nameOf(index), `node-${index}`];
    const fields = { 'metadata.name': name, 'spec.nodeName': node, [`metadata.labels['${ZONE}']`]: zoneOf(node) };
    const env = { KUBERNETES_SERVICE_HOST: GATEWAY, KUBERNETES_SERVICE_PORT: '443' };
    const expand = (text) => text.replace(/\$\((\w+)\)/g, (_, variable) => env[variable]);
    for (const { name, value, valueFrom } of container.env) {
      env[name] = value
        ? expand(value)
        : (fields[valueFrom.fieldRef?.fieldPath] ?? this.secret(valueFrom.secretKeyRef));
    }
    const address = await this.#network.start(name, hostOf(index), [
      ...mounts,
      ...Object.entries(env).map(([variable, value]) => `--env=${variable}=${value}`),
      `--user=${pod.securityContext.runAsUser}:${pod.securityContext.runAsGroup}`,
      `--read-only=${container.securityContext.readOnlyRootFilesystem}`,
      ...['--read-only-tmpfs=false', `--cap-drop=${container.securityContext.capabilities.drop}`],
      ...(container.command ? [`--entrypoint=${JSON.stringify(container.command)}`] : []),
      ...[IMAGE, ...(container.args ?? []).map(expand)],
    ]);
    this.#pods[index] = { address, container, template: JSON.stringify(template) };
  }

  /** Probes more often than a kubelet, so that the next pod stops at the earliest moment that Kubernetes could choose. */
  async #ready(index) {
    const { address, container } = this.#pods[index];
    for (const probe of [container.startupProbe, container.livenessProbe, container.readinessProbe]) {
      if (probe === undefined) continue;
      const { scheme, port, path } = probe.httpGet;
      const { containerPort } = container.ports.find(({ name }) => name === port);
      const url = `${scheme.toLowerCase()}://${address}:${containerPort}${path}`;
      const passes = async () => (await get(url, { rejectUnauthorized: false })).status === 200 || sleep(100, false);
      await until(url, passes, 180_000);
    }
  }
}

/** Resolves with the status and the body, or with neither if there is no response. */
export function get(url, options) {
  return new Promise((resolve) => {
    const onResponse = async (response) =>
      resolve({ status: response.statusCode, text: (await response.toArray()).join('') });
    (url.startsWith('https:') ? https : http).get(url, { ...options, agent: false }, onResponse).on('error', resolve);
  });
}
