/**
 * Runs the Java programs in this folder, which write test data to a broker and dump the broker's data as clients see
 * it.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { exec } from '../../harness/commands.ts';
import { compileJava, quickJvm } from '../../harness/java/jvm.ts';

const limitMs = 150_000;

/** Writes test data to an empty broker or, with `more`, adds data to a broker that was filled earlier. */
export function fill(address: string, seed: number, { more = false } = {}) {
  return java('Fill', [more ? 'more' : 'first', address, String(seed)]);
}

/** Returns a dump of the broker's data as clients see it. */
export async function dump(address: string): Promise<unknown> {
  const file = join(temporaryDirectory('dump'), 'dump.json');
  await java('Dump', [address, file]);
  return JSON.parse(readFileSync(file, 'utf8'));
}

/** Runs a Java class from Apache Kafka or this folder, which must succeed. */
export async function java(mainClass: string, args: string[]) {
  const classPath = compileJava('comparison/data-directory', ['Dump', 'Fill']);
  const { code, out, err } = await exec(['java', ...quickJvm, '-cp', classPath, mainClass, ...args], {
    timeoutMs: limitMs,
  });
  assert.equal(code, 0, `${mainClass} ended with ${code}\n${out}\n${err}`.slice(0, 8000));
  return { out, err };
}
