/** Finds the descendants of a process on Linux and macOS, including those that have their own process group. */
import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { orUndefined } from '../../common/platform/failure.ts';

interface Process {
  readonly pid: number;
  readonly parent: number;
  readonly group: number;
  /** The session ID, which is available only on Linux. */
  readonly session?: number;
  /** Unlike the process ID, this is never reused. */
  readonly identity: string;
  /** False if it has exited, and its parent has not collected its status yet. */
  readonly isAlive: boolean;
}

/**
 * The root must lead a new session. A process can join only a group of its own session, so every group or session that
 * contains a descendant contains nothing else.
 */
export class Descendants {
  /** Whether the root's ID still names its group and session. Once they are empty, any new process can get that ID. */
  ownsRootId = true;
  /** The processes that `groups` found last. */
  pids: readonly number[] = [];
  readonly #root: number;
  /** A descendant is remembered, because nothing else links it to the root once its parent has exited. */
  #known = new Set<string>();

  constructor(root: number) {
    this.#root = root;
  }

  /** The groups that have a living member, youngest first. Undefined if the processes cannot be listed. */
  groups(hasRootExited: boolean): number[] | undefined {
    if (!this.ownsRootId && this.#known.size === 0) return [];
    const all = listProcesses();
    if (all === undefined) return undefined;
    if (hasRootExited && all.some(({ pid }) => pid === this.#root)) this.ownsRootId = false;
    const members = new Set(
      all.filter(
        ({ identity, group, session }) =>
          this.#known.has(identity) || (this.ownsRootId && (group === this.#root || session === this.#root)),
      ),
    );
    // Iterating a set also visits the entries added in the loop, so this finds indirect descendants too.
    for (const { pid, group, session } of members) {
      for (const other of all) {
        const isInSession = session !== undefined && other.session === session;
        if (other.parent === pid || other.group === group || isInSession) members.add(other);
      }
    }
    this.pids = Array.from(members, ({ pid }) => pid);
    this.#known = new Set(Array.from(members, ({ identity }) => identity));
    return [...new Set([...members].filter(({ isAlive }) => isAlive).map(({ group }) => group))].reverse();
  }
}

function listProcesses(): Process[] | undefined {
  // Exclude groups 0 and 1: `kill(0)` would signal our own group, and `kill(-1)` every process.
  return (process.platform === 'linux' ? fromProc() : fromPs())?.filter(({ group }) => group > 1);
}

/** Many container images have no `ps`. The fields are described in proc_pid_stat(5). */
function fromProc(): Process[] | undefined {
  // The /proc of another PID namespace lists other processes under the same IDs.
  if (orUndefined(() => readlinkSync('/proc/self')) !== String(process.pid)) return undefined;
  return readdirSync('/proc').flatMap((pid) => {
    const stat = /^\d+$/.test(pid) ? orUndefined(() => readFileSync(`/proc/${pid}/stat`, 'latin1')) : undefined;
    // The process may have exited, or belong to another user.
    if (stat === undefined) return [];
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    const [state, parent, group, session] = fields;
    const threads = fields[17];
    const startTime = fields[19];
    const ids = { pid: Number(pid), parent: Number(parent), group: Number(group), session: Number(session) };
    return [{ ...ids, identity: `${pid} ${startTime}`, isAlive: state !== 'Z' || Number(threads) > 1 }];
  });
}

function fromPs(): Process[] | undefined {
  const columns = ['pid=', 'ppid=', 'pgid=', 'stat=', 'lstart='].flatMap((column) => ['-o', column]);
  const { status, stdout } = spawnSync('/bin/ps', ['-A', ...columns], { encoding: 'utf8' });
  if (status !== 0) return undefined;
  return Array.from(stdout.matchAll(/^ *(\d+) +(\d+) +(\d+) +(\S+) +(.*\S)/gm), (match) => {
    const [, pid, parent, group, state = '', startTime] = match;
    const ids = { pid: Number(pid), parent: Number(parent), group: Number(group) };
    return { ...ids, identity: `${pid} ${startTime}`, isAlive: !state.startsWith('Z') };
  });
}

/** The TCP ports on which the processes listen, and those to which they are connected. Only Linux reports them. */
export function portsOf(pids: readonly number[]): { listening: number[]; connected: number[] } {
  const descriptors = pids.flatMap((pid) =>
    (orUndefined(() => readdirSync(`/proc/${pid}/fd`)) ?? []).map((fd) =>
      orUndefined(() => readlinkSync(`/proc/${pid}/fd/${fd}`)),
    ),
  );
  const sockets = ['tcp', 'tcp6']
    .flatMap((name) => orUndefined(() => readFileSync(`/proc/net/${name}`, 'latin1'))?.split('\n') ?? [])
    .map((line) => line.trim().split(/ +/))
    .filter((columns) => descriptors.includes(`socket:[${columns[9]}]`))
    .map(([, local = '', remote = '']) => [local, remote].map((address) => Number.parseInt(address.slice(-4), 16)));
  return {
    listening: sockets.flatMap(([local = 0, remote]) => (remote === 0 ? local : [])),
    connected: sockets.flatMap(([, remote]) => remote || []),
  };
}
