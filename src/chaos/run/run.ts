/** One run of the application on a fresh broker: the controls that a fault needs, and the signs of progress. */
import type { TracedRequest } from '../../../protocol/samsa/diagnostics.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { sleep } from '../../common/async/sleep.ts';
import { codeOf } from '../../common/platform/failure.ts';
import type { InitState } from '../../services/init/init-state.ts';
import { Input, type Wave } from '../input/input.ts';
import { Requests } from '../input/requests.ts';
import { type CommandLine, type Setup, UntestableError } from '../options.ts';
import { Application, ErrorLog, endOf } from './application.ts';
import { type GroupPartition, History, type OpenTransaction, type Trait } from './history.ts';
import { Network } from './network.ts';
import { type Host, ProcessTree } from './process-tree.ts';
import { route, type TestBroker, tolerate } from './test-broker.ts';

const POLL_MS = 100;
/** How long an application may take to exit after SIGTERM, as with `docker stop`. */
export const GRACE_MS = 10_000;
/** After this many `--settle` periods, a silent application is idle. Clients auto-commit every 5 s by default. */
const IDLE_PERIODS = 10;
const MIN_IDLE_MS = 10_000;
const SILENCE_MARGIN_MS = 5000;
/** The silence after which the next input is released. */
const PACE_MS = 300;
/** How long the broker may take to confirm that a group has committed everything. */
const CONFIRM_MS = 200;
/** On a busy machine, a start can take this many times longer than in the reference. */
const STARTUP_FACTOR = 4;

/** What earlier runs have shown about the application. */
export interface Expectation {
  /** The state of the broker when the application starts. */
  readonly init: InitState;
  /** The partitions for which a group has already committed offset 0 at that point. */
  readonly subscriptions: readonly GroupPartition[];
  /** The partitions that it fetches from once it is ready. Undefined in the first run. */
  readonly partitions: readonly string[] | undefined;
  /** The groups that must catch up. Undefined in a reference run, where every group that commits must. */
  readonly groups: readonly string[] | undefined;
  /** Whether it exits when it finds no more input. */
  readonly isBatch: boolean;
  readonly startupMs: number;
  /** The longest that it has worked without showing progress. */
  readonly longestSilenceMs: number;
}

/** Why `Run.wait` returned. `busy` means that the application has worked for longer than `--timeout`. */
export type Ending = 'done' | 'exited' | 'stalled' | 'busy';

type Condition = () => boolean | Promise<boolean>;

export class Run {
  readonly setup: Setup;
  readonly network: Network;
  readonly broker: TestBroker;
  readonly history: History;
  readonly input: Input;
  readonly requests: Requests;
  /** What a reader should know about the run, whatever its result. */
  readonly notes: string[] = [];
  longestSilenceMs = 0;
  /** The value of `History.commits` when input was last released. */
  commitsAtRelease = 0;
  readonly #expected: Expectation;
  readonly #trees: ProcessTree[] = [];
  readonly #errors = new ErrorLog();
  #app: Application | undefined;
  #state: string | undefined;
  #sequence = 0;
  readonly #refreshing = new Mutex();
  #isReadingOverHttp = false;
  #isWarmingUp = false;
  #activityMs = 0;
  #progressMs = 0;

