/** Helpers shared by the `jvm` and `jvm-spring` suites. */
import { type SpawnOptionsWithoutStdio, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import type { Command } from '../../harness/commands.ts';
import { until } from '../../harness/wait.ts';

/** A temporary directory that is removed on exit. */
export const home = temporaryDirectory('jvm');

/**
 * The environment for child processes. The user's Samsa variables are removed, and a timeout that is long enough for a
 * busy machine is set.
 */
export const environment = {
  ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('SAMSA_'))),
  SAMSA_WAIT_TIMEOUT_MS: '60000',
  no_proxy: '127.0.0.1',
};

/**
 * Starts a program. The result's `printed(pattern)` method resolves with the first match in the program's output, and
 * rejects if the program exits without printing a match.
 */
export function launch([command, ...args]: Command, options: SpawnOptionsWithoutStdio) {
  const child = spawn(command, args, options);
  let log = '';
  let hasExited = false;
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += chunk));
  const exited = once(child, 'close').then(([code]) => {
    hasExited = true;
    return { code, log };
  });
  const printed = async (pattern: RegExp) => {
    await until(`${command} to print ${pattern}`, () => pattern.test(log) || hasExited, 300_000);
    if (!pattern.test(log)) throw new Error(`${command} exited without printing ${pattern}:\n${log.slice(-4000)}`);
    return pattern.exec(log)!;
  };
  return { child, exited, printed };
}

/**
 * Starts a download mirror on the loopback interface. It responds to each request with the result of `respond(path)`,
 * and records the requested paths.
 */
export async function startMirror(respond: (path: string) => string | Buffer | undefined | Promise<string>) {
  const requests: string[] = [];
  const server = createServer(async (request, response) => {
    requests.push(request.url!);
    const body = await respond(request.url!);
    response.writeHead(body === undefined ? 404 : 200).end(body);
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, requests };
}
