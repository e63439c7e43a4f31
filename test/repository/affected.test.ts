/** Tests what `npm run test:affected` selects in this repository, and how it runs a manifest of tiny jobs in another. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { entriesAffectedBy } from '../../scripts/test/affected.mjs';
import { entries, filesOf } from '../../scripts/test/tiers.mjs';

const root = join(import.meta.dirname, '../..');

const selectedBy = (...files: string[]): string[] => [
  ...new Set(files.flatMap(entriesAffectedBy).map(({ name }) => name)),
];

describe('the selection', () => {
  test('has only suites for a change to the console', () => {
    const selected = selectedBy(...filesOf(['console/**/*.{ts,tsx,css}']));
    expect(selected).toContain('compat:console');
    expect(selected.filter((name) => !name.startsWith('compat:'))).toEqual([]);
  });

  test('has no simulation for a change to the docs', () => {
    const selected = selectedBy(...filesOf(['*.md', 'docs/**/*.md', '{src,protocol,test}/**/README.md']));
    expect(selected).toEqual(expect.arrayContaining(['compat:site', 'compat:first-steps']));
    const running = entries.filter(({ name }) => selected.includes(name)).flatMap(({ files }) => files);
    expect(running.filter((file) => file.includes('simulation') || file.includes('**'))).toEqual([]);
  });

  test('has each entry for a change to its own files', () => {
    const missed = entries.filter((entry) => {
      const [file] = filesOf(entry.files);
      return file !== undefined && !entriesAffectedBy(file).includes(entry);
    });
    expect(missed.map(({ name }) => name)).toEqual([]);
  });

  test('has every entry for a change to the protocol', () => {
    expect(selectedBy('protocol/errors.ts')).toHaveLength(entries.length);
  });

  test.each([
    ['src/broker/tier/tier.ts', 'simulation:tiered', 'simulation:raft'],
    ['src/broker/tier/a-deleted-file.ts', 'slow:tiering', 'compat:console'],
    ['src/broker/handlers/78-share-fetch.ts', 'compat:share-clients', 'simulation:transactions'],
    ['compat-tests/cluster/kills.test.ts', 'compat:kills', 'compat:failover'],
    ['compat-tests/cluster/Writer.java', 'compat:kills', 'compat:kafkajs'],
    ['compat-tests/clients/librdkafka/requirements.txt', 'compat:mirror', 'compat:console'],
    ['compat-tests/harness/chromium.ts', 'compat:console', 'compat:kills'],
    ['compat-tests/harness/vitest/pool.ts', 'compat:kills', 'simulation:cluster'],
    ['test/simulation/world.ts', 'simulation:cluster', 'compat:kafkajs'],
  ])('for %s has %s, but not %s', (file, wanted, unwanted) => {
    const selected = selectedBy(file);
    expect(selected).toContain(wanted);
    expect(selected).not.toContain(unwanted);
  });
});

