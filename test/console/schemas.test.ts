import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import * as registry from '../../console/api/schemas.ts';
import { type DiffLine, diffLines, folded } from '../../console/format/diff.ts';
import { inImportOrder } from '../../console/format/schema-files.ts';
import { formatReferences, parseReferences, topicOf } from '../../console/format/schemas.ts';
import { reasonsOf } from '../../src/services/schema-registry/reasons.ts';
import { sharedHttp } from '../services/http/support.ts';

const startHttp = sharedHttp();
const MARKS = { same: ' ', added: '+', removed: '-', skipped: '@' };
const marked = (lines: readonly DiffLine[]) => lines.map(({ kind, text }) => MARKS[kind] + text);
const diffOf = (a: string, b: string) => diffLines([...a].join('\n'), [...b].join('\n'));

test('a diff uses the smallest possible number of edits', () => {
  expect(marked(diffOf('abcd', 'axcde'))).toEqual([' a', '-b', '+x', ' c', ' d', '+e']);
  // The example in Myers' paper, whose shortest edit script has five steps.
  expect(diffOf('abcabba', 'cbabac').filter(({ kind }) => kind !== 'same')).toHaveLength(5);
});

test('both texts can be reconstructed from their diff, even if they are too large to compare line by line', async () => {
  const check = (a: string, b: string): void => {
    const lines = diffOf(a, b);
    const without = (other: string) => lines.flatMap(({ kind, text }) => (kind === other ? [] : text)).join('');
    expect([without('added'), without('removed')]).toEqual([a, b]);
  };
  const text = fc.string({ unit: fc.constantFrom('a', 'b', 'c') });
  await fc.assert(fc.property(text, text, check));
  check('ab'.repeat(1500), 'ba'.repeat(1500));
  check('a'.repeat(1500), 'b'.repeat(1500));
});

test('a diff collapses unchanged lines that are far from any change', () => {
  expect(marked(folded(diffOf('abcdefg', 'abcdXfg'), 1))).toEqual(['@3 unchanged lines', ' d', '-e', '+X', ' f', ' g']);
});

test('the topic name is derived from the subject name, and formatted schema references can be parsed again', () => {
  expect(['a-b-value', 'a-key', '-value', 'shop.Address'].map(topicOf)).toEqual(['a-b', 'a', undefined, undefined]);
  const references = [{ name: 'shop/address.proto', subject: ':.eu:a@b', version: 2 }];
  expect(parseReferences(`\n${formatReferences(references)} \n`)).toEqual(references);
  expect(() => parseReferences('address')).toThrow('found address');
});

test.each(['orders-value', 'a/b', '.'])(
  'the schema subject %j can be checked for compatibility, registered and configured',
  async (subject) => {
    const { url } = await startHttp();
    const { fetch } = globalThis;
    vi.stubGlobal('fetch', (path: string, init: RequestInit) => fetch(new URL(path, `${url}/`), init));
    onTestFinished(() => void vi.unstubAllGlobals());
    const record = (...names: string[]) => ({
      schema: JSON.stringify({ type: 'record', name: 'Order', fields: names.map((name) => ({ name, type: 'int' })) }),
    });

    expect(await registry.checkSchema(subject, record('id'))).toEqual([]);
    expect(await registry.checkSchema(subject, { schema: '{' })).toEqual([expect.stringMatching(/^Invalid schema/)]);
    expect(await registry.registerSchema(subject, record('id'))).toMatchObject({ version: 1 });
    expect(reasonsOf(await registry.checkSchema(subject, record('id', 'total')))).toEqual([
      expect.stringMatching(/^Version 1: [^{]*total[^}]*$/),
    ]);
    await expect(registry.registerSchema(subject, record('id', 'total'))).rejects.toThrow(/incompatible/);

    await registry.setCompatibility(subject, 'NONE');
    expect([await registry.readCompatibility(subject), await registry.readCompatibility('other')]).toEqual([
      'NONE',
      'BACKWARD',
    ]);
    await registry.registerSchema(subject, record('id', 'total'));
    expect(await registry.listVersions(subject)).toEqual([1, 2]);
    expect(await registry.listLatest()).toContainEqual(expect.objectContaining({ subject, version: 2 }));
  },
);

test('chosen files get the names of their imports, and must have one main file', () => {
  const order = { name: 'ORDER.PROTO', text: 'import "shop/money.proto"; import "google/protobuf/any.proto";' };
  const money = { name: 'money.proto', text: '' };

  expect(inImportOrder([order, money])).toMatchObject([
    { name: 'shop/money.proto', schemaType: 'PROTOBUF', imports: [] },
    { name: 'ORDER.PROTO', imports: ['shop/money.proto'] },
  ]);
  expect(() => inImportOrder([money, { name: 'a.avsc', text: '"int"' }])).toThrow('Choose one');
  expect(() => inImportOrder([{ name: 'a.txt', text: '' }])).toThrow('a.txt is not a .proto or .avsc file');
});
