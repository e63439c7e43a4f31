/** What test files need in addition to vitest. The rest of the harness also works without vitest. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { type ParseArgsConfig, parseArgs } from 'node:util';
import { afterAll, beforeAll, onTestFailed, onTestFinished, test } from 'vitest';
import { Broker, type BrokerOptions, startBroker } from './broker.ts';
import { Cluster, type ClusterOptions, type NodeDescription } from './cluster.ts';

const args: string[] = JSON.parse(process.env.COMPAT_OPTIONS ?? '[]');

/** Whether the suite has the option `--short`, and so leaves some scenarios to the nightly tier. */
export const isShort = args.includes('--short');

/** Parses the suite's options: those of its form in `test/manifest.ts`, and those after `--` on the command line. */
export function suiteOptions<const T extends NonNullable<ParseArgsConfig['options']>>(options: T) {
  return parseArgs({ args: args.filter((arg) => arg !== '--short'), options }).values;
}

/** Declares a scenario that `--short` leaves out. */
export function fullTest(name: string, work: () => unknown): void {
  if (!isShort) test(name, work);
}

/** Declares a scenario that builds on those before it in its `describe` block, and is skipped if one has failed. */
export function step(name: string, work: () => unknown): void {
  test(name, async ({ task, skip }) => {
    const hasFailed = (task.suite ?? task.file).tasks.some(({ result }) => result?.state === 'fail');
    skip(hasFailed, 'an earlier step failed');
    await work();
  });
}

/** Provides a broker to the enclosing file or `describe` block, which fails unless the broker shuts down cleanly. */
export async function useBroker(options?: BrokerOptions): Promise<Broker> {
  const broker = await Broker.create(options);
  beforeAll(() => broker.start());
  afterAll(() => broker.close());
  return broker;
}

/** Starts a broker for the running scenario, which fails unless the broker shuts down cleanly. */
export async function scenarioBroker(options?: BrokerOptions): Promise<Broker> {
  const broker = await startBroker(options);
  onTestFinished(({ task }) => {
    if (task.result?.state === 'fail') broker.printLog();
    return broker.close();
  });
  return broker;
}

/** Provides a cluster to the enclosing file or `describe` block. */
export function useCluster(nodes: NodeDescription[], options?: ClusterOptions): Cluster {
  const cluster = new Cluster(options);
  beforeAll(() => cluster.start(...nodes));
  afterAll(() => cluster.end());
  return cluster;
}

/** Starts a cluster for the running scenario. */
export async function scenarioCluster(nodes: NodeDescription[], options?: ClusterOptions): Promise<Cluster> {
  const cluster = new Cluster(options);
  onTestFinished(({ task }) => {
    if (task.result?.state === 'fail') for (const node of cluster.nodes) node.printLog();
    return cluster.end();
  });
  await cluster.start(...nodes);
  return cluster;
}

/** Keeps a copy of a temporary directory if the current scenario fails. */
export function keepOnFailure(directory: string): void {
  onTestFailed(() => {
    cpSync(directory, `${directory}-failed`, { recursive: true, preserveTimestamps: true });
    console.log(`the files are kept in ${directory}-failed`);
  });
}

/** Guards code that changes mounts or network settings, and so must not run on the host. */
export function assertSandboxed(): void {
  assert.ok(process.env.COMPAT_SANDBOX, 'this suite needs `isSandboxed` in test/manifest.ts');
}
