/** Process statistics from /proc. */
import { cpuMsOf, memoryBytes } from '../../compat-tests/harness/proc.ts';

/**
 * The user and system CPU seconds used so far by all threads.
 * @param pids one or more process IDs
 */
export function cpuSeconds(pids: number | number[]): number {
  return sum(pids, cpuMsOf) / 1000;
}

/**
 * Resident memory in MB (10^6 bytes), including mapped files.
 * @param pids one or more process IDs
 */
export function residentMb(pids: number | number[]): number {
  return sum(pids, memoryBytes) / 1e6;
}

function sum(pids: number | number[], figure: (pid: number) => number): number {
  return [pids].flat().reduce((total, pid) => total + figure(pid), 0);
}
