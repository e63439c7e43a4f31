/**
 * Runs every code block of the README and two quick starts in order, in a copy of the clone, as a newcomer would.
 * Only the ports are changed. The clone has an awkward path, and the shell has an application's variables.
 */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeAll, test } from 'vitest';
import { root } from '../../scripts/common/project.mjs';
import { killGroup, onExit, removeDirectory, temporaryDirectory } from '../harness/cleanup.ts';
import { outputOf } from '../harness/commands.ts';
import { run } from '../harness/install.ts';
import { freePort } from '../harness/ports.ts';
import { fullTest } from '../harness/suite.ts';
import { until } from '../harness/wait.ts';
import { assertShows, blockOf } from './sample-output.ts';
import { checkConsole, started } from './support.ts';

/**
 * The output expected from each page. There is one expected string for each way of using the broker that the page
 * documents.
 */
const pages = {
  'README.md': ['pass 1', 'the orders of staging are there', 'en says Hello', '"value":"Hello"'],
  'docs/getting-started/quick-start.md': ['de says Hallo', '"value":"Bonjour"', 'partition 0, offset 0: Hello, Samsa'],
  'docs/getting-started/quick-start-node.md': ['1 passed'],
};
/** npm contacts the registry only for packages that are not cached. */
const quickNpm = { npm_config_audit: 'false', npm_config_fund: 'false', npm_config_prefer_offline: 'true' };
/** Variables that applications use for themselves. */
const clutter = {
  KAFKA_HOST: 'localhost',
  KAFKA_TLS_ENABLED: 'false',
  KAFKA_COMPRESSION_TYPE: 'none',
  CLUSTER_ID: 'dev',
};
const FILL_STAGING = 'for topic in orders refunds; do echo tea | npx samsa-kafka produce "$topic"; done';
const startLimitMs = 120_000;
const pageLimitMs = 400_000;

const clone = join(temporaryDirectory('first-steps'), 'OneDrive - Example, Inc', 'Zoë (work)', 'samsa');

// Copies the repository without its build output, which the first command creates.
beforeAll(() => {
  for (const file of run('git', ['ls-files', '-co', '--exclude-standard', '-z']).split('\0').filter(Boolean)) {
    mkdirSync(dirname(join(clone, file)), { recursive: true });
    cpSync(join(root, file), join(clone, file));
  }
  symlinkSync(join(root, 'node_modules'), join(clone, 'node_modules'), 'junction');
});

test('npm run demo finds the bug as the pages show, and the commands that it prints pass the fix', async () => {
  const shell = (line: string) => outputOf(['sh', '-c', `${line} 2>&1`], { cwd: clone, env: clutter });
  const heading = 'It shows you where you lose records';
  const output = await shell(demoUnder(heading));
  assertShows('README.md', heading, output);
  assertShows('docs/guides/testing/chaos.md', 'Find the bug', output);
  assertShows('docs/getting-started/quick-start-node.md', 'Find a bug', output);

  const [replay, ourFix = ''] = output.match(/(?<=^ {2})np[mx] .*/gm) ?? [];
  const example = join(clone, 'examples', 'node');
  cpSync(join(example, 'billing-fixed.ts'), join(example, 'billing.ts'));
  const outputs = await Promise.all([shell(ourFix), shell(`${replay} --runs 1`)]);
  for (const each of outputs) assert.match(each, /✓ 1\/1 kill it after commit 1 is applied/);
  assert.match(outputs[0], /^\$ .* billing-fixed\.ts$/m);
});

test('npm run demo:console serves the console with live orders, a schema, and the finding that the pages show', async () => {
  const heading = 'It tells you why your consumer gets nothing';
  const options = { cwd: clone, env: { ...process.env, ...clutter } };
  const demo = await started(['sh', '-c', demoUnder(heading)], /--to earliest/, options);
  try {
    assertShows('README.md', heading, demo.log());
    assertShows('docs/getting-started/quick-start.md', 'Find a mistake', demo.log());
    const url = /http:[^,]+/.exec(demo.log())![0];
    const get = async (path: string) => (await fetch(url + path)).text();
    await checkConsole(url);
    assert.match(await get('/findings'), /starts-at-latest/);
    assert.match(await get('/subjects'), /orders-value/);
    const countOrders = async () => (await get('/consume?topic=orders')).split('"offset"').length;
    const before = await countOrders();
    await until('another order', async () => (await countOrders()) > before);
  } finally {
    await demo.stop();
  }
});

