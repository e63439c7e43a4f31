/** The wall time of a test file, including the start of its broker. Samsa runs inside the file's process. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';
import { outputOf } from '../../compat-tests/harness/commands.ts';
import { cache, run } from '../../compat-tests/harness/install.ts';
import { root } from '../../scripts/common/project.mjs';
import { isCheckout, nodeOf, startBroker } from '../support/brokers.ts';
import type { ColdScenario } from '../support/scenarios.ts';
import { median } from '../support/stats.ts';
import { FLUSHING_KAFKA } from '../support/table.ts';

const FOLDER = join(root, 'bench', 'test-file');
/** Each of the 20 disconnects may take 5 s. */
const TIMEOUT_MS = 600_000;

export default {
  title: 'a file of 20 tests with default kafkajs, each with its own producer and consumer, including the broker start',
  isCold: true,
  alsoAgainst: ['kfake'],
  maxRounds: 3,
  async run(name, _timing, where) {
    // Tests need no flushes.
    if (name === FLUSHING_KAFKA) return {};
    if (name !== 'kafka' && name !== 'kfake') {
      const library = pathToFileURL(resolve(isCheckout(name) ? name : root, 'dist', 'index.js'));
      return runFile(nodeOf(name), { SAMSA: library.href });
    }

    const broker = await (name === 'kfake'
      ? startKfake()
      : startBroker(name, where, ['auto.create.topics.enable=true']));
    try {
      const { fileSeconds, disconnectMs } = await runFile(process.execPath, { BROKERS: broker.address });
      return { fileSeconds: fileSeconds + broker.readyMs / 1000, readyMs: broker.readyMs, disconnectMs };
    } finally {
      await broker.stop();
    }
  },
} satisfies ColdScenario;

/** Rejects if a test fails. */
async function runFile(node: string, variables: NodeJS.ProcessEnv) {
  const env = { KAFKAJS_NO_PARTITIONER_WARNING: '1', ...variables };
  const startedAt = performance.now();
  const output = await outputOf([node, join(FOLDER, 'orders.mjs')], { env, timeoutMs: TIMEOUT_MS });
  const fileSeconds = (performance.now() - startedAt) / 1000;
  const timings: { readyMs: number; disconnectsMs: number[] } = JSON.parse(/^\{"readyMs".*/m.exec(output)![0]);
  return { fileSeconds, readyMs: timings.readyMs, disconnectMs: median(timings.disconnectsMs) };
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