  /** Starts a broker, runs `--before`, calls `work`, and stops everything that was started. */
  static async of<T>(setup: Setup, expected: Expectation, waves: readonly Wave[], work: (run: Run) => Promise<T>) {
    const network = new Network(setup);
    try {
      const run = new Run(setup, expected, waves, network, await network.open(expected.init));
      return await run
        .#prepare()
        .then(() => work(run))
        .finally(() => run.#close());
    } finally {
      await network.close();
    }
  }

  private constructor(
    setup: Setup,
    expected: Expectation,
    waves: readonly Wave[],
    network: Network,
    broker: TestBroker,
  ) {
    const { clock, flags } = setup;
    this.setup = setup;
    this.#expected = expected;
    this.network = network;
    this.broker = broker;
    this.history = new History(flags.output);
    this.requests = new Requests({
      clock,
      attempt: (request) => this.#execute(flags.drive!, setup.timeoutMs / 2, { CHAOS_REQUEST: String(request) }),
      // The first request shows that the application has started, and the last that it has recovered.
      retryMs: (isLastQueued) =>
        this.#isWarmingUp || (isLastQueued && !this.input.hasMore) ? Number.POSITIVE_INFINITY : this.idleMs,
      onOutcome: async (request, { isAcknowledged }) => {
        await this.refresh();
        const text = `request ${request} ${isAcknowledged ? 'is acknowledged' : 'fails'}`;
        this.history.record({ text, isAction: false });
        this.#restartTimers();
      },
    });
    const onRelease = (): void => {
      this.commitsAtRelease = this.history.commits;
      this.#restartTimers();
    };
    this.input = new Input(waves, expected.isBatch, { broker, clock, requests: this.requests, onRelease });
  }

  async #prepare(): Promise<void> {
    const { before } = this.setup.flags;
    const reset = before === undefined ? undefined : await this.shell(before);
    if (reset !== undefined && reset.exit !== 0) throw new UntestableError(failureOf('--before', reset));
    const offsets = this.#expected.subscriptions.map((each) => ({ ...each, offset: 0 }));
    if (offsets.length > 0) await this.broker.call('POST', '/transactions', { records: [], offsets });
    // None of the requests so far are the application's.
    await this.#readTrace();
  }

  async #close(): Promise<void> {
    await Promise.all([this.requests.stop(), ...this.#trees.map((tree) => tree.kill())]);
  }

  /** The instance that is expected to do the work. */
  get app(): Application {
    return this.#app!;
  }

  get log(): string[] {
    return this.#errors.followedBy(this.app);
  }

  /** @param instance 2 for an instance that runs next to the first, and may need another port or directory */
  async start(instance: 1 | 2 = 1): Promise<void> {
    const { commands, flags, clock } = this.setup;
    while (this.input.isUpfront && this.input.hasMore) await this.input.release();
    await this.refresh();
    this.history.expectInstance();
    const onOutput = (text: string): void => {
      this.#errors.add(text);
      this.setup.onOutput(text);
    };
    const host = { onOutput, signalCommand: flags.signal };
    const services = [];
    for (const each of commands) services.push(await this.#spawn(each, { CHAOS_INSTANCE: `${instance}` }, host));
    this.#app = new Application(services, clock.monotonic());
    this.#restartTimers();
  }

  /**
   * Starts the application. Resolves to whether it has become ready for input, and has acknowledged the first request.
   * @param watch called while waiting; it can throw to give up early
   */
  async warmUp(watch = (): void => {}): Promise<boolean> {
    const reaches = async (condition: () => boolean): Promise<boolean> => {
      const isMet = (): boolean => {
        if (!condition()) watch();
        return condition();
      };
      return (await this.wait(isMet, 2 * this.timeoutMs)) === 'done';
    };
    await this.start();
    if (this.input.isUpfront) return true;
    if (!(await reaches(() => this.isReady))) return false;
    this.#isWarmingUp = true;
    this.input.sendFirstRequest();
    // A request that goes to the database, as for an outbox relay, succeeds before the application is up.
    const { history } = this;
    const isUp = (): boolean =>
      history.hasStarted || this.stalledMs >= (history.hasConnected ? this.idleMs : this.timeoutMs);
    if (this.input.isDriven && !(await reaches(() => this.requests.current === undefined && isUp()))) return false;
    this.#isWarmingUp = false;
    this.app.startupMs = this.#progressMs - this.app.startedMs;
    this.longestSilenceMs = 0;
    this.#errors.clear();
    return true;
  }

  /** Replaces the application, as a supervisor would. */
  async restart(): Promise<void> {
    await this.stop();
    this.history.recordCrash();
    await this.act('restart');
    this.requests.awaitRecovery();
    await this.start();
  }

  returnTo(instance: Application): void {
    this.#app = instance;
    this.history.expectEarlierInstance();
  }

  /** Shuts down the application gracefully, and expires whatever it leaves behind. */
  async stop(): Promise<void> {
    this.app.signal('SIGTERM');
    await this.app.kill(GRACE_MS);
    for (
      let waitedMs = 0;
      this.network.kafka?.connections && this.requests.current === undefined;
      waitedMs += POLL_MS
    ) {
      if (waitedMs > GRACE_MS) {
        const advice = 'Stop it, run it in the foreground, and pass a --signal command that reaches it.';
        throw new UntestableError(`the application is still connected after its command has ended. ${advice}`);
      }
      await this.#tick();
    }
    await this.expire();
  }

  /**
   * Ends the application's sessions and open transactions, as their timeouts would.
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

  /** Runs a shell command to its end, or kills it after `limitMs`. */
  shell(command: string, limitMs = this.setup.timeoutMs): Promise<ProcessTree> {
    return this.#execute(command, limitMs, { CHAOS_ACKNOWLEDGED: this.requests.acknowledged.join(' ') });
  }

  async #execute(command: string, limitMs: number, env: NodeJS.ProcessEnv): Promise<ProcessTree> {
    const tree = await this.#spawn(command, env);
    await tree.kill(limitMs);
    this.setup.signal.throwIfAborted();
    return tree;
  }

  async #spawn(command: CommandLine, own: NodeJS.ProcessEnv, host: Partial<Host> = {}): Promise<ProcessTree> {
    const env = { ...this.setup.env, ...this.network.env, CHAOS_INSTANCE: '1', ...own };
    const tree = await ProcessTree.start(command, { ...this.setup, ...host, env });
    this.#trees.push(tree);
    return tree;
  }

