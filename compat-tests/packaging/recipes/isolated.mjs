/**
 * Runs recipes, with Podman serving the Docker API. Arguments: the directory of the installed recipes, and their names.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { root } from '../../../scripts/project.mjs';
import { IMAGE, podman, serveDockerApi, untilHealthy, withHealthChecks } from '../../harness/containers.mjs';
import { folder } from '../../harness/install.ts';
import { checkConsole, kafkajs, output, scenario } from '../artefacts/support.mjs';

const [directory, ...names] = process.argv.slice(2);
// Disables Ryuk, the container cleanup service, whose image would have to be pulled from a registry.
process.env.TESTCONTAINERS_RYUK_DISABLED = 'true';
// Set the connection mode explicitly. When CI runs in a container, the Testcontainers Python library would otherwise
// assume that the container engine runs outside that container.
process.env.TESTCONTAINERS_CONNECTION_MODE = 'docker_host';
if (names.some((name) => name !== 'nestjs')) {
  await serveDockerApi(directory);
  await podman('tag', IMAGE, 'docker.io/library/samsa-testcontainers:8.0.0');
}

/**
 * Returns a check that runs a command from `docs/recipes.md` and expects the output that the command prints when the
 * recipe's test passes.
 */
const passes = (command, printed) => async (name) =>
  assert.match(await output(['sh', '-c', command], { cwd: join(directory, name) }), printed);
const maven = passes('mvn --batch-mode --offline test', /Tests run: 1, Failures: 0, Errors: 0, Skipped: 0/);

const recipes = {
  'testcontainers-node': passes('npm test', /pass 1\b/),
  'testcontainers-python': passes('.venv/bin/pytest', /\b1 passed/),
  'testcontainers-go': passes('go test -v', /--- PASS: TestAGreetingComesBack/),
  'testcontainers-java': maven,
  nestjs: passes('npm test', /pass 1\b/),
  compose,
  'github-actions': githubActions,
};
/** Additional checks for Testcontainers module options that the recipes themselves do not use. */
const variants = {
  'testcontainers-node': { SASL: passes('cp ../variants/sasl.mjs . && node sasl.mjs', /^authenticated$/m) },
  'testcontainers-python': { KRaft: passes('.venv/bin/python ../variants/kraft.py', /^\[0, 1, 2\]$/m) },
};
for (const name of names) {
  await scenario(name, () => recipes[name](name));
  for (const [variant, check] of Object.entries(variants[name] ?? {})) {
    await scenario(`${name} with ${variant}`, () => check(name));
  }
  await podman('rm', '--all', '--force', '--time', '0');
}

/** Tests the Compose recipe and the cluster in `deploy/`. */
async function compose() {
  const file = ['docker-compose', '--file', join(directory, 'compose', 'compose.yaml')];
  await withHealthChecks(output([...file, 'run', '--rm', '--no-TTY', 'topics']));
  assert.equal((await (await fetch('http://localhost:8082/topics/orders')).json()).partitions.length, 3);
  await kafkajs('produce', 'localhost:9092', ['kept.none']);
  await output([...file, 'down']);
  await withHealthChecks(output([...file, 'up', '--wait', 'kafka']));
  await kafkajs('consume', 'localhost:9092', ['kept.none']);
  await output([...file, 'down']);

  const images = join(directory, 'images.yaml');
  const services = Object.fromEntries([1, 2, 3].map((id) => [`kafka-${id}`, { image: 'samsa' }]));
  writeFileSync(images, JSON.stringify({ services }));
  const cluster = ['docker-compose', '--file', join(root, 'deploy', 'cluster.compose.yaml'), '--file', images];
  await withHealthChecks(output([...cluster, 'up', '--no-build', '--wait']));
  await kafkajs('produce', 'localhost:9092', ['replicated.none']);
  await kafkajs('consume', 'localhost:9094', ['replicated.none']);
  // The addresses that the brokers advertise to the host do not work inside a container.
  const health = await output([...cluster, 'exec', '--no-TTY', 'kafka-1', 'samsa', 'cluster', '--json']);
  const states = JSON.parse(health).nodes.map(({ state }) => state);
  assert.deepEqual(states.sort(), ['active controller', 'up', 'up']);
  await output([...cluster, 'down']);
}

/** Runs the job as a GitHub Actions runner would. `make test` stands in for the user's tests. */
async function githubActions() {
  const { services, env, steps } = parse(readFileSync(join(directory, 'github-actions.yaml'), 'utf8')).jobs.test;
  const { ports, options } = services.kafka;
  const published = ports.map((port) => `--publish=${port}`);
  await podman('run', '--detach', '--name', 'kafka', ...published, ...options.split(' '), IMAGE);
  await untilHealthy('kafka');
  const client = `node ${folder('clients/kafkajs', 'client.mjs')} produce $(KAFKA_BOOTSTRAP_SERVERS) tested.none`;
  writeFileSync(join(directory, 'Makefile'), `test:\n\t${client}\n`);
  for (const { run } of steps.filter((step) => step.run !== undefined)) {
    await output(['bash', '-ec', run], { cwd: directory, env: { ...process.env, ...env } });
  }
  await checkConsole('http://localhost:8082/');
}
