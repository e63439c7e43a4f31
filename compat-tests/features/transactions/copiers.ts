/**
 * An exactly-once application in every client library, and one in Kafka Streams, for suites that change the brokers
 * between rounds. Each library copies the topic `orders` to a topic of its own, and restarts for every transaction, so
 * it always resumes from the position that the broker returns.
 */
import assert from 'node:assert/strict';
import { temporaryDirectory } from '../../harness/cleanup.ts';
import { outputOf, samsaCommand } from '../../harness/commands.ts';
import { compileJava, type JavaProcess, startJavaProcess, startJavaService } from '../../harness/java/jvm.ts';
import { type Service, startService } from '../../harness/service.ts';
import { until } from '../../harness/wait.ts';
import { programs } from './programs.ts';

const SOURCE = 'orders';
const ORDERS_PER_PARTITION = 2;
/** Less than a round's orders, so that each application also resumes from a commit that the same brokers have stored. */
const ORDERS_PER_TRANSACTION = 3;

export class Copiers {
  readonly #address: string;
  readonly #clients = new Map<string, Service>();
  readonly #orders: string[] = [];
  readonly #streamsClassPath = compileJava(
    'features/transactions',
    ['WordCount', 'Words'],
    'features/transactions/streams.pom.xml',
  );
  readonly #words: Service;
  #streams: JavaProcess | undefined;
  #round = 0;

  /** @param address a broker that is running whenever a method is called */
  constructor(address: string) {
    this.#address = address;
    for (const [name, install] of Object.entries(programs)) {
      this.#clients.set(name, startService(name, [...install(), address]));
    }
    this.#words = startJavaService(this.#streamsClassPath, 'Words', [], [address, 'lines', 'counts']);
  }

  async createTopics(replicas: number): Promise<void> {
    await this.#samsa(['topic', 'create', SOURCE, ...this.#clients.keys(), '-p', '2', '-r', `${replicas}`]);
    await this.#samsa(['topic', 'create', 'lines', 'counts', '-p', '3', '-r', `${replicas}`]);
  }

  /**
   * Adds input, and checks that each application has then processed all input so far exactly once. Afterwards, each
   * library has an open transaction that the next round must abort, and Kafka Streams keeps running.
   */
  async round(): Promise<void> {
    this.#round++;
    const before = this.#orders.length;
    for (const partition of [0, 1]) await this.#order(partition);

    for (const [name, client] of this.#clients) await this.#copy(name, client, this.#orders.length - before);
    await this.#countWords();
  }

  async end(): Promise<void> {
    for (const service of [...this.#clients.values(), this.#words]) service.kill();
    await this.#streams?.kill();
  }

  async #order(partition: number): Promise<void> {
    const orders = Array.from({ length: ORDERS_PER_PARTITION }, (_, at) => `order-${this.#orders.length + at}`);
    await this.#samsa(['produce', SOURCE, '--partition', `${partition}`], orders.join('\n'));
    this.#orders.push(...orders);
  }

  async #copy(name: string, client: Service, count: number): Promise<void> {
    for (let copied = 0; copied < count;) {
      const transform = `transform ${name} ${name} ${SOURCE} ${name} ${ORDERS_PER_TRANSACTION} commit`;
      copied += Number(await client.ask(transform));
    }

    const wanted = this.#orders.map((order) => `${order}!`).sort();
    const copy = await until(`the copy of ${name}`, async () => {
      const output = await this.#samsa(['consume', name, '--isolation', 'read_committed', '-e']);
      const values = output.split('\n').filter((line) => line !== '');
      return values.length >= wanted.length && values.sort();
    });
    assert.deepEqual(copy, wanted, `the copy of ${name}`);

    for (const command of [`init open ${name}`, 'begin open', `send open ${name} unfinished 2`]) {
      await client.ask(command);
    }
  }

  /** The instance of the last round counts the first lines, and a new one without local state counts the others. */
  async #countWords(): Promise<void> {
    if (this.#streams !== undefined) {
      await this.#words.ask(`write ${-this.#round} 6 0`);
      await this.#words.ask('complete 120');
      await this.#streams.stop();
    }
    const args = [this.#address, 'word-count', temporaryDirectory('streams'), 'lines', 'counts', 'classic'];
    this.#streams = startJavaProcess(this.#streamsClassPath, 'WordCount', args);
    await this.#words.ask(`write ${this.#round} 6 0`);
    await this.#words.ask('complete 120');
    await this.#words.ask('exact');
  }

  #samsa(args: string[], input?: string): Promise<string> {
    return outputOf(samsaCommand(...args, '-b', this.#address), { input });
  }
}