  /** The time since the application last did anything, or was given something to do. */
  get quietMs(): number {
    return this.setup.clock.monotonic() - this.#activityMs;
  }

  /** Like `quietMs`, but failed and repeated requests do not count. */
  get stalledMs(): number {
    return this.setup.clock.monotonic() - this.#progressMs;
  }

  /** How long a healthy application can be silent. Its startup time shows how slow the machine is at the moment. */
  get idleMs(): number {
    const { longestSilenceMs, startupMs } = this.#expected;
    const configuredMs = Math.max(MIN_IDLE_MS, IDLE_PERIODS * this.setup.settleMs);
    return Math.max(configuredMs, longestSilenceMs + SILENCE_MARGIN_MS, this.app.startupMs ?? startupMs);
  }

  /** How long an application may make no progress before it counts as stuck. */
  get timeoutMs(): number {
    return Math.max(this.setup.timeoutMs, 2 * this.idleMs, STARTUP_FACTOR * this.#expected.startupMs);
  }

  /** Whether records that are written now reach the application, even if it starts at the latest offset. */
  get isReady(): boolean {
    return this.app.startupMs !== undefined;
  }

  get isIdle(): boolean {
    return this.isReady && this.requests.current === undefined && this.stalledMs >= this.idleMs;
  }

  /** Whether it has received all released input, and paused. It need not have committed. */
  async hasTakenInput(): Promise<boolean> {
    if (!this.isReady || this.requests.current !== undefined || this.quietMs < PACE_MS) return false;
    return this.unfetched === undefined || (await this.backlog()) === undefined;
  }

  /** Whether it has finished all released input, as far as the broker can tell, and has been silent since. */
  async isDrained(quietMs = this.setup.settleMs): Promise<boolean> {
    const isQuiet = (): boolean => this.isReady && this.requests.current === undefined && this.quietMs >= quietMs;
    if (!isQuiet() || (await this.backlog()) !== undefined) return false;
    await this.refresh();
    return isQuiet();
  }

  /** A partition with input that the application has not received. */
  get unfetched(): string | undefined {
    const { positions } = this.history;
    const { partitions = [...positions.keys()] } = this.#expected;
    return partitions.find((name) => (positions.get(name) ?? 0) < (this.input.endOffsets.get(name) ?? 0));
  }

  /** Describes records that it has not committed or, if it never commits, not fetched. */
  async backlog(confirmMs = CONFIRM_MS): Promise<string | undefined> {
    const { groups = [...this.history.committingGroups] } = this.#expected;
    if (groups.length === 0) return this.unfetched && `it has not fetched all of ${this.unfetched}`;
    try {
      for (const group of groups)
        await this.broker.call('POST', route`/groups/${group}/wait`, { timeoutMs: confirmMs });
      return undefined;
    } catch (failure) {
      const { message, cause } = tolerate('REQUEST_TIMED_OUT')(failure);
      // On a busy machine, the time can run out before the broker has checked even once.
      if (codeOf(cause) === 'NOT_CHECKED') return this.backlog(confirmMs + CONFIRM_MS);
      // The lines after the first list the broker's findings.
      return message.split('\n')[0];
    }
  }

  /** Waits up to `ms` for a condition, or until the application exits. Resolves to whether the condition was met. */
  async until(ms: number, condition: Condition = () => false): Promise<boolean> {
    const { clock } = this.setup;
    const deadlineMs = clock.monotonic() + ms;
    while (!(await condition())) {
      if (clock.monotonic() >= deadlineMs || this.app.exit !== undefined) return false;
      await this.#tick();
    }
    return true;
  }

  /** Waits for a condition, for as long as the application makes progress at least every `stallMs`. */
  async wait(condition: Condition, stallMs = this.timeoutMs): Promise<Ending> {
    let busyMs = 0;
    for (;;) {
      const [hasExited, progressMs, isStalled] = [
        this.app.exit !== undefined,
        this.#progressMs,
        this.stalledMs >= stallMs,
      ];
      await this.#tick();
      if (hasExited) return 'exited';
      if (await condition()) return 'done';
      if (isStalled && progressMs === this.#progressMs) return 'stalled';
      // A start or a backoff is not work.
      busyMs += Math.min(this.#progressMs - progressMs, SILENCE_MARGIN_MS);
      if (busyMs > this.timeoutMs) return 'busy';
    }
  }

  /** Records an action in the timeline, after the requests that preceded it. */
  async act(text: string, trait?: Trait): Promise<void> {
    await this.refresh();
    this.history.record({ text, isAction: true });
    if (trait !== undefined) this.history.traits.add(trait);
    this.#restartTimers();
  }

  observeState(state: string): void {
    if (state !== (this.#state ?? state)) this.#noteProgress();
    this.#state = state;
  }

  /** Runs `work`, whose requests to the HTTP API must not be mistaken for the application's. */
  async unobserved<T>(work: () => Promise<T>): Promise<T> {
    await this.refresh();
    this.#isReadingOverHttp = true;
    const result = await work();
    await this.refresh();
    this.#isReadingOverHttp = false;
    return result;
  }

  /** Adds the latest requests to the history. */
  async refresh(): Promise<void> {
    await this.#refreshing.run(async () => {
      const { history } = this;
      const requests = await this.#readTrace();
      const { progress, activity } = history;
      for (const request of requests) {
        if (!(this.#isReadingOverHttp && request.client.connectionId.startsWith('local-'))) history.add(request);
      }
      if (activity !== history.activity) this.#activityMs = this.setup.clock.monotonic();
      if (progress !== history.progress) this.#noteProgress();
    });
  }

  async #tick(): Promise<void> {
    await sleep(this.setup.clock, POLL_MS, this.setup.signal);
    await this.refresh();
    if (!this.isReady && this.#hasStarted()) this.app.startupMs = this.#progressMs - this.app.startedMs;
  }

  #hasStarted(): boolean {
    const { positions, hasStarted } = this.history;
    const { partitions = [...this.input.partitions] } = this.#expected;
    if (partitions.length === 0) return this.input.isDriven || hasStarted;
    // It may read some partitions only later, or only in its first start.
    return partitions.every((name) => positions.has(name)) || (positions.size > 0 && this.stalledMs >= this.idleMs);
  }

  #noteProgress(): void {
    if (this.#app?.startupMs !== undefined) this.longestSilenceMs = Math.max(this.longestSilenceMs, this.stalledMs);
    this.#restartTimers();
  }

  #restartTimers(): void {
    this.#progressMs = this.#activityMs = this.setup.clock.monotonic();
  }

  async #readTrace(): Promise<readonly TracedRequest[]> {
    const { requests } = await this.broker.call<{ requests: TracedRequest[] }>('GET', `/trace?after=${this.#sequence}`);
    this.#sequence = requests.at(-1)?.sequence ?? this.#sequence;
    return requests;
  }
}

/** Describes a shell command that has failed, with what it printed. */
export function failureOf(name: string, command: Pick<ProcessTree, 'exit' | 'log'>, when = ''): string {
  return [`${name} ${endOf(command)}${when}`, ...command.log.map((line) => `  ${line}`)].join('\n');
}
