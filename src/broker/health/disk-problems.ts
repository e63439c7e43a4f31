/**
 * Reports disk problems that affect a running node. Because `/health` is unauthenticated, the messages omit paths,
 * except that of a stalled directory: tools that look at the disk itself would hang.
 */
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import { fullDiskFinding } from '../../admin/health/log-dir-health.ts';
import type { DiskSpace } from '../log/directories/disk-space.ts';
import type { DiskStalls } from '../log/directories/disk-stalls.ts';
import type { LogManager } from '../log/directories/log-manager.ts';

type DiskSpaces = ReadonlyMap<string, Pick<DiskSpace, 'isFull'>>;

export function brokerDiskProblems(diskSpaces: DiskSpaces, logs: Pick<LogManager, 'directories'>): string[] {
  const problems: string[] = [];
  if (isFull(diskSpaces)) {
    problems.push('a disk is nearly full, so new records are rejected: delete topics or records, or enlarge the disk');
  }
  if (logs.directories().some(({ isOffline }) => isOffline)) {
    problems.push('a log directory is offline: repair its disk, and restart the broker');
  }
  return problems;
}

export function controllerDiskProblems(diskSpaces: DiskSpaces): string[] {
  return isFull(diskSpaces)
    ? ['the disk is nearly full, so metadata changes will fail: free disk space, or enlarge the disk']
    : [];
}

/** The free space alone does not show that writes are rejected: it ignores quotas, inodes and a larger reserve. */
export function fullDiskFindings(nodeId: number, diskSpaces: DiskSpaces): Finding[] {
  return [...diskSpaces].flatMap(([path, { isFull }]) => (isFull ? [fullDiskFinding(nodeId, path)] : []));
}

export function stallProblems({ directories }: Pick<DiskStalls, 'directories'>): string[] {
  return directories.map((path) => `log directory ${path} is stalled: check its disk, which completes no writes`);
}

export function stallFindings(nodeId: number, { directories }: Pick<DiskStalls, 'directories'>): Finding[] {
  return directories.map((path) => ({
    status: 'problem',
    text: `log directory ${path} on broker ${nodeId} is stalled: its disk completes no writes`,
    advice: 'Check the disk or volume. The broker resumes by itself when the disk responds.',
    // The list marks this as a problem of partitions, which must then not be reported as healthy.
    topics: [],
  }));
}

function isFull(diskSpaces: DiskSpaces): boolean {
  return [...diskSpaces.values()].some((diskSpace) => diskSpace.isFull);
}
