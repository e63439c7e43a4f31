/**
 * Keeps tasks on their current members as long as the load stays balanced. Other tasks go to members that already hold
 * their state, or to the least loaded members. Stateful tasks are balanced first, on their own, because they cost the
 * most. Equivalent to Kafka's `StickyTaskAssignor` with KAFKA-21060 and KAFKA-21167. As in Kafka 4.4.0, racks and client
 * tags are ignored.
 */

import { getOrInsert } from '../../../../common/collections/get-or-insert.ts';
import { Heap } from '../../../../common/collections/heap.ts';
import type { StreamsGroupSpec, TaskAssignor, Tasks } from './task-assignor.ts';

export const stickyTaskAssignor: TaskAssignor = {
  name: 'sticky',
  *run(group) {
    if (group.members.size === 0) return new Map();
    const { tasks, members } = yield* previousState(group);
    const assignment = new Assignment(tasks, [...members.values()], group.numStandbyReplicas);
    yield* assignment.assignActiveTasks();
    yield* assignment.assignStandbyTasks();
    return new Map(
      Array.from(members, ([id, { activeTasks, standbyTasks }]) => [
        id,
        { activeTasks: bySubtopology(activeTasks), standbyTasks: bySubtopology(standbyTasks) },
      ]),
    );
  },
};

/** One run of the assignor, which distributes the active and standby tasks among the members. */
class Assignment {
  readonly #tasks: readonly Task[];
  readonly #numStandbyReplicas: number;
  readonly #processes: ReadonlySet<Process>;
  readonly #statefulQuota: Quota;
  readonly #activeQuota: Quota;
  /** The per-member limit on the combined number of active and standby tasks. */
  readonly #quota: Quota;

  constructor(tasks: readonly Task[], members: readonly Member[], numStandbyReplicas: number) {
    this.#tasks = [...tasks].sort(byPartition);
    this.#numStandbyReplicas = numStandbyReplicas;
    this.#processes = new Set(members.map(({ process }) => process));
    const statefulCount = tasks.filter(({ isStateful }) => isStateful).length;
    const standbyCount = statefulCount * numStandbyReplicas;
    this.#statefulQuota = new Quota(statefulCount, members.length);
    this.#activeQuota = new Quota(tasks.length, members.length);
    this.#quota = new Quota(tasks.length + standbyCount, members.length);
  }

  *assignActiveTasks(): Generator<undefined, void> {
    const stateful = this.#tasks.filter(({ isStateful }) => isStateful);
    const stateless = this.#tasks.filter(({ isStateful }) => !isStateful);
    yield* this.#assignActive(stateful, this.#statefulQuota);
    yield* this.#assignActive(stateless, this.#activeQuota);
  }

