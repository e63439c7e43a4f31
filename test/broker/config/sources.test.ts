/** `properties-files.json` records how Java parsed these files (generators/PropertiesFiles.java). */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, sep } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { loadBrokerConfig } from '../../../src/broker/config/load-broker-config.ts';
import { parsePropertiesFile } from '../../../src/broker/config/sources/properties-file.ts';
import { parseProperties } from '../../../src/common/config/properties.ts';

describe('parseProperties matches java.util.Properties', () => {
  test.each([
    ['a=b', { a: 'b' }],
    ['  a = b c  ', { a: 'b c  ' }],
    ['a:b', { a: 'b' }],
    ['a b', { a: 'b' }],
    ['a', { a: '' }],
    ['a==b', { a: '=b' }],
    ['a = = b', { a: '= b' }],
    ['# c\n! d\n\na=1\r\nb=2\rc=3', { a: '1', b: '2', c: '3' }],
    ['a=1,\\\n   2,\\\n   3', { a: '1,2,3' }],
    ['a=1\\\\\nb=2', { a: '1\\', b: '2' }],
    ['a\\=b\\ c=d', { 'a=b c': 'd' }],
    ['a=\\u00e9\\t\\n\\q', { a: 'é\t\nq' }],
    ['a=1\na=2', { a: '2' }],
    ['a=1\\\n# not a comment', { a: '1# not a comment' }],
    ['a=C:\\\\dir', { a: 'C:\\dir' }],
  ])('for the input %j', (text, entries) => {
    expect(Object.fromEntries(parseProperties(text))).toEqual(entries);
  });
});

const golden: readonly { readonly base64: string; readonly entries: Readonly<Record<string, string>> }[] = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../golden/properties-files.json'), 'utf8'),
);

test.each(golden)(
  'a properties file with the bytes $base64 (in base64) is parsed as Java parses it',
  ({ base64, entries }) => {
    expect(Object.fromEntries(parsePropertiesFile(Buffer.from(base64, 'base64'), 'a.properties').entries)).toEqual(
      entries,
    );
  },
);

describe('a UTF-8 path in a properties file', () => {
  /** "é" is two bytes in UTF-8, which Java reads as "Ã©". */
  const UTF_8 = 'données';
  const LATIN_1 = 'donnÃ©es';

  function logDirOf(make: (root: string) => void, text = (root: string) => `log.dirs=${root}/${UTF_8}/kafka`) {
    const root = mkdtempSync(join(tmpdir(), 'samsa-paths-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    make(root);
    const file = join(root, 'server.properties');
    // A backslash is an escape character in a properties file.
    writeFileSync(file, text(root.replaceAll(sep, '/')));
    const { config, warnings } = loadBrokerConfig({ files: [file] });
    return { logDir: config.logDirs[0]!.slice(root.length + 1).replaceAll(sep, '/'), warnings };
  }
  const format = (root: string, name: string): void => {
    mkdirSync(join(root, name, 'kafka'), { recursive: true });
    writeFileSync(join(root, name, 'kafka', 'meta.properties'), 'version=1');
  };

  test('is read as Latin-1 if Apache Kafka has already created the directory under that name, and a warning shows how to escape the path', () => {
    const { logDir, warnings } = logDirOf((root) => {
      format(root, LATIN_1);
      mkdirSync(join(root, UTF_8, 'kafka'), { recursive: true });
    });
    expect(logDir).toBe(`${LATIN_1}/kafka`);
    expect(warnings).toEqual([
      expect.stringMatching(/ Write .*\/donn\\u00c3\\u00a9es\/kafka so that both use the same/),
    ]);
  });

  test('is read as UTF-8 if the directory with that name holds the data', () => {
    const make = (root: string): void => {
      mkdirSync(join(root, LATIN_1, 'kafka'), { recursive: true });
      format(root, UTF_8);
    };
    expect(logDirOf(make).logDir).toBe(`${UTF_8}/kafka`);
  });

  test('is read as UTF-8 or Latin-1, depending on which of the two paths has an existing mount point', () => {
    expect(logDirOf((root) => mkdirSync(join(root, UTF_8))).logDir).toBe(`${UTF_8}/kafka`);
  });

  test('is decoded as in Apache Kafka if neither directory exists', () => {
    expect(logDirOf(() => {}).logDir).toBe(`${LATIN_1}/kafka`);
  });

  test('is rejected if the UTF-8 and Latin-1 decodings both name a directory with data', () => {
    const make = (root: string): void => {
      format(root, UTF_8);
      format(root, LATIN_1);
    };
    expect(() => logDirOf(make)).toThrow(/^log\.dirs: both .* hold a broker's data/);
  });

  test('is unambiguous when written with Unicode escapes', () => {
    const escaped = (root: string): string => `log.dirs=${root}/donn\\u00e9es/kafka`;
    expect(logDirOf((root) => format(root, LATIN_1), escaped)).toEqual({ logDir: `${UTF_8}/kafka`, warnings: [] });
  });
});
