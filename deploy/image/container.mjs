/**
 * What the images of Apache Kafka, Confluent and Bitnami look for in a container: a volume for the data, a server.properties, and scripts
 * to run before the first start. `root` is '' in a container; tests give a directory.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { dataVolume } from './volumes.mjs';

/** The entrypoint listens here while the node is ready. /dev/shm is writable also if the root file system is not. */
export const READY_SOCKET = `/dev/shm/samsa-ready-${hostname()}`;

const PROPERTIES = [
  '/mnt/shared/config/server.properties',
  '/bitnami/kafka/config/server.properties',
  '/opt/bitnami/kafka/config/server.properties',
];
const SCRIPTS = '/docker-entrypoint-initdb.d';

/** A mistake of the user. Its message says what to do. */
export class ContainerError extends Error {}

/** Whether these arguments of the container start a broker: none, `start`, or options of `start`. */
export function isStart([first]) {
  return first === undefined || first === 'start' || /^-(?!h$|-help$|V$|-version$)/.test(first);
}

/** Throws `ContainerError` for the commands of Redpanda's image, whose options Samsa does not emulate. */
export function refuseRedpanda(args) {
  if (!/^(redpanda|rpk)\b|--(smp|overprovisioned|(advertise-)?kafka-addr)\b/.test(args.join(' '))) return;
  throw new ContainerError(
    'this is a command for Redpanda. Replace it as shown in docs/getting-started/coming-from/redpanda.md',
  );
}

/** The arguments of `samsa` for a start. */
export function startArguments(given, env, root = '') {
  const args = given[0] === 'start' ? given.slice(1) : given;
  const isFile = (arg) => arg.endsWith('.properties') && !arg.includes('=');
  const file = args.find(isFile) ?? PROPERTIES.map((path) => root + path).find(existsSync);
  // Defaults are not variables of the image, which would win over the user's KAFKA_CFG_* variables.
  const defaults = ['listeners=PLAINTEXT://:9092', logDirDefault(root)];
  const isSet = (keys) =>
    file !== undefined ||
    args.some((arg) => keys.test(arg.replace(/^--\w+=/, '').split('=')[0])) ||
    Object.keys(env).some((name) => keys.test(keyOf(name)));
  // A user who has chosen the listeners does not get one more.
  if (!isSet(/^listeners$/)) defaults.push('http.listeners=http://0.0.0.0:8082');
  // As in Apache Kafka's image, so that `docker run -p 9092:9092` is enough. A broker that is configured for a
  // quorum or for ZooKeeper is one of several containers, so it advertises its host name, as in Bitnami's image.
  if (
    !isSet(/^(advertised\.)?(listeners|host\.name|port)$|^controller\.quorum\.|^zookeeper\.connect$/) &&
    !args.join().includes('--brokers')
  ) {
    defaults.push('advertised.listeners=PLAINTEXT://localhost:9092');
  }
  // The brokers of a test cluster cannot share the fixed ports.
  if (args.includes('--test') && args.join().includes('--brokers')) defaults.length = 0;
  // Test mode defaults to free loopback ports, which cannot be published.
  const ofTests = args.includes('--test') ? ['--from-env', '--control', '0.0.0.0:8083'] : [];
  const found = file === undefined || args.includes(file) ? [] : [file];
  return ['start', ...defaults.flatMap((setting) => ['--default', setting]), ...ofTests, ...args, ...found];
}

/** `format` and `info` get the same log directory as a start. Other commands stay as they are. */
export function commandArguments([command, ...args], root = '') {
  return [command, ...(['format', 'info'].includes(command) ? ['--default', logDirDefault(root)] : []), ...args];
}

function logDirDefault(root) {
  return `log.dir=${dataVolume(root).directory}`;
}

/**
 * Runs the user's scripts as Bitnami's image does: once for each volume. Scripts that are not executable are read by the shell, and the
 * variables that they export are added to `env`. Throws `ContainerError`.
 */
