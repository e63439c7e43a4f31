/** One run of the application on a fresh broker, with the controls that a fault needs. */

import { type ErrorName, KafkaError } from '../../../protocol/errors.ts';
import type { TracedRequest } from '../../../protocol/samsa/diagnostics.ts';
import { partitionName, type TopicPartition } from '../../../protocol/topic-partition.ts';
import { sleep, waitAtMost } from '../../common/async/sleep.ts';
import { codeOf } from '../../common/platform/failure.ts';
import { History, type OpenTransaction, type SkippedInput } from './history.ts';
import { type Setup, UntestableError } from './options.ts';
import { ProcessTree } from './process-tree.ts';
import { route, TestBroker } from './test-broker.ts';

const POLL_MS = 100;
/** How long an application may take to exit after SIGTERM, as with `docker stop`. */
export const GRACE_MS = 10_000;
/** After this many `--settle` periods, a silent application is idle. Clients auto-commit every 5 s by default. */
const IDLE_PERIODS = 10;
const MIN_IDLE_MS = 10_000;
/** A group member may be silent for this long before it commits. It is Kafka Streams' default commit interval. */
const MAX_COMMIT_INTERVAL_MS = 30_000;
const SILENCE_MARGIN_MS = 5000;
/** How long the broker may take to confirm that a group has committed everything. */
const CONFIRM_MS = 500;
const ADDRESS_VARIABLES = [
  'KAFKA_BOOTSTRAP_SERVERS',
  'KAFKA_BROKERS',
  'BOOTSTRAP_SERVERS',
  'SPRING_KAFKA_BOOTSTRAP_SERVERS',
  'SAMSA_BOOTSTRAP_SERVER',
];

/** For each group that must catch up, the input partitions for which it must have committed an offset. */
export type Goal = ReadonlyMap<string, readonly string[]>;

/** What the reference runs have shown about when the application has finished. */
export interface Expectation {
  /** Empty if the application commits no offsets, or only when it exits. */
  readonly goal: Goal;
  /** See `Run.longestSilenceMs`. */
  readonly longestSilenceMs: number;
}

/** Why `Run.process` returned. `reached` means that its condition was met. */
export type Ending = 'reached' | 'caught up' | 'exited' | 'idle' | 'timed out';

export class Run {
  readonly setup: Setup;
  readonly broker: TestBroker;
  readonly history: History;
  /** What a reader should know about the run, whatever its result. */
  readonly notes: string[] = [];
  /** Whether all work had already been done when the application was killed after a commit. */
  isKillTooLate = false;
  /** The longest time between two requests that made progress. */
  longestSilenceMs = 0;
  readonly #expected: Expectation | undefined;
  readonly #delivered = new Set<SkippedInput>();
  readonly #trees: ProcessTree[] = [];
  #app: ProcessTree | undefined;
  #sequence = 0;
  #startedMs = 0;
  #firstProgressMs: number | undefined;
  #progressMs = 0;

  /**
   * Starts a broker, runs `--before`, calls `work`, and stops everything that was started.
   * @param expected undefined in a reference run, where every group that commits must catch up
   */
  static async of<T>(setup: Setup, expected: Expectation | undefined, work: (run: Run) => Promise<T>): Promise<T> {
    const run = new Run(setup, expected, await TestBroker.start(setup.flags));
    try {
      await run.#prepare();
      return await work(run);
    } finally {
      await Promise.all(run.#trees.map((tree) => tree.kill())).finally(() => run.broker.stop());
    }
  }

  private constructor(setup: Setup, expected: Expectation | undefined, broker: TestBroker) {
    this.setup = setup;
    this.#expected = expected;
    this.broker = broker;
    this.history = new History(setup.flags.output);
  }

  async #prepare(): Promise<void> {
    const { before } = this.setup.flags;
    const reset = before === undefined ? undefined : await this.shell(before);
    if (reset !== undefined && reset.exit !== 0) throw new UntestableError(`--before ${endOf(reset)}`, reset.log);
    // Skip the requests that wrote the input.
    await this.#readTrace();
  }

  /** The latest instance of the application. */
  get app(): ProcessTree {
    return this.#app!;
  }

  /** The time from the first request that made progress to the latest. */
  get workMs(): number {
    return this.#progressMs - (this.#firstProgressMs ?? this.#progressMs);
  }

