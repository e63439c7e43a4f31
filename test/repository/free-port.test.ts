/** Suites run in parallel and hand ports to programs that bind them later, so no port may be allocated twice. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { TYPESCRIPT } from '../../compat-tests/harness/commands.ts';
import { freePort } from '../../compat-tests/harness/ports.ts';

const MODULE = new URL('../../compat-tests/harness/ports.ts', import.meta.url).href;

const only = (port: number) => ({ from: port, below: port + 1 });

test('an allocated but unbound port is not allocated again, in this or another process', async () => {
  const port = await freePort();
  const refusal = `all ports from ${port} to ${port} are in use`;
  await expect(freePort(only(port))).rejects.toThrow(refusal);
  const program = `import('${MODULE}').then(({ freePort }) => freePort(${JSON.stringify(only(port))}))`;
  expect(() => execFileSync(process.execPath, [...TYPESCRIPT, '-e', program], { stdio: 'pipe' })).toThrow(refusal);
});

test('a port that another program listens on is not allocated', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  await expect(freePort(only(Object(server.address()).port))).rejects.toThrow('are in use');
});
