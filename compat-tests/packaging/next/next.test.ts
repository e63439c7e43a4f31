/** `npm run test:compat -- next`: builds a Next.js app that uses `samsa-kafka/queue`, without configuration, and runs a job. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, test } from 'vitest';
import { root } from '../../../scripts/common/project.mjs';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { folder, npmInstall, run } from '../../harness/install.ts';
import { freePort } from '../../harness/ports.ts';
import { useBroker } from '../../harness/suite.ts';
import { until } from '../../harness/wait.ts';

const project = temporaryDirectory('next');
const broker = await useBroker();
const next = join(project, 'node_modules', 'next', 'dist', 'bin', 'next');
const options = { cwd: project, env: { ...process.env, BROKERS: broker.address, NEXT_TELEMETRY_DISABLED: '1' } };

/**
 * Installs the package together with its native dependencies. They are included on purpose, because the build would
 * fail if the bundler tried to bundle them.
 */
beforeAll(() => {
  npmInstall('packaging/next');
  cpSync(folder('packaging/next', 'app'), project, { recursive: true });
  for (const name of ['package.json', 'node_modules']) {
    cpSync(folder('packaging/next', name), join(project, name), { recursive: true });
  }
  for (const name of ['package.json', 'dist']) {
    cpSync(join(root, name), join(project, 'node_modules', 'samsa-kafka', name), { recursive: true });
  }
  const { packages }: { packages: Record<string, { dev?: boolean }> } = JSON.parse(
    readFileSync(join(root, 'package-lock.json'), 'utf8'),
  );
  for (const [path, { dev }] of Object.entries(packages)) {
    if (path === '' || dev || !existsSync(join(root, path))) continue;
    cpSync(join(root, path), join(project, path), { recursive: true });
  }
});

test.each(['turbopack', 'webpack'])('next build --%s: a route handler adds and processes a job', async (bundler) => {
  assert.doesNotMatch(run(process.execPath, [next, 'build', `--${bundler}`], options), /warning/i);
  const port = await freePort();
  const server = spawn(process.execPath, [next, 'start', '-H', '127.0.0.1', '-p', `${port}`], {
    ...options,
    stdio: 'inherit',
  });
  const exited = once(server, 'exit');
  try {
    const request = { method: 'POST', body: JSON.stringify({ bundler }) };
    const post = () => fetch(`http://127.0.0.1:${port}/jobs`, request).catch(() => undefined);
    assert.equal(await (await until('the server', post)).text(), request.body);
  } finally {
    server.kill('SIGKILL');
    await exited;
  }
});
