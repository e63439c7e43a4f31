/** A streams group's processes and members, and the tasks assigned to them so far. */
import { Heap } from '../../../../common/collections/heap.ts';

export interface Task {
  readonly subtopologyId: string;
  readonly partition: number;
  readonly isStateful: boolean;
  /** The member that previously ran the task. */
  previousActive: Member | undefined;
  /** The members that hold local state for the task, best candidate first. */
  readonly copies: Copy[];
}

interface Copy {
  readonly member: Member;
  /** Whether the member ran it as a standby task. Otherwise the state is left over from an earlier assignment. */
  readonly isStandby: boolean;
  /** The changelog offset that the member's state has reached. */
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
  /** Rebuilt lazily; reset to undefined whenever a task is assigned to a specific member. */
  #byTaskCount: Heap<Member> | undefined;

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
    this.#tasks.add(task);
    member[kind].push(task);
  }

  /** Assigns the task to the member with the fewest tasks, and returns that member. */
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
