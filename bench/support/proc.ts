/** Process statistics from /proc. */
import { readFileSync } from 'node:fs';

/** Linux counts CPU time for /proc in hundredths of a second on every architecture (USER_HZ). */
const TICKS_PER_SECOND = 100;
/** Field indexes in /proc/PID/stat, counted after the command's closing parenthesis. */
const USER_TIME = 11;
const SYSTEM_TIME = 12;

/**
 * The user and system CPU seconds used so far by all threads.
 * @param pids one or more process IDs
 */
export function cpuSeconds(pids: number | number[]): number {
  return sum(pids, cpuSecondsOf);
}

/**
 * Resident memory in MB (10^6 bytes), including mapped files.
 * @param pids one or more process IDs
 */
export function residentMb(pids: number | number[]): number {
  return sum(pids, residentMbOf);
}

function sum(pids: number | number[], figure: (pid: number) => number): number {
  return [pids].flat().reduce((total, pid) => total + figure(pid), 0);
}

function cpuSecondsOf(pid: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[USER_TIME]) + Number(fields[SYSTEM_TIME])) / TICKS_PER_SECOND;
}

function residentMbOf(pid: number): number {
  const [, kilobytes] = /VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))!;
  return (Number(kilobytes) * 1024) / 1e6;
}
