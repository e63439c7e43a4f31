/**
 * Reads the same files as the start scripts of the Apache Kafka and Confluent images: keystores, their passwords and
 * the JVM's JAAS file.
 */

import { existsSync, readFileSync } from 'node:fs';
import { isAbsolute, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { scramMechanisms } from '../../../../protocol/sasl/scram.ts';
import { ConfigError } from '../../../common/config/config-error.ts';
import { JaasError, parseJaasFile } from '../../../common/config/jaas.ts';
import { listenerPrefix } from '../../../common/config/listener-values.ts';
import { parseEndpoints, parseProtocolMap } from '../../../common/config/listeners.ts';
import { defaultText } from '../../../common/config/settings.ts';
import { splitList } from '../../../common/config/value.ts';
import { decodeText, EncodingError, toUtf8 } from '../../../common/platform/decode-text.ts';
import { whyUnreadable } from '../../../common/platform/files/disk-advice.ts';
import { OAUTH_MODULE } from '../security/oauth-config.ts';
import { PLAIN_MODULE, SCRAM_MODULE } from '../security/sasl-config.ts';

/**
 * The directory where Compose files usually mount secrets. A variable can give either a file name in this directory or
 * an absolute path.
 */
const SECRETS = '/etc/kafka/secrets';
const LOGIN_CONFIG = /(?:^|\s)-Djava\.security\.auth\.login\.config==?(\S+)/g;

/**
 * Replaces `KAFKA_SSL_KEYSTORE_FILENAME`, `KAFKA_SSL_KEY_CREDENTIALS` and similar entries with the corresponding config
 * keys. Throws `ConfigError` if a file cannot be read.
 */
export function readImageSecrets(entries: Map<string, string>): void {
  const isUsed = ['listeners', 'advertised.listeners', 'listener.security.protocol.map'].some((key) =>
    entries.get(key)?.includes('SSL'),
  );
  const requestsCertificates = /required|requested/.test(entries.get('ssl.client.auth') ?? '');
  for (const store of ['keystore', 'truststore']) {
    const isRead = isUsed && (store === 'keystore' || requestsCertificates);
    take(entries, `ssl.${store}.filename`, isRead, (name) =>
      entries.set(`ssl.${store}.location`, resolve(SECRETS, name)),
    );
    const passwords = store === 'keystore' ? ['ssl.keystore', 'ssl.key'] : ['ssl.truststore'];
    for (const key of passwords) {
      take(entries, `${key}.credentials`, isRead, (name) =>
        entries.set(`${key}.password`, readPassword(variable(`${key}.credentials`), name)),
      );
    }
  }
}

function take(entries: Map<string, string>, key: string, isRead: boolean, use: (name: string) => void): void {
  const name = entries.get(key);
  entries.delete(key);
  if (name && isRead) use(name);
}

function readPassword(source: string, name: string): string {
  const path = resolve(SECRETS, name);
  // The name is not shown, because it may be the password itself.
  if (!isAbsolute(name) && !existsSync(path)) {
    throw new ConfigError(
      `${source} names no file in ${SECRETS}. Set it to the name of the file that holds the password.`,
    );
  }
  return read(source, path, decodeText).replace(/(?:\r?\n)+$/, '');
}

function variable(key: string): string {
  return `KAFKA_${key.toUpperCase().replaceAll('.', '_')}`;
}

/**
 * Maps each JAAS login module to the SASL mechanisms it serves. For those mechanisms, the module provides the users and
 * the broker's own client credentials.
 */
const MECHANISMS = new Map([
  [PLAIN_MODULE, ['plain']],
  [OAUTH_MODULE, ['oauthbearer']],
  [SCRAM_MODULE, scramMechanisms.map(({ name }) => name.toLowerCase())],
]);

/**
 * Reads the JAAS file named in `KAFKA_OPTS=-Djava.security.auth.login.config=…` and returns a `sasl.jaas.config` for
 * each SASL listener that has none. As in Kafka, the `<listener>.KafkaServer` section overrides `KafkaServer`. Throws
 * `ConfigError`.
 */
export function readJaasFile(options: string, given: ReadonlyMap<string, string>): Map<string, string> {
  const found = new Map<string, string>();
  const location = [...options.matchAll(LOGIN_CONFIG)].at(-1)?.[1];
  const withSasl = location === undefined ? [] : listenersWithSasl(given);
  if (location === undefined || withSasl.length === 0) return found;
  const path = location.startsWith('file:') ? fileURLToPath(location) : resolve(location);
  const sections = sectionsOf(path);
  for (const name of withSasl) {
    const keyOf = (mechanism: string): string => `${listenerPrefix(name)}${mechanism}.sasl.jaas.config`;
    if ([...MECHANISMS.values()].flat().some((mechanism) => given.has(keyOf(mechanism)))) continue;
    const own = `${name.toLowerCase()}.KafkaServer`;
    const section = sections.get(own) ?? sections.get('KafkaServer');
    if (section === undefined) {
      throw new ConfigError(`${path} (from KAFKA_OPTS) has no section named KafkaServer or ${own}.`);
    }
    for (const [loginModule, mechanisms] of MECHANISMS) {
      const options = section
        .filter((entry) => entry.loginModule === loginModule)
        .flatMap((entry) => [...entry.options].map(([option, value]) => ` ${quoted(option)}=${quoted(value)}`));
      if (options.length === 0) continue;
      if (options.some((option) => option.includes('\ufffd'))) {
        throw new ConfigError(`${path} (from KAFKA_OPTS) is not UTF-8. Save it with the encoding UTF-8.`);
      }
      for (const mechanism of mechanisms) found.set(keyOf(mechanism), `${loginModule} required${options.join('')};`);
    }
  }
  return found;
}

/**
 * Returns the names of the listeners that use SASL, including those that this node uses to connect to remote
 * controllers.
 */
function listenersWithSasl(given: ReadonlyMap<string, string>): string[] {
  const map = 'listener.security.protocol.map';
  const protocols = parseProtocolMap(map, given.get(map) ?? defaultText(map) ?? '');
  const own = parseEndpoints('listeners', splitList(given.get('listeners') ?? '')).map(({ name }) => name);
  const controllerNames = splitList(given.get('controller.listener.names') ?? '').map((name) => name.toUpperCase());
  return [...new Set([...own, ...controllerNames])].filter((name) => protocols.get(name)?.startsWith('SASL'));
}

function sectionsOf(path: string): ReturnType<typeof parseJaasFile> {
  try {
    return parseJaasFile(read('KAFKA_OPTS', path, jaasText));
  } catch (cause) {
    if (!(cause instanceof JaasError)) throw cause;
    throw new ConfigError(`${path} (from KAFKA_OPTS) is not a valid JAAS file: ${cause.message}.`, { cause });
  }
}

function quoted(text: string): string {
  return `"${text.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n').replaceAll('\r', '\\r')}"`;
}

/** Invalid bytes do not matter in a comment, so only the options are validated, after parsing. */
function jaasText(bytes: Buffer, name: string): string {
  return toUtf8(bytes, name).toString();
}

function read(name: string, path: string, decode: typeof decodeText): string {
  try {
    return decode(readFileSync(path), `${path} (from ${name})`);
  } catch (cause) {
    if (cause instanceof EncodingError) throw new ConfigError(`${cause.message}.`, { cause });
    throw new ConfigError(`${path} (from ${name}) cannot be read: ${whyUnreadable(cause)}.`, { cause });
  }
}
