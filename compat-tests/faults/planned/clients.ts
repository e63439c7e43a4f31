/**
 * Controls a Java, a librdkafka and a kafkajs process, whose clients have default settings. A worker has one of these
 * roles, and its own clients:
 *
 * - `produce` writes to the topic `records` with an idempotent producer.
 * - `consume` reads `records`, as the only member of its group. Its progress is the sum of its committed offsets.
 * - `transact` writes to the topic `transactions`, and commits an offset in each transaction, which it then fetches.
 * - `commit` commits an offset, and fetches it again.
 *
 * The last two wait briefly between their requests, so that a coordinator can move after it has acknowledged one and
 * before it receives the next. A worker repeats a call after a retriable error. After any other, it logs an `error`
 * event and ends: it never replaces its clients.
 *
 * kafkajs has the workers of ../kafkajs-workers.ts as its roles `overlap` and `transact`. Their sends overlap, and they
 * continue with a new producer after a retriable error or OUT_OF_ORDER_SEQUENCE_NUMBER.
 *
 * A process gets the arguments `ADDRESSES EVENT_FILE`, and logs the events of ../nemesis/history.ts. It accepts the
 * commands `start ROLE NAME`, `progress`, and `stop`, which ends all workers but the consumers.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { loggingTo } from '../../cluster/support.ts';
import { type Command, typescript } from '../../harness/commands.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { compileJava, startJavaService } from '../../harness/java/jvm.ts';
import { type Service, startService } from '../../harness/service.ts';
import { pairsOf } from '../nemesis/clients.ts';
import { parseEvents } from '../nemesis/history.ts';

/** Longer than the default timeouts of a request and of a transaction, which are at most a minute. */
export const RESUME_TIMEOUT_MS = 90_000;

type Library = 'java' | 'librdkafka' | 'kafkajs';

/** Several workers have the same role where a fault hits only the clients that are in a certain state. */
const WORKERS: Record<Library, Record<string, number>> = {
  java: { produce: 1, consume: 1, transact: 2, commit: 1 },
  librdkafka: { produce: 2, consume: 2, transact: 2, commit: 1 },
  kafkajs: { produce: 1, overlap: 1, transact: 1 },
};

export class DefaultClients {
  /** The workers that did not resume. Nothing waits for them again. */
  readonly stuck = new Set<string>();
  readonly #services: Record<Library, Service>;
  readonly #directory: string;

  /**
   * @param directory the directory to which the clients write their logs
   * @param hasRestarts if true, librdkafka's transactions have no offsets. It can hang in `send_offsets_to_transaction`
   * after the group's coordinator has restarted, also on Apache Kafka (librdkafka#5511).
   */
  constructor(address: string, directory: string, hasRestarts: boolean) {
    this.#directory = directory;
    const argsOf = (library: Library) => [address, this.#eventFile(library)];
    const classPath = compileJava('faults/planned', ['DefaultWorkload']);
    const logging = loggingTo(join(directory, 'java-clients.log'));
    const python: Command = [pythonWith('clients/librdkafka'), folder('faults/planned/workload.py')];
    const flags = hasRestarts ? ['without-offsets'] : [];
    this.#services = {
      java: startJavaService(classPath, 'DefaultWorkload', logging, argsOf('java')),
      librdkafka: startService('librdkafka', [...python, ...argsOf('librdkafka'), ...flags]),
      kafkajs: startService('kafkajs', typescript(folder('faults/planned/workload.ts'), ...argsOf('kafkajs'))),
    };
  }

  async start(): Promise<void> {
    for (const [library, { ask }] of Object.entries(this.#services)) {
      for (const [role, count] of Object.entries(WORKERS[library as Library])) {
        for (let number = 1; number <= count; number++) await ask(`start ${role} ${library}-${role}.${number}`);
      }
    }
  }

  /** Waits until each worker has completed two more operations. */
  async awaitProgress(): Promise<void> {
    const before = await this.#progress();
    await this.#awaitWorkers((worker, count) => count >= before.get(worker)! + 2);
  }

  /** Waits until only the consumers are left. */
  async stop(): Promise<void> {
    await this.#askAll('stop');
    await this.#awaitWorkers((worker) => worker.includes('consume'));
  }

  /** Waits until the consumers have reached the end of `records`, which has this many records. */
  async awaitConsumers(records: number): Promise<void> {
    await this.#awaitWorkers((_worker, count) => count >= records);
  }

  kill(): void {
    for (const service of Object.values(this.#services)) service.kill();
  }

  /** Returns the history so far, and the errors that reached a worker. */
  events() {
    const logs = Object.keys(this.#services).map((library) => readFileSync(this.#eventFile(library), 'utf8'));
    return parseEvents(logs.join(''));
  }

  /** Waits until every running worker is done. Those that take too long are added to `stuck`. */
  async #awaitWorkers(isDone: (worker: string, count: number) => boolean): Promise<void> {
    const endMs = performance.now() + RESUME_TIMEOUT_MS;
    for (;;) {
      const progress = await this.#progress();
      const pending = [...progress].filter(([worker, count]) => !this.stuck.has(worker) && !isDone(worker, count));
      if (pending.length === 0) return;
      if (performance.now() > endMs) for (const [worker] of pending) this.stuck.add(worker);
      await sleep(100);
    }
  }

  /** Counts the successful operations of each worker that is still running. */
  async #progress(): Promise<Map<string, number>> {
    return new Map(pairsOf((await this.#askAll('progress')).join(' ')));
  }

  #askAll(command: string): Promise<string[]> {
    return Promise.all(Object.values(this.#services).map(({ ask }) => ask(command)));
  }

  #eventFile(library: string): string {
    return join(this.#directory, `${library}.events`);
  }
}
