/**
 * Tasks in the form of partitions, so that `modern/` handles them like those of consumers. In place of a topic id stands the role
 * of the tasks and the id of their subtopology: "activeTasks 0".
 */
import type { OwnedPartitions, ReportedPartitions } from '../modern/current-assignment.ts';

/**
 * An active task processes records. A standby task keeps a copy of its state. Warm-up tasks are such copies too, but neither Samsa
 * nor Apache Kafka 4.4 hands any out.
 */
export const ROLES = ['activeTasks', 'standbyTasks', 'warmupTasks'] as const;
export type Role = (typeof ROLES)[number];

/** Tasks of one role, as requests and records have them. */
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

/** The tasks of all roles by key, without empty entries. */
export function keyed<T extends TaskIds>(tasks: Readonly<Record<Role, readonly T[] | null>>): [string, T][] {
  return ROLES.flatMap((role) =>
    (tasks[role] ?? [])
      .filter(({ partitions }) => partitions.length > 0)
      .map((ids): [string, T] => [taskKey(role, ids.subtopologyId), ids]),
  );
}

/** Null if the heartbeat reports nothing: the member's tasks have not changed. */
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

/** See `listed`. */
export function listedOwned(tasks: OwnedPartitions): Record<Role, TaskIds[]> {
  return listed(Array.from(tasks, ([key, epochs]) => [key, epochs.keys()]));
}
