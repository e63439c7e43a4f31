/**
 * `npm run test:compat -- jvm`: runs the JUnit tests of `integrations/jvm` with and without Spring on the classpath, and
 * checks how the executable is found. A script that runs the built CLI stands in for the single executable.
 * `--short` leaves out the tests tagged `real-time`, which a stall of the machine can fail.
 */
import assert from 'node:assert/strict';
import { chmodSync, cpSync, mkdirSync, readdirSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { beforeAll, test } from 'vitest';
import { root } from '../../../scripts/common/project.mjs';
import { pinExecutables } from '../../../scripts/release/jvm.mjs';
import { version } from '../../../scripts/release/program.mjs';
import { fileNameOf, ownTarget } from '../../../scripts/release/targets.mjs';
import { samsaScript } from '../../harness/commands.ts';
import { cache, folder, once, run } from '../../harness/install.ts';
import { jarsOf, quickJvm } from '../../harness/java/jvm.ts';
import { isShort } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { isRunning } from '../support.ts';
import { environment, home, launch, startMirror } from './support.ts';

const project = join(root, 'integrations', 'jvm');
const recipe = join(root, 'docs', 'recipes', 'spring-boot');
const filesIn = (directory: string): string[] =>
  readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));

const classes = join(cache, 'java-junit');
const jars = (): string => jarsOf('../integrations/jvm/pom.xml');
const sources = [
  ...filesIn(join(project, 'src')),
  folder('packaging/jvm', 'RunTests.java'),
  folder('packaging/jvm', 'Hold.java'),
];

beforeAll(() =>
  once('java-junit', [join(project, 'pom.xml'), ...sources], classes, () => {
    rmSync(classes, { recursive: true, force: true });
    const options = ['-J-XX:TieredStopAtLevel=1', '-J-XX:+UseSerialGC', '-proc:none', '-cp', jars(), '-d', classes];
    run('javac', [...options, ...sources.filter((path) => path.endsWith('.java'))]);
    for (const set of ['main', 'test']) cpSync(join(project, 'src', set, 'resources'), classes, { recursive: true });
  }),
);

const name = fileNameOf(ownTarget());
const script = `#!/bin/sh\nexec '${process.execPath}' '${samsaScript()}' "$@"\n`;
mkdirSync(join(home, 'bin'));
for (const path of [join(home, name), join(home, 'bin', 'samsa')]) writeFileSync(path, script, { mode: 0o755 });
pinExecutables(home, 'http://unused.invalid', join(home, 'pinned'));

const javaBinary = realpathSync(run('sh', ['-c', 'command -v java']).trim());
const java = (classPath: string[], args: string[], env: NodeJS.ProcessEnv = {}) =>
  launch([javaBinary, ...quickJvm, '-cp', [classes, join(home, 'pinned'), ...classPath].join(delimiter), ...args], {
    env: { ...environment, PATH: join(home, 'empty'), SAMSA_CACHE_DIR: join(home, 'cache'), ...env },
  });
/** Runs the `Hold` program with no third-party libraries on the classpath. */
const hold = (env: NodeJS.ProcessEnv, ...properties: string[]) => java([], [...properties, 'Hold'], env);

async function killAndCheck(jvm: ReturnType<typeof launch>) {
  const [, pid] = await jvm.printed(/broker (\d+)\n/);
  assert.ok(isRunning(pid));
  jvm.child.kill('SIGKILL');
  await until('the broker to exit', () => !isRunning(pid), 60_000);
}

test('the executable is found on the PATH, and exits when the JVM is killed with SIGKILL', () =>
  killAndCheck(hold({ PATH: [join(home, 'empty'), join(home, 'bin')].join(delimiter) })));

test('a download with the wrong checksum is deleted without being run', async () => {
  const mirror = await startMirror(() => `#!/bin/sh\n: > '${join(home, 'cache', 'executed')}'\n`);
  const { code, log } = await hold({}, `-Dsamsa.download.url=${mirror.url}`).exited;
  assert.equal(code, 1);
  const expected = run('sha256sum', [join(home, name)]).slice(0, 64);
  assert.match(log, new RegExp(`SHA-256 mismatch: found \\w{64}, expected ${expected}`));
  assert.deepEqual(filesIn(join(home, 'cache')), [join(home, 'cache', 'executables', expected, 'lock')]);
});

