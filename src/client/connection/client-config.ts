/** Client configuration. Uses the Java client's keys, so that property files for Kafka's tools work unchanged. */
import type { ScramMechanismName } from '../../../protocol/sasl/scram.ts';
import { JaasError, parseJaas } from '../../common/config/jaas.ts';
import { whyNotPath } from '../../common/config/misplaced-secrets.ts';
import type { ClientTls } from '../../common/platform/network/network.ts';
import { normalizedPem } from '../../common/security/pem.ts';
import { ignoredKeys, whyUnresolved } from './unsupported-properties.ts';

export interface Address {
  readonly host: string;
  readonly port: number;
  /**
   * The broker that is expected at this address, according to the cluster metadata. If a different broker is listening
   * there, it responds with REBOOTSTRAP_REQUIRED (KIP-1242).
   */
  readonly expected?: { readonly clusterId: string; readonly nodeId: number };
}

/** How the client authenticates. */
export type SaslCredentials =
  | {
      readonly mechanism: 'PLAIN' | ScramMechanismName;
      readonly username: string;
      readonly password: string;
      /** Whether the credentials are a delegation token's ID and HMAC. */
      readonly tokenAuth?: boolean;
    }
  /** If `token` is a function, it is called on every authentication. */
  | { readonly mechanism: 'OAUTHBEARER'; readonly token: string | TokenSource | (() => string | Promise<string>) };

/** Token provider settings: the Java client's `sasl.oauthbearer.…` keys plus the options of the JAAS entry. */
export type TokenSource = ReadonlyMap<string, string>;

export interface ClientConfig {
  readonly bootstrapServers: readonly Address[];
  readonly clientId: string;
  readonly tls: ClientTls | undefined;
  readonly sasl: SaslCredentials | undefined;
  /** The security properties that were set and have no effect. A failed handshake or authentication names them. */
  readonly ignoredKeys?: readonly string[];
  /** `request.timeout.ms`: how long to wait for a response. */
  readonly requestTimeoutMs: number;
  /** `default.api.timeout.ms`: how long to keep retrying an operation after transient failures. */
  readonly apiTimeoutMs: number;
  /** `retry.backoff.max.ms`: the maximum backoff between attempts. */
  readonly retryBackoffMaxMs: number;
  /** `socket.connection.setup.timeout.ms`: how long to wait for a connection to be established. */
  readonly connectTimeoutMs: number;
  /** `group.protocol`. If undefined, members pick a protocol that both the broker and the group accept. */
  readonly groupProtocol: 'classic' | 'consumer' | undefined;
  /** `session.timeout.ms`: a classic group removes a member that sends no heartbeat for this long. */
  readonly sessionTimeoutMs: number;
  /** `heartbeat.interval.ms`. Also determines how soon a classic group member learns of a rebalance. */
  readonly heartbeatIntervalMs: number;
}

/** Thrown when the client configuration is invalid. The message explains how to fix it. */
export class ClientConfigError extends Error {
  override readonly name = 'ClientConfigError';
}

const PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'];
const DEFAULT_PORT = 9092;
const MSK_PACKAGE = 'software.amazon.msk.auth.iam.';
const MSK_REGION = /\.kafka(?:-serverless)?\.([a-z0-9-]+)\.amazonaws\.com/;

/**
 * Parses Java client properties, ignoring unknown keys. `readFile` is called to read any PEM files that the properties
 * refer to. Throws `ClientConfigError` if a property is invalid.
 */
