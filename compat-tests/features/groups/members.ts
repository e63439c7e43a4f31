/** Group members running as child processes, and a checker for their timestamped events. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { type Command, samsaScript, typescript } from '../../harness/commands.ts';
import { folder, goBuild, pythonWith } from '../../harness/install.ts';
import { compileJava, quickJvm } from '../../harness/java/jvm.ts';

/** The command that starts a member, by client. Arguments: `ADDRESS GROUP TOPIC key=value…`. */
const PROGRAMS = {
  java: () => ['java', ...quickJvm, '-Xmx96m', '-cp', compileJava('features/groups', ['Member']), 'Member'],
  librdkafka: () => [pythonWith('clients/librdkafka'), '-B', folder('features/groups', 'librdkafka_member.py')],
  'franz-go': () => [goBuild('clients/franz-go'), 'member'],
  kafkajs: () => typescript(folder('clients/kafkajs/member.ts')),
  'kafka-python': () => [pythonWith('clients/kafka-python'), '-B', folder('features/groups', 'kafka_python_member.py')],
} satisfies Record<string, () => Command>;

export type MemberClient = keyof typeof PROGRAMS;
export type Member = ReturnType<typeof startMember>;

interface MemberEvent {
  readonly member: string;
  readonly at: number;
  readonly kind: string;
  readonly words: string[];
}

/** The time for which a member owned a partition, or the moment at which it read from one that it did not own. */
interface Span {
  readonly member: string;
  readonly partition: string;
  readonly kind: string;
  readonly from: number;
  to: number;
}

/** Installs the clients. Returns each client's command for starting a group member. */
export function installMembers<Client extends MemberClient>(...clients: Client[]) {
  return Object.fromEntries([...new Set(clients)].map((client) => [client, PROGRAMS[client]()])) as Record<
    Client,
    Command
  >;
}

/** Tracks member events: which partitions each member owns, and which records were read. */
export class Watch {
  /** The events, in the order in which they arrived. */
  readonly events: MemberEvent[] = [];
  /** Maps each running member to the partitions that it most recently reported owning. */
  readonly owned = new Map<string, Set<string>>();
  /** How many times each record has been read, keyed by `partition:offset`. */
  readonly reads = new Map<string, number>();
  #waiting: { condition(): boolean; resolve(at: number): void }[] = [];

  event(member: string, at: number, kind: string, words: string[] = []) {
    this.events.push({ member, at, kind, words });
    if (kind === 'starts') this.owned.set(member, new Set());
    if (kind === 'ends') this.owned.delete(member);
    for (const word of words) {
      if (kind === 'assigned') this.owned.get(member)!.add(word);
      if (kind === 'revoked' || kind === 'lost') this.owned.get(member)!.delete(word);
      if (kind === 'read') this.reads.set(word, (this.reads.get(word) ?? 0) + 1);
    }
    this.#waiting = this.#waiting.filter(({ condition, resolve }) => {
      if (!condition()) return true;
      resolve(at);
      return false;
    });
  }

  /** Whether all partitions are evenly distributed among the running members. */
  isEven(partitions: number) {
    const shares = [...this.owned.values()].map((each) => [...each]);
    const sizes = shares.map(({ length }) => length);
    const all = shares.flat();
    const isWhole = all.length === partitions && new Set(all).size === partitions;
    return isWhole && Math.max(...sizes) - Math.min(...sizes) <= 1;
  }

  /** Waits until an event makes `condition` true, and resolves with the time of that event. */
  when(what: string, condition: () => boolean, limitMs = 120_000): Promise<number> {
    return new Promise((resolve, reject) => {
      if (condition()) return resolve(Date.now());
      const late = setTimeout(() => {
        const owned = [...this.owned].map(([member, partitions]) => `${member}: ${[...partitions]}`);
        reject(new Error(`${what} did not happen within ${limitMs} ms; ${owned.join('; ')}`));
      }, limitMs);
      this.#waiting.push({
        condition,
        resolve: (at) => {
          clearTimeout(late);
          resolve(at);
        },
      });
    });
  }
}

/**
 * Describes partitions that had two owners, or were read by one member while another owned them. Uses event timestamps,
 * since output from different members can be reordered. Overlaps within one millisecond cannot be detected.
 */
export function findDoubles(events: MemberEvent[]) {
  const spans: Span[] = [];
  const open = new Map<string, Span>();
  const close = (key: string, at: number) => {
    if (open.has(key)) open.get(key)!.to = at;
    open.delete(key);
  };
  for (const { member, at, kind, words } of events) {
    if (kind === 'ends') for (const [key, span] of open) if (span.member === member) close(key, at);
    for (const word of words) {
      const [partition = ''] = word.split(':');
      const key = `${member} ${partition}`;
      if (kind === 'revoked' || kind === 'lost') close(key, at);
      else if (!open.has(key)) {
        spans.push({ member, partition, kind, from: at, to: kind === 'read' ? at : Number.POSITIVE_INFINITY });
        if (kind === 'assigned') open.set(key, spans.at(-1)!);
      }
    }
  }
  const overlap = (a: Span, b: Span) =>
    a.partition === b.partition && a.member !== b.member && a.from < b.to && b.from < a.to;
  return spans.flatMap((a, index) =>
    spans
      .slice(0, index)
      .filter((b) => overlap(a, b))
      .map(
        (b) =>
          `partition ${a.partition}: ${a.member} (${a.kind} at ${a.from}) and ${b.member} (${b.kind} at ${b.from})`,
      ),
  );
}

/**
 * Starts a member process. It prints one `TIME EVENT WORD…` line per event, and leaves the group when its stdin is
 * closed.
 */
export function startMember(name: string, watch: Watch, [command, ...args]: Command) {
  const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'pipe'] });
  watch.event(name, Date.now(), 'starts');
  const errors: (string | Buffer)[] = [];
  child.stderr.on('data', (chunk) => errors.push(chunk));
  child.stdin.on('error', () => {});
  createInterface({ input: child.stdout }).on('line', (line) => {
    const [at = '', kind = '', ...words] = line.trim().split(' ');
    if (/^\d+$/.test(at)) watch.event(name, Number(at), kind, words);
    else errors.push(`${line}\n`);
  });
  const closed = new Promise((resolve) => {
    child.once('close', (code, signal) => {
      watch.event(name, Date.now(), 'ends');
      resolve(signal ?? code);
    });
  });
  return {
    name,
    errors: () => errors.join(''),
    /** Tells a member that was started with `wait=true` to subscribe to the topic. */
    join: () => child.stdin.write('\n'),
    async leave() {
      child.stdin.end();
      const how = await closed;
      if (how !== 0) throw new Error(`${name} ended with ${how}:\n${errors.join('')}`);
    },
    async kill() {
      child.kill('SIGKILL');
      await closed;
    },
  };
}

/** Produces numbered records to all partitions until `stop` is called, which resolves with the record count. */
export function produce(address: string, topic: string) {
  const args = [samsaScript(), 'produce', topic, '-K', ':', '-b', address];
  const child = spawn(process.execPath, args, { stdio: ['pipe', 'ignore', 'inherit'] });
  const exited = once(child, 'exit');
  let count = 0;
  const timer = setInterval(() => child.stdin.write(`${count}:${count++}\n`), 25);
  return {
    async stop() {
      clearInterval(timer);
      child.stdin.end();
      assert.deepEqual(await exited, [0, null]);
      return count;
    },
  };
}
