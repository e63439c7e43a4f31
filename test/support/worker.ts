import { join } from 'node:path';
import { Worker, type WorkerOptions } from 'node:worker_threads';
import { type BuildOptions, build } from 'esbuild';

const root = join(import.meta.dirname, '..', '..');

/** Bundles a test module into a single file that Node.js can run. */
export function bundle(entry: string, options: BuildOptions) {
  return build({
    absWorkingDir: root,
    entryPoints: [entry],
    bundle: true,
    format: 'cjs',
    platform: 'node',
    target: 'node24',
    logLevel: 'warning',
    ...options,
  });
}

/** Prepares a module to run in worker threads. Returns a function that starts a worker. */
export async function workerOf(entry: string): Promise<(workerData: unknown, options?: WorkerOptions) => Worker> {
  const { outputFiles } = await bundle(entry, { write: false });
  const code = outputFiles![0]!.text;
  return (workerData, options = {}) => new Worker(code, { execArgv: [], ...options, workerData, eval: true });
}

/** Resolves when the worker exits successfully; rejects with its error otherwise. */
export function ended(worker: Worker): Promise<void> {
  return new Promise((resolve, reject) => {
    worker.once('error', reject);
    worker.once('exit', (code) => (code === 0 ? resolve() : reject(new Error(`the worker ended with ${code}`))));
  });
}