export function clientConfig(
  properties: ReadonlyMap<string, string>,
  readFile: (path: string) => string,
): ClientConfig {
  const protocol = (properties.get('security.protocol') ?? 'PLAINTEXT').toUpperCase();
  if (!PROTOCOLS.includes(protocol)) {
    throw new ClientConfigError(`security.protocol=${protocol} is not one of ${PROTOCOLS.join(', ')}`);
  }
  return {
    bootstrapServers: parseAddresses(properties.get('bootstrap.servers') ?? `localhost:${DEFAULT_PORT}`),
    clientId: properties.get('client.id') ?? 'samsa',
    tls: protocol.endsWith('SSL') ? tlsOf(properties, readFile) : undefined,
    sasl: protocol.startsWith('SASL') ? saslCredentials(properties) : undefined,
    ignoredKeys: ignoredKeys(properties),
    requestTimeoutMs: milliseconds(properties, 'request.timeout.ms', 30_000),
    apiTimeoutMs: milliseconds(properties, 'default.api.timeout.ms', 60_000),
    retryBackoffMaxMs: milliseconds(properties, 'retry.backoff.max.ms', 1_000),
    connectTimeoutMs: milliseconds(properties, 'socket.connection.setup.timeout.ms', 10_000),
    groupProtocol: groupProtocolOf(properties),
    sessionTimeoutMs: milliseconds(properties, 'session.timeout.ms', 45_000),
    heartbeatIntervalMs: milliseconds(properties, 'heartbeat.interval.ms', 3000),
  };
}

/**
 * Parses a comma-separated list of addresses, such as `host:9092,[::1]:9093`. The default port is 9092. Throws
 * `ClientConfigError` if the list is invalid.
 */
export function parseAddresses(text: string): Address[] {
  const addresses = text
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '')
    .map(parseAddress);
  if (addresses.length === 0) throw new ClientConfigError('bootstrap.servers is empty: expected host:port');
  return addresses;
}

export function parseAddress(text: string): Address {
  const match = /^(?:[A-Za-z_]+:\/\/)?(?:\[([0-9a-fA-F:.%\w]+)\]|([^:[\]/]+))(?::(\d+))?$/.exec(text);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3] ?? DEFAULT_PORT);
  if (host === undefined || port < 1 || port > 65_535) {
    throw new ClientConfigError(
      `'${text}' is not a valid broker address: expected host:port, or [address]:port for IPv6`,
    );
  }
  return { host, port };
}

function groupProtocolOf(properties: ReadonlyMap<string, string>): ClientConfig['groupProtocol'] {
  const protocol = properties.get('group.protocol')?.toLowerCase();
  if (protocol === undefined || protocol === 'classic' || protocol === 'consumer') return protocol;
  throw new ClientConfigError(`group.protocol=${protocol} is not one of classic, consumer`);
}

function milliseconds(properties: ReadonlyMap<string, string>, key: string, otherwise: number): number {
  const text = properties.get(key);
  if (text === undefined) return otherwise;
  if (!/^\d+$/.test(text)) throw new ClientConfigError(`${key}=${text} is not a number of milliseconds`);
  return Number(text);
}

function tlsOf(properties: ReadonlyMap<string, string>, readFile: (path: string) => string): ClientTls {
  const ca = pem(properties, 'ssl.truststore', 'ssl.truststore.certificates', readFile);
  const cert = pem(properties, 'ssl.keystore', 'ssl.keystore.certificate.chain', readFile);
  const key = pem(properties, 'ssl.key', 'ssl.keystore.key', readFile) ?? cert;
  const passphrase = properties.get('ssl.key.password');
  // librdkafka's key, and its spellings of false.
  const trustsAll = /^(false|f|0)$/i.test(properties.get('enable.ssl.certificate.verification')?.trim() ?? '');
  return {
    ...(ca === undefined ? {} : { ca }),
    ...(cert === undefined ? {} : { cert }),
    ...(key === undefined ? {} : { key }),
    ...(passphrase === undefined ? {} : { passphrase }),
    ...(trustsAll ? { rejectUnauthorized: false } : {}),
    verifiesHostName: !trustsAll && (properties.get('ssl.endpoint.identification.algorithm') ?? 'https') !== '',
  };
}

/**
 * Call this before reading the files that the properties name. Throws `ClientConfigError` for a placeholder of a config
 * provider, and for a key in place of a path, which a failed read would reveal.
 */
export function checkValues(properties: ReadonlyMap<string, string>): void {
  for (const [key, value] of properties) {
    const problem = whyUnresolved(key, value, properties) ?? whyNotPath(key, value);
    if (problem !== undefined) throw new ClientConfigError(problem);
  }
}

