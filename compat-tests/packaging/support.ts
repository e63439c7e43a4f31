/** Builds the release artefacts, and checks the brokers that they start. */
import assert from 'node:assert/strict';
import { type SpawnOptions, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../../scripts/common/project.mjs';
import { runClient } from '../clients/clients.ts';
import { onExit } from '../harness/cleanup.ts';
import type { Command } from '../harness/commands.ts';
import { IMAGE } from '../harness/containers.ts';
import { run } from '../harness/install.ts';
import { until } from '../harness/wait.ts';

export const CODEC_TOPICS = ['none', 'gzip', 'snappy', 'lz4', 'zstd'].map((codec) => `matrix.kafkajs.${codec}`);

/** Builds parts of the release into `out`, and tags the image as `IMAGE`. Returns how long each part took. */
export function release(out: string, ...parts: string[]): string {
  return run(process.execPath, [join('scripts', 'release.mjs'), ...parts, '--out', out, '--tag', IMAGE]);
}

/**
 * Uses kafkajs either to write records whose contents are derived from their offsets, or to read such records back and
 * verify them.
 */
export function kafkajs(action: 'produce' | 'consume', address: string, topics: readonly string[]): Promise<void> {
  return runClient('kafkajs', address, ...topics.map((topic) => `${action} ${topic}`));
}

/** Returns the one code block of a page that is in `language` and contains `text`. */
export function codeBlock(page: string, language: string, text: string): string {
  const blocks = readFileSync(join(root, page), 'utf8').matchAll(/^```(\w+)\n(.*?)^```$/gms);
  const found = [...blocks].filter(([, name, code]) => name === language && code!.includes(text));
  assert.equal(found.length, 1, `${page} has ${found.length} blocks of ${language} that contain ${text}`);
  return found[0]![2]!;
}

export type StartedProgram = Awaited<ReturnType<typeof started>>;

/** Starts a program in a process group of its own, and waits until it has printed `expected`. */
export async function started(
  [command, ...args]: Command,
  expected: RegExp,
  options: Pick<SpawnOptions, 'cwd' | 'env'> = {},
) {
  const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'], detached: true, ...options });
  let log = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => (log += chunk));
  const ended = new Promise<number | null>((resolve) => child.once('close', resolve));
  const signal = (name: NodeJS.Signals) =>
    child.exitCode === null && child.signalCode === null && process.kill(-child.pid!, name);
  onExit(() => signal('SIGKILL'));
  await until(String(expected), () => expected.test(log) || child.exitCode !== null, 120_000).catch(() =>
    signal('SIGKILL'),
  );
  assert.match(log, expected);
  return {
    pid: child.pid!,
    log: () => log,
    /** Sends SIGTERM to the program and resolves with its exit code. */
    stop() {
      signal('SIGTERM');
      return ended;
    },
  };
}

/** Checks the console page, its script, and the OpenAPI document, whose library is loaded on first request. */
export async function checkConsole(url: string): Promise<void> {
  const page = await (await fetch(url, { headers: { accept: 'text/html' } })).text();
  const script = await fetch(new URL(/<script type="module" src="([^"]+)"/.exec(page)![1]!, url));
  assert.equal(script.status, 200);
  assert.ok((await script.text()).length > 1000);
  const { paths } = (await (await fetch(new URL('/openapi.json', url))).json()) as { paths: object };
  assert.ok('/produce' in paths);
}

/**
 * Whether a process is running. A zombie process is treated as having exited, because a container may have no init
 * process to reap it.
 */
export function isRunning(pid: string | undefined): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8'));
  } catch {
    return false;
  }
}