  *#assignActive(tasks: readonly Task[], quota: Quota): Generator<undefined, void> {
    const hasRoom = (member: Member): boolean => taskCount(member) < quota.perMember;
    const moved = yield* this.#assignTo(
      ({ previousActive }) => (previousActive && hasRoom(previousActive) ? previousActive : undefined),
      tasks,
    );
    const left = yield* this.#assignTo((task) => leastLoadedCopy(task, hasRoom), moved);
    const processes = new Heap(isNextForActiveTask, this.#processes);
    for (const task of left.sort(byId)) {
      yield;
      const process = processes.removeFirst()!;
      this.#countActive(process.addToLeastLoaded(task, 'activeTasks'));
      processes.add(process);
    }
  }

  /** Assigns each task to the chosen member, if there is one. Returns the unassigned tasks. */
  *#assignTo(choose: (task: Task) => Member | undefined, tasks: readonly Task[]): Generator<undefined, Task[]> {
    const left: Task[] = [];
    for (const task of tasks) {
      yield;
      const member = choose(task);
      if (member !== undefined) {
        member.process.add(task, member, 'activeTasks');
        if (task.isStateful) this.#statefulQuota.update(taskCount(member));
        this.#countActive(member);
      } else left.push(task);
    }
    return left;
  }

  #countActive(member: Member): void {
    this.#activeQuota.update(taskCount(member));
    this.#quota.update(taskCount(member));
  }

  *assignStandbyTasks(): Generator<undefined, void> {
    const left: { readonly task: Task; readonly missing: number }[] = [];
    for (const task of this.#tasks.toReversed()) {
      yield;
      if (!task.isStateful) continue;
      for (let missing = this.#numStandbyReplicas; missing > 0; missing--) {
        const member = this.#previousMember(task);
        if (member === undefined) {
          left.push({ task, missing });
          break;
        }
        member.process.add(task, member, 'standbyTasks');
        this.#quota.update(taskCount(member));
      }
    }
    const processes = new Heap(isLessLoaded, this.#processes);
    for (const { task, missing } of left.sort((a, b) => byId(b.task, a.task))) {
      yield;
      let added = 0;
      while (added < missing && this.#addStandby(task, processes)) added++;
    }
  }

  /**
   * Finds a member that is under its quota, has state for the task, and is in a process that has not been assigned the
   * task.
   */
  #previousMember(task: Task): Member | undefined {
    const { previousActive } = task;
    const hasRoom = (member: Member): boolean => taskCount(member) < this.#quota.perMember;
    if (previousActive && !previousActive.process.has(task) && hasRoom(previousActive)) return previousActive;
    return leastLoadedCopy(task, hasRoom);
  }

  /**
   * Assigns a standby replica of the task to a process that does not have the task yet. Returns false if every process
   * already has it.
   */
  #addStandby(task: Task, processes: Heap<Process>): boolean {
    const removed: Process[] = [];
    let process = processes.removeFirst();
    for (; process?.has(task); process = processes.removeFirst()) removed.push(process);
    if (process !== undefined) {
      this.#quota.update(taskCount(process.addToLeastLoaded(task, 'standbyTasks')));
      processes.add(process);
    }
    for (const full of removed.reverse()) processes.add(full);
    return process !== undefined;
  }
}

/**
 * The maximum number of tasks per member. Once a member reaches its quota, the remaining tasks are divided among the
 * other members.
 */
class Quota {
  #tasks: number;
  #members: number;

  constructor(tasks: number, members: number) {
    this.#tasks = tasks;
    this.#members = members;
  }

  get perMember(): number {
    return this.#members === 0 ? 0 : Math.ceil(this.#tasks / this.#members);
  }

  /**
   * Recalculates the quota after a task has been assigned.
   * @param count the number of tasks now held by the member that received the task
   */
  update(count: number): void {
    if (count !== this.perMember) return;
    this.#members--;
    this.#tasks -= count;
  }
}

interface PreviousState {
  readonly tasks: readonly Task[];
  readonly members: ReadonlyMap<string, Member>;
}

function* previousState({ members: specs, subtopologies }: StreamsGroupSpec): Generator<undefined, PreviousState> {
  const tasks = new Map(
    subtopologies.map(({ id, partitionCount, isStateful }) => [
      id,
      Array.from({ length: partitionCount }, (_, partition): Task => {
        return { subtopologyId: id, partition, isStateful, previousActive: undefined, copies: [] };
      }),
    ]),
  );
  const taskOf = (subtopologyId: string, partition: number): Task | undefined => tasks.get(subtopologyId)?.[partition];

  const processes = new Map<string, Process>();
  const members = new Map<string, Member>();
  for (const [id, { processId, activeTasks, standbyTasks, taskOffsets }] of specs) {
    yield;
    const process = getOrInsert(processes, processId, () => new Process(processId));
    const member = process.addMember();
    members.set(id, member);

    for (const [subtopologyId, partitions] of activeTasks) {
      for (const partition of partitions) {
        const task = taskOf(subtopologyId, partition);
        if (task !== undefined) task.previousActive = member;
      }
    }

    for (const [subtopologyId, partitions] of standbyTasks) {
      for (const partition of partitions) {
        const offset = taskOffsets.get(subtopologyId)?.get(partition) ?? 0;
        taskOf(subtopologyId, partition)?.copies.push({ member, isStandby: true, offset });
      }
    }

    for (const [subtopologyId, offsets] of taskOffsets) {
      const standbys = new Set(standbyTasks.get(subtopologyId));
      for (const [partition, offset] of offsets) {
        if (standbys.has(partition)) continue;
        taskOf(subtopologyId, partition)?.copies.push({ member, isStandby: false, offset });
      }
    }
  }

  const all = [...tasks.values()].flat();
  for (const { copies } of all) copies.sort((a, b) => Number(b.isStandby) - Number(a.isStandby) || b.offset - a.offset);
  return { tasks: all, members };
}