/** Loads a keystore or truststore, either inline from the properties or from a file. */
function pem(
  properties: ReadonlyMap<string, string>,
  store: string,
  inline: string,
  readFile: (path: string) => string,
): string | undefined {
  const text = properties.get(inline);
  if (text !== undefined) return normalizedPem(text);
  const location = properties.get(`${store}.location`);
  if (location === undefined) return undefined;
  const content = readFile(location);
  if (!content.includes('-----BEGIN')) throw new ClientConfigError(`${store}.location=${location} is not PEM`);
  return content;
}

/**
 * Reads the credentials from `sasl.mechanism` and `sasl.jaas.config`. Throws `ClientConfigError` if they are missing or
 * invalid.
 */
export function saslCredentials(properties: ReadonlyMap<string, string>): SaslCredentials {
  const mechanism = properties.get('sasl.mechanism');
  if (mechanism === undefined) {
    throw new ClientConfigError('SASL needs a mechanism: set sasl.mechanism to PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512');
  }

  const jaas = jaasOptions(properties.get('sasl.jaas.config') ?? '');
  if (mechanism === 'AWS_MSK_IAM' || properties.get('sasl.login.callback.handler.class')?.startsWith(MSK_PACKAGE)) {
    return mskCredentials(properties, jaas);
  }

  if (mechanism === 'OAUTHBEARER') {
    const token = jaas.get('token') ?? properties.get('sasl.oauthbearer.token');
    if (token !== undefined) return { mechanism, token };
    const source = new Map([...jaas, ...[...properties].filter(([key]) => key.startsWith('sasl.oauthbearer.'))]);
    const isUnsigned = [...jaas.keys()].some((option) => option.startsWith('unsecuredLogin'));
    if (isUnsigned || source.has('sasl.oauthbearer.token.endpoint.url')) return { mechanism, token: source };
    throw new ClientConfigError(
      'SASL OAUTHBEARER needs a token: set sasl.oauthbearer.token.endpoint.url to the address of your identity provider, or sasl.oauthbearer.token to a signed JWT',
    );
  }

  if (mechanism !== 'PLAIN' && mechanism !== 'SCRAM-SHA-256' && mechanism !== 'SCRAM-SHA-512') {
    throw new ClientConfigError(
      `sasl.mechanism=${mechanism} is not supported: use PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER`,
    );
  }

  const username = jaas.get('username') ?? properties.get('sasl.username');
  const password = jaas.get('password') ?? properties.get('sasl.password');
  if (username === undefined || password === undefined) {
    throw new ClientConfigError(
      `SASL ${mechanism} needs a username and password: set sasl.jaas.config=… required username="alice" password="secret";`,
    );
  }

  const tokenAuth = jaas.get('tokenauth')?.toLowerCase() === 'true';
  return { mechanism, username, password, ...(tokenAuth ? { tokenAuth } : {}) };
}

/**
 * Returns OAUTHBEARER credentials for Amazon MSK. MSK accepts the same IAM identity through OAUTHBEARER as through its
 * own mechanism, AWS_MSK_IAM.
 */
function mskCredentials(properties: ReadonlyMap<string, string>, jaas: ReadonlyMap<string, string>): SaslCredentials {
  const region = properties.get('aws.region') ?? MSK_REGION.exec(properties.get('bootstrap.servers') ?? '')?.[1];
  if (region === undefined) {
    throw new ClientConfigError(
      'cannot determine the AWS region for IAM authentication from the broker address: set aws.region',
    );
  }
  return { mechanism: 'OAUTHBEARER', token: async () => (await import('./msk-token.ts')).mskToken(region, jaas) };
}

/** Parses a JAAS configuration, which must contain a single entry, and returns that entry's options. */
function jaasOptions(text: string): ReadonlyMap<string, string> {
  if (text.trim() === '') return new Map();
  try {
    const [entry, ...others] = parseJaas(text);
    if (entry !== undefined && others.length === 0) return entry.options;
    throw new JaasError(`there are ${others.length + 1} login modules; only one is allowed`);
  } catch (cause) {
    if (!(cause instanceof JaasError)) throw cause;
    throw new ClientConfigError(
      `invalid sasl.jaas.config: ${cause.message}. Expected format: <LoginModule> required username="alice" password="secret";`,
    );
  }
}
