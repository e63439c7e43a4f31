/** Renders the packaged Helm chart. The types have the fields of Kubernetes objects that the suites read. */
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { version } from '../../scripts/release/program.mjs';
import { run } from '../harness/install.ts';
import { installProgram } from '../harness/programs.ts';

export type Strings = Record<string, string>;

export interface SecretKey {
  name: string;
  key: string;
}

interface Probe {
  httpGet: { scheme: string; port: string; path: string };
}

interface Container {
  command?: string[];
  args?: string[];
  env: {
    name: string;
    value?: string;
    valueFrom?: { fieldRef: { fieldPath: string } } | { secretKeyRef: SecretKey };
  }[];
  ports: { name: string; containerPort: number }[];
  volumeMounts: { name: string; mountPath: string }[];
  securityContext: { readOnlyRootFilesystem: boolean; capabilities: { drop: string[] } };
  startupProbe?: Probe;
  livenessProbe?: Probe;
  readinessProbe?: Probe;
}

export interface PodTemplate {
  metadata: { labels: Strings };
  spec: {
    containers: [Container];
    volumes: { name: string; emptyDir?: object; configMap?: { name: string }; secret?: { secretName: string } }[];
    securityContext: { runAsUser: number; runAsGroup: number; fsGroup: number };
    serviceAccountName: string;
    terminationGracePeriodSeconds: number;
  };
}

interface MetricsEndpoint {
  path: string;
  relabelings: { targetLabel?: string; replacement?: string }[];
  scheme: string;
  tlsConfig: { ca: { secret: SecretKey }; serverName: string; cert?: { secret: SecretKey }; keySecret?: SecretKey };
  basicAuth: { username: SecretKey; password: SecretKey };
}

export type KubernetesObject = { apiVersion: string; metadata: { name: string } } & (
  | { kind: 'ConfigMap' | 'Secret'; data: Strings }
  | { kind: 'StatefulSet'; spec: { replicas: number; serviceName: string; template: PodTemplate } }
  | { kind: 'Service'; spec: { clusterIP?: string; publishNotReadyAddresses?: boolean; selector: Strings } }
  | { kind: 'ServiceAccount'; automountServiceAccountToken: boolean }
  | { kind: 'PodDisruptionBudget'; spec: { maxUnavailable: number; selector: { matchLabels: Strings } } }
  | { kind: 'ServiceMonitor'; spec: { endpoints: [MetricsEndpoint] } }
  | { kind: 'NetworkPolicy'; spec: { ingress: { from?: object[] }[] } }
  | { kind: 'PrometheusRule'; spec: unknown }
);

export const NAMESPACE = 'shop';

/** Values that turn on every feature. */
export const everything = {
  replicas: 4,
  clusterId: '4L6g3nShT-eMCtK--X86sw',
  tls: { secretName: 'certificate' },
  rack: { from: 'nodeLabel' },
  persistence: { storageClass: 'fast' },
  podLabels: { team: 'shop' },
  config: { 'log.retention.ms': 1_209_600_000, 'auto.create.topics.enable': false },
  env: [{ name: 'KAFKA_NUM_PARTITIONS', value: '2' }],
  nodeSelector: { disk: 'ssd' },
  tolerations: [{ key: 'kafka', operator: 'Exists' }],
  priorityClassName: 'high',
  sasl: { enabled: true, users: ['admin', 'billing'] },
  monitoring: { enabled: true, labels: { release: 'main' } },
  service: { annotations: { team: 'shop' } },
  serviceAccount: { name: 'kafka', annotations: { role: 'backup' } },
  networkPolicy: { from: [{ podSelector: { matchLabels: { team: 'shop' } } }] },
  extraVolumes: [{ name: 'init', configMap: { name: 'topics' } }],
  extraVolumeMounts: [{ name: 'init', mountPath: '/init' }],
  initFile: '/init/topics.yaml',
  image: { pullSecrets: [{ name: 'registry' }] },
};

export function helm(command: string[], out: string, values: object): string {
  installProgram('helm');
  const args = [...command, join(out, `samsa-chart-${version}.tgz`), '--namespace', NAMESPACE, '--values', '-'];
  return run('helm', args, { input: JSON.stringify(values) });
}

export const render = (out: string, values: object): string => helm(['template', 'orders'], out, values);

export function objectsOf(text: string): KubernetesObject[] {
  return parseAllDocuments(text).flatMap((document) => document.toJS() ?? []);
}
