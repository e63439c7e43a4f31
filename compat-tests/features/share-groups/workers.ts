/**
 * The share consumers of real clients. Each client is a program that supports these commands:
 *
 *   open NAME GROUP explicit|implicit LIMIT TOPIC…   LIMIT is a strict record limit per poll, or 0
 *   poll NAME MS                                     TOPIC/PARTITION/OFFSET/DELIVERY_COUNT/VALUE for each record
 *   ack NAME ACCEPT|RELEASE|REJECT|RENEW TOPIC/PARTITION/OFFSET…
 *   commit NAME                                      the error codes of rejected acknowledgements
 *   close NAME
 */

import { folder, goBuild, pythonWith } from '../../harness/install.ts';
import { compileJava, startJavaService } from '../../harness/java/jvm.ts';
import { type Service, startService } from '../../harness/service.ts';
import { until } from '../../harness/wait.ts';

const programs = {
  java: (address: string) =>
    startJavaService(compileJava('features/share-groups', ['Workers']), 'Workers', [], [address]),
  librdkafka: (address: string) =>
    startService('librdkafka', [pythonWith('clients/librdkafka'), folder('clients/librdkafka', 'workers.py'), address]),
  'franz-go': (address: string) => startService('franz-go', [goBuild('clients/franz-go'), 'workers', address]),
};

type ClientName = keyof typeof programs;
export const clientNames = Object.keys(programs) as ClientName[];

export type ShareClient = ReturnType<typeof startClient>;
export type AckType = 'ACCEPT' | 'RELEASE' | 'REJECT' | 'RENEW';

export interface OpenOptions {
  readonly mode?: 'explicit' | 'implicit';
  readonly limit?: number;
}

interface Polled {
  /** `TOPIC/PARTITION/OFFSET` */
  readonly place: string;
  readonly value: string;
  /** `VALUE#DELIVERY_COUNT` */
  readonly seen: string;
}

/** The timeout of a single poll. Workers poll repeatedly until they have received the expected records. */
const POLL_MS = 100;

/**
 * The Java client asks its network thread for more records at the start of every poll that finds none. If records
 * arrive at that moment, the thread fetches again, and the worker locks records that no poll has returned. So a Java
 * worker waits for records in one long poll.
 */
const waitMsOf = (client: ClientName) => (client === 'java' ? 30_000 : POLL_MS);

export function startClient(client: ClientName, address: string) {
  const program = programs[client](address);
  const open = new Set<Worker>();
  let count = 0;
  return {
    async open(group: string, topics: string[], { mode = 'explicit', limit = 0 }: OpenOptions = {}) {
      const worker: Worker = new Worker(program, `w${count++}`, mode, waitMsOf(client), () => open.delete(worker));
      await program.ask(`open ${worker.name} ${group} ${mode} ${limit} ${topics.join(' ')}`);
      open.add(worker);
      return worker;
    },
    async closeAll() {
      for (const worker of open) await worker.close();
    },
    end: () => program.kill(),
  };
}

export class Worker {
  readonly name: string;
  readonly #program: Service;
  readonly #mode: string;
  readonly #waitMs: number;
  readonly #onClosed: () => void;

  constructor(program: Service, name: string, mode: string, waitMs: number, onClosed: () => void) {
    this.name = name;
    this.#program = program;
    this.#mode = mode;
    this.#waitMs = waitMs;
    this.#onClosed = onClosed;
  }

  async #ask(command: string, ...words: (string | number)[]) {
    return (await this.#program.ask([command, this.name, ...words].join(' '))).split(' ').filter(Boolean);
  }

  async poll(timeoutMs = POLL_MS): Promise<Polled[]> {
    return (await this.#ask('poll', timeoutMs)).map((text) => {
      const [topic, partition, offset, count, value = ''] = text.split('/');
      return { place: `${topic}/${partition}/${offset}`, value, seen: `${value}#${count}` };
    });
  }

  /** Polls until records arrive. */
  next() {
    return until('records', async () => {
      const records = await this.poll(this.#waitMs);
      return records.length > 0 && records;
    });
  }

  async ack(type: AckType, records: Polled[]) {
    if (records.length > 0) await this.#ask('ack', type, ...records.map(({ place }) => place));
  }

  /** Commits the acknowledgements, and resolves with the error codes of the rejected ones. */
  async commit() {
    return (await this.#ask('commit')).map(Number);
  }

  /** Acknowledges the records of a poll. Throws if the broker rejects the acknowledgement. */
  async finish(records: Polled[], typeOf: (record: Polled) => AckType = () => 'ACCEPT') {
    if (this.#mode === 'explicit') {
      const types = records.map(typeOf);
      for (const type of new Set(types)) {
        await this.ack(
          type,
          records.filter((_, at) => types[at] === type),
        );
      }
    }
    const errors = await this.commit();
    if (errors.length > 0) throw new Error(`acknowledgements were rejected with error codes ${errors}`);
  }

  /** Polls and acknowledges until it has received at least `count` records. Resolves with their `seen` values. */
  async take(count: number, typeOf?: (record: Polled) => AckType) {
    const seen: string[] = [];
    while (seen.length < count) {
      const records = await this.next().catch((cause) => {
        throw new Error(`has ${seen.length} of ${count} records: ${seen.slice(-20)}`, { cause });
      });
      seen.push(...records.map((record) => record.seen));
      await this.finish(records, typeOf);
    }
    return seen;
  }

  async close() {
    this.#onClosed();
    await this.#ask('close');
  }
}
