/**
 * A child process that produces and fetches almost continuously. It replies to each IPC message with the highest
 * latency that it has seen since the previous message.
 */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { connectHealthyClient } from '../healthy-client.ts';

export interface Report {
  readonly waitMs: number;
  /** The broker's CPU time during that wait. */
  readonly cpuMs: number;
  readonly error?: string;
}

/** The pause between rounds. A measurement can underestimate a stall by at most this much. */
const pauseMs = 5;
const [address = '', pid] = process.argv.slice(2);
const nothing: Report = { waitMs: 0, cpuMs: 0 };
let worst = nothing;
let isReportDue = false;

const client = await connectHealthyClient(address, timed, { responseTimeoutMs: 60_000 });
process.on('disconnect', () => process.exit());
process.on('message', () => {
  isReportDue = true;
});
process.send!('ready');
for (;;) {
  await client.round().catch((error) => {
    worst = { ...worst, error: `the healthy client failed: ${error.message}` };
  });
  if (isReportDue) {
    process.send!(worst);
    worst = nothing;
    isReportDue = false;
  }
  await sleep(pauseMs);
}

async function timed(work: () => Promise<void>) {
  const startMs = performance.now();
  const startCpuMs = brokerCpuMs();
  await work();
  const waitMs = performance.now() - startMs;
  if (waitMs > worst.waitMs) worst = { ...worst, waitMs, cpuMs: brokerCpuMs() - startCpuMs };
  return waitMs;
}

/** The CPU time of the broker's main thread. */
function brokerCpuMs() {
  return Number(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'latin1').split(' ')[0]) / 1e6;
}
