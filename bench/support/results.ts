/** Results files. Each file holds the results of one benchmark run, for one commit on one machine. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism, cpus, release, totalmem } from 'node:os';
import { dirname } from 'node:path';
import { kafkaRelease } from '../../compat-tests/harness/install.ts';
import { root } from '../../scripts/common/project.mjs';
import type { Timing } from './scenarios.ts';
import type { Figures } from './table.ts';

export interface ScenarioResult {
  readonly title: string;
  /** The figures of each round, by the broker's name. */
  readonly brokers: Record<string, Figures[]>;
}

export interface Results extends ReturnType<typeof describeRun> {
  readonly timing: Timing;
  /** `run` is the `startedAt` of the run that measured the scenario. It exposes a result copied from another file. */
  readonly scenarios: Record<string, ScenarioResult & { readonly run: string }>;
  minutes: number;
}

export function readResults(file: string): Results {
  return JSON.parse(readFileSync(file, 'utf8'));
}

export function writeResults(file: string, results: Results): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, `${JSON.stringify(results, null, 2)}\n`);
}

/**
 * Describes the commit and the machine. The commit ends in `+` if the broker or the benchmark has uncommitted changes.
 */
export function describeRun() {
  const git = (...args: string[]) => spawnSync('git', args, { cwd: root, encoding: 'utf8' });
  const isModified = git('diff', '--quiet', 'HEAD', '--', 'src', 'protocol', 'bench').status !== 0;
  const memoryGb = Math.round(totalmem() / 1e9);
  return {
    commit: `${git('rev-parse', '--short', 'HEAD').stdout?.trim()}${isModified ? '+' : ''}`,
    startedAt: new Date().toISOString(),
    machine: `${availableParallelism()} cores (${cpus()[0]?.model ?? 'unknown'}), ${memoryGb} GB, Linux ${release()}`,
    node: process.versions.node,
    java: /version "(.+?)"/.exec(spawnSync('java', ['-version'], { encoding: 'utf8' }).stderr)?.[1],
    kafka: kafkaRelease,
  };
}
