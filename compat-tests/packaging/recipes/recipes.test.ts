/** Runs a copy of each project in `docs/recipes/` with the release artefacts. Podman serves the Docker API. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { afterEach, beforeAll, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { root } from '../../../scripts/common/project.mjs';
import { fileNameOf, ownTarget } from '../../../scripts/release/targets.mjs';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { type Command, outputOf, typescript } from '../../harness/commands.ts';
import {
  IMAGE,
  podman,
  removeContainers,
  serveDockerApi,
  untilHealthy,
  useContainers,
  withHealthChecks,
} from '../../harness/containers.ts';
import { folder } from '../../harness/install.ts';
import { installProgram } from '../../harness/programs.ts';
import { fullTest } from '../../harness/suite.ts';
import { checkConsole, codeBlock, kafkajs, started } from '../support.ts';
import { GOFLAGS } from './setup.ts';

interface Job {
  services: { kafka: { ports: string[]; options: string } };
  env: NodeJS.ProcessEnv;
  steps: { run?: string }[];
}

const { home, out } = useContainers();
const directory = join(home, 'recipes');

beforeAll(async () => {
  const bin = join(home, 'bin');
  mkdirSync(bin);
  symlinkSync(join(out, fileNameOf(ownTarget())), join(bin, 'samsa'));
  Object.assign(process.env, { PATH: bin + delimiter + process.env.PATH, SAMSA_CACHE_DIR: home, GOFLAGS });
  // Disables Ryuk, the container cleanup service, whose image would have to be pulled from a registry.
  process.env.TESTCONTAINERS_RYUK_DISABLED = 'true';
  // Set the connection mode explicitly. When CI runs in a container, the Testcontainers Python library would otherwise
  // assume that the container engine runs outside that container.
  process.env.TESTCONTAINERS_CONNECTION_MODE = 'docker_host';
  await serveDockerApi(directory);
});
afterEach(() => removeContainers());

/** Runs a command from `docs/guides/testing/recipes.md`, and expects what it prints when the recipe's test passes. */
async function passes(recipe: string, command: string, printed: RegExp): Promise<void> {
  assert.match(await outputOf(['sh', '-c', command], { cwd: join(directory, recipe) }), printed);
}

test('nestjs', () => passes('nestjs', 'npm test', /pass 1\b/));
test('testcontainers-node', () => passes('testcontainers-node', 'npm test', /pass 1\b/));
fullTest('testcontainers-python', () => passes('testcontainers-python', '.venv/bin/pytest', /\b1 passed/));
fullTest('testcontainers-go', () => passes('testcontainers-go', 'go test -v', /--- PASS: TestAGreetingComesBack/));
fullTest('testcontainers-java', () =>
  passes('testcontainers-java', 'mvn --batch-mode --offline test', /Tests run: 1, Failures: 0, Errors: 0, Skipped: 0/),
);

// These options of the Testcontainers modules are not used by the recipes themselves.
test('testcontainers-node with SASL', () =>
  passes('testcontainers-node', 'cp ../variants/sasl.mjs . && node sasl.mjs', /^authenticated$/m));
fullTest('testcontainers-python with KRaft', () =>
  passes('testcontainers-python', '.venv/bin/python ../variants/kraft.py', /^\[0, 1, 2\]$/m),
);

test.each([
  ['start server.properties', 'host.docker.internal'],
  ['start server.properties --test', 'host.containers.internal'],
])('docs/guides/operating/docker.md: a container reaches `samsa %s` as %s', async (start, host) => {
  const block = (language: string) =>
    codeBlock('docs/guides/operating/docker.md', language, 'host.docker.internal').replaceAll(
      'host.docker.internal',
      host,
    );
  const cwd = temporaryDirectory('host');
  writeFileSync(join(cwd, 'server.properties'), block('properties'));
  const broker = await started(['samsa', ...start.split(' ')], /localhost:9092/, { cwd });
  onTestFinished(async () => void (await broker.stop()));
  // Docker replaces `host-gateway` with the address of its bridge. Debian 12's Podman is too old to do that.
  const gateway = await podman('network', 'inspect', 'podman', '--format', '{{(index .Subnets 0).Gateway}}');
  const doctor = block('sh')
    .replace('docker run', 'podman run --interactive')
    .replace(/--add-host host\.containers\S+/, '')
    .replace('host-gateway', gateway)
    .replace(/\S+(?= doctor)/, IMAGE);
  await outputOf(['sh', '-c', doctor]);
  await outputOf(['sh', '-c', doctor.replace('doctor', 'produce orders -b')], { input: 'tea\n' });
  const consume = ['consume', 'orders', '-o', 'earliest', '-e', '-b', 'localhost:9092'];
  assert.equal(await outputOf(['samsa', ...consume]), 'tea\n');
  assert.equal(await podman('run', '--rm', '--network', 'host', IMAGE, ...consume), 'tea');
});

// Tests the Compose recipe and the cluster in `deploy/`.
fullTest('compose', async () => {
  installProgram('docker-compose');
  const file: Command = ['docker-compose', '--file', join(directory, 'compose', 'compose.yaml')];
  await withHealthChecks(outputOf([...file, 'run', '--rm', '--no-TTY', 'topics']));
  const topic = (await (await fetch('http://localhost:8082/topics/orders')).json()) as { partitions: unknown[] };
  assert.equal(topic.partitions.length, 3);
  await kafkajs('produce', 'localhost:9092', ['kept.none']);
  await outputOf([...file, 'down']);
  await withHealthChecks(outputOf([...file, 'up', '--wait', 'kafka']));
  await kafkajs('consume', 'localhost:9092', ['kept.none']);
  await outputOf([...file, 'down']);

  const images = join(directory, 'images.yaml');
  const services = Object.fromEntries([1, 2, 3].map((id) => [`kafka-${id}`, { image: 'samsa' }]));
  writeFileSync(images, JSON.stringify({ services }));
  const cluster: Command = ['docker-compose', '--file', join(root, 'deploy', 'cluster.compose.yaml'), '--file', images];
  await withHealthChecks(outputOf([...cluster, 'up', '--no-build', '--wait']));
  await kafkajs('produce', 'localhost:9092', ['replicated.none']);
  await kafkajs('consume', 'localhost:9094', ['replicated.none']);
  // The addresses that the brokers advertise to the host do not work inside a container.
  const health = await outputOf([...cluster, 'exec', '--no-TTY', 'kafka-1', 'samsa', 'cluster', '--json']);
  const { nodes }: { nodes: { state: string }[] } = JSON.parse(health);
  const states = nodes.map(({ state }) => state);
  assert.deepEqual(states.sort(), ['active controller', 'up', 'up']);
  await outputOf([...cluster, 'down']);
});

// Runs the job as a GitHub Actions runner would. `make test` stands in for the user's tests.
fullTest('github-actions', async () => {
  const { services, env, steps }: Job = parse(readFileSync(join(directory, 'github-actions.yaml'), 'utf8')).jobs.test;
  const { ports, options } = services.kafka;
  const published = ports.map((port) => `--publish=${port}`);
  await podman('run', '--detach', '--name', 'kafka', ...published, ...options.split(' '), IMAGE);
  await untilHealthy('kafka');
  const client = typescript(folder('clients/kafkajs/append-one.ts'), '$(KAFKA_BOOTSTRAP_SERVERS)', '1').join(' ');
  writeFileSync(join(directory, 'Makefile'), `test:\n\t${client}\n`);
  for (const script of steps.flatMap(({ run }) => run ?? [])) {
    await outputOf(['bash', '-ec', script], { cwd: directory, env });
  }
  await checkConsole('http://localhost:8082/');
});