export function runFirstScripts(env, root = '') {
  const marker = `${root}${dataVolume(root).place}/.user_scripts_initialized`;
  const names = existsSync(root + SCRIPTS) ? readdirSync(root + SCRIPTS).filter((name) => name.endsWith('.sh')) : [];
  if (names.length === 0 || existsSync(marker)) return;
  for (const script of names.sort().map((name) => `${root}${SCRIPTS}/${name}`)) {
    console.error(`running ${script}`);
    const command = statSync(script).mode & 0o111 ? '"$0"' : '. "$0"';
    const how = { env, stdio: ['ignore', 'inherit', 'inherit', 'pipe'], encoding: 'utf8' };
    const { status, output } = spawnSync('bash', ['-ec', `${command} 3>&-; env -0 >&3`, script], how);
    if (status !== 0) throw new ContainerError(`${script} has failed with exit code ${status}`);
    Object.assign(
      env,
      Object.fromEntries(output[3].split('\0').flatMap((line) => (line ? [line.split(/=(.*)/s)] : []))),
    );
  }
  writeFileSync(marker, '');
}

/**
 * Removes Bitnami's variables for PLAIN users and for the keystore type from `env`, and returns the settings that they
 * stand for. It leaves those that would need more, such as SCRAM users, and the broker then refuses them with advice.
 */
export function takeBitnamiSecurity(env) {
  const list = (name) => (env[name] ?? '').split(/[,;\s]+/).filter(Boolean);
  const settings = [];
  if (env.KAFKA_TLS_TYPE?.toUpperCase() === 'JKS' && env.KAFKA_CFG_SSL_KEYSTORE_LOCATION) {
    settings.push(`ssl.client.auth=${env.KAFKA_TLS_CLIENT_AUTH || 'required'}`);
    for (const name of ['KAFKA_TLS_TYPE', 'KAFKA_TLS_CLIENT_AUTH']) delete env[name];
  }
  const users = list('KAFKA_CLIENT_USERS');
  const passwords = list('KAFKA_CLIENT_PASSWORDS');
  if (env.KAFKA_CFG_SASL_ENABLED_MECHANISMS === 'PLAIN' && users.length > 0 && users.length === passwords.length) {
    const options = users.map((user, at) => `${JSON.stringify(`user_${user}`)}=${JSON.stringify(passwords[at])}`);
    const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required ${options.join(' ')};`;
    const protocols = new Map(list('KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP').map((entry) => entry.split(':')));
    const controllers = ['CONTROLLER', ...list('KAFKA_CFG_CONTROLLER_LISTENER_NAMES')];
    for (const [name] of list('KAFKA_CFG_LISTENERS').map((listener) => listener.split(':'))) {
      if (controllers.includes(name) || !(protocols.get(name) ?? name).startsWith('SASL')) continue;
      settings.push(`listener.name.${name.toLowerCase()}.plain.sasl.jaas.config=${jaas}`);
    }
    for (const name of ['KAFKA_CLIENT_USERS', 'KAFKA_CLIENT_PASSWORDS']) delete env[name];
  }
  return settings;
}

/** `KAFKA_A_B` and `KAFKA_CFG_A_B` are `a.b`. Other variables are no key. */
function keyOf(variable) {
  return (/^KAFKA_(?:CFG_)?(.*)/.exec(variable)?.[1] ?? '').toLowerCase().replaceAll('_', '.');
}

/**
 * A label of the Kubernetes node that runs this pod, such as its zone. Before Kubernetes 1.35, only its API tells a pod that. Throws
 * `ContainerError`.
 */
export async function labelOfNode({ env, node, label, root = '' }) {
  const { get } = await import('node:https');
  const { json } = await import('node:stream/consumers');
  let labels;
  try {
    const secret = (name) => readFileSync(`${root}/var/run/secrets/kubernetes.io/serviceaccount/${name}`, 'utf8');
    const request = {
      host: env.KUBERNETES_SERVICE_HOST,
      port: env.KUBERNETES_SERVICE_PORT,
      path: `/api/v1/nodes/${node}`,
      ca: secret('ca.crt'),
      headers: { authorization: `Bearer ${secret('token').trim()}` },
      signal: AbortSignal.timeout(20_000),
    };
    const answer = await new Promise((resolve, reject) => get(request, resolve).on('error', reject));
    const body = await json(answer);
    if (answer.statusCode !== 200) throw new Error(body.message);
    labels = body.metadata.labels ?? {};
  } catch (cause) {
    throw new ContainerError(`cannot read the node ${node} for the broker's rack: ${cause.message}`, { cause });
  }
  if (!labels[label]) throw new ContainerError(`the node ${node} has no label ${label}. Add it, or turn racks off`);
  return labels[label];
}