// The runner stops a job with `ps` and signals, and the suites do not run on Windows.
describe.skipIf(process.platform === 'win32')('a run', () => {
  /** Each job runs this script, whose argument is its exit code. `wait` ends only once the file `.cache/go` exists. */
  const JOB = `
    import { existsSync } from 'node:fs';
    if (process.argv[2] !== 'wait') process.exit(Number(process.argv[2]));
    if (!existsSync('.cache/go')) setInterval(() => {}, 1000);`;

  const job = (seconds: number, argument = '0', more = {}) => ({
    tier: 'release',
    seconds,
    covers: ['src/a'],
    files: [],
    short: `job.mjs ${argument}`,
    ...more,
  });

  /** Creates a repository with the real runner, and these entries and files. `src/a` has an uncommitted change. */
  function repositoryWith(variants: object, files: Record<string, string> = {}) {
    const cwd = mkdtempSync(join(tmpdir(), 'samsa-affected-'));
    onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
    const write = (path: string, text: string): void => {
      mkdirSync(dirname(join(cwd, path)), { recursive: true });
      writeFileSync(join(cwd, path), text);
    };
    const copied = ['scripts/run-tier.mjs', 'scripts/{test,common}', 'compat-tests/harness/{chromium,install}.ts'];
    for (const path of filesOf(copied)) cpSync(join(root, path), join(cwd, path), { recursive: true });
    const manifest = { FIRST_SEED: 1, SHARED: [], simulations: {}, slowTests: {}, suites: {}, variants };
    const exports = Object.entries(manifest).map(([name, value]) => `export const ${name} = ${JSON.stringify(value)};`);
    write('test/manifest.ts', exports.join('\n'));
    write('package.json', '{ "type": "module", "kafkaRelease": "0.0.0" }');
    write('.gitignore', '.cache');
    write('job.mjs', JOB);
    for (const [path, text] of Object.entries(files)) write(path, text);

    const author = ['-c', 'user.name=Test', '-c', 'user.email=test@example.com', '-c', 'commit.gpgsign=false'];
    for (const command of ['init', 'add .', 'commit -m Begin']) {
      execFileSync('git', [...author, ...command.split(' ')], { cwd, stdio: 'pipe' });
    }
    write('src/a/new.ts', '');

    /** @param stopAt interrupts the run when it has printed this */
    const run = async (args: string[], stopAt?: string) => {
      const env = { ...process.env, KARAPACE_PYTHON: undefined };
      const child = spawn(process.execPath, ['scripts/run-tier.mjs', 'affected', ...args], { cwd, env });
      let output = '';
      for (const stream of [child.stdout, child.stderr]) {
        stream.on('data', (chunk) => {
          output += chunk;
          if (stopAt !== undefined && !child.killed && output.includes(stopAt)) child.kill('SIGINT');
        });
      }
      const [exitCode] = await once(child, 'close');
      const started = Array.from(output.matchAll(/^=== (?!plan|summary)(.*)/gm), ([, name]) => name);
      return { exitCode, output, started, summary: output.split('=== summary\n')[1]?.trimEnd().split('\n') };
    };
    return { cwd, run, write };
  }

  test('prints its plan, starts with the cheapest entry, and repeats it only after a change', async () => {
    const { run, write } = repositoryWith({ dear: job(90), cheap: job(30), other: job(1, '1', { covers: ['src/b'] }) });
    const first = await run(['HEAD']);
    expect(first).toMatchObject({
      exitCode: 0,
      started: ['cheap', 'dear'],
      summary: ['2 passed, 0 failed, 0 not run'],
    });
    expect(first.output).toMatch(/Expected time: 2\.0 min.*cheap passed after \d+ s \(estimate: 30 s\)/s);
    expect(await run(['HEAD'])).toMatchObject({ exitCode: 0, started: [] });
    write('docs/page.md', 'Some suites run the examples in the docs.');
    expect(await run(['HEAD'])).toMatchObject({ started: ['cheap', 'dear'] });
  });

  test('lists what it did not run, and does not succeed with an entry over the budget', async () => {
    const { run } = repositoryWith({ cheap: job(1), lacking: job(2, '0', { needs: ['karapace'] }), dear: job(7200) });
    expect(await run(['HEAD', '--budget', '60'])).toMatchObject({
      exitCode: 2,
      started: ['cheap'],
      summary: [
        'lacking not run because it needs KARAPACE_PYTHON',
        'dear not run because it would exceed the budget',
        '1 passed, 0 failed, 2 not run',
      ],
    });
  });

  test('continues after a failure, unless it has --bail', async () => {
    const { run } = repositoryWith({ broken: job(1, '1'), sound: job(2) });
    expect(await run(['HEAD', '--bail'])).toMatchObject({ exitCode: 1, started: ['broken'] });
    expect(await run(['HEAD'])).toMatchObject({ exitCode: 1, started: ['broken', 'sound'] });
  });

  test('resumes after an interruption', async () => {
    const { run, write } = repositoryWith({ first: job(1), second: job(2, 'wait'), third: job(3) });
    const interrupted = await run(['HEAD'], '=== second');
    expect(interrupted).toMatchObject({ exitCode: 2, started: ['first', 'second'] });
    expect(interrupted.summary?.at(-1)).toBe('1 passed, 0 failed, 2 not run');
    write('.cache/go', '');
    expect(await run(['HEAD'])).toMatchObject({ exitCode: 0, started: ['second', 'third'] });
  });

  test('selects the entries that still import or name a deleted module', async () => {
    const using = (name: string) => job(1, '0', { covers: [], files: [`test/${name}.test.ts`] });
    const { cwd, run } = repositoryWith(
      { imports: using('imports'), names: using('names'), other: using('other') },
      {
        'test/imports.test.ts': "import './helper.ts';",
        'test/names.test.ts': "fork('helper.ts');",
        'test/other.test.ts': '',
        'test/helper.ts': '',
      },
    );
    rmSync(join(cwd, 'test/helper.ts'));
    expect(await run(['HEAD'])).toMatchObject({ started: ['imports', 'names'] });
  });

  test('fails for an unknown commit', async () => {
    const { exitCode, output } = await repositoryWith({}).run(['mian']);
    expect([exitCode, output]).toEqual([1, expect.stringContaining('mian is not a commit')]);
  });
});
