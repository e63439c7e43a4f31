/** Process statistics from /proc. */
import { execFileSync } from 'node:child_process';
import { cpuMsOf, memoryBytes, treeCpuMsOf } from '../../compat-tests/harness/proc.ts';

/**
 * The user and system CPU seconds used so far by all threads.
 * @param pids one or more process IDs
 */
export function cpuSeconds(pids: number | number[]): number {
  return sum(pids, cpuMsOf) / 1000;
}

/** Like `cpuSeconds`, but with all descendants of the process. */
export function treeCpuSeconds(pid: number): number {
  return treeCpuMsOf(pid) / 1000;
}

/** The part of `cpuSeconds` that a JVM's compiler threads have used. Zero for other processes. */
export function jitCpuSeconds(pid: number): number {
  const threads = execFileSync('ps', ['-L', '-o', 'tid,comm', '-p', `${pid}`], { encoding: 'utf8' });
  const threadIds = Array.from(threads.matchAll(/(\d+) C[12] Compiler/g), (match) => Number(match[1]));
  return sum(threadIds, (threadId) => cpuMsOf(pid, threadId)) / 1000;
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
