/**
 * Runs the commands of examples/README.md. The short form replays one fault on the Python fix, and leaves out chaos for
 * Spring Boot, which starts eight JVMs. `first-steps` runs the TypeScript demos, and `python` the test that needs the wheel.
 */
import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'vitest';
import { assertPasses, Project } from '../diagnostics/chaos/support.ts';
import { exec, outputOf, samsaScript } from '../harness/commands.ts';
import { folder } from '../harness/install.ts';
import { jarsOf } from '../harness/java/jvm.ts';
import { freePort } from '../harness/ports.ts';
import { fullTest, isShort } from '../harness/suite.ts';
import { assertShows, blockOf } from './sample-output.ts';

const ENV = {
  SAMSA_EXECUTABLE: samsaScript(),
  SAMSA_WAIT_TIMEOUT_MS: '60000',
  JAVA_TOOL_OPTIONS: '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC',
};

describe('TypeScript', () => {
  const { cwd, runTest, findBug, checkFix } = commandsOf('TypeScript');

  test('the test passes', async () => assert.match(await outputOf(['sh', '-c', runTest], { cwd }), /pass 1/));

  fullTest('chaos finds the bug, and passes the fix', async () => {
    const { out, err } = await exec(['sh', '-c', findBug], { cwd });
    assertShows('docs/getting-started/quick-start-node.md', 'Find a bug', err + out);
    await outputOf(['sh', '-c', checkFix], { cwd });
  });
});

test.concurrent('Python: chaos finds the bug, and passes the fix', () =>
  checkChaos(copyOf('Python'), 'Python', 'docs/getting-started/quick-start-python.md'));

test.concurrent('Payments: chaos finds the double charge, and passes the fix', async () => {
  const [cd = '', findBug = '', checkFix = ''] = blockOf('examples/README.md', 'A double charge', 'sh').split('\n');
  const port = await freePort();
  const project = new Project({}, { PAYMENTS_URL: `http://127.0.0.1:${port}`, ROOT: folder('..') });
  const replay = isShort ? '--replay kill:before-commit:1 --runs 1' : '';
  const chaos = `logs=$PWD; cd "$ROOT"; ${cd}; samsa chaos --api ${port} --logs "$logs" ${replay}`;
  const { code, out } = await project.shell(`${findBug.replace(/.* chaos/, chaos)} 2>&1`);
  assert.equal(code, 1, out);
  assertShows('examples/README.md', 'A double charge', out);
  assertPasses(await project.report(checkFix.replace(/.* chaos/, chaos)));
});

const spring = copyOf('Spring Boot');

test.concurrent('Spring Boot: the test passes', async () => {
  await addExtension(spring.directory);
  const { code, out } = await spring.shell(`${commandsOf('Spring Boot').runTest} --batch-mode`);
  assert.equal(code, 0, out.slice(-4000));
  assert.match(out, /Tests run: 1, Failures: 0, Errors: 0, Skipped: 0/);
});

fullTest('Spring Boot: chaos finds the bug, and passes the fix', () =>
  checkChaos(spring, 'Spring Boot', 'docs/getting-started/quick-start-java.md'),
);

function commandsOf(heading: string) {
  const [cd = '', runTest = '', findBug = '', checkFix = ''] = blockOf('examples/README.md', heading, 'sh').split('\n');
  return { cwd: folder('..', cd.replace('cd ', '')), runTest, findBug, checkFix };
}

function copyOf(heading: string): Project {
  const project = new Project({}, ENV);
  cpSync(commandsOf(heading).cwd, project.directory, { recursive: true });
  return project;
}

async function checkChaos(project: Project, heading: string, quickStart: string): Promise<void> {
  const { findBug, checkFix } = commandsOf(heading);
  // Outside the repository, npx would download the published package.
  const { code, out } = await project.shell(`${findBug.replace('npx samsa-kafka', 'samsa')} 2>&1`);
  assert.equal(code, 1, out);
  assertShows(quickStart, 'Find a bug', out);
  const replay = /^Replay:\n(.*)/m.exec(out)![1]!;
  assertPasses(await project.report(checkFix.replace(/.* chaos/, isShort ? `${replay} --runs 1` : 'samsa chaos')));
}

/** Points the POM at a jar of this commit's JUnit extension, without installing it in the local Maven repository. */
async function addExtension(directory: string): Promise<void> {
  const cwd = folder('../integrations/jvm/src/main');
  const classes = join(directory, 'junit');
  const jar = join(directory, 'junit.jar');
  const pom = join(directory, 'pom.xml');
  const sources = readdirSync(cwd, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.java'));
  await outputOf(['javac', '-cp', jarsOf('../integrations/jvm/pom.xml'), '-d', classes, ...sources], { cwd, env: ENV });
  await outputOf(['jar', 'cf', jar, '-C', classes, '.', '-C', 'resources', '.'], { cwd });
  const scope = `$1system</scope><systemPath>${jar}</systemPath>`;
  writeFileSync(pom, readFileSync(pom, 'utf8').replace(/(samsa-junit<.*?<scope>)test<\/scope>/s, scope));
}
