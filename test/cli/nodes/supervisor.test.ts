import { expect, test } from 'vitest';
import { ExitCode } from '../../../src/cli/exit-code.ts';
import { type End, type NodeProcess, Supervisor } from '../../../src/cli/nodes/supervisor.ts';
import type { Logger } from '../../../src/common/platform/logging/logger.ts';
import { nextIteration } from '../../../src/common/platform/real-time.ts';
import { SimulatedClock } from '../../support/simulated-clock.ts';

/** A fake process whose exit the test controls. */
class FakeProcess implements NodeProcess {
  readonly signals: string[] = [];
  becomeReady!: (address: string) => void;
  end!: (end: End) => void;
  readonly ready = new Promise<string>((resolve) => {
    this.becomeReady = resolve;
  });
  readonly ended = new Promise<End>((resolve) => {
    this.end = resolve;
  });

  kill(signal: string): void {
    this.signals.push(signal);
  }
}

function supervised(...nodeIds: readonly number[]) {
  const clock = new SimulatedClock();
  const lines: string[] = [];
  const log = (_fields: object, message: string): void => void lines.push(message);
  const logger: Logger = { debug: log, info: log, warn: log, error: log, child: () => logger };
  const started: { readonly nodeId: number; readonly process: FakeProcess }[] = [];
  const ready: (readonly string[])[] = [];
  const supervisor = new Supervisor({
    nodeIds,
    clock,
    logger,
    onReady: (addresses) => void ready.push(addresses),
    launch(nodeId) {
      const process = new FakeProcess();
      started.push({ nodeId, process });
      return process;
    },
  });
  return { clock, lines, started, ready, supervisor, exitCode: supervisor.run() };
}

const KILLED: End = { code: null, signal: 'SIGKILL' };
const STOPPED: End = { code: 0, signal: null };

test('a node that crashes repeatedly is restarted with increasing backoff', async () => {
  const { clock, lines, started, ready } = supervised(1, 2);
  for (const { nodeId, process } of started) process.becomeReady(`localhost:${nodeId}`);
  await nextIteration();
  expect(ready).toEqual([['localhost:1', 'localhost:2']]);
  for (const pauseMs of [100, 200, 400]) {
    const count = started.length;
    started.at(-1)!.process.end(KILLED);
    await nextIteration();
    expect(lines.at(-1)).toBe(`node 2 was killed by SIGKILL; restarting in ${pauseMs / 1000} s`);
    await clock.advance(pauseMs - 1);
    expect(started).toHaveLength(count);
    await clock.advance(1);
    expect(started.at(-1)!.nodeId).toBe(2);
  }
  await clock.advance(60_000);
  started.at(-1)!.process.end({ code: 1, signal: null });
  await nextIteration();
  expect(lines.at(-1)).toBe('node 2 exited with code 1; restarting in 0.1 s');
});

test('stop() shuts down all nodes, including one that is waiting to restart', async () => {
  const { started, supervisor, exitCode } = supervised(1, 2, 3);
  for (const { process } of started) process.becomeReady('');
  await nextIteration();
  started[2]!.process.end(KILLED);
  await nextIteration();
  supervisor.stop();
  for (const { process } of started.slice(0, 2)) {
    expect(process.signals).toEqual(['SIGTERM']);
    process.end(STOPPED);
  }
  expect(await exitCode).toBe(ExitCode.OK);
  expect(started).toHaveLength(3);
});

test('two nodes still start if the third cannot, for example because its disk is missing', async () => {
  const { lines, started, ready, supervisor, exitCode } = supervised(1, 2, 3);
  started[0]!.process.becomeReady('localhost:1');
  started[1]!.process.becomeReady('localhost:2');
  started[2]!.process.end({ code: ExitCode.FAILED, signal: null });
  await nextIteration();
  expect(lines).toEqual([expect.stringContaining('node 3 could not start; continuing without it')]);
  expect(ready).toEqual([['localhost:1', 'localhost:2']]);
  expect(started).toHaveLength(3);
  supervisor.stop();
  for (const { process } of started.slice(0, 2)) process.end(STOPPED);
  expect(await exitCode).toBe(ExitCode.FAILED);
});

test('a configuration error in one node stops the cluster with the exit code of that node', async () => {
  const { lines, started, exitCode } = supervised(1, 2);
  started[1]!.process.end({ code: ExitCode.USAGE, signal: null });
  await nextIteration();
  expect(lines).toEqual(['node 2 could not start; stopping the other nodes']);
  expect(started[0]!.process.signals).toEqual(['SIGTERM']);
  started[0]!.process.end(STOPPED);
  expect(await exitCode).toBe(ExitCode.USAGE);
});

test('kill() after stop() terminates the nodes immediately', async () => {
  const { started, supervisor } = supervised(1);
  supervisor.stop();
  supervisor.kill();
  expect(started[0]!.process.signals).toEqual(['SIGTERM', 'SIGKILL']);
});
