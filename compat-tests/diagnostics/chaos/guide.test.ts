/**
 * Runs docs/guides/testing/chaos.md as written, with PostgreSQL and Podman. Each of its files finds a bug, and passes
 * the corrected twin. The `first-steps` suite runs the guide's first service.
 *
 *   --targeted   injects only the fault that exposes each bug, instead of all
 */
import assert from 'node:assert/strict';
import { chmodSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, test } from 'vitest';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { outputOf } from '../../harness/commands.ts';
import { podman, serveDockerSocket, useContainers } from '../../harness/containers.ts';
import { folder } from '../../harness/install.ts';
import { installProgram } from '../../harness/programs.ts';
import { fullTest, isShort, suiteOptions } from '../../harness/suite.ts';
import { blockOf } from '../../packaging/sample-output.ts';
import type { Version } from './applications.ts';
import { assertFails, assertPasses, chaosWith, HERE, Project, type Result } from './support.ts';

const { targeted } = suiteOptions({ targeted: { type: 'boolean', default: isShort } });
const ENV = { PORT: '8080', PGHOST: 'localhost', PGUSER: 'postgres' };

const directories = useContainers();
beforeAll(() => {
  installProgram('docker-compose');
  return serveDockerSocket(directories.home);
});

beforeAll(async () => {
  const home = temporaryDirectory('postgres');
  chmodSync(home, 0o777);
  const program = join('/usr/lib/postgresql', readdirSync('/usr/lib/postgresql')[0]!, 'bin', 'pg_ctl');
  const control = (...args: string[]) =>
    outputOf(['runuser', '-u', 'postgres', '--', program, '-D', 'data', ...args], { cwd: home });
  await control('init', '-o', '--no-sync --auth=trust');
  await control('start', '-l', 'log', '-o', `-F -k ${home}`);
  const tables =
    'CREATE TABLE orders (id serial, item text, at timestamp DEFAULT now()); CREATE TABLE outbox (id int, item text)';
  await outputOf(['psql', '-c', tables], { env: ENV });
  return () => control('stop', '-m', 'immediate');
});

/** Docker's own Compose runs on Podman's engine. */
const withPodman = (config: string): string =>
  config
    .replace('docker compose', 'docker-compose')
    .replace('docker kill', 'podman kill')
    .replace('.docker.', '.containers.');

describe.each([
  ['An HTTP API', 'api', 'refuse-once:before-produce:1', 'lost', /acknowledged before|failed send is ignored/],
  ['A database', 'sink', 'kill:before-commit:1', 'repeated', /Make the write idempotent/],
  ['A database', 'careless-sink', 'dependency-down:mid-input:1', 'lost', /dependency is unreachable/],
  ['A database', 'careless-update', 'dependency-down:mid-input:1', 'lost', /dependency is unreachable/],
  ['A database', 'auto-commit-sink', 'hold-dependency:mid-input:1', 'lost', /committed before the work/],
  ['An outbox', 'outbox', 'kill:before-produce:1', 'lost', /relay must mark a row as sent only after/],
  ['A container, or Gradle', 'container', 'kill:after-commit:1', 'lost', /committed before the work/],
  ['Compose', 'compose', 'kill:after-commit:1', 'lost', /committed before the work/],
])('%s: %s', (heading, design, fault, problem, cause) => {
  const config = blockOf('docs/guides/testing/chaos.md', heading, 'yaml');

  async function judge(version: Version): Promise<Result> {
    const project = new Project(withPodman(config), ENV);
    const [script] = /\w+\.py/.exec(config) ?? [];
    if (script === undefined) {
      await podman('tag', `billing:${version}`, 'billing');
      project.write('compose.yaml', 'name: shop\nservices: { billing: { image: localhost/billing } }');
      project.write('orders.yaml', readFileSync(folder(HERE, 'orders.yaml'), 'utf8'));
    } else {
      project.write(script, `import os; os.execlp("python", "python", os.environ["SHOP"], "${design}", "${version}")`);
    }
    const result = await project.report(chaosWith(targeted ? fault : undefined));
    assert.equal(await podman('ps', '--all', '--quiet'), '');
    return result;
  }

  const scenario = ['sink', 'container'].includes(design) ? test : fullTest;
  test('the setup has at most 15 lines', () => assert.ok(config.trim().split('\n').length <= 15));
  scenario('the buggy service fails', async () => assertFails(await judge('buggy'), problem, cause));
  fullTest('its corrected twin passes', async () => assertPasses(await judge('fixed')));
});
