/**
 * `samsa chaos` finds the bugs of catalogue.py, which need other batches or a redelivery. It passes uploader.py, whose
 * output is meant to depend on the batches, and the guide's line for that hides no bug.
 *
 *   --targeted   injects only the fault that exposes each bug, instead of the default plan
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, test } from 'vitest';
import { folder } from '../../harness/install.ts';
import { freePort } from '../../harness/ports.ts';
import { isShort, suiteOptions } from '../../harness/suite.ts';
import { blockOf } from '../../packaging/sample-output.ts';
import { assertFails, assertPasses, chaosWith, HERE, Project, type Result } from './support.ts';

const { targeted } = suiteOptions({ targeted: { type: 'boolean', default: isShort } });

const GUIDE_FILE = blockOf('docs/guides/testing/chaos.md', 'An uploader', 'yaml');
const AT_ONCE = 'rebatch:at-once:1';

const change = (key: string, action: string, title?: string) => ({ key, value: { json: { action, title } } });
/** In the usual three waves, the tombstone starts a batch, and the removed product returns in a later one. */
const CHANGES = [
  change('tea', 'add', 'Assam'),
  change('jam', 'add', 'Plum'),
  change('tea', 'rename', 'Darjeeling'),
  change('jam', 'remove'),
  { key: 'jam', value: null },
  change('oat', 'add', 'Porridge'),
  change('jam', 'add', 'Quince'),
  change('rye', 'add', 'Crispbread'),
];

const sql = (statement: string): string =>
  `python -c "import sqlite3; [print(*row, sep='|') for row in sqlite3.connect('catalogue.db', timeout=60).execute('${statement}')]"`;

function catalogue(bug: string, fault: string): Promise<Result> {
  const project = new Project({
    command: ['python', folder(HERE, 'catalogue.py'), bug],
    before: `rm -f catalogue.db*; ${sql('CREATE TABLE products (sku PRIMARY KEY, title)')}`,
    state: sql('SELECT * FROM products'),
    topics: [{ name: 'products', records: CHANGES }],
  });
  return project.report(chaosWith(targeted ? fault : undefined));
}

async function uploader(bug: string, line: string, file = GUIDE_FILE): Promise<Result> {
  const API_PORT = String(await freePort());
  const project = new Project(file.replace('uploader.py', `uploader.py ${bug}`).replace('18080', API_PORT), {
    API_PORT,
  });
  project.write('uploader.py', readFileSync(folder(HERE, 'uploader.py'), 'utf8'));
  return project.report(line);
}

// The scenarios spend most of their time waiting.
describe.concurrent('an uploader', () => {
  test("passes with the guide's file", async () => {
    assertPasses(await uploader('', chaosWith(targeted ? 'kill:before-commit:1' : undefined)));
  });

  test("is asked for the guide's line if the file lacks it, and fails after a no", async () => {
    const [yes] = /^accept: \[.*]/m.exec(GUIDE_FILE)!;
    const { code, error, details } = await uploader('', chaosWith(AT_ONCE), GUIDE_FILE.replace(yes, ''));
    assert.equal(code, 2, details);
    const entriesOf = (line = '') => line.slice('accept: ['.length, -1).split(', ').sort();
    assert.deepEqual(entriesOf(error?.message.split('\n').at(-1)), entriesOf(yes));

    const [no] = /^reject: .*/m.exec(error!.message) ?? assert.fail(error?.message);
    const result = await uploader('', chaosWith(AT_ONCE), GUIDE_FILE.replace(yes, no));
    assertFails(result, 'changed', /share a batch/);
    assert.ok(result.runs.at(-1)?.timeline.includes('-- the input arrives as one backlog'), result.details);
  });

  for (const [bug, fault, cause] of [
    ['commits-first', 'kill:after-commit:1', /committed before the work/],
    ['counts-files', 'kill:after-commit:1', undefined],
    ['one-per-key', AT_ONCE, undefined],
  ] as const) {
    test(`with the bug ${bug} fails despite that line`, async () => {
      assertFails(await uploader(bug, chaosWith(targeted ? fault : undefined)), 'lost', cause);
    });
  }
});

describe.concurrent('a catalogue', () => {
  test('that is correct passes', async () => assertPasses(await catalogue('', 'kill:after-commit:1@at-once')));

  for (const [bug, fault, problem, cause] of [
    ['removes-last', AT_ONCE, 'lost', /share a batch/],
    ['commits-skipped', 'kill:after-commit:1@at-once', 'lost', /committed before the work/],
    ['plain-insert', 'kill:before-commit:1', 'stuck', /delivered again.* not idempotent(?!.*--timeout)/],
  ] as const) {
    test(`with the bug ${bug} fails`, async () => assertFails(await catalogue(bug, fault), problem, cause));
  }
});
