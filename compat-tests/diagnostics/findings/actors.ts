/**
 * Runs consumers and producers in one process per client library. Each line on its standard input is a command of
 * `key=value` words, and each line on its standard output is an event: `ID record`, `ID sent`, `ID done` or
 * `ID error MESSAGE`. The ID is also the client ID.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { type Command, typescript } from '../../harness/commands.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { compileJava, quickJvm } from '../../harness/java/jvm.ts';
import { until } from '../../harness/wait.ts';

export const WAIT_MS = 120_000;

export type Library = 'kafkajs' | 'librdkafka' | 'java';
export type Protocol = 'classic' | 'consumer';
export type ActorEvent = 'record' | 'sent' | 'done' | 'error';

export interface ClientOptions {
  id?: string;
  address?: string;
  /** A CA file. */
  tls?: string;
  /** A PLAIN password. */
  sasl?: string;
}

export interface ConsumeOptions extends ClientOptions {
  group?: string;
  topics?: string;
  protocol?: Protocol;
  from?: 'earliest' | 'latest';
  commit?: 'auto' | 'never' | 'record' | 'batch';
  /** The processing time per record. */
  workMs?: number;
  /** The poll interval, and the session timeout in kafkajs and librdkafka. */
  timeoutMs?: number;
  /** The session timeout in Java. */
  sessionMs?: number;
  /** What to do with the value "bad". */
  onBad?: 'retry' | 'restart' | 'skip';
}

export interface ProduceOptions extends ClientOptions {
  topic?: string;
  count?: number;
  /** In hex. */
  value?: string;
  size?: number;
  isKeyed?: boolean;
  hash?: 'murmur2' | 'other';
  pauseMs?: number;
  /** Creates a new producer for each record. */
  isPerRecord?: boolean;
  /** A transactional ID. Each record gets its own transaction. */
  transaction?: string;
  end?: 'commit' | 'abandon';
}

export interface ActorCommand extends ConsumeOptions, ProduceOptions {
  do: 'consume' | 'produce' | 'stop';
  id: string;
}

export type Actors = Awaited<ReturnType<typeof startActors>>;
export type Actor = ReturnType<Actors['start']>;

export const LIBRARIES: Record<Library, { protocols: Protocol[]; command(): Command }> = {
  kafkajs: {
    protocols: ['classic'],
    command: () => typescript(folder('diagnostics/findings/kafkajs-actors.ts')),
  },
  librdkafka: {
    protocols: ['classic', 'consumer'],
    command: () => [pythonWith('clients/librdkafka'), folder('diagnostics/findings', 'librdkafka_actors.py')],
  },
  java: {
    protocols: ['classic', 'consumer'],
    command: () => ['java', ...quickJvm, '-Xmx1g', '-cp', compileJava('diagnostics/findings', ['Actors']), 'Actors'],
  },
};

export const LIBRARY_NAMES = Object.keys(LIBRARIES) as Library[];

/** Resolves once the library is loaded. */
export async function startActors(library: Library) {
  const [program, ...args] = LIBRARIES[library].command();
  // The programs exit when their standard input closes.
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'ignore'] });
  const exited = once(child, 'exit');
  child.stdin.on('error', () => {});
  const counts = new Map<string, number>();
  const errors = new Map<string, string>();
  createInterface({ input: child.stdout }).on('line', (line) => {
    const [id = '', event, ...message] = line.split(' ');
    counts.set(`${id} ${event}`, (counts.get(`${id} ${event}`) ?? 0) + 1);
    if (event === 'error') errors.set(id, message.join(' '));
  });
  const count = (id: string, event: string) => counts.get(`${id} ${event}`) ?? 0;
  const when = (id: string, event: string, times = 1) =>
    until(`${times} × ${event} from ${id}`, () => count(id, event) >= times, WAIT_MS).catch((failure) => {
      throw new Error(`${failure.message}; got ${count(id, event)}; its last error: ${errors.get(id) ?? 'none'}`);
    });
  const send = (command: ActorCommand) => {
    const words = Object.entries(command).flatMap(([key, value]) =>
      value === undefined || value === false ? [] : `${key}=${value}`,
    );
    child.stdin.write(`${words.join(' ')}\n`);
  };
  await when('-', 'ready');
  return {
    /** Starts a consumer or producer, and returns a handle on it. */
    start(command: ActorCommand) {
      const { id } = command;
      const before = new Map(['record', 'sent', 'done', 'error'].map((event) => [event, count(id, event)]));
      send(command);
      const handle = {
        count: (event: ActorEvent) => count(id, event) - before.get(event)!,
        when: (event: ActorEvent, times = 1) => when(id, event, before.get(event)! + times),
        lastError: () => errors.get(id),
        stop() {
          send({ do: 'stop', id });
          return handle.when('done');
        },
      };
      return handle;
    },
    async kill() {
      child.kill('SIGKILL');
      await exited;
    },
  };
}
