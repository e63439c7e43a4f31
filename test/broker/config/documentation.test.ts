import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { STRUCTURED } from '../../../src/broker/config/broker-config.ts';
import { groupKeys } from '../../../src/broker/config/group-config.ts';
import { propertiesFromEnvironment } from '../../../src/broker/config/sources/environment.ts';
import { IMPLEMENTED_KEYS, IMPLEMENTED_TOPIC_KEYS } from '../../../src/common/config/catalogue/implemented.ts';
import { CAPPED_WHILE_UNSET, samsaDefaults } from '../../../src/common/config/samsa-defaults.ts';
import { findBrokerKey } from '../../../src/common/config/settings.ts';
import { findTopicKey } from '../../../src/common/config/topic-keys.ts';
import { guides } from '../../support/guides.ts';
import { configurationDoc } from './configuration-doc.ts';

test('docs/reference/configuration.md matches the code (regenerate with vitest -u)', async () => {
  await expect(configurationDoc()).toMatchFileSnapshot('../../../docs/reference/configuration.md');
});

test("docs/reference/differences.md lists every default that differs from Kafka's", () => {
  const page = readFileSync(join(import.meta.dirname, '../../../docs/reference/differences.md'), 'utf8');
  const keys = [...Object.keys(samsaDefaults), ...CAPPED_WHILE_UNSET];
  expect(keys.filter((key) => !page.includes(`\`${key}\``))).toEqual([]);
});

test('docs/reference/configuration.md describes every broker key that a guide uses', () => {
  const read = (path: string) => readFileSync(join(import.meta.dirname, '../../..', path), 'utf8');
  const pages = ['README.md', ...guides()].filter((path) => !/^docs\/(reference|maintainers)\//.test(path));
  const text = pages.map(read).join('\n');
  const variables = new Set(text.match(/\bKAFKA_[A-Z_]+/g));
  const words = text.match(/[a-z]\w*(\.\w+)*/g)!;
  // A key may have a listener prefix, or be spelled as an environment variable.
  const isUsed = (key: string) =>
    words.some((word) => word === key || (word.startsWith('listener.name.') && word.endsWith(`.${key}`))) ||
    ['KAFKA_', 'KAFKA_CFG_'].some((prefix) => variables.has(prefix + key.toUpperCase().replaceAll('.', '_')));

  const table = /^## Broker keys$.*?^## /ms.exec(configurationDoc())![0];
  const rows = Array.from(table.matchAll(/^\| `(.+?)` .*\|(.*)\|$/gm), ([, key, description]) => ({
    key: key!,
    description: description!.trim(),
  }));
  const used = rows.filter(({ key }) => isUsed(key));
  expect(used.map(({ key }) => key)).toContain('advertised.listeners');
  expect(used.filter(({ description }) => description === '')).toEqual([]);
});

test('every config key that is listed as implemented is read somewhere in the source code', () => {
  const source = readSources(join(import.meta.dirname, '../../../src'));
  const throughTopics = IMPLEMENTED_TOPIC_KEYS.flatMap((name) => findTopicKey(name)!.brokerKeys ?? []);
  // Broker defaults and limits for group configs are looked up by names derived from the group config names.
  const throughGroups = [...groupKeys.keys()].flatMap((name) =>
    ['.', '.min.', '.max.'].map((bound) => `group.${name.replace('.', bound)}`),
  );
  // These keys do not appear literally in the source: they are passed to the OAuth client as a group, and it looks them
  // up by suffix.
  const ofAssertions = IMPLEMENTED_KEYS.filter((key) => key.startsWith('sasl.oauthbearer.assertion.'));
  const elsewhere: ReadonlySet<string> = new Set([...STRUCTURED, ...ofAssertions, ...throughTopics, ...throughGroups]);
  const unread = IMPLEMENTED_KEYS.filter((key) => {
    const field = key.replace(/\.([a-z])/g, (_, letter: string) => letter.toUpperCase());
    return !elsewhere.has(key) && !new RegExp(`\\b${field}\\b|'${key}'`).test(source);
  });
  expect(unread).toEqual([]);
});

test('every SAMSA_ variable in the docs sets a config key or belongs to a CLI command', () => {
  const root = join(import.meta.dirname, '../../..');
  const text = ['README.md', ...guides()].map((path) => readFileSync(join(root, path), 'utf8')).join('\n');
  const names = [...new Set(text.match(/\bSAMSA_[A-Z_]+/g))];
  expect(names).toContain('SAMSA_HTTP_LISTENERS');
  const keys = names.flatMap((name) => [...propertiesFromEnvironment({ [name]: 'x' }).keys()]);
  expect(keys.filter((key) => findBrokerKey(key) === undefined)).toEqual([]);
});

/** Reads all source files in src/, except those that only list the config keys. */
function readSources(directory: string): string {
  return readdirSync(directory, { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile() && entry.name.endsWith('.ts'))
    .filter((entry) => !entry.parentPath.endsWith('catalogue'))
    .map((entry) => readFileSync(join(entry.parentPath, entry.name), 'utf8'))
    .join('\n');
}
