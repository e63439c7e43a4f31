/**
 * Represents tasks as partitions, so that the reconciliation code in `modern/` can be reused for them. In place of a
 * topic ID, a task uses a key made of its role and subtopology ID, such as "activeTasks 0".
 */
import type { OwnedPartitions, ReportedPartitions } from '../modern/current-assignment.ts';

/**
 * An active task processes records. Standby and warm-up tasks keep a copy of its state, but neither Samsa nor Kafka 4.4
 * assigns warm-up tasks.
 */
export const ROLES = ['activeTasks', 'standbyTasks', 'warmupTasks'] as const;
export type Role = (typeof ROLES)[number];

/**
 * A subtopology's tasks that all have the same role (active, standby or warm-up), in the format used by requests and
 * records.
 */
export interface TaskIds {
  readonly subtopologyId: string;
  readonly partitions: number[];
}

export function taskKey(role: Role, subtopologyId: string): string {
  return `${role} ${subtopologyId}`;
}

export function roleOf(key: string): Role {
  return ROLES.find((role) => key.startsWith(role))!;
}

export function subtopologyOf(key: string): string {
  return key.slice(key.indexOf(' ') + 1);
}

export function byRole<T>(make: (role: Role) => T): Record<Role, T> {
  return {
    activeTasks: make('activeTasks'),
    standbyTasks: make('standbyTasks'),
    warmupTasks: make('warmupTasks'),
  };
}

/** Lists the tasks of all roles with their `taskKey`, omitting empty entries. */
export function keyed<T extends TaskIds>(tasks: Readonly<Record<Role, readonly T[] | null>>): [string, T][] {
  return ROLES.flatMap((role) =>
    (tasks[role] ?? [])
      .filter(({ partitions }) => partitions.length > 0)
      .map((ids): [string, T] => [taskKey(role, ids.subtopologyId), ids]),
  );
}

/**
 * Returns the tasks that a heartbeat reports as owned, or null if the heartbeat omits them because they have not
 * changed.
 */
export function reportedTasks(tasks: Readonly<Record<Role, readonly TaskIds[] | null>>): ReportedPartitions | null {
  return tasks.activeTasks && keyed(tasks).map(([topicId, { partitions }]) => ({ topicId, partitions }));
}

/** The tasks of each role, sorted by subtopology and partition. */
export function listed(tasks: Iterable<readonly [string, Iterable<number>]>): Record<Role, TaskIds[]> {
  const lists = byRole((): TaskIds[] => []);
  for (const [key, partitions] of [...tasks].sort(([a], [b]) => (a < b ? -1 : 1))) {
    lists[roleOf(key)].push({ subtopologyId: subtopologyOf(key), partitions: [...partitions].sort((a, b) => a - b) });
  }
  return lists;
}

/** Like `listed`, but takes the tasks that a member owns, which are stored with their assignment epochs. */
export function listedOwned(...sets: readonly OwnedPartitions[]): Record<Role, TaskIds[]> {
  const keys = new Set(sets.flatMap((tasks) => [...tasks.keys()]));
  return listed(Array.from(keys, (key) => [key, sets.flatMap((tasks) => [...(tasks.get(key)?.keys() ?? [])])]));
}
