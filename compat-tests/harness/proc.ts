/** Process statistics from Linux's /proc. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';

/** Linux counts CPU time for /proc in hundredths of a second on every architecture (USER_HZ). */
const MS_PER_TICK = 10;
/** Where `stat` has the user and system time of a process, and of its children that have exited. */
const OWN_TIMES = 11;
const CHILDREN_TIMES = 13;

/** The user and system CPU time so far, of all threads or of the given one. */
export function cpuMsOf(pid: number, threadId?: number): number {
  return msOf(threadId === undefined ? `/proc/${pid}` : `/proc/${pid}/task/${threadId}`, OWN_TIMES);
}

/** The CPU time so far of a process and all its descendants, even if they have exited. */
export function treeCpuMsOf(pid: number): number {
  const own = cpuMsOf(pid) + msOf(`/proc/${pid}`, CHILDREN_TIMES);
  const children = childrenOf(pid);
  try {
    return children.reduce((sum, child) => sum + treeCpuMsOf(child), own);
  } catch (failure) {
    if (children.every((child) => existsSync(`/proc/${child}`))) throw failure;
    // A child has exited meanwhile, so its time is now part of this process's.
    return treeCpuMsOf(pid);
  }
}

function msOf(directory: string, field: number): number {
  const stat = readFileSync(`${directory}/stat`, 'utf8');
  // Fields are counted after the command name, which may contain spaces.
  const [user, system] = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(field);
  return (Number(user) + Number(system)) * MS_PER_TICK;
}

/** Resident memory: the current size, its peak, or the part without mapped files. NaN while the process is exiting. */
export function memoryBytes(pid: number, field: 'VmRSS' | 'VmHWM' | 'RssAnon' = 'VmRSS'): number {
  return Number(new RegExp(`${field}:\\s*(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) * 1024;
}

export const memoryMib: typeof memoryBytes = (pid, field) => memoryBytes(pid, field) / 2 ** 20;

export const descriptorCount = (pid: number): number => readdirSync(`/proc/${pid}/fd`).length;

export function childrenOf(pid: number): number[] {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ').filter(Boolean).map(Number);
}
