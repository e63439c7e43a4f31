/** The wall time of test files in three languages, including the start of their brokers. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';
import { outputOf } from '../../compat-tests/harness/commands.ts';
import { cache, run } from '../../compat-tests/harness/install.ts';
import { root } from '../../scripts/common/project.mjs';
import { clientConfig } from '../../src/embedded/client-configs.ts';
import { isCheckout, nodeOf, startBroker, type Where } from '../support/brokers.ts';
import { executable, javaProgram, type Program, pythonProgram } from '../support/fixtures.ts';
import type { ColdScenario } from '../support/scenarios.ts';
import { median } from '../support/stats.ts';
import { FLUSHING_KAFKA } from '../support/table.ts';

const FOLDER = join(root, 'bench', 'test-file');
/** Each of the 20 disconnects may take 5 s. */
const TIMEOUT_MS = 600_000;

const TESTS = 20;
/** On other brokers, a consumer that closes waits for its last fetch. A user could shorten that wait, so these files do. */
const SHORT_FETCH = { FETCH_WAIT_MS: '10' };

/** The address of a broker that is not Samsa, or else the Samsa that a file starts by itself. */
type Target = { readonly address: string } | { readonly node: string; readonly checkout: string };

export default {
  title: 'files of 20 tests, each test with its own producer and consumer, including the broker start',
  isCold: true,
  alsoAgainst: ['kfake'],
  maxRounds: 3,
  async run(name, _timing, where) {
    // Tests need no flushes.
    if (name === FLUSHING_KAFKA) return {};

    const withDefaults = await measure(name, where, (target) => kafkajsFile(target, {}));
    const withShortFetch = await measure(name, where, (target) => kafkajsFile(target, SHORT_FETCH));
    const pytest = await measure(name, where, pytestFile);
    const junit = await measure(name, where, junitFile);

    const timings: { readyMs: number; disconnectsMs: number[] } = JSON.parse(
      /^\{"readyMs".*/m.exec(withDefaults.output)![0],
    );
    assert.match(pytest.output, new RegExp(`^${TESTS} passed`, 'm'));
    assert.equal(junit.output.match(/^ok anOrderArrives/gm)?.length, TESTS, junit.output);
    return {
      fileSeconds: withDefaults.seconds,
      readyMs: withDefaults.readyMs ?? timings.readyMs,
      disconnectMs: median(timings.disconnectsMs),
      shortFetchFileSeconds: withShortFetch.seconds,
      pytestFileSeconds: pytest.seconds,
      junitFileSeconds: junit.seconds,
    };
  },
} satisfies ColdScenario;

/** Runs a file on a new broker. Rejects if the program fails. */
async function measure(name: string, where: Where, fileFor: (target: Target) => Program) {
  const broker = await startOther(name, where);
  try {
    const { command, env } = fileFor(broker ?? { node: nodeOf(name), checkout: isCheckout(name) ? name : root });
    const startedAt = performance.now();
    const output = await outputOf(command, { env, timeoutMs: TIMEOUT_MS });
    const seconds = (performance.now() - startedAt + (broker?.readyMs ?? 0)) / 1000;
    return { output, seconds, readyMs: broker?.readyMs };
  } finally {
    await broker?.stop();
  }
}

async function startOther(name: string, where: Where) {
  if (name === 'kafka') return startBroker(name, where, ['auto.create.topics.enable=true']);
  return name === 'kfake' ? startKfake() : undefined;
}

function kafkajsFile(target: Target, variables: NodeJS.ProcessEnv): Program {
  const file = join(FOLDER, 'orders.mjs');
  const env = { KAFKAJS_NO_PARTITIONER_WARNING: '1', ...variables };
  if ('address' in target) return { command: [process.execPath, file], env: { ...env, BROKERS: target.address } };

  const library = pathToFileURL(resolve(target.checkout, 'dist', 'index.js'));
  return { command: [target.node, file], env: { ...env, SAMSA: library.href } };
}

function pytestFile(target: Target): Program {
  const options = ['-q', '-p', 'no:cacheprovider', '-p', 'no:xdist', '-p', 'samsa_kafka.pytest_plugin', '--color=no'];
  const program = pythonProgram(['librdkafka'], '-m', 'pytest', ...options, join(FOLDER, 'test_orders.py'));
  return withBroker(program, target, (configOf) => {
    const configs = { producer: configOf('librdkafka', 'producer'), consumer: configOf('librdkafka', 'consumer') };
    return { CLIENT_CONFIGS: JSON.stringify(configs) };
  });
}

function junitFile(target: Target): Program {
  const asProperties = (config: object): string =>
    Object.entries(config)
      .map((entry) => entry.join('='))
      .join('\n');
  return withBroker(javaProgram('RunTests', 'junit'), target, (configOf) => ({
    PRODUCER_PROPERTIES: asProperties(configOf('java', 'producer')),
    CONSUMER_PROPERTIES: asProperties(configOf('java', 'consumer')),
  }));
}

/** Clients of another broker get the configs that Samsa's fixtures hand out, in the variables that `forOther` returns. */
function withBroker(
  { command, env }: Program,
  target: Target,
  forOther: (configOf: (library: string, role: string) => object) => NodeJS.ProcessEnv,
): Program {
  const variables =
    'address' in target
      ? forOther((library, role) => clientConfig(target.address, library, role, {}))
      : executable(target.node, resolve(target.checkout, 'dist', 'cli', 'main.js'));
  return { command, env: { ...env, ...SHORT_FETCH, ...variables } };
}

async function startKfake() {
  // `goBuild` turns optimization off, which would be unfair here.
  const binary = join(cache, 'kfake');
  run('go', ['build', '-buildvcs=false', '-o', binary, '.'], { cwd: join(FOLDER, 'kfake') });

  const startedAt = performance.now();
  const child = spawn(binary, { stdio: ['pipe', 'pipe', 'inherit'] });
  const exited = once(child, 'exit');
  const { value: address } = await createInterface(child.stdout)[Symbol.asyncIterator]().next();
  if (address === undefined) throw new Error('kfake exited without printing its address');
  const stop = async (): Promise<void> => {
    child.stdin.end();
    await exited;
  };
  return { address, readyMs: performance.now() - startedAt, stop };
}
