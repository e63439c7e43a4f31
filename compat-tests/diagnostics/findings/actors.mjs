/**
 * Runs consumers and producers in one process per client library. Each line on its standard input is a command of
 * `key=value` words, and each line on its standard output is an event: `ID record`, `ID sent`, `ID done` or
 * `ID error MESSAGE`. The ID is also the client ID.
 *
 * All commands: `do` (consume, produce or stop), `id`, `address`, `tls` (a CA file), `sasl` (a PLAIN password).
 *
 * consume: `group`, `topics`, `protocol`, `from` (earliest or latest), `commit` (auto, never, record or batch), `workMs`
 * per record, `timeoutMs` (the poll interval; the session timeout in kafkajs and librdkafka), `sessionMs` (the session
 * timeout in Java), `onBad` (what to do with the value "bad": retry, restart or skip).
 *
 * produce: `topic`, `count`, `value` (hex), `size`, `isKeyed`, `hash` (murmur2 or other), `pauseMs`, `isPerRecord` (a new
 * producer for each record), `transaction` (an ID; one transaction per record), `end` (commit or abandon).
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { findingsClassPath, folder, pythonWith } from '../../harness/install.ts';
import { quickJvm } from '../../harness/java/jvm.ts';
import { until } from '../../harness/wait.ts';

export const WAIT_MS = 120_000;

export const LIBRARIES = {
  kafkajs: {
    protocols: ['classic'],
    command: () => [process.execPath, folder('diagnostics/findings', 'kafkajs-actors.mjs')],
  },
  librdkafka: {
    protocols: ['classic', 'consumer'],
    command: () => [pythonWith('clients/librdkafka'), folder('diagnostics/findings', 'librdkafka_actors.py')],
  },
  java: {
    protocols: ['classic', 'consumer'],
    command: () => ['java', ...quickJvm, '-Xmx1g', '-cp', findingsClassPath(), 'Actors'],
  },
};

/** Resolves once the library is loaded. */
export async function startActors(library) {
  const [program, ...args] = LIBRARIES[library].command();
  // The programs exit when their standard input closes.
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'ignore'] });
  const exited = once(child, 'exit');
  child.stdin.on('error', () => {});
  const counts = new Map();
  const errors = new Map();
  createInterface({ input: child.stdout }).on('line', (line) => {
    const [id, event, ...message] = line.split(' ');
    counts.set(`${id} ${event}`, (counts.get(`${id} ${event}`) ?? 0) + 1);
    if (event === 'error') errors.set(id, message.join(' '));
  });
  const count = (id, event) => counts.get(`${id} ${event}`) ?? 0;
  const when = (id, event, times = 1) =>
    until(`${times} × ${event} from ${id}`, () => count(id, event) >= times, WAIT_MS).catch((failure) => {
      throw new Error(`${failure.message}; got ${count(id, event)}; its last error: ${errors.get(id) ?? 'none'}`);
    });
  const send = (command) => {
    const words = Object.entries(command).flatMap(([key, value]) =>
      value === undefined || value === false ? [] : `${key}=${value}`,
    );
    child.stdin.write(`${words.join(' ')}\n`);
  };
  await when('-', 'ready');
  return {
    /** Starts a consumer or producer, and returns a handle on it. */
    start(command) {
      const { id } = command;
      const before = new Map(['record', 'sent', 'done', 'error'].map((event) => [event, count(id, event)]));
      send(command);
      const handle = {
        count: (event) => count(id, event) - before.get(event),
        when: (event, times = 1) => when(id, event, before.get(event) + times),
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