  /** How long an application must be silent before nothing more is expected from it. */
  get idleMs(): number {
    const mayCommit = this.history.joinedGroups.size > 0 && this.history.hasRecords;
    const silenceMs = this.#expected?.longestSilenceMs ?? (mayCommit ? MAX_COMMIT_INTERVAL_MS : 0);
    return Math.max(MIN_IDLE_MS, IDLE_PERIODS * this.setup.settleMs, silenceMs + SILENCE_MARGIN_MS);
  }

  /** @param instance 2 for an instance that runs next to the first, and may need another port or directory */
  async start(instance: 1 | 2 = 1): Promise<void> {
    if (this.#app !== undefined) await this.refresh();
    this.history.expectInstance();
    this.#app = await this.#spawn(this.setup.command, instance);
    this.#startedMs = this.setup.clock.monotonic();
  }

  /** Runs a shell command to its end. */
  async shell(command: string): Promise<ProcessTree> {
    const tree = await this.#spawn(command, 1);
    await waitAtMost(this.setup.clock, this.setup.timeoutMs, tree.ended);
    this.setup.signal.throwIfAborted();
    if (tree.exit === undefined) throw new UntestableError(`${command} did not finish; raise --timeout`, tree.log);
    return tree;
  }

  async #spawn(command: readonly string[] | string, instance: number): Promise<ProcessTree> {
    const { bootstrapServers, schemaRegistryUrl } = this.broker.ready;
    const env = {
      ...this.setup.env,
      ...Object.fromEntries(ADDRESS_VARIABLES.map((name) => [name, bootstrapServers])),
      SCHEMA_REGISTRY_URL: schemaRegistryUrl ?? undefined,
      CHAOS_INSTANCE: String(instance),
    };
    const tree = await ProcessTree.start(command, env, this.setup);
    this.#trees.push(tree);
    return tree;
  }

