/** A thread that produces and fetches one record every 100 ms, and reports its maximum latency. */
import { parentPort, workerData } from 'node:worker_threads';
import { connectHealthyClient } from '../healthy-client.mjs';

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
    error = `the healthy client failed: ${failure.message}`;
  }
  await new Promise((resolve) => setTimeout(resolve, Math.max(0, startedMs + intervalMs - performance.now())));
}
client.close();
parentPort.postMessage({ rounds, worstWaitMs, error });

async function timed(work) {
  const startedMs = performance.now();
  await work();
  return performance.now() - startedMs;
}
