/**
 * Some documentation pages contain copies of code samples that a compatibility suite runs from another file. These
 * tests check that the copies match the originals.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const read = (path: string): string => readFileSync(join(import.meta.dirname, '../..', path), 'utf8');

test.each([
  ['docs/index.md', 'js', 'README.md'],
  ['docs/getting-started/quick-start-python.md', 'python', 'integrations/python/README.md'],
  ['docs/getting-started/quick-start-java.md', 'xml', 'integrations/jvm/README.md'],
  ['docs/getting-started/quick-start-java.md', 'java', 'integrations/jvm/src/test/java/example/OrderTest.java'],
])('%s: the %s sample is copied from %s', (page, language, source) => {
  const samples = [...read(page).matchAll(/^```(\w+)\n(.*?)^```$/gms)].filter((match) => match[1] === language);
  expect(samples).toHaveLength(1);
  expect(read(source)).toContain(samples[0]![2]);
});

test('docs/guides/testing/chaos.md starts with the service, the chaos file and the fix of examples/node', () => {
  const unindented = (path: string): string => read(path).replaceAll(/^ +/gm, '');
  const samples = [...unindented('docs/guides/testing/chaos.md').matchAll(/^```(?:ts|yaml)\n(.*?)^```$/gms)];
  for (const [index, file] of ['billing.ts', 'samsa-chaos.yaml', 'billing-fixed.ts'].entries()) {
    expect(unindented(`examples/node/${file}`)).toContain(samples[index]![1]);
  }
});

test('the installation steps refer to the current Samsa version', () => {
  const pages = ['quick-start-node', 'quick-start-java', 'installing'].map((page) =>
    read(`docs/getting-started/${page}.md`),
  );
  const versions = pages.join('\n').match(/(?<=samsa-(kafka-|junit-)?|<version>)\d+\.\d+\.\d+/g);
  expect(new Set(versions)).toEqual(new Set([JSON.parse(read('package.json')).version]));
});