  /** Shuts down all instances gracefully, and expires whatever they leave behind. */
  async stop(): Promise<void> {
    for (const tree of this.#trees) tree.signal('SIGTERM');
    await Promise.all(this.#trees.map((tree) => tree.kill(GRACE_MS)));
    await this.expire();
  }

  /**
   * Ends the application's sessions and open transactions, as their timeouts would. No instance may be running.
   * @param timesOut selects the transactions
   */
  async expire(timesOut: (transaction: OpenTransaction) => boolean = () => true): Promise<void> {
    const { history, broker } = this;
    // Let the broker finish the requests that it has already received.
    await this.#tick();
    for (const [id, transaction] of history.openTransactions) {
      if (!timesOut(transaction)) continue;
      await broker.call('POST', route`/producers/${id}/fence`);
      history.openTransactions.delete(id);
    }
    for (const group of history.joinedGroups) {
      await broker.call('POST', route`/groups/${group}/expire`).catch(tolerate('GROUP_ID_NOT_FOUND'));
    }
  }

  /** Records an action in the timeline, after the requests that preceded it. */
  async act(text: string): Promise<void> {
    await this.refresh();
    this.history.act(text);
  }

  /** Waits up to `ms` for a condition, or until the application exits. Resolves to whether the condition was met. */
  async until(ms: number, condition: () => boolean | Promise<boolean> = () => false): Promise<boolean> {
    const { clock } = this.setup;
    const deadlineMs = clock.monotonic() + ms;
    while (!(await condition())) {
      if (clock.monotonic() >= deadlineMs || this.app.exit !== undefined) return false;
      await this.#tick();
    }
    return true;
  }

  /**
   * Lets the latest instance work until it has nothing left to do.
   * @param isReached ends the wait early
   * @param quietMs how long it must be silent after catching up
   */
  async process(isReached?: () => Promise<boolean>, quietMs = this.setup.settleMs): Promise<Ending> {
    const { clock, timeoutMs } = this.setup;
    const { history } = this;
    for (;;) {
      const hasExited = this.app.exit !== undefined;
      await this.#tick();
      if (await isReached?.()) return 'reached';
      if (hasExited) return 'exited';
      const silentMs = history.hasStarted ? clock.monotonic() - this.#progressMs : 0;
      if (silentMs >= quietMs) {
        const { progress } = history;
        const isCaughtUp = (await this.lag()) === undefined;
        await this.refresh();
        if (progress !== history.progress) continue;
        if (isCaughtUp) return 'caught up';
        if (silentMs >= this.idleMs) return 'idle';
      }
      // An application that has gone quiet gets the rest of its waiting time.
      const activeMs = history.hasStarted ? this.#progressMs : clock.monotonic();
      if (activeMs - this.#startedMs > timeoutMs) return 'timed out';
    }
  }

  /** Describes what has not been committed yet. Undefined if all groups have caught up. */
  async lag(confirmMs = CONFIRM_MS): Promise<string | undefined> {
    const goal = this.#expected?.goal ?? new Map(Array.from(this.history.committingGroups, (group) => [group, []]));
    if (goal.size === 0) return 'no group has committed an offset';
    for (const [group, partitions] of goal) {
      try {
        const path = route`/groups/${group}/wait`;
        const { offsets } = await this.broker.call<{ offsets: TopicPartition[] }>('POST', path, {
          timeoutMs: confirmMs,
        });
        // A group without members counts as caught up even if it has never touched some partitions.
        const untouched = partitions.find((name) => !offsets.map(partitionName).includes(name));
        if (untouched !== undefined) return `group ${group} has committed nothing for ${untouched}`;
      } catch (failure) {
        const { message, cause } = tolerate('REQUEST_TIMED_OUT')(failure);
        // On a busy machine, the time can run out before the broker has checked even once.
        if (codeOf(cause) === 'NOT_CHECKED') return this.lag(confirmMs + CONFIRM_MS);
        // The lines after the first list the broker's findings.
        return message.split('\n')[0];
      }
    }
    return undefined;
  }

  async #tick(): Promise<void> {
    await sleep(this.setup.clock, POLL_MS, this.setup.signal);
    await this.refresh();
  }

  /** Runs `work`, whose requests to the HTTP API must not be mistaken for the application's. */
  async unobserved<T>(work: () => Promise<T>): Promise<T> {
    await this.refresh();
    const result = await work();
    await this.refresh(({ client }) => !client.connectionId.startsWith('local-'));
    return result;
  }

  async refresh(isOfApplication: (request: TracedRequest) => boolean = () => true): Promise<void> {
    const { history } = this;
    const { progress, hasStarted } = history;
    for (const request of (await this.#readTrace()).filter(isOfApplication)) history.add(request);
    for (const input of history.skippedInput.values()) if (!this.#delivered.has(input)) await this.#deliver(input);
    if (progress !== history.progress || hasStarted !== history.hasStarted) {
      const nowMs = this.setup.clock.monotonic();
      if (hasStarted) this.longestSilenceMs = Math.max(this.longestSilenceMs, nowMs - this.#progressMs);
      this.#progressMs = nowMs;
      this.#firstProgressMs ??= this.#progressMs;
    }
  }

  /** Writes a partition's input once more, now that the application is waiting behind it. */
  async #deliver(input: SkippedInput): Promise<void> {
    this.#delivered.add(input);
    if (input.offset === 0) return;
    const path = route`/topics/${input.topic}/records`;
    type Stored = SkippedInput & { key: unknown; value: unknown; headers: unknown; timestamp: number };
    const stored = await this.broker.call<{ records: Stored[] }>('GET', `${path}?format=base64`);
    const records = stored.records
      .filter(({ partition, offset }) => partition === input.partition && offset < input.offset)
      .map(({ partition, key, value, headers, timestamp }) => ({ partition, key, value, headers, timestamp }));
    if (records.length > 0) await this.broker.call('POST', path, { records });
  }

  async #readTrace(): Promise<readonly TracedRequest[]> {
    const { requests } = await this.broker.call<{ requests: TracedRequest[] }>('GET', `/trace?after=${this.#sequence}`);
    this.#sequence = requests.at(-1)?.sequence ?? this.#sequence;
    return requests;
  }
}

/** Returns a handler that returns the given errors, and rethrows all others. */
export function tolerate(...errors: readonly ErrorName[]): (failure: unknown) => KafkaError {
  return (failure) => {
    if (failure instanceof KafkaError && errors.includes(failure.error)) return failure;
    throw failure;
  };
}

export function endOf({ exit }: ProcessTree): string {
  return typeof exit === 'string' ? `was ended by ${exit}` : `exited with code ${exit}`;
}
