/**
 * Reads .properties files as Java does: as Latin-1, with `\u00e9` for other characters. If an editor saved a file as
 * UTF-8, Apache Kafka reads "é" as "Ã©" and creates directories with that name. Both spellings may exist on a disk, so
 * a path becomes the one that exists.
 */
import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { ConfigError } from '../../../common/config/config-error.ts';
import { parseProperties } from '../../../common/config/properties.ts';
import { splitList } from '../../../common/config/value.ts';

export interface PropertiesFile {
  readonly entries: ReadonlyMap<string, string>;
  /** Messages about paths with two spellings. */
  readonly warnings: readonly string[];
}

const PATH_KEY = /^(?:.*\.)?(?:log\.dirs?|metadata\.log\.dir|ssl\.(?:keystore|truststore)\.location)$/;
/** Editors on Windows write it before UTF-8. */
const BYTE_ORDER_MARK = /^\xef\xbb\xbf/;
const UTF_8 = new TextDecoder('utf-8', { fatal: true });

/**
 * Throws `ConfigError` if the file is in another encoding, or if both spellings of a path contain a broker's data.
 * @param file its path, for messages
 */
export function parsePropertiesFile(bytes: Buffer, file: string): PropertiesFile {
  // Java would read keys with a zero byte after each letter, and know none of them.
  if (bytes.includes(0)) {
    throw new ConfigError(
      `The configuration file ${file} is not saved as ASCII or UTF-8, but probably as UTF-16 ("Unicode" in editors on ` +
        'Windows, and what PowerShell writes with >). Save it as UTF-8.',
    );
  }
  const entries = parseProperties(bytes.toString('latin1').replace(BYTE_ORDER_MARK, ''));
  const warnings: string[] = [];
  for (const [key, value] of entries) {
    if (!PATH_KEY.test(key)) continue;
    const paths = splitList(value).map((path) => {
      const asUtf8 = readAsUtf8(path);
      if (asUtf8 === path) return path;
      const chosen = existingOf(key, path, asUtf8);
      warnings.push(
        `${key}=${asUtf8}: Java reads this file as Latin-1, so to Apache Kafka the path is ${path}. Samsa uses ${chosen}. ` +
          `Write ${escaped(chosen)}, which is the same path to both.`,
      );
      return chosen;
    });
    entries.set(key, paths.join(','));
  }
  return { entries, warnings };
}

/** Decodes text as UTF-8 that was read as Latin-1. Returns it unchanged if it is not UTF-8. */
function readAsUtf8(text: string): string {
  if (!/[\x80-\xff]/.test(text) || /[^\0-\xff]/.test(text)) return text;
  try {
    return UTF_8.decode(Buffer.from(text, 'latin1'));
  } catch {
    return text;
  }
}

/** The path that contains a broker's data; else the path of which more directories exist; else Java's. */
function existingOf(key: string, java: string, asUtf8: string): string {
  const [ofJava, ofUtf8] = [java, asUtf8].map((path) => existsSync(join(path, 'meta.properties')));
  if (ofJava && ofUtf8) {
    throw new ConfigError(
      `${key}: both ${java} and ${asUtf8} hold a broker's data. Apache Kafka uses the first. Write ${escaped(java)} or ` +
        `${escaped(asUtf8)}.`,
    );
  }
  if (ofJava || ofUtf8) return ofJava ? java : asUtf8;
  return missingParts(asUtf8) < missingParts(java) ? asUtf8 : java;
}

/** The number of missing directories in a path. */
function missingParts(path: string): number {
  let count = 0;
  for (let part = resolve(path); !existsSync(part) && part !== dirname(part); part = dirname(part)) count++;
  return count;
}

function escaped(path: string): string {
  return path.replace(/[^\0-\x7f]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
