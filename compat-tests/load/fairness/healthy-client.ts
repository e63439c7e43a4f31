/** A thread that produces and fetches one record every 100 ms, and reports its maximum latency. */

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { timed } from '../../harness/wait.ts';
import { connectHealthyClient } from '../healthy-client.ts';

export interface Report {
  readonly rounds: number;
  readonly worstWaitMs: number;
  readonly error: string | null;
}

assert.ok(parentPort);
const intervalMs = 100;
const client = await connectHealthyClient(workerData.address, timed);
let isStopping = false;
parentPort.once('message', () => {
  isStopping = true;
});
parentPort.postMessage('ready');

let worstWaitMs = 0;
let rounds = 0;
let error = null;
// Run one more round after the load has finished.
for (let isLast = false; !isLast && error === null; rounds++) {
  isLast = isStopping;
  const startedMs = performance.now();
  try {
    worstWaitMs = Math.max(worstWaitMs, await client.round());
  } catch (failure) {
    error = `the healthy client failed: ${failure}`;
  }
  await sleep(Math.max(0, startedMs + intervalMs - performance.now()));
}
client.close();
parentPort.postMessage({ rounds, worstWaitMs, error } satisfies Report);
