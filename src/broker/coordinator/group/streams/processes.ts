/** The processes and members of a streams group, and the tasks that an assignor has given them so far. */
import { Heap } from '../../../../common/collections/heap.ts';

export interface Task {
  readonly subtopologyId: string;
  readonly partition: number;
  readonly isStateful: boolean;
  /** The member that ran the task until now. */
  previousActive: Member | undefined;
  /** The members that have state of the task, the most useful first. */
  readonly copies: Copy[];
}

interface Copy {
  readonly member: Member;
  /** Whether it was a standby task of the member. Otherwise it is left from earlier. */
  readonly isStandby: boolean;
  /** How far the member has the state. */
  readonly offset: number;
}

export interface Member {
  readonly process: Process;
  readonly activeTasks: Task[];
  readonly standbyTasks: Task[];
}

export class Process {
  readonly #tasks = new Set<Task>();
  readonly #members: Member[] = [];
  /** Undefined if a task was given to a certain member in the meantime. */
  #byTaskCount: Heap<Member> | undefined;

  /** The number of tasks for each member. */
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
    this.#tasks.add(task);
    member[kind].push(task);
  }

  /** Returns the member with the fewest tasks, which gets the task. */
  addToLeastLoaded(task: Task, kind: 'activeTasks' | 'standbyTasks'): Member {
    this.#byTaskCount ??= new Heap((one, other) => taskCount(one) < taskCount(other), this.#members);
    const member = this.#byTaskCount.removeFirst()!;
    this.#tasks.add(task);
    member[kind].push(task);
    this.#byTaskCount.add(member);
    return member;
  }
}

export function taskCount({ activeTasks, standbyTasks }: Member): number {
  return activeTasks.length + standbyTasks.length;
}
