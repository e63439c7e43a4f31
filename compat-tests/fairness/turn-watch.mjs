/**
 * Preloaded into the broker. On SIGUSR2 it prints the longest event loop block since the last signal, in milliseconds
 * of thread CPU time, which other processes do not affect.
 */
import { openSync, readSync } from 'node:fs';

const intervalMs = 10;
/** Stays open, because a case may use up all file descriptors. */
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
