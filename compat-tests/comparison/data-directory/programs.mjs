/**
 * Runs the Java programs in this folder, which write test data to a broker and dump the broker's data as clients see
 * it.
 */
import { spawn } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { dataDirectoryClassPath } from '../../harness/install.ts';
import { quickJvm } from '../../harness/java/jvm.ts';

const limitMs = 150_000;

/** Writes test data to an empty broker or, with `more`, adds data to a broker that was filled earlier. */
export function fill(address, seed, { more = false } = {}) {
  return java('Fill', [more ? 'more' : 'first', address, String(seed)]);
}

/** Returns a dump of the broker's data as clients see it. */
export async function dump(address) {
  const home = mkdtempSync(join(tmpdir(), 'dump-'));
  try {
    const file = join(home, 'dump.json');
    await java('Dump', [address, file]);
    return JSON.parse(readFileSync(file, 'utf8'));
  } finally {
    rmSync(home, { recursive: true, force: true });
  }
}

/**
 * Runs a Java class from Apache Kafka or this folder, and returns its stdout and stderr. Asynchronous, because the
 * caller must keep reading its broker's output.
 */
export function java(mainClass, args) {
  const options = [...quickJvm, '-cp', dataDirectoryClassPath(), mainClass, ...args];
  return new Promise((resolve, reject) => {
    const child = spawn('java', options, { stdio: ['ignore', 'pipe', 'pipe'] });
    const late = setTimeout(() => child.kill('SIGKILL'), limitMs);
    let [out, errors] = ['', ''];
    child.stdout.on('data', (chunk) => {
      out += chunk;
    });
    child.stderr.on('data', (chunk) => {
      errors += chunk;
    });
    child.on('error', reject);
    child.on('close', (code, signal) => {
      clearTimeout(late);
      if (code === 0) resolve({ out, errors });
      else
        reject(new Error(`${mainClass} ended with ${signal ?? `exit code ${code}`}\n${out}\n${errors}`.slice(0, 8000)));
    });
  });
}
