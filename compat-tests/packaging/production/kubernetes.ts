/** Runs the chart's rendered objects in Podman, as the StatefulSet controller, the kubelet and `kubectl drain` would. */
import assert from 'node:assert/strict';
import { chmodSync, chownSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { outputOf } from '../../harness/commands.ts';
import { IMAGE, logOf, podman } from '../../harness/containers.ts';
import { until } from '../../harness/wait.ts';
import {
  type KubernetesObject,
  NAMESPACE,
  objectsOf,
  type PodTemplate,
  render,
  type SecretKey,
  type Strings,
} from '../helm.ts';
import { GATEWAY, type Network } from './network.ts';

export const ZONE = 'topology.kubernetes.io/zone';
export const zoneOf = (node: string) => `zone-${Number(node.at(-1)) % 3}`;
export const hostOf = (index: number) => `orders-samsa-${index}.orders-samsa-nodes.${NAMESPACE}.svc.cluster.local`;
const nameOf = (index: number) => `orders-samsa-${index}`;

/** The files of each Secret and ConfigMap, by kind and name. */
export type Data = Record<'Secret' | 'ConfigMap', Record<string, Strings>>;

export class Release {
  readonly #out: string;
  readonly #network: Network;
  readonly #home: string;
  readonly #data: Data;
  readonly #pods: { address: string; template: PodTemplate }[] = [];
  readonly #endedLogs: string[] = [];
  /** The files of a Secret or ConfigMap that each directory has. */
  readonly #volumes = new Map<string, Strings>();
  #objects: KubernetesObject[] = [];

  /** @param existing the Secrets and ConfigMaps that the operator has created */
  constructor(out: string, network: Network, existing: Data) {
    this.#out = out;
    this.#network = network;
    this.#home = mkdtempSync(join(out, 'release-'));
    this.#data = structuredClone(existing);
  }

  find<Kind extends KubernetesObject['kind']>(kind: Kind, name?: string) {
    const all = this.#objects.filter((each): each is Extract<KubernetesObject, { kind: Kind }> => each.kind === kind);
    return all.find(({ metadata }) => name === undefined || name === metadata.name) ?? assert.fail(`no ${kind}`);
  }

  /** Changes a Secret, and its files in the running pods. */
  updateSecret(name: string, changes: Strings): void {
    const secret = Object.assign(this.#data.Secret[name]!, changes);
    for (const [directory, files] of this.#volumes) if (files === secret) project(directory, files);
  }

  secret({ name, key }: SecretKey): string {
    return this.#data.Secret[name]?.[key] ?? assert.fail(`the Secret ${name} has no ${key}`);
  }

  /** `helm upgrade --install`, without waiting for pods. */
  render(values: object) {
    this.#objects = objectsOf(render(this.#out, values));
    for (const { kind, metadata, data } of this.#objects.filter((each) => 'data' in each)) {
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
  async apply(values: object) {
    this.render(values);
    const { replicas, template } = this.find('StatefulSet').spec;
    for (let index = this.#pods.length; index < replicas; index++) await this.#create(index);
    for (let index = replicas - 1; index >= 0; index--) {
      if (!isDeepStrictEqual(this.#pods[index]!.template, template)) await this.#replace(index);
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
  async deletePods(lost: number[] = []) {
    await this.#network.remove(...this.#pods.map((_, index) => nameOf(index)));
    for (const index of lost) rmSync(join(this.#home, `claim-${index}`), { recursive: true });
    for (const index of this.#pods.keys()) await this.#create(index);
    for (const index of this.#pods.keys()) await this.#ready(index);
  }

  async uninstall() {
    if (this.#pods.length > 0) await this.#network.remove(...this.#pods.map((_, index) => nameOf(index)));
  }

  /** `kubectl exec -i POD -- samsa …` in the first pod. */
  samsa(line: string, input?: string) {
    return outputOf(['podman', 'exec', '--interactive', nameOf(0), 'samsa', ...line.split(' ')], { input });
  }

  addressOf(index: number) {
    return this.#pods[index]!.address;
  }

  logs() {
    return [...this.#endedLogs, ...this.#pods.map((_, index) => `${nameOf(index)}:\n${logOf(nameOf(index))}`)].join(
      '\n',
    );
  }

  async #replace(index: number) {
    const { terminationGracePeriodSeconds } = this.#pods[index]!.template.spec;
    await podman('stop', '--time', String(terminationGracePeriodSeconds), nameOf(index));
    assert.equal(await podman('inspect', '--format', '{{.State.ExitCode}}', nameOf(index)), '0');
    this.#endedLogs.push(`${nameOf(index)}, replaced:\n${await podman('logs', nameOf(index))}`);
    await this.#network.remove(nameOf(index));
    await this.#create(index);
  }

  async #create(index: number) {
    const { template } = this.find('StatefulSet').spec;
    const pod = template.spec;
    const [container] = pod.containers;
    const mount = (path: string, files?: Strings, directory = mkdtempSync(join(this.#home, 'volume-'))) => {
      mkdirSync(directory, { recursive: true });
      chownSync(directory, pod.securityContext.runAsUser, pod.securityContext.fsGroup);
      if (files !== undefined) {
        this.#volumes.set(directory, files);
        project(directory, files);
        for (const name of Object.keys(files)) symlinkSync(join('..data', name), join(directory, name));
      }
      return `--volume=${directory}:${path}${files === undefined ? '' : ':ro'}`;
    };
    const mounts = container.volumeMounts.map(({ name, mountPath }) => {
      const volume = pod.volumes.find((each) => each.name === name);
      if (volume === undefined) return mount(mountPath, undefined, join(this.#home, `claim-${index}`));
      if (volume.emptyDir) return mount(mountPath);
      const { configMap, secret } = volume;
      return mount(mountPath, configMap ? this.#data.ConfigMap[configMap.name] : this.#data.Secret[secret!.secretName]);
    });
    if (this.find('ServiceAccount', pod.serviceAccountName).automountServiceAccountToken) {
      const files = { token: 'token', 'ca.crt': this.secret({ name: 'certificate', key: 'ca.crt' }) };
      mounts.push(mount('/var/run/secrets/kubernetes.io/serviceaccount', files));
    }
    const name = nameOf(index);
    const node = `node-${index}`;
    const fields: Strings = {
      'metadata.name': name,
      'spec.nodeName': node,
      [`metadata.labels['${ZONE}']`]: zoneOf(node),
    };
    const env: Strings = { KUBERNETES_SERVICE_HOST: GATEWAY, KUBERNETES_SERVICE_PORT: '443' };
    const expand = (text: string) =>
      text.replace(/\$\((\w+)\)/g, (reference, variable: string) => env[variable] ?? reference);
    for (const { name, value, valueFrom } of container.env) {
      if (valueFrom === undefined) env[name] = expand(value ?? '');
      else if ('secretKeyRef' in valueFrom) env[name] = this.secret(valueFrom.secretKeyRef);
      else env[name] = fields[valueFrom.fieldRef.fieldPath] ?? assert.fail(`${name} refers to an unknown field`);
    }
    const address = await this.#network.start(name, hostOf(index), [
      ...mounts,
      ...Object.entries(env).map(([variable, value]) => `--env=${variable}=${value}`),
      `--user=${pod.securityContext.runAsUser}:${pod.securityContext.runAsGroup}`,
      `--read-only=${container.securityContext.readOnlyRootFilesystem}`,
      '--read-only-tmpfs=false',
      `--cap-drop=${container.securityContext.capabilities.drop}`,
      ...(container.command ? [`--entrypoint=${JSON.stringify(container.command)}`] : []),
      IMAGE,
      ...(container.args ?? []).map(expand),
    ]);
    this.#pods[index] = { address, template };
  }

  /** Probes more often than a kubelet, so that the next pod stops at the earliest moment that Kubernetes could choose. */
  async #ready(index: number) {
    const { address, template } = this.#pods[index]!;
    const [container] = template.spec.containers;
    for (const probe of [container.startupProbe, container.livenessProbe, container.readinessProbe]) {
      if (probe === undefined) continue;
      const { scheme, port, path } = probe.httpGet;
      const { containerPort } = container.ports.find(({ name }) => name === port)!;
      const url = `${scheme.toLowerCase()}://${address}:${containerPort}${path}`;
      const passes = async () => (await get(url, { rejectUnauthorized: false })).status === 200 || sleep(100, false);
      await until(url, passes, 180_000);
    }
  }
}

/** Resolves with the status and the body, or with the error message if there is no response. */
export function get(
  url: string,
  options: https.RequestOptions,
): Promise<{ status?: number | undefined; text: string }> {
  return new Promise((resolve) => {
    const onResponse = async (response: http.IncomingMessage) =>
      resolve({ status: response.statusCode, text: (await response.toArray()).join('') });
    (url.startsWith('https:') ? https : http)
      .get(url, { ...options, agent: false }, onResponse)
      .on('error', ({ message }) => resolve({ text: message }));
  });
}

/** Replaces all files of a volume at once by swapping a symbolic link, as the kubelet does. */
function project(directory: string, files: Strings): void {
  const version = mkdtempSync(join(directory, '..version-'));
  chmodSync(version, 0o755);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(version, name), text);
  symlinkSync(basename(version), join(directory, '..data_tmp'));
  renameSync(join(directory, '..data_tmp'), join(directory, '..data'));
}