/**
 * Returns the least loaded member that has local state for the task and is under its quota, skipping members whose
 * process has already been assigned the task.
 */
function leastLoadedCopy(task: Task, hasRoom: (member: Member) => boolean): Member | undefined {
  let least: Member | undefined;
  for (const { member } of task.copies) {
    if (member.process.has(task) || !hasRoom(member)) continue;
    if (least === undefined || (isLessLoaded(member.process, least.process) && taskCount(member) < taskCount(least))) {
      least = member;
    }
  }
  return least;
}

function bySubtopology(tasks: readonly Task[]): Tasks {
  const partitions = new Map<string, number[]>();
  for (const { subtopologyId, partition } of [...tasks].sort(byId)) {
    getOrInsert(partitions, subtopologyId, () => []).push(partition);
  }
  return partitions;
}

const isLessLoaded = (one: Process, other: Process): boolean => one.load < other.load;

/** Of equally loaded processes, the one with the most stateful tasks gets the next task, which may be stateless. */
function isNextForActiveTask(one: Process, other: Process): boolean {
  if (one.load !== other.load) return one.load < other.load;
  if (one.statelessLoad !== other.statelessLoad) return one.statelessLoad < other.statelessLoad;
  return one.id < other.id;
}

function byId(a: Task, b: Task): number {
  if (a.subtopologyId !== b.subtopologyId) return a.subtopologyId < b.subtopologyId ? -1 : 1;
  return a.partition - b.partition;
}

/**
 * Sorts tasks by partition first, so that a member is assigned the same partition numbers in different subtopologies.
 */
const byPartition = (a: Task, b: Task): number => a.partition - b.partition || byId(a, b);

interface Task {
  readonly subtopologyId: string;
  readonly partition: number;
  readonly isStateful: boolean;
  /** The member that previously ran the task. */
  previousActive: Member | undefined;
  /**
   * The members that have a local copy of the task's state, ordered from most to least suitable for taking over the
   * task.
   */
  readonly copies: Copy[];
}

interface Copy {
  readonly member: Member;
  /** True if the member ran the task as a standby; false if it only has state left over from an earlier assignment. */
  readonly isStandby: boolean;
  /** The changelog offset that the member's state has reached. */
  readonly offset: number;
}

interface Member {
  readonly process: Process;
  readonly activeTasks: Task[];
  readonly standbyTasks: Task[];
}

/** A Kafka Streams process: its members and the tasks assigned to them so far. */
class Process {
  readonly id: string;
  readonly #tasks = new Set<Task>();
  readonly #members: Member[] = [];
  /**
   * The members ordered by task count. The heap is discarded whenever a task is assigned to a specific member, and
   * rebuilt when it is next needed.
   */
  #byTaskCount: Heap<Member> | undefined;

  #statelessCount = 0;

  constructor(id: string) {
    this.id = id;
  }

  get statelessLoad(): number {
    return this.#statelessCount / this.#members.length;
  }

  /** The average number of tasks per member. */
  get load(): number {
    return this.#tasks.size / this.#members.length;
  }

  addMember(): Member {
    const member: Member = { process: this, activeTasks: [], standbyTasks: [] };
    this.#members.push(member);
    return member;
  }

  has(task: Task): boolean {
    return this.#tasks.has(task);
  }

  add(task: Task, member: Member, kind: 'activeTasks' | 'standbyTasks'): void {
    this.#byTaskCount = undefined;
    this.#record(task, member, kind);
  }

  addToLeastLoaded(task: Task, kind: 'activeTasks' | 'standbyTasks'): Member {
    this.#byTaskCount ??= new Heap((one, other) => taskCount(one) < taskCount(other), this.#members);
    const member = this.#byTaskCount.removeFirst()!;
    this.#record(task, member, kind);
    this.#byTaskCount.add(member);
    return member;
  }

  #record(task: Task, member: Member, kind: 'activeTasks' | 'standbyTasks'): void {
    this.#tasks.add(task);
    member[kind].push(task);
    if (!task.isStateful) this.#statelessCount++;
  }
}

function taskCount({ activeTasks, standbyTasks }: Member): number {
  return activeTasks.length + standbyTasks.length;
}
