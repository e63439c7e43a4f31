/** Reports disk problems that affect a running node. The messages omit paths, because `/health` is unauthenticated. */
import type { DiskSpace } from '../log/directories/disk-space.ts';
import type { LogManager } from '../log/directories/log-manager.ts';

type DiskSpaces = ReadonlyMap<string, Pick<DiskSpace, 'isFull'>>;

export function brokerDiskProblems(diskSpaces: DiskSpaces, logs: Pick<LogManager, 'directories'>): string[] {
  const problems: string[] = [];
  if (isFull(diskSpaces)) {
    problems.push('a disk is nearly full, so new messages are rejected: delete topics or records, or enlarge the disk');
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

function isFull(diskSpaces: DiskSpaces): boolean {
  return [...diskSpaces.values()].some((diskSpace) => diskSpace.isFull);
}