test('an executable in a cache that other users can write to is not run', async () => {
  const shared = join(home, 'shared');
  const directory = join(shared, 'samsa', 'executables', run('sha256sum', [join(home, name)]).slice(0, 64));
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, name), '#!/bin/sh\n', { mode: 0o755 });
  // The check must start at the top, or the owner of a directory could swap what is below it in the meantime.
  for (const path of [join(shared, 'samsa'), directory]) chmodSync(path, 0o777);
  const { code, log } = await hold({ SAMSA_CACHE_DIR: join(shared, 'samsa') }).exited;
  assert.equal(code, 1);
  assert.match(log, /other users can write to .*samsa\. Set samsa.cache.dir/);
  for (const path of [join(shared, 'samsa'), directory]) chmodSync(path, 0o700);
  chmodSync(shared, 0o777);
  const belowShared = await hold({ SAMSA_CACHE_DIR: join(shared, 'alice', 'cache') }).exited;
  assert.match(belowShared.log, /other users can write to .*shared\. Set samsa.cache.dir.*chmod \+t/);
  // Only Linux has XDG_CACHE_HOME.
  if (process.platform !== 'linux') return;
  const inShared = await hold({ SAMSA_CACHE_DIR: '', XDG_CACHE_HOME: shared }).exited;
  assert.match(inShared.log, /other users can write to .*shared\. Set samsa.cache.dir/);
});

test('concurrent JVMs download the executable from a mirror only once, and JVMs started later use the cached copy', async () => {
  let forks: ReturnType<typeof launch>[];
  const mirror = await startMirror(async () => {
    await Promise.all(forks.map((fork) => fork.printed(/starting/)));
    return script;
  });
  const env = { SAMSA_DOWNLOAD_URL: `${mirror.url}/samsa/` };
  forks = [hold(env), hold(env)];
  await Promise.all(forks.map(killAndCheck));
  await killAndCheck(hold(env));
  assert.deepEqual(mirror.requests, [`/samsa/v${version}/${name}`]);
});

test('the JUnit tests find the executable through a system property, and pass', async () => {
  const withoutSpring = filesIn(dirname(jars())).filter((jar) => !/spring[^/]*$/.test(jar));
  const excluded = isShort ? ['-DexcludedGroups=real-time'] : [];
  const tests = java(withoutSpring, [
    `-Dsamsa.executable=${join(home, name)}`,
    ...excluded,
    'RunTests',
    'dev.samsa.junit',
    'example',
  ]);
  const { code, log } = await tests.exited;
  console.log(log);
  assert.equal(code, 0);
  assert.match(log, /ok noOrderIsLostWhenTheLeaderDies/);
  assert.doesNotMatch(log, /^not ok /m, 'a JUnit test failed');
});

test('tests that were written for @EmbeddedKafka pass', async () => {
  const { code, log } = await java([jars()], [`-Dsamsa.executable=${join(home, name)}`, 'RunTests', 'spring']).exited;
  assert.equal(code, 0);
  assert.doesNotMatch(log, /^not ok /m);
  assert.equal(log.match(/^ok /gm)?.length, 8, log);
});

test("a Spring application's factories get the short timers that they do not set", async () => {
  const { code, log } = await java([jars()], [`-Dsamsa.executable=${join(home, name)}`, 'RunTests', 'timers']).exited;
  assert.equal(code, 0);
  assert.doesNotMatch(log, /^not ok /m);
  assert.equal(log.match(/^ok /gm)?.length, 3, log);
});

test("the README's code samples match files that are tested, and the failover example is at most 20 lines long", () => {
  const squeeze = (text: string) => text.replace(/^ +/gm, '');
  const tested = [
    ...sources,
    ...filesIn(join(recipe, 'src')),
    join(recipe, 'pom.xml'),
    ...filesIn(folder('packaging/jvm')),
  ]
    .map((path) => squeeze(readFileSync(path, 'utf8')))
    .join('\n');
  const readme = readFileSync(join(project, 'README.md'), 'utf8');
  const samples = Array.from(readme.matchAll(/```(?:java|xml|yaml)\n(.*?)```/gs), ([, sample]) => sample!);
  assert.ok(samples.length >= 5);
  for (const sample of samples) assert.ok(tested.includes(squeeze(sample)), `untested sample:\n${sample}`);
  assert.ok(readme.includes(`<version>${version}</version>`), `the README and the recipe must name version ${version}`);
  const lines = samples
    .find((sample) => sample.includes('class FailoverTest'))!
    .trimEnd()
    .split('\n').length;
  assert.ok(lines <= 20);
});
