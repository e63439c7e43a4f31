/**
 * Diagnoses why a client cannot connect. It follows the steps that a Kafka client takes to connect, first to the given
 * address and then to every advertised address, and suggests a fix for each step that fails.
 */

import { sameClusterId } from '../../../protocol/cluster-id.ts';
import { isRetriable, KafkaError } from '../../../protocol/errors.ts';
import type { Advice } from '../../../protocol/samsa/advice.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import type { ApplicationFinding } from '../../../protocol/samsa/diagnostics.ts';
import { produceRequest } from '../../../protocol/schema/00-produce.ts';
import { METADATA } from '../../../protocol/schema/03-metadata.ts';
import { describeBrokers } from '../../admin/health/cluster-health.ts';
import { quorumOrReason } from '../../admin/health/controllers.ts';
import { durabilityFindings } from '../../admin/health/durability.ts';
import { logDirFindings, queryLogDirs } from '../../admin/health/log-dir-health.ts';
import { machineFindings } from '../../admin/health/machine-health.ts';
import { MIN_ISR, partitionFindings, partitionsOf } from '../../admin/health/partition-health.ts';
import { reassignmentFindings, replicasBeingAdded } from '../../admin/health/reassignment-health.ts';
import { isAnyUnknown, reportedFindings, unlessSuperseded } from '../../admin/health/reported-findings.ts';
import { byRootCause } from '../../admin/health/root-causes.ts';
import { tierFindings } from '../../admin/tiers.ts';
import { Cluster } from '../../client/cluster.ts';
import {
  certificateAdvice,
  connectAdvice,
  identifyProtocol,
  isCertificateError,
  isLocal,
  systemCode,
} from '../../client/connection/advice.ts';
import { BrokerConnection, type ClientPorts } from '../../client/connection/broker-connection.ts';
import type { Address, ClientConfig } from '../../client/connection/client-config.ts';
import { topicConfigs } from '../../client/resources/configs.ts';
import { applicationFindings } from '../../client/samsa/diagnostics.ts';
import { hostAndPort } from '../../common/net/address.ts';
import { ClientSocket, ConnectionError } from '../../common/net/client-socket.ts';
import type { Network } from '../../common/platform/network/network.ts';
import { suggest } from '../../common/text/advice.ts';
import { count } from '../../common/text/wording.ts';

const TIMEOUT_MS = 5_000;

export interface DiagnosisPorts extends ClientPorts {
  readonly network: Network;
}

/** Runs the connection checks, and yields each finding as soon as it is available. */
export async function* diagnose(
  address: Address,
  config: ClientConfig,
  ports: DiagnosisPorts,
): AsyncGenerator<Finding | ApplicationFinding, void> {
  const addresses = yield* resolve(address, ports);
  if (addresses.length === 0) return;
  if (!(yield* reach(address, config, ports))) return;
  const connection = yield* handshake(address, config, ports);
  if (connection === undefined) return;
  try {
    yield* examineCluster(address, connection, config, ports);
  } finally {
    connection.close();
  }
}

async function* resolve({ host }: Address, { network }: DiagnosisPorts): AsyncGenerator<Finding, readonly string[]> {
  try {
    const found = await network.lookup(host);
    yield ok(found.includes(host) ? `${host} is an IP address` : `${host} resolves to ${found.join(', ')}`);
    return found;
  } catch (failure) {
    yield problem(
      `${host} does not resolve (${systemCode(failure) ?? failure})`,
      'Correct the name, or add it to DNS or to the hosts file of this machine.',
    );
    return [];
  }
}

/** Checks whether the address accepts connections. Yields the findings and returns true if it does. */
async function* reach(address: Address, config: ClientConfig, ports: DiagnosisPorts): AsyncGenerator<Finding, boolean> {
  try {
    await probe(address, config, ports);
    yield ok(`${text(address)} accepts connections`);
    return true;
  } catch (failure) {
    yield problem(sentence(failure), connectAdvice(failure, address));
    return false;
  }
}

/** Checks that a Kafka broker responds over the configured security protocol. */
async function* handshake(
  address: Address,
  config: ClientConfig,
  ports: DiagnosisPorts,
): AsyncGenerator<Finding, BrokerConnection | undefined> {
  try {
    const connection = await BrokerConnection.open(address, config, ports);
    const tls = config.tls === undefined ? 'without TLS' : 'over TLS';
    const sasl = config.sasl === undefined ? '' : `, authenticated with ${config.sasl.mechanism}`;
    yield ok(`${text(address)} speaks Kafka's protocol ${tls}${sasl}`);
    return connection;
  } catch (failure) {
    if (failure instanceof KafkaError) {
      yield { status: 'problem', text: `${failure.error}: ${failure.message}`, ...saslAdvice(failure) };
    } else if (config.tls !== undefined && isCertificateError(failure)) {
      yield problem(sentence(failure), certificateAdvice(failure, address));
    } else if (config.tls === undefined && (await speaksTls(address, config, ports))) {
      yield problem(
        `${text(address)} requires TLS`,
        'Set security.protocol=SSL (or SASL_SSL), and ssl.truststore.location to the certificate of its CA.',
      );
    } else if (config.tls !== undefined && (await speaksPlain(address, config, ports))) {
      yield problem(
        `${text(address)} speaks Kafka's protocol, but without TLS`,
        'Set security.protocol=PLAINTEXT (or SASL_PLAINTEXT), or use the port of the TLS listener.',
      );
    } else {
      yield problem(sentence(failure), identifyProtocol(failure));
    }
    return undefined;
  }
}

