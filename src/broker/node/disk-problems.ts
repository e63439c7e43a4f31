/** Why a node that runs does only a part of its work. The sentences name no paths, because `/health` needs no login. */
import type { DiskSpace } from '../log/directories/disk-space.ts';
import type { LogManager } from '../log/directories/log-manager.ts';

type Rooms = ReadonlyMap<string, Pick<DiskSpace, 'isFull'>>;

export function brokerDiskProblems(rooms: Rooms, logs: Pick<LogManager, 'directories'>): string[] {
  const problems: string[] = [];
  if (isFull(rooms)) {
    problems.push('a disk is nearly full, and new messages are refused: delete topics or records, or enlarge the disk');
  }
  if (logs.directories().some(({ isOffline }) => isOffline)) {
    problems.push('a log directory is offline: repair its disk, and restart the broker');
  }
  return problems;
}

export function controllerDiskProblems(rooms: Rooms): string[] {
  return isFull(rooms) ? ['the disk is nearly full, and changes of metadata will fail: make room, or enlarge it'] : [];
}

function isFull(rooms: Rooms): boolean {
  return [...rooms.values()].some((room) => room.isFull);
}
