/**
 * `npm run test:compat -- jvm-spring`: builds the jar and the single executable as a release does, and uses them in the
 * Spring Boot recipe through Maven. The jar downloads the executable from a loopback mirror.
 *
 *   --boot VERSION   replaces the recipe's Spring Boot version
 *   --out DIRECTORY  keeps the release there, and reuses what it already has
 */
import assert from 'node:assert/strict';
import { cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { beforeAll, test } from 'vitest';
import { root } from '../../../scripts/project.mjs';
import { version } from '../../../scripts/release/program.mjs';
import { fileNameOf, ownTarget } from '../../../scripts/release/targets.mjs';
import { folder, run } from '../../harness/install.ts';
import { fullTest, suiteOptions } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { isRunning, release } from '../support.ts';
import { environment, home, launch, startMirror } from './support.ts';

const options = suiteOptions({ boot: { type: 'string' }, out: { type: 'string', default: join(home, 'release') } });
const QUICK = '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC';
const executable = fileNameOf(ownTarget());
const artifact = (suffix: string) => join(options.out, `samsa-junit-${version}${suffix}`);

beforeAll(() => {
  const repository = { GITHUB_SERVER_URL: 'https://github.com', GITHUB_REPOSITORY: 'example/samsa' };
  Object.assign(process.env, { MAVEN_OPTS: QUICK, ...repository });
  if (!existsSync(join(options.out, executable))) release(options.out, ownTarget());
  if (!existsSync(artifact('.jar'))) release(options.out, 'jvm');
});

test('release: builds the jar, its sources, its Javadoc and its POM', () => {
  assert.match(run('jar', ['tf', artifact('-sources.jar')]), /SamsaTest\.java/);
  assert.match(run('jar', ['tf', artifact('-javadoc.jar')]), /SamsaTest\.html/);
  const pom = readFileSync(artifact('.pom'), 'utf8');
  // Maven Central requires these POM elements: https://central.sonatype.org/publish/requirements/
  for (const tag of ['name', 'description', 'url', 'licenses', 'developers', 'scm'])
    assert.ok(pom.includes(`\n  <${tag}>`), tag);
  assert.ok(pom.includes(`\n  <version>${version}</version>`));
  assert.doesNotMatch(pom, /SNAPSHOT|\.invalid/);
});

const mirror = await startMirror((path) =>
  path === `/v${version}/${executable}` ? readFileSync(join(options.out, executable)) : undefined,
);
const env = {
  ...environment,
  PATH: process.env
    .PATH!.split(delimiter)
    .filter((directory) => !existsSync(join(directory, 'samsa')))
    .join(delimiter),
  MAVEN_OPTS: QUICK,
  SAMSA_DOWNLOAD_URL: mirror.url,
  SAMSA_CACHE_DIR: join(home, 'cache'),
};
const maven = (cwd: string, ...args: string[]) =>
  launch(['mvn', '--batch-mode', `-DargLine=${QUICK}`, 'test', ...args], { cwd, env });

function edit(path: string, change: (text: string) => string): void {
  writeFileSync(path, change(readFileSync(path, 'utf8')));
}

/** Copies the recipe. Returns the directory of the copy and its test directory. */
function copyRecipe(name: string, changePom: (pom: string) => string): [string, string] {
  const directory = join(home, name);
  cpSync(join(root, 'docs', 'recipes', 'spring-boot'), directory, { recursive: true });
  const pom = join(directory, 'pom.xml');
  edit(pom, changePom);
  if (options.boot !== undefined) edit(pom, (text) => text.replace(/(?<=<version>)[^<]+/, options.boot!));
  // Spring Boot 3 has no Kafka starter.
  if (options.boot?.startsWith('3.')) {
    edit(pom, (text) =>
      text.replace(/boot(<\/groupId>\s*<artifactId>)spring-boot-starter-kafka/, 'kafka$1spring-kafka'),
    );
  }
  return [directory, join(directory, 'src', 'test', 'java', 'shop')];
}

// Use the `system` scope so that the jar is not installed in the local Maven repository. The jar contains checksums
// that match only the executable built in this run.
const withJar = (pom: string) =>
  pom.replace(/(samsa-junit<.*?<scope>)test<\/scope>/s, `$1system</scope><systemPath>${artifact('.jar')}</systemPath>`);

/**
 * Runs Maven and checks that `count` tests pass. Prints the total time that Surefire reports for the test classes,
 * including the startup of their Spring contexts and brokers.
 */
async function passes(directory: string, count: number, ...args: string[]) {
  const { code, log } = await maven(directory, ...args).exited;
  const errors = log.split('\n').filter((line) => /^\[ERROR|^Caused by/.test(line));
  assert.equal(code, 0, errors.slice(0, 40).join('\n'));
  assert.match(log.match(/Tests run: .*/g)!.at(-1)!, /Failures: 0, Errors: 0, Skipped: 0$/);
  // Count the tests in the XML reports, because Surefire's summary counts the tests of nested classes more than once.
  const reports = run('sh', ['-c', 'cat target/surefire-reports/TEST-*.xml'], { cwd: directory });
  assert.equal(new Set(reports.match(/<testcase name=".*?"/g)).size, count);
  const seconds = Array.from(log.matchAll(/Time elapsed: ([\d.]+) s -- in /g), ([, each]) => Number(each));
  console.log(`test classes took ${seconds.reduce((sum, each) => sum + each, 0).toFixed(1)} s`);
}

const [samsa, samsaTests] = copyRecipe('samsa', withJar);
rmSync(samsaTests, { recursive: true });
cpSync(folder('packaging/jvm', 'spring'), samsaTests, { recursive: true });

test('context cache, resets with running listeners, and failover; two forks download once', async () => {
  await passes(samsa, 11, '-DforkCount=2');
  assert.equal(mirror.requests.length, 1);
});

for (const victim of ['the Surefire fork', 'Maven']) {
  fullTest(`no broker is left when ${victim} is killed with SIGKILL`, async () => {
    const build = maven(samsa, '-Dtest=Hanging');
    const [, fork, broker] = await build.printed(/fork (\d+) broker (\d+)\n/);
    assert.ok(isRunning(broker));
    process.kill(victim === 'Maven' ? build.child.pid! : Number(fork), 'SIGKILL');
    await until('the broker to exit', () => !isRunning(broker), 90_000);
  });
}

const withoutJar = (pom: string) =>
  pom.replace(/<dependency>\s*<groupId>[^<]*<\/groupId>\s*<artifactId>samsa-junit<.*?<\/dependency>/s, '');

function switchToEmbeddedKafka(tests: string): void {
  for (const name of readdirSync(tests)) {
    edit(join(tests, name), (source) =>
      source
        .replace('dev.samsa.junit.SamsaTest', 'org.springframework.kafka.test.context.EmbeddedKafka')
        .replace('@SamsaTest', '@EmbeddedKafka'),
    );
  }
}

for (const annotation of ['@EmbeddedKafka', '@SamsaTest']) {
  fullTest(`replacement: the same tests pass with ${annotation}`, () => {
    const isOriginal = annotation === '@EmbeddedKafka';
    const [directory, tests] = copyRecipe(`replacement-${annotation.slice(1)}`, isOriginal ? withoutJar : withJar);
    const source = join(root, 'integrations', 'jvm', 'src', 'test');
    rmSync(tests, { recursive: true });
    cpSync(join(source, 'java', 'spring'), tests, { recursive: true });
    const properties = join('resources', 'placeholders.properties');
    cpSync(join(source, properties), join(directory, 'src', 'test', properties));
    if (isOriginal) switchToEmbeddedKafka(tests);
    return passes(directory, 7);
  });
}

fullTest('comparison: the recipe with @EmbeddedKafka', () => {
  const [directory, tests] = copyRecipe('embedded-kafka', withoutJar);
  switchToEmbeddedKafka(tests);
  return passes(directory, 3);
});

fullTest('comparison: the recipe with @SamsaTest', () => passes(copyRecipe('recipe', withJar)[0], 3));
