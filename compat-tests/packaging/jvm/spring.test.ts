/**
 * `npm run test:compat -- jvm-spring`: builds the jar and the single executable as a release does, and uses them in the
 * Spring Boot recipe through Maven, and in the quick start's Gradle build. The jar downloads the executable from a
 * loopback mirror.
 *
 *   --boot VERSION   replaces the recipe's Spring Boot version
 *   --out DIRECTORY  keeps the release there, and reuses what it already has
 */
import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, delimiter, join } from 'node:path';
import { beforeAll, test } from 'vitest';
import { root } from '../../../scripts/common/project.mjs';
import { version } from '../../../scripts/release/program.mjs';
import { fileNameOf, ownTarget } from '../../../scripts/release/targets.mjs';
import { cache, folder, run } from '../../harness/install.ts';
import { installProgram } from '../../harness/programs.ts';
import { fullTest, isShort, suiteOptions } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';
import { codeBlock, isRunning, release } from '../support.ts';
import { environment, home, launch, startMirror } from './support.ts';

const options = suiteOptions({ boot: { type: 'string' }, out: { type: 'string', default: join(home, 'release') } });
const OLDEST_BOOT = '3.2.0';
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
  for (const suffix of ['.jar', '-sources.jar', '-javadoc.jar']) {
    const entries = run('jar', ['tf', artifact(suffix)]);
    for (const name of ['LICENSE', 'NOTICE']) assert.ok(entries.includes(`META-INF/${name}`), `${name} in ${suffix}`);
  }
  assert.match(run('jar', ['tf', artifact('-sources.jar')]), /SamsaTest\.java/);
  assert.match(run('jar', ['tf', artifact('-javadoc.jar')]), /SamsaTest\.html/);
  const pom = readFileSync(artifact('.pom'), 'utf8');
  // Maven Central requires these POM elements: https://central.sonatype.org/publish/requirements/
  for (const tag of ['name', 'description', 'url', 'licenses', 'developers', 'scm']) {
    assert.ok(pom.includes(`\n  <${tag}>`), tag);
  }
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
function copyRecipe(name: string, changePom: (pom: string) => string, boot = options.boot): [string, string] {
  const directory = join(home, name);
  cpSync(join(root, 'docs', 'recipes', 'spring-boot'), directory, { recursive: true });
  const pom = join(directory, 'pom.xml');
  edit(pom, changePom);
  if (boot !== undefined) edit(pom, (text) => text.replace(/(?<=<version>)[^<]+/, boot));
  // The Kafka starter is new in Spring Boot 4.
  if (boot !== undefined && Number.parseInt(boot, 10) < 4) {
    const kafka = '<groupId>org.springframework.kafka</groupId><artifactId>spring-kafka';
    edit(pom, (text) => text.replace('starter-kafka', `starter</artifactId></dependency><dependency>${kafka}`));
    // Old versions of Spring cannot scan Java 25 class files, so compile for the default target of that Spring Boot.
    edit(pom, (text) => text.replace(/<java\.version>.*<\/java\.version>/, ''));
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

/** Adds the seven tests that were written for `@EmbeddedKafka`. */
function addReplacementTests(directory: string, tests: string): void {
  const source = join(root, 'integrations', 'jvm', 'src', 'test');
  cpSync(join(source, 'java', 'spring'), tests, { recursive: true });
  const properties = join('resources', 'placeholders.properties');
  cpSync(join(source, properties), join(directory, 'src', 'test', properties));
}

for (const annotation of ['@EmbeddedKafka', '@SamsaTest']) {
  fullTest(`replacement: the same tests pass with ${annotation}`, () => {
    const isOriginal = annotation === '@EmbeddedKafka';
    const [directory, tests] = copyRecipe(`replacement-${annotation.slice(1)}`, isOriginal ? withoutJar : withJar);
    rmSync(tests, { recursive: true });
    addReplacementTests(directory, tests);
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

function copyRecipeForBoot(boot: string): [string, string] {
  const [directory, tests] = copyRecipe(`boot-${boot}`, withJar, boot);
  // This test calls a method of `KafkaTestUtils` that older versions lack.
  rmSync(join(tests, 'InvoiceTest.java'));
  return [directory, tests];
}

test(`Spring Boot ${OLDEST_BOOT}, the oldest supported version, passes`, () => {
  const [directory, tests] = copyRecipeForBoot(OLDEST_BOOT);
  addReplacementTests(directory, tests);
  if (!isShort) cpSync(folder('packaging/jvm', 'spring'), tests, { recursive: true });
  // This Boot's own Surefire reports all repetitions of a test under one name, so they could not be counted.
  return passes(directory, isShort ? 8 : 19, '-Dmaven-surefire-plugin.version=3.7.0');
});

test.each(isShort ? ['3.0.13'] : ['3.0.13', '2.7.18'])('Spring Boot %s fails with advice that works', async (boot) => {
  const [directory, tests] = copyRecipeForBoot(boot);
  cpSync(folder('packaging/jvm', 'OldBootTest.java'), join(tests, 'OldBootTest.java'));
  const { code, log } = await maven(directory).exited;
  assert.equal(code, 1);
  assert.doesNotMatch(log, /IncompatibleClassChangeError|NoClassDefFoundError/);
  assert.match(log, /SamsaException:\s+@SamsaTest needs .*Spring Boot 3\.2/);
  assert.match(log, /Tests run: 1, Failures: 0, Errors: 0, Skipped: 0.* in shop\.OldBootTest/);
});

test.each(isShort ? ['build.gradle'] : ['build.gradle', 'build.gradle.kts'])('Gradle: %s passes', async (file) => {
  installProgram('gradle');
  const page = 'docs/getting-started/quick-start-java.md';
  const cwd = join(home, `project-${file}`);
  const tests = join(cwd, 'src', 'test', 'java');
  mkdirSync(tests, { recursive: true });
  writeFileSync(join(tests, 'OrderTest.java'), codeBlock(page, 'java', 'class OrderTest'));
  // Where the page uses the published jar, test this commit instead.
  const build = codeBlock(page, 'kotlin', 'samsa-junit');
  writeFileSync(join(cwd, file), build.replace(/mavenCentral\(\)(?!\s+mavenLocal)/, 'mavenLocal()\n$&'));
  const repository = join(cwd, 'repository');
  const [, group = ''] = /<groupId>(.*?)</.exec(readFileSync(artifact('.pom'), 'utf8'))!;
  for (const path of [artifact('.jar'), artifact('.pom')]) {
    cpSync(path, join(repository, ...group.split('.'), 'samsa-junit', version, basename(path)));
  }
  const gradle = run('sh', ['-c', 'command -v gradle']).trim();
  const args = ['--no-daemon', '--gradle-user-home', join(cache, 'gradle'), `-Dmaven.repo.local=${repository}`];
  const { code, log } = await launch([gradle, ...args, 'test'], { cwd, env: { ...env, JAVA_TOOL_OPTIONS: QUICK } })
    .exited;
  assert.equal(code, 0, log);
  const report = readFileSync(join(cwd, 'build', 'test-results', 'test', 'TEST-OrderTest.xml'), 'utf8');
  assert.match(report, /tests="1" skipped="0" failures="0" errors="0"/);
});