async function* examineCluster(
  address: Address,
  connection: BrokerConnection,
  config: ClientConfig,
  ports: DiagnosisPorts,
): AsyncGenerator<Finding | ApplicationFinding, void> {
  if (connection.versionOf(produceRequest) === undefined) {
    yield problem(
      `${text(address)} is a controller listener, which does not serve clients`,
      "Use a broker's listener (one in listeners= that is not in controller.listener.names).",
    );
    return;
  }

  const metadata = await requestMetadata(connection);
  if (metadata instanceof Error) {
    yield problem(`the broker does not respond to Metadata requests: ${sentence(metadata)}`, METADATA_ADVICE);
    return;
  }

  const { clusterId, brokers, controllerId } = metadata;
  yield ok(`cluster ${clusterId}, ${count(brokers.length, 'broker')}`);
  if (controllerId < 0) {
    yield {
      status: 'warning',
      text: 'the cluster has no controller at the moment',
      advice: 'A majority of the voters must be running to elect one.',
      commands: [suggest('Check the quorum', 'samsa cluster quorum')],
    };
  }

  const reachable = new Set<number>();
  for (const broker of brokers) {
    if (yield* examineBroker(address, broker, metadata, config, ports)) reachable.add(broker.nodeId);
  }

  const { topics } = metadata;
  const minIsrs = await topicConfigs(
    connection,
    topics.flatMap(({ name }) => name ?? []),
    MIN_ISR,
  );
  const live = new Set(brokers.map(({ nodeId }) => nodeId));
  const registered = new Set((await describeBrokers(connection)).brokers.map(({ brokerId }) => brokerId));

  const cluster = new Cluster({ ...config, bootstrapServers: [address] }, ports);
  try {
    const { logDirs } = await queryLogDirs(cluster, reachable, { timeoutMs: TIMEOUT_MS, withSizes: false });
    const reported = await reportedFindings(cluster, [...logDirs.keys()], TIMEOUT_MS);
    const adding = await replicasBeingAdded(cluster, topics, TIMEOUT_MS);
    const findings = unlessSuperseded(partitionFindings(topics, minIsrs, { live, registered, adding }), reported);
    const sources = { cluster, link: connection, brokers: [...reachable], timeoutMs: TIMEOUT_MS, reported };
    const temporary = await reassignmentFindings(partitionsOf(topics, minIsrs, adding), sources);
    // Do not report partitions as healthy if this client cannot reach every broker, or read its report.
    const all = byRootCause([...findings, ...temporary, ...reported]);
    const isComplete = reachable.size === brokers.length && !isAnyUnknown(all, live);
    yield* isComplete ? all : all.filter(({ status }) => status !== 'ok');
    yield* logDirFindings(logDirs, reported);
    yield* await tierFindings(cluster, logDirs.keys());

    // A Metadata response lists only live brokers, so a broker that is not listed may still belong to the cluster but
    // be down.
    const isReplicated = topics.some(({ partitions }) =>
      partitions.some(({ replicaNodes }) => replicaNodes.length > 1),
    );
    if (brokers.length === 1 && reachable.size === 1 && !isReplicated) {
      yield* await durabilityFindings(cluster, brokers[0]!.nodeId, TIMEOUT_MS);
    }
    yield* await applicationFindings(cluster, reachable);

    const hosts = new Map(brokers.map(({ nodeId, host }) => [nodeId, host]));
    if (new Set(hosts.values()).size < 2 || reachable.size < brokers.length) return;
    const quorum = await quorumOrReason(cluster, { live, registered }, TIMEOUT_MS);
    const voters = 'voterHosts' in quorum ? quorum.voterHosts : new Map();
    yield* machineFindings({ brokers: hosts, voters }, topics, minIsrs);
  } finally {
    cluster.close();
  }
}

