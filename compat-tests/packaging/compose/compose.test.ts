/**
 * Runs Compose files that were written for other Kafka images, with Samsa's image. Every broker must become healthy,
 * every job must succeed, and kafkajs in another container must read what it wrote, also after a restart.
 *
 *   --file PATH   runs your own file, instead of those in `projects/`, which follow the patterns of public projects
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { beforeAll, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { root } from '../../../scripts/common/project.mjs';
import { outputOf, TYPESCRIPT } from '../../harness/commands.ts';
import {
  IMAGE,
  logOf,
  podman,
  removeContainers,
  serveDockerApi,
  untilHealthy,
  useContainers,
} from '../../harness/containers.ts';
import { folder } from '../../harness/install.ts';
import { installProgram } from '../../harness/programs.ts';
import { suiteOptions } from '../../harness/suite.ts';
import { codeBlock } from '../support.ts';

interface ComposeFile {
  services: Record<string, { container_name?: string }>;
  'x-test': {
    /** Where the client connects. For a loopback address, its container uses the host's network. */
    address: string;
    /** For each service that exits, a pattern for its output. */
    jobs?: Record<string, string>;
    /** Instead of these, a pattern for the message with which the broker exits. */
    refusal?: string;
  };
}

const projects = folder('packaging/compose/projects');
const { file: given } = suiteOptions({ file: { type: 'string', multiple: true } });
const { home } = useContainers();

beforeAll(() => {
  installProgram('docker-compose');
  return serveDockerApi(home);
});

for (const file of given ?? readdirSync(projects).map((name) => join(projects, name))) {
  test(basename(file, '.yaml'), () => check(file));
}

if (given === undefined) {
  test("the guide's replacement for Redpanda", async () => {
    const services: unknown = parse(codeBlock('docs/getting-started/coming-from/redpanda.md', 'yaml', 'redpanda:'));
    const file = join(home, 'guide.yaml');
    writeFileSync(
      file,
      JSON.stringify({ services, volumes: { kafka_data: {} }, 'x-test': { address: 'redpanda:9092' } }),
    );
    await check(file);
    await kafkajsIn('host', 'localhost:19092', 3);
    await podman('exec', 'guide-redpanda-1', 'sh', '-c', 'nc -z redpanda 8081 && nc -z redpanda 8082');
  });
}

async function check(file: string): Promise<void> {
  const project = basename(file, '.yaml');
  const { services, 'x-test': expected }: ComposeFile = parse(readFileSync(file, 'utf8'));
  const { address, jobs = {}, refusal } = expected;
  const compose = (...args: string[]) =>
    outputOf(['docker-compose', '--project-name', project, '--file', file, ...args]);
  onTestFinished(async () => {
    await removeContainers();
    await compose('down', '--volumes');
  });
  const containerOf = (service: string) => services[service]?.container_name ?? `${project}-${service}-1`;
  const brokers = Object.keys(services).filter((service) => !(service in jobs));
  await compose('up', '--detach');
  if (refusal !== undefined) {
    assert.equal(await podman('wait', containerOf(brokers[0]!)), '2');
    assert.match(logOf(containerOf(brokers[0]!)), new RegExp(refusal));
    return;
  }
  for (const service of brokers) await untilHealthy(containerOf(service));
  for (const [service, printed] of Object.entries(jobs)) {
    const exitCode = await podman('wait', containerOf(service));
    assert.equal(exitCode, '0', logOf(containerOf(service)));
    assert.match(logOf(containerOf(service)), new RegExp(printed));
  }
  const network = /^(localhost|127\.)/.test(address) ? 'host' : `${project}_default`;
  await kafkajsIn(network, address, 1);
  // Start scripts run again, on the files that they edited the first time.
  await podman('kill', ...brokers.map(containerOf));
  await podman('wait', ...brokers.map(containerOf));
  await podman('start', ...brokers.map(containerOf));
  for (const service of brokers) await untilHealthy(containerOf(service));
  await kafkajsIn(network, address, 2);
}

/** Runs kafkajs in a container, with this machine's Node. */
function kafkajsIn(network: string, address: string, messages: number) {
  const volumes = [`--volume=${process.execPath}:/node:ro`, `--volume=${root}:${root}:ro`];
  const client = [...TYPESCRIPT, folder('clients/kafkajs/append-one.ts'), address, String(messages)];
  const run = ['run', '--rm', '--no-healthcheck', '--user=0', `--network=${network}`, ...volumes, '--entrypoint=/node'];
  return outputOf(['podman', ...run, IMAGE, ...client]);
}
