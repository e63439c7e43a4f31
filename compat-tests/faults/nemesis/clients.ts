/**
 * Controls the Java, the librdkafka and the kafkajs process. The last runs the first two of these workers, the others all:
 *
 * - `produce` writes to the input topic with an idempotent producer.
 * - `transact` writes to it in transactions, some of which it aborts or abandons.
 * - `copy` copies it to the output topic exactly once. Both copiers are in one consumer group.
 * - `read` reads it with read_committed, often rewinds, and commits its position. Each commit uses a new group, because
 *   a delayed retry may legitimately overwrite a later commit.
 *
 * All accept `start INPUT OUTPUT GROUP_PROTOCOL SEED EVENT_FILE`, `stop WORKER` and `progress`. The Java process also
 * accepts `create TOPIC REPLICAS CONFIG…`, `offsets GROUP` and `dump TOPIC`, and the librdkafka process `stacks`.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { loggingTo } from '../../cluster/support.ts';
import { typescript } from '../../harness/commands.ts';
import { folder, pythonWith } from '../../harness/install.ts';
import { compileJava, startJavaService } from '../../harness/java/jvm.ts';
import { type Service, startService } from '../../harness/service.ts';
import { parseDump, parseEvents } from './history.ts';

export const workloadClassPath = (): string => compileJava('faults/nemesis', ['Workload']);

interface Round {
  readonly input: string;
  readonly output: string;
  readonly groupProtocol: 'classic' | 'consumer';
  readonly seed: number;
}

export class Clients {
  readonly #services: Record<'java' | 'librdkafka', Service> & Record<string, Service>;
  readonly #directory: string;

  /**
   * @param directory the directory to which the clients write their event logs
   * @param options with `hasDefaultProduceTimeouts`, the `produce` workers do not shorten their request timeouts.
   * `isAllSamsa` adds what causes anomalies on Apache Kafka: kafkajs, and librdkafka transactions that give up on requests.
   */
  constructor(address: string, directory: string, { hasDefaultProduceTimeouts = false, isAllSamsa = false } = {}) {
    this.#directory = directory;
    const args = [address, ...(hasDefaultProduceTimeouts ? ['default-produce-timeouts'] : [])];
    const logging = loggingTo(join(directory, 'java-clients.log'));
    this.#services = {
      java: startJavaService(workloadClassPath(), 'Workload', ['-Xmx256m', ...logging], args),
      librdkafka: startService('librdkafka', [
        pythonWith('clients/librdkafka'),
        folder('faults/nemesis', 'workload.py'),
        ...args,
        ...(isAllSamsa ? ['short-transaction-timeouts'] : []),
      ]),
    };
    if (isAllSamsa) {
      this.#services.kafkajs = startService('kafkajs', typescript(folder('faults/nemesis', 'workload.ts'), address));
    }
  }

  async createTopic(topic: string, replicas: number, configs: string[]) {
    await this.#services.java.ask(`create ${topic} ${replicas} ${configs.join(' ')}`);
  }

  async start({ input, output, groupProtocol, seed }: Round) {
    for (const [name, { ask }] of Object.entries(this.#services)) {
      await ask(`start ${input} ${output} ${groupProtocol} ${seed} ${this.#eventFile(input, name)}`);
    }
  }

  /** Asks the given workers to stop. A worker no longer appears in the result of `progress` once it has stopped. */
  async stop(workers: string[]) {
    for (const { ask } of Object.values(this.#services)) for (const worker of workers) await ask(`stop ${worker}`);
  }

  /**
   * Counts the successful operations of each running worker. The two `copy` workers are counted together, because one
   * of them may be idle.
   */
  async progress() {
    const counts = new Map<string, number>();
    for (const [name, { ask }] of Object.entries(this.#services)) {
      for (const [worker, count] of pairsOf(await ask('progress'))) {
        const key = worker === 'copy' ? worker : `${name} ${worker}`;
        counts.set(key, (counts.get(key) ?? 0) + count);
      }
    }
    return counts;
  }

  /** Throws unless each worker has completed this many operations since `progress` returned `before`. */
  async expectProgress(before: Map<string, number>, operations: number) {
    const idle = [...(await this.progress())].filter(([worker, count]) => count < before.get(worker)! + operations);
    assert.ok(idle.length === 0, `no progress: ${idle.map(([worker]) => worker).join(', ')}`);
  }

  kill() {
    for (const service of Object.values(this.#services)) service.kill();
  }

  /**
   * Returns the function call that each thread of the librdkafka process is currently executing, to help diagnose a
   * hang.
   */
  blockedCalls() {
    return this.#services.librdkafka.ask('stacks');
  }

  async committedOffsets(group: string) {
    return new Map(pairsOf(await this.#services.java.ask(`offsets ${group}`)));
  }

  async abortOpenTransactions(topic: string) {
    await this.#services.java.ask(`abort ${topic}`);
  }

  /** Reads a whole topic. The promise rejects if the topic has an open transaction. */
  async readAll(topic: string) {
    return parseDump(await this.#services.java.ask(`dump ${topic}`));
  }

  events(input: string) {
    const logs = Object.keys(this.#services).map((name) => readFileSync(this.#eventFile(input, name), 'utf8'));
    return parseEvents(logs.join(''));
  }

  #eventFile(input: string, name: string) {
    return join(this.#directory, `${input}.${name}.events`);
  }
}

/** Parses `NAME=NUMBER …`. */
export function pairsOf(text: string): [string, number][] {
  return Array.from(text.matchAll(/(\S+)=(\d+)/g), ([, key, number]) => [key!, Number(number)]);
}
