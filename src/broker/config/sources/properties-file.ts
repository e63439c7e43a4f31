/**
 * Reads .properties files as Java does: as Latin-1, with escapes such as `\u00e9` for other characters. If a file was
 * saved as UTF-8, Apache Kafka reads "é" as "Ã©" and creates directories with that name. Either spelling may exist on
 * disk, so a path resolves to whichever exists.
 */
import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { ConfigError } from '../../../common/config/config-error.ts';
import { parseProperties } from '../../../common/config/properties.ts';
import { splitList } from '../../../common/config/value.ts';
import { decodeLatin1, decodeText, EncodingError } from '../../../common/platform/decode-text.ts';
import { javaTrim } from '../../../common/text/java-trim.ts';

export interface PropertiesFile {
  readonly entries: ReadonlyMap<string, string>;
  /** Warnings about paths that differ depending on whether the file is decoded as Latin-1 or UTF-8. */
  readonly warnings: readonly string[];
}

const PATH_KEY = /^(?:.*\.)?(?:log\.dirs?|metadata\.log\.dir|ssl\.(?:keystore|truststore|key)\.location)$/;

/**
 * Parses a .properties file. Throws `ConfigError` if the file has an unsupported encoding, or if the Latin-1 and UTF-8
 * decodings of a path both refer to directories that contain broker data.
 * @param file the file path, used in error messages and warnings
 * @param verbatimKeys the keys whose values are UTF-8 without escapes
 */
export function parsePropertiesFile(bytes: Buffer, file: string, verbatimKeys?: ReadonlySet<string>): PropertiesFile {
  const entries = entriesOf(bytes, file, verbatimKeys);
  const warnings: string[] = [];
  for (const [key, value] of entries) {
    if (!PATH_KEY.test(key)) continue;
    const paths = splitList(value).map((path) => {
      if (/^["']/.test(path) && !existsSync(path)) {
        throw new ConfigError(
          `${key} in ${file} starts with a quote, which would be part of the path. Remove the quotes.`,
        );
      }

      const asUtf8 = readAsUtf8(path);
      if (asUtf8 === path) return path;
      const chosen = existingOf(key, path, asUtf8);
      warnings.push(
        `${key}=${asUtf8}: Java reads this file as Latin-1, so to Apache Kafka the path is ${path}. Samsa uses ${chosen}. ` +
          `Write ${escaped(chosen)} so that both use the same path.`,
      );
      return chosen;
    });
    entries.set(key, paths.join(','));
  }
  return { entries, warnings };
}

/** Parses a client's properties file. Like Kafka's tools, it ignores whitespace around a value. */
export function parseClientPropertiesFile(bytes: Buffer, file: string, verbatimKeys: ReadonlySet<string>) {
  const { entries } = parsePropertiesFile(bytes, file, verbatimKeys);
  return [...entries].map(([key, value]) => [key, javaTrim(value)] as const);
}

function entriesOf(bytes: Buffer, file: string, verbatimKeys?: ReadonlySet<string>): Map<string, string> {
  try {
    const entries = parseProperties(decodeLatin1(bytes, file), verbatimKeys);
    for (const [key, value] of entries) {
      if (verbatimKeys?.has(key)) entries.set(key, decodeText(Buffer.from(value, 'latin1'), `${key} in ${file}`));
    }
    return entries;
  } catch (cause) {
    throw cause instanceof EncodingError ? new ConfigError(`${cause.message}.`, { cause }) : cause;
  }
}

/** Reinterprets a Latin-1 string as UTF-8. Returns the string unchanged if it is not valid UTF-8. */
function readAsUtf8(text: string): string {
  if (!/[\x80-\xff]/.test(text) || /[^\0-\xff]/.test(text)) return text;
  try {
    return decodeText(Buffer.from(text, 'latin1'), 'the path');
  } catch {
    return text;
  }
}

/**
 * Chooses between the Latin-1 (Java) and UTF-8 decodings of a path. Prefers the path that contains broker data, then
 * the one with fewer missing directories, and finally the Latin-1 one.
 */
function existingOf(key: string, java: string, asUtf8: string): string {
  const [javaHasData, utf8HasData] = [java, asUtf8].map((path) => existsSync(join(path, 'meta.properties')));
  if (javaHasData && utf8HasData) {
    throw new ConfigError(
      `${key}: both ${java} and ${asUtf8} hold a broker's data. Apache Kafka uses the first. Write ${escaped(java)} or ` +
        `${escaped(asUtf8)}.`,
    );
  }
  if (javaHasData || utf8HasData) return javaHasData ? java : asUtf8;
  return missingParts(asUtf8) < missingParts(java) ? asUtf8 : java;
}

/** Counts how many of the directories along a path do not exist. */
function missingParts(path: string): number {
  let count = 0;
  for (let part = resolve(path); !existsSync(part) && part !== dirname(part); part = dirname(part)) count++;
  return count;
}

function escaped(path: string): string {
  return path.replace(/[^\0-\x7f]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