/** Checks that a broker is reachable at its advertised address. This check catches most misconfigurations. */
async function* examineBroker(
  given: Address,
  broker: { readonly nodeId: number; readonly host: string; readonly port: number },
  { clusterId, brokers }: { readonly clusterId: string | null; readonly brokers: readonly unknown[] },
  config: ClientConfig,
  ports: DiagnosisPorts,
): AsyncGenerator<Finding, boolean> {
  const { nodeId, host, port } = broker;
  const advertised = { host, port };
  const name = `broker ${nodeId} advertises ${text(advertised)}`;
  // In a cluster, the given address may be another broker's, and this one may have just crashed.
  const advise = (why: string): string =>
    brokers.length === 1
      ? `${why} Set advertised.listeners of broker ${nodeId} to an address this machine can reach, for example ${text(given)}.`
      : `${why} If broker ${nodeId} is running, set its advertised.listeners to an address this machine can reach.`;

  if (host === '0.0.0.0' || host === '::') {
    yield problem(name, advise('Clients cannot connect to that address.'));
    return false;
  }
  if (isLocal(host) && !isLocal(given.host)) {
    yield problem(
      `${name}, which is a local address, although you connected through ${given.host}`,
      advise('Remote clients would connect to their own host.'),
    );
    return false;
  }

  try {
    await ports.network.lookup(host);
  } catch (failure) {
    yield problem(
      `${name}, which does not resolve here (${systemCode(failure) ?? failure})`,
      advise('The name may exist only inside a container or another network.'),
    );
    return false;
  }

  let connection: BrokerConnection;
  try {
    connection = await BrokerConnection.open(advertised, config, ports);
  } catch (failure) {
    const why =
      failure instanceof ConnectionError && !isCertificateError(failure)
        ? connectAdvice(failure, advertised)
        : certificateAdvice(failure, advertised);
    yield problem(`${name}, but ${sentence(failure)}`, advise(why));
    return false;
  }

  try {
    const response = await requestMetadata(connection);
    if (response instanceof Error) {
      yield problem(`${name}, which does not respond to Metadata requests: ${sentence(response)}`, METADATA_ADVICE);
      return false;
    }
    if (!sameClusterId(response.clusterId ?? '', clusterId ?? '')) {
      yield problem(
        `${name}, which belongs to another cluster (${response.clusterId})`,
        advise('From this machine, the address leads to another cluster.'),
      );
      return false;
    }

    yield ok(`${name}, which responds`);
    return true;
  } finally {
    connection.close();
  }
}

const METADATA_ADVICE = 'A listener with SASL closes the connection here: set security.protocol and sasl.* for it.';

async function requestMetadata(connection: BrokerConnection) {
  try {
    return await connection.send(METADATA, { topics: null, allowAutoTopicCreation: false });
  } catch (failure) {
    return failure instanceof Error ? failure : new Error(String(failure));
  }
}

/** Opens a socket and closes it again. */
async function probe(
  address: Address,
  { connectTimeoutMs }: ClientConfig,
  ports: DiagnosisPorts,
  tls?: ClientConfig['tls'],
) {
  const { clock, network } = ports;
  (await ClientSocket.connect({ ...address, tls, clock, network, connectTimeoutMs, maxFrameBytes: 1 })).close();
}

function speaksTls(address: Address, config: ClientConfig, ports: DiagnosisPorts): Promise<boolean> {
  return probe(address, config, ports, { verifiesHostName: false }).then(() => true, isCertificateError);
}

async function speaksPlain(address: Address, config: ClientConfig, ports: ClientPorts): Promise<boolean> {
  try {
    (await BrokerConnection.open(address, { ...config, tls: undefined, sasl: undefined }, ports)).close();
    return true;
  } catch {
    return false;
  }
}

function saslAdvice({ error }: KafkaError): Advice {
  switch (error) {
    case 'SASL_AUTHENTICATION_FAILED':
      return {
        advice: 'Correct the username and password in sasl.jaas.config.',
        commands: [suggest('If the user does not exist, create it', 'samsa user add NAME')],
      };
    case 'UNSUPPORTED_SASL_MECHANISM':
      return {
        advice:
          'Set sasl.mechanism to a mechanism that the broker offers, or enable yours on the broker (sasl.enabled.mechanisms).',
      };
    case 'ILLEGAL_SASL_STATE':
    case 'UNSUPPORTED_VERSION':
      return {
        advice: 'This listener does not use SASL: set security.protocol=PLAINTEXT or SSL, or use another port.',
      };
    default:
      return { advice: isRetriable(error) ? 'Try again in a moment.' : "Check the broker's log for the reason." };
  }
}

function problem(said: string, advice: string): Finding {
  return { status: 'problem', text: said, advice };
}

function ok(said: string): Finding {
  return { status: 'ok', text: said };
}

function text({ host, port }: Address): string {
  return hostAndPort(host, port);
}

function sentence(failure: unknown): string {
  if (!(failure instanceof Error)) return String(failure);
  return failure.cause instanceof Error ? `${failure.message} (${failure.cause.message})` : failure.message;
}
