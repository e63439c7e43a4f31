/**
 * Controls the Java and the librdkafka process. Each runs four workers:
 *
 * - `produce` writes to the input topic with an idempotent producer.
 * - `transact` writes to it in transactions, some of which it aborts or abandons.
 * - `copy` copies it to the output topic exactly once. Both copiers are in one consumer group.
 * - `read` reads it with read_committed, often rewinds, and commits its position. Each commit uses a new group, because
 *   a delayed retry may legitimately overwrite a later commit.
 *
 * Both accept `start INPUT OUTPUT GROUP_PROTOCOL SEED EVENT_FILE`, `stop WORKER` and `progress`. The Java process also
 * accepts `create TOPIC REPLICAS CONFIG…`, `offsets GROUP` and `dump TOPIC`, and the librdkafka process `stacks`.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { faultsClassPath, folder, pythonWith } from '../../harness/install.ts';
import { startJavaService } from '../../harness/java/jvm.ts';
import { startService } from '../../harness/service.ts';
import { parseDump, parseEvents } from './history.mjs';

export class Clients {
  #services;
  #directory;

  /** @param directory the directory to which the clients write their event logs */
  constructor(address, directory) {
    this.#directory = directory;
    // Send the Java client's log output to a file. By default, it goes to standard output, where it would be mixed with
    // the responses to commands.
    const logging = [
      `-Dlog4j2.configurationFile=${folder('cluster', 'client.log4j2.properties')}`,
      `-DclientLog=${join(directory, 'java-clients.log')}`,
    ];
    this.#services = {
      java: startJavaService(faultsClassPath(), 'Workload', ['-Xmx256m', ...logging], [address]),
      librdkafka: startService('librdkafka', [
        pythonWith('clients/librdkafka'),
        folder('faults/nemesis', 'workload.py'),
        address,
      ]),
    };
  }

  async createTopic(topic, replicas, configs) {
    await this.#services.java.ask(`create ${topic} ${replicas} ${configs.join(' ')}`);
  }

  async start({ input, output, groupProtocol, seed }) {
    for (const [name, { ask }] of Object.entries(this.#services)) {
      await ask(`start ${input} ${output} ${groupProtocol} ${seed} ${this.#eventFile(input, name)}`);
    }
  }

  /** Asks the given workers to stop. A worker no longer appears in the result of `progress` once it has stopped. */
  async stop(workers) {
    for (const { ask } of Object.values(this.#services)) for (const worker of workers) await ask(`stop ${worker}`);
  }

  /**
   * Counts the successful operations of each running worker. The two `copy` workers are counted together, because one
   * of them may be idle.
   */
  async progress() {
    const counts = new Map();
    for (const [name, { ask }] of Object.entries(this.#services)) {
      for (const [worker, count] of pairsOf(await ask('progress'))) {
        const key = worker === 'copy' ? worker : `${name} ${worker}`;
        counts.set(key, (counts.get(key) ?? 0) + count);
      }
    }
    return counts;
  }

  /**
   * Returns the function call that each thread of the librdkafka process is currently executing, to help diagnose a
   * hang.
   */
  blockedCalls() {
    return this.#services.librdkafka.ask('stacks');
  }

  async committedOffsets(group) {
    return new Map(pairsOf(await this.#services.java.ask(`offsets ${group}`)));
  }

  /** Reads a whole topic. The promise rejects if the topic has an open transaction. */
  async readAll(topic) {
    return parseDump(await this.#services.java.ask(`dump ${topic}`));
  }

  events(input) {
    const logs = Object.keys(this.#services).map((name) => readFileSync(this.#eventFile(input, name), 'utf8'));
    return parseEvents(logs.join(''));
  }

  #eventFile(input, name) {
    return join(this.#directory, `${input}.${name}.events`);
  }
}

function pairsOf(text) {
  return Array.from(text.matchAll(/(\S+)=(\d+)/g), ([, key, number]) => [key, Number(number)]);
}
