/**
 * Preloaded into the broker. On SIGUSR2 it prints the longest event loop stall since the last signal. Stalls are
 * measured in milliseconds of thread CPU time, so other processes do not affect them.
 */
import { openSync, readSync } from 'node:fs';

const intervalMs = 10;
/** The file is kept open, because a case may use up all file descriptors. */
const schedule = openSync(`/proc/self/task/${process.pid}/schedstat`);
const text = Buffer.alloc(100);
let lastMs = usedMs();
let longestMs = 0;

setInterval(() => {
  const nowMs = usedMs();
  longestMs = Math.max(longestMs, nowMs - lastMs);
  lastMs = nowMs;
}, intervalMs).unref();
process.on('SIGUSR2', () => {
  process.stderr.write(`\nheld for ${Math.round(longestMs)} ms\n`);
  longestMs = 0;
});

function usedMs() {
  const bytes = readSync(schedule, text, 0, text.length, 0);
  return Number(text.toString('latin1', 0, bytes).split(' ')[0]) / 1e6;
}
