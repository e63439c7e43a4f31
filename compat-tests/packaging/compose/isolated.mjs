/**
 * The part of `compose.mjs` that runs in its own namespaces. Arguments: a temporary directory, and Compose files.
 *
 * Every broker must become healthy, every job must succeed, and kafkajs in another container must read what it wrote,
 * also after a restart. Each file has an `x-test` section:
 *
 *   address    where the client connects. For a loopback address, its container uses the host's network
 *   jobs       for each service that exits, a pattern for its output
 *   refusal    instead of these, a pattern for the message with which the broker exits
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { parse } from 'yaml';
import { root } from '../../../scripts/project.mjs';
import { IMAGE, logOf, podman, serveDockerApi, untilHealthy } from '../../harness/containers.mjs';
import { folder } from '../../harness/install.ts';
import { output, scenario } from '../artefacts/support.mjs';

const [home, ...files] = process.argv.slice(2);
await serveDockerApi(home);
for (const file of files) {
  const name = basename(file, '.yaml');
  const compose = (...args) => output(['docker-compose', '--project-name', name, '--file', file, ...args]);
  await scenario(name, () => check(name, compose, parse(readFileSync(file, 'utf8'))));
  await podman('rm', '--all', '--force', '--volumes', '--time', '0');
  await compose('down', '--volumes');
}

async function check(project, compose, { services, 'x-test': { address, jobs = {}, refusal } }) {
  const containerOf = (service) => services[service].container_name ?? `${project}-${service}-1`;
  const brokers = Object.keys(services).filter((service) => !(service in jobs));
  await compose('up', '--detach');
  if (refusal !== undefined) {
    assert.equal(await podman('wait', containerOf(brokers[0])), '2');
    assert.match(logOf(containerOf(brokers[0])), new RegExp(refusal));
    return 'refused, with advice';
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
function kafkajsIn(network, address, messages) {
  const volumes = [`--volume=${process.execPath}:/node:ro`, `--volume=${root}:${root}:ro`];
  const client = [folder('clients/kafkajs', 'append-one.mjs'), address, String(messages)];
  const run = ['run', '--rm', '--no-healthcheck', '--user=0', `--network=${network}`, ...volumes, '--entrypoint=/node'];
  return output(['podman', ...run, IMAGE, ...client]);
}