test.each(Object.entries(pages))('%s', follow);

fullTest('the same pages after npm version', async () => {
  writeFileSync(join(clone, 'CHANGELOG.md'), '## Unreleased\n');
  run(process.execPath, ['scripts/release/version.mjs', 'prepare', 'git@github.com:example/samsa.git'], { cwd: clone });
  for (const [page, printed] of Object.entries(pages)) await follow(page, printed);
});

/** The last line of the README's code block. After the first release, the lines before it clone the repository. */
function demoUnder(heading: string): string {
  return blockOf('README.md', heading, 'sh').trim().split('\n').at(-1)!;
}

async function follow(page: string, printed: string[]): Promise<void> {
  removeDirectory(join(clone, 'samsa-data'));
  removeDirectory(join(clone, 'test', 'staging'));
  const port = await freePort();
  const httpPort = await freePort();
  const env = {
    ...process.env,
    ...quickNpm,
    ...clutter,
    SAMSA_HTTP_LISTENERS: `http://localhost:${httpPort}`,
    SAMSA_BOOTSTRAP_SERVER: `localhost:${port}`,
  };
  const text = readFileSync(join(clone, page), 'utf8')
    // Where a page installs the published package, test this commit instead.
    .replace(/^(npm install .*)samsa-kafka$/m, `$1"./$(npm pack --silent '${clone}' | tail -n 1)"`)
    // The page's own broker stands in for staging.
    .replace(/^(npx samsa-kafka backup -b )staging/m, `${FILL_STAGING}\n$1localhost`)
    .replaceAll(':9092', `:${port}`)
    .replaceAll(':8082', `:${httpPort}`);
  const blocks = [...text.matchAll(/^```(\w+)\n([\s\S]*?)^```$/gm)];
  const cwd = text.includes('Create a project outside any other') ? temporaryDirectory('new-project') : clone;
  const paste = () => {
    const script = ['set -eo pipefail', ...blocks.map(([, language, block]) => pasted(language!, block!))].join('\n');
    const done = spawnSync('bash', ['-c', script], { cwd, env, encoding: 'utf8', timeout: pageLimitMs });
    if (done.status !== 0) throw new Error(`${done.stdout.slice(-2000)}\n${done.stderr.slice(-4000)}`);
    for (const line of printed) if (!done.stdout.includes(line)) throw new Error(`nothing printed ${line}`);
  };
  if (page === 'docs/getting-started/quick-start-node.md') return paste();
  // The README's first code block also contains `npm test`. It is skipped here, because CI runs it anyway.
  const [, , start = ''] = blocks.shift()!;
  const expected = page === 'README.md' ? 'npm start\nnpm test\n' : 'npm start\n';
  // Where a page starts the published package, `npm start` runs this commit instead.
  if (![expected, 'npx samsa-kafka\n'].includes(start.replaceAll(/ +#.*/g, ''))) {
    throw new Error(`the first block is ${start}`);
  }
  // Start the broker in its own process group, so that it can be killed together with all of its child processes.
  const broker = spawn('npm', ['start', '--', '--port', String(port)], {
    cwd: clone,
    env,
    stdio: 'ignore',
    detached: true,
  });
  const kill = onExit(() => killGroup(broker.pid!));
  try {
    const isReady = async () => (await fetch(`http://localhost:${httpPort}/ready`).catch(() => null))?.ok === true;
    await until('npm start to be ready', isReady, startLimitMs);
    paste();
  } finally {
    kill();
  }
}

/** Converts a code block to shell commands. A JavaScript block is saved to the file named in its first line. */
function pasted(language: string, block: string): string {
  if (language === 'text') return ''; // sample output
  if (block.includes('npm run demo')) return ''; // The demos have their own tests.
  if (language === 'sh') {
    return `echo ${JSON.stringify(`--- ${block.split('\n')[0]!.replaceAll(/[^\w -]/g, ' ')}`)}\n${block}`;
  }
  const name = /^\/\/ (\S+)\n/.exec(block)?.[1];
  if (language !== 'js' || name === undefined) throw new Error(`a block of ${language} has no file's name: ${block}`);
  return `cat > ${name} <<'END OF BLOCK'\n${block}END OF BLOCK`;
}
