/** Configuration, connections and error handling shared by all commands that connect to a cluster. */

import { readFileSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { KafkaError } from '../../../protocol/errors.ts';
import { parseClientPropertiesFile } from '../../broker/config/sources/properties-file.ts';
import { Cluster } from '../../client/cluster.ts';
import { identifyProtocol, isCertificateError } from '../../client/connection/advice.ts';
import {
  type ClientConfig,
  ClientConfigError,
  checkPaths,
  clientConfig,
} from '../../client/connection/client-config.ts';
import { VERBATIM_KEYS, withJavaKeys } from '../../client/connection/client-synonyms.ts';
import { OFFSET_SPECS, type OffsetSpec, parseOffsetSpec } from '../../client/consume/offset-spec.ts';
import { MissingTopicError } from '../../client/errors.ts';
import { ConfigError } from '../../common/config/config-error.ts';
import { isSetting, shownSetting } from '../../common/config/misplaced-secrets.ts';
import { plainValue } from '../../common/config/units.ts';
import { ConnectionError } from '../../common/net/client-socket.ts';
import { isTlsRecord } from '../../common/net/other-protocols.ts';
import { SystemClock } from '../../common/platform/clock.ts';
import { decodeText, EncodingError, toUtf8 } from '../../common/platform/decode-text.ts';
import { printable } from '../../common/platform/printable.ts';
import { systemRandom } from '../../common/platform/random.ts';
import type * as JavaKeystore from '../../common/security/java-keystore.ts';
import { pemOfFile } from '../../common/security/pem.ts';
import { commandLines, programName, withRunnableCommands } from '../../common/text/advice.ts';
import { ExitCode } from '../exit-code.ts';
import { ProgressBar } from '../progress.ts';
import { sentence } from '../sentence.ts';
import { Output, type OutputStream } from './output.ts';

/** Flags shared by all client commands. */
export interface ClientFlags {
  readonly bootstrapServer?: string;
  readonly commandConfig?: string;
  readonly set?: readonly string[];
  readonly json?: boolean;
}

export interface ClientEnvironment {
  readonly env: NodeJS.ProcessEnv;
  readonly stdin: NodeJS.ReadableStream & { readonly isTTY?: boolean };
  readonly stdout: OutputStream;
  readonly stderr: { readonly isTTY?: boolean | undefined; write(text: string): unknown };
  /**
   * Returns an abort signal triggered by SIGINT, SIGTERM and SIGHUP. Until a command calls this, those signals
   * terminate the process. A command that it stops has failed, unless that is the only way in which the command ends.
   * @param onForcedExit called just before a second signal terminates the process, so it must be synchronous
   */
  readonly signal: (onForcedExit?: () => void) => AbortSignal;
  /**
   * Like `signal`, but the returned signal is also aborted when standard output is closed. Used by commands whose only
   * effect is to print output.
   */
  readonly printSignal: (onForcedExit?: () => void) => AbortSignal;
}

export interface Session extends ClientEnvironment {
  readonly cluster: Cluster;
  readonly output: Output;
  /** The progress bar, which is cleared from the terminal when the command ends. */
  readonly progress: ProgressBar;
}

/** Thrown when the command-line arguments are invalid. The message describes the correct usage. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

/** Runs a command against the cluster specified by the flags. Resolves to the exit code. */
export async function withCluster(
  flags: ClientFlags,
  environment: ClientEnvironment,
  work: (session: Session) => Promise<unknown>,
): Promise<number> {
  let cluster: Cluster | undefined;
  const { env } = environment;
  const program = programName(env);
  const clock = new SystemClock();
  const progress = new ProgressBar(environment.stderr, clock);

  // Escape control characters in errors too, since they quote names and messages from the cluster.
  const stderr = {
    write: (text: string) => {
      progress.clear();
      return environment.stderr.write(printable(text));
    },
  };

  try {
    cluster = new Cluster(await loadClientConfig(flags, env), {
      clock,
      random: systemRandom,
      onTrouble: (failure) => void stderr.write(`samsa: retrying: ${explain(failure, program).text}\n`),
    });
    const output = new Output(environment.stdout, flags.json === true, { env, address: flags.bootstrapServer });
    const code = await work({ ...environment, stderr, cluster, output, progress });
    return typeof code === 'number' ? code : ExitCode.OK;
  } catch (failure) {
    const { text, code } = explain(failure, program);
    stderr.write(`samsa: ${text}\n`);
    if (failure instanceof Error && 'commands' in failure && Array.isArray(failure.commands)) {
      // These commands can delete data, so they must never fall back to the default cluster.
      const address = flags.bootstrapServer ?? propertyFlags(flags).get('bootstrap.servers');
      const invocation = { env, address, commandConfig: flags.commandConfig };
      const advice = withRunnableCommands({ commands: failure.commands }, invocation);
      for (const line of commandLines(advice)) stderr.write(`${line}\n`);
    }
    return code;
  } finally {
    progress.clear();
    cluster?.close();
  }
}

/** Returns a session that reports slow requests. A command that copies records would otherwise seem to hang. */
export function reportingWaits(session: Session): Session {
  const onSlowRequest = (awaited: string): void => void session.stderr.write(`samsa: waiting for ${awaited}\n`);
  return { ...session, cluster: session.cluster.createChild({ onSlowRequest }) };
}

/**
 * Loads the client configuration. If it is invalid, throws a `ClientConfigError` or `UsageError` whose message explains
 * how to fix it.
 */
export async function loadClientConfig(flags: ClientFlags, env: NodeJS.ProcessEnv): Promise<ClientConfig> {
  return clientConfig(await withStoresAsPem(clientProperties(flags, env)), readPem);
}

/**
 * Reads client properties so that they can be used on another machine. The contents of any keystore and truststore
 * files are inlined in PEM format.
 */
export async function portableProperties(file: string | undefined): Promise<Map<string, string>> {
  const properties = await withStoresAsPem(clientProperties(file === undefined ? {} : { commandConfig: file }, {}));
  for (const [store, inline] of [
    ['ssl.truststore', 'ssl.truststore.certificates'],
    ['ssl.keystore', 'ssl.keystore.certificate.chain'],
  ] as const) {
    const location = properties.get(`${store}.location`);
    if (location !== undefined && !properties.has(inline)) properties.set(inline, readPem(location));
    properties.delete(`${store}.location`);
    properties.delete(`${store}.password`);
  }
  return properties;
}

function propertyFlags({ set = [] }: ClientFlags): Map<string, string> {
  return withJavaKeys(set.map(parseSetting));
}

/** Merges the client properties. Flags override the environment, which overrides the properties file. */
export function clientProperties(flags: ClientFlags, env: NodeJS.ProcessEnv): Map<string, string> {
  const file = flags.commandConfig ?? (env.SAMSA_COMMAND_CONFIG || undefined);
  const properties = withJavaKeys(
    file === undefined ? [] : parseClientPropertiesFile(readBytes(file), file, VERBATIM_KEYS),
  );
  if (env.SAMSA_BOOTSTRAP_SERVER !== undefined) properties.set('bootstrap.servers', env.SAMSA_BOOTSTRAP_SERVER);
  for (const [key, value] of propertyFlags(flags)) properties.set(key, value);
  checkPaths(properties);
  if (flags.bootstrapServer !== undefined) properties.set('bootstrap.servers', flags.bootstrapServer);
  return new Map([...properties].map(([key, value]) => [key, plainValue(key, value)]));
}

/** Parses a `key=value` config argument, and converts a duration or size such as `7d` to a plain number. */
export function parseConfig(text: string): [key: string, value: string] {
  const [key, value] = parseSetting(text);
  return [key, plainValue(key, value)];
}

/** Like `parseAssignment`, for a value that may be a secret. */
function parseSetting(text: string): [key: string, value: string] {
  if (!isSetting(text)) throw new UsageError(`'${shownSetting(text)}' is not of the form key=value`);
  return parseAssignment(text);
}

/** Parses `key=value`. The value may contain equals signs. */
export function parseAssignment(text: string): [key: string, value: string] {
  const at = text.indexOf('=');
  if (at < 1) throw new UsageError(`'${text}' is not of the form key=value`);
  return [text.slice(0, at), text.slice(at + 1)];
}

export function readText(path: string): string {
  return decodeText(readBytes(path), path);
}

/** Reads a file argument, where `-` stands for standard input. */
export async function readTextArgument(file: string, stdin: NodeJS.ReadableStream): Promise<string> {
  return file === '-' ? decodeText(await buffer(stdin), 'standard input') : readText(file);
}

function readPem(path: string): string {
  return pemOfFile(readBytes(path), path);
}

function readBytes(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (cause) {
    throw new UsageError(`${path} cannot be read: ${cause instanceof Error ? cause.message : cause}`, { cause });
  }
}

function likelyCause(failure: ConnectionError): string {
  if (isCertificateError(failure)) return "The broker's certificate was rejected.";
  // A listener with TLS or SASL may close a plaintext connection without a response.
  if (failure.isClosedByPeer) {
    return 'If it requires TLS or SASL, use -X or --command-config.';
  }
  return 'Is a broker running there?';
}

export function isAbort(failure: unknown): boolean {
  return failure instanceof Error && failure.name === 'AbortError';
}

/** Returns the message and the exit code for a failed command. */
export function explain(failure: unknown, program = 'samsa'): { text: string; code: number } {
  if (failure instanceof UsageError || failure instanceof ClientConfigError || failure instanceof EncodingError) {
    return { text: failure.message, code: ExitCode.USAGE };
  }
  if (isAbort(failure)) {
    return { text: 'interrupted before the command was complete', code: ExitCode.FAILED };
  }
  if (failure instanceof KafkaError) {
    const hint = failure instanceof MissingTopicError ? `. List the topics with \`${program} topic list\`.` : '';
    return { text: `${failure.error}: ${failure.message}${hint}`, code: ExitCode.FAILED };
  }
  if (failure instanceof ConnectionError) {
    if (failure.received !== undefined) {
      const how = isTlsRecord(failure.received) ? ' Use -X or --command-config.' : '';
      return { text: `${failure.message}. ${identifyProtocol(failure)}${how}`, code: ExitCode.FAILED };
    }
    const why = failure.cause instanceof Error ? `: ${failure.cause.message}` : '';
    const hint = `${likelyCause(failure)} Run \`${program} doctor HOST:PORT\` to diagnose.`;
    return { text: `${failure.message}${why}. ${hint}`, code: ExitCode.FAILED };
  }
  const { text, isOurBug } = sentence(failure);
  const stack = isOurBug && failure instanceof Error ? `\n${failure.stack}` : '';
  return { text: `${text}${stack}`, code: ExitCode.FAILED };
}

/**
 * Replaces the file paths of Java keystores with the keystores' contents in PEM format. Throws `ClientConfigError` if a
 * keystore cannot be read.
 */
async function withStoresAsPem(properties: ReadonlyMap<string, string>): Promise<Map<string, string>> {
  const changed = new Map(properties);
  // librdkafka's key, for a private key in its own file, as in the TLS Secrets of Kubernetes.
  const keyFile = properties.get('ssl.key.location');
  if (keyFile !== undefined) changed.set('ssl.keystore.key', readPem(keyFile));
  changed.delete('ssl.key.location');
  const trusted = await readStore(changed, 'ssl.truststore', (java, config, bytes, password) =>
    java.readJavaTruststore(config, bytes, password),
  );
  if (trusted !== undefined) changed.set('ssl.truststore.certificates', trusted.join('\n'));
  const identity = await readStore(changed, 'ssl.keystore', (java, config, bytes, password) =>
    java.readJavaKeystore(config, bytes, password, changed.get('ssl.key.password') ?? null),
  );
  if (identity) {
    changed.set('ssl.keystore.certificate.chain', identity.cert);
    changed.set('ssl.keystore.key', identity.key);
    // The private key has already been decrypted, so its password is no longer needed.
    changed.delete('ssl.key.password');
  }
  return changed;
}

/** Reads a Java keystore or truststore. Returns undefined if it is not configured or is already in PEM format. */
async function readStore<T>(
  properties: ReadonlyMap<string, string>,
  store: string,
  read: (java: typeof JavaKeystore, config: string, bytes: Buffer, password: string | null) => T,
): Promise<T | undefined> {
  const location = properties.get(`${store}.location`);
  if (location === undefined || properties.get(`${store}.type`)?.toUpperCase() === 'PEM') return undefined;
  let bytes: Buffer;
  try {
    bytes = readFileSync(location);
  } catch (cause) {
    throw new ClientConfigError(`${store}.location=${location} cannot be read: ${String(cause)}`, { cause });
  }
  if (toUtf8(bytes, location).includes('-----BEGIN')) return undefined;
  const java = await import('../../common/security/java-keystore.ts');
  const password = properties.get(`${store}.password`) ?? null;
  try {
    return read(java, `${store}.location=${location}`, bytes, password);
  } catch (cause) {
    throw cause instanceof ConfigError ? new ClientConfigError(cause.message, { cause }) : cause;
  }
}

export function parseOffset(text: string, nowMs = Date.now()): OffsetSpec {
  const spec = parseOffsetSpec(text, nowMs);
  if (spec === undefined) throw new UsageError(`'${text}' is not a valid offset: ${OFFSET_SPECS}`);
  return spec;
}
