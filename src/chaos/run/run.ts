import type { ApplicationFinding, TracedRequest } from '../../../protocol/samsa/diagnostics.ts';
import { Mutex } from '../../common/async/mutex.ts';
import { sleep } from '../../common/async/sleep.ts';
import type { Timer } from '../../common/platform/clock.ts';
import { codeOf } from '../../common/platform/failure.ts';
import type { InitState } from '../../services/init/init-state.ts';
import { Input, type Wave } from '../input/input.ts';
import { Requests } from '../input/requests.ts';
import { Journal } from '../journal.ts';
import { type CommandLine, type Setup, UntestableError } from '../options.ts';
import type { ExpectedOutput } from '../outputs/expected.ts';
import type { Item } from '../outputs/item.ts';
import { Application, ErrorLog, endOf } from '../processes/application.ts';
import { type Host, ProcessTree } from '../processes/process-tree.ts';
import { route, type TestBroker, tolerate } from '../test-broker.ts';
import { type GroupPartition, History, type OpenTransaction, type Trait } from './history.ts';
import { Network } from './network.ts';
import { RepeatedCalls } from './repeated-calls.ts';
import { StateChanges } from './state-changes.ts';
import { type Mode, type Signs, Timing, type WaitOutcome } from './timing.ts';

const POLL_MS = 100;
/** How long an application may take to exit after SIGTERM, as with `docker stop`. */
export const GRACE_MS = 10_000;
/** How long the broker may take to confirm that a group has committed everything. */
const CONFIRM_MS = 200;

/** What earlier runs have shown about the application. */
export interface Expectation {
  /** The state of the broker when the application starts. */
  readonly init: InitState;
  /** The partitions for which a group has already committed offset 0 at that point. */
  readonly subscriptions: readonly GroupPartition[];
  /** The partitions that it fetches from once it is ready. Undefined in the first run. */
  readonly partitions: readonly string[] | undefined;
  /** The groups that must commit all input. Undefined in a reference run, which waits for every group that commits. */
  readonly groups: readonly string[] | undefined;
  /** Whether it exits when it finds no more input. */
  readonly isBatch: boolean;
  readonly startupMs: number;
  /** The longest that it has worked without showing progress. */
  readonly longestSilenceMs: number;
  /** Undefined in a reference run, where every successful write to an API is progress. */
  readonly outputs?: readonly ExpectedOutput[];
}

/** When a run released each wave of input, and when it ended. The times count from the application's first start. */
export interface Schedule {
  readonly releasesMs: readonly number[];
  readonly endMs: number;
}

/** What may affect the output of a run, apart from its input and its fault. */
export interface Conditions {
  /** The highest `CHAOS_INSTANCE` that it has started. */
  readonly instance: 1 | 2;
  readonly schedule: Schedule;
}

/** One run of the application on a fresh broker: the controls that a fault needs, and the signs of progress. */
export class Run {
  readonly setup: Setup;
  readonly network: Network;
  readonly broker: TestBroker;
  readonly history: History;
  readonly journal: Journal;
  readonly timing: Timing;
  readonly input: Input;
  readonly requests: Requests;
  readonly stateChanges: StateChanges;
  /** What a reader should know about the run, whatever its result. */
  readonly notes: string[] = [];
  longestSilenceMs = 0;
  /** The value of `History.commits` when input was last released. */
  commitsAtRelease = 0;
  readonly #expected: Expectation;
  readonly #trees: ProcessTree[] = [];
  readonly #errors = new ErrorLog();
  #app: Application | undefined;
  #firstApp: Application | undefined;
  #repeatedCalls: RepeatedCalls | undefined;
  #sequence = 0;
  readonly #refreshing = new Mutex();
  #isReadingOverHttp = false;
  #isWarmingUp = false;
  #starts = 0;
  #statusTimer: Timer | undefined;

  /** Starts a broker, runs `--before`, calls `work`, and stops everything that was started. */
  static async of<T>(setup: Setup, expected: Expectation, waves: readonly Wave[], work: (run: Run) => Promise<T>) {
    const network = new Network(setup);
    try {
      const run = new Run(setup, expected, waves, network, await network.open(expected.init));
      return await run
        .#prepare()
        .then(() => work(run))
        .finally(() => run.#close())
        .catch(async (failure: unknown) => {
          const path = run.history.hasConnected && (await setup.saveJournal('unfinished', run.journal.finish()));
          if (path) setup.onProgress(`The unfinished run is recorded in ${path}`);
          throw failure;
        });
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
    this.stateChanges = new StateChanges(flags.ignore);
    this.journal = new Journal(clock);
    this.history = new History(flags.output, this.journal, clock);

    this.timing = new Timing({
      clock,
      flags,
      startupMs: () => this.#app?.startupMs ?? expected.startupMs,
      longestSilenceMs: expected.longestSilenceMs,
      hasExited: () => this.app.exit !== undefined,
      poll: () => this.#tick(),
    });

    this.requests = new Requests({
      clock,
      attempt: (request) => this.#execute(flags.drive!, this.timing.timeoutMs / 2, { CHAOS_REQUEST: String(request) }),
      // Retry the first and last requests without a limit, because they show that the application has started and has
      // recovered.
      retryMs: (isLastQueued) =>
        this.#isWarmingUp || (isLastQueued && !this.input.hasMore) ? Number.POSITIVE_INFINITY : this.timing.idleMs,
      onOutcome: async (request, { isAcknowledged }) => {
        await this.refresh();
        const text = `request ${request} ${isAcknowledged ? 'is acknowledged' : 'fails'}`;
        this.history.record({ text, isAction: false, driven: request }, 'input');
        this.timing.noteProgress();
      },
    });

    const onRelease = (): void => {
      this.commitsAtRelease = this.history.commits;
      this.timing.noteProgress();
    };

    for (const api of network.dependencies.flatMap(({ api }) => api ?? [])) {
      api.onCall = (text, call) => this.history.record({ text, isAction: false, call }, 'api');
      api.onWrite = (items, isApplied) => this.#noteWrite(items, isApplied);
    }

    const { requests, journal } = this;
    this.input = new Input(waves, expected.isBatch, { broker, clock, requests, journal, onRelease });
  }

  async #prepare(): Promise<void> {
    const { before } = this.setup.flags;
    this.timing.status = '--before';
    this.#reportStatus();
    const reset = before === undefined ? undefined : await this.shell(before);
    if (reset !== undefined && reset.exit !== 0) throw new UntestableError(failureOf('--before', reset));
    const offsets = this.#expected.subscriptions.map((each) => ({ ...each, offset: 0 }));
    if (offsets.length > 0) await this.broker.call('POST', '/transactions', { records: [], offsets });
    // Discard the trace so far, which contains only setup requests.
    await this.#readTrace();
  }

  #reportStatus(): void {
    this.#statusTimer = this.setup.clock.after(this.setup.statusIntervalMs, () => {
      this.setup.onProgress(`  waiting for ${this.timing.status}`);
      this.#reportStatus();
    });
  }

  async #close(): Promise<void> {
    this.#statusTimer?.cancel();
    await Promise.all([this.requests.stop(), ...this.#trees.map((tree) => tree.kill())]);
  }

  /** The instance that is expected to do the work. */
  get app(): Application {
    return this.#app!;
  }

  get log(): string[] {
    return this.#errors.followedBy(this.app);
  }

  /** Like `log`, but it ends with the last lines of the instance that the fault hit. */
  get firstLog(): string[] {
    return this.#errors.followedBy(this.#firstApp!);
  }

  /** The conditions so far. */
  get conditions(): Conditions {
    const nowMs = this.setup.clock.monotonic();
    const startedMs = this.#firstApp?.startedMs ?? nowMs;
    const releasesMs = this.input.releasesMs.map((timeMs) => timeMs - startedMs);
    const endMs = nowMs - startedMs;
    return { instance: this.history.traits.has('two-instances') ? 2 : 1, schedule: { releasesMs, endMs } };
  }

  /** @param instance 2 for an instance that runs next to the first, and may need another port or directory */
  async start(instance = this.setup.instance ?? 1): Promise<void> {
    const { commands, flags, clock } = this.setup;
    while (this.input.isUpfront && this.input.hasMore) await this.input.release();
    await this.refresh();
    this.history.expectInstance();
    // A new instance may have to redo the work of the previous one.
    this.#repeatedCalls = this.#expected.outputs && new RepeatedCalls(this.#expected.outputs);
    const source = `app #${++this.#starts}`;
    this.journal.add('chaos', `${source} starts, with CHAOS_INSTANCE=${instance}`);
    const onOutput = (text: string): void => {
      this.journal.write(source, text);
      this.#errors.add(text);
      this.setup.onOutput(text);
    };
    const host = { onOutput, signalCommand: flags.signal };
    const services = [];
    for (const each of commands) services.push(await this.#spawn(each, { CHAOS_INSTANCE: `${instance}` }, host));
    this.#app = new Application(services, clock.monotonic());
    this.#firstApp ??= this.#app;
    this.timing.noteProgress();
  }

  /**
   * Starts the application. Resolves to whether it has become ready for input, and has acknowledged the first request.
   * @param watch called while waiting; it can reject to give up early
   */
  async warmUp(watch = async (): Promise<void> => {}): Promise<boolean> {
    const reaches = async (condition: () => boolean): Promise<boolean> => {
      const isMet = async (): Promise<boolean> => {
        if (!condition()) await watch();
        return condition();
      };
      return (await this.timing.wait('the application to start', isMet, this.timing.startTimeoutMs)) === 'done';
    };
    await this.start();
    if (this.input.isUpfront) return true;
    if (!(await reaches(() => this.isReady))) return false;
    this.#isWarmingUp = true;
    this.input.sendFirstRequest();
    // A successful `--drive` command does not prove that the application is up. For an outbox relay, it only writes to
    // the database.
    const { history } = this;
    const isUp = (): boolean =>
      history.hasStarted ||
      this.timing.stalledMs >= (history.hasConnected ? this.timing.idleMs : this.timing.timeoutMs);
    if (this.input.isDriven && !(await reaches(() => this.requests.current === undefined && isUp()))) return false;
    this.#isWarmingUp = false;
    this.#noteStarted();
    this.longestSilenceMs = 0;
    this.#errors.clear();
    return true;
  }

  /** Replaces the application, as a supervisor would. */
  async restart(): Promise<void> {
    await this.stop();
    await this.act('restart', 'restarted');
    this.requests.awaitRecovery();
    await this.start();
  }

  returnTo(instance: Application): void {
    this.#app = instance;
    this.history.expectEarlierInstance();
  }

  /** Shuts down the application gracefully, and expires its remaining group sessions and open transactions. */
  async stop(): Promise<void> {
    this.timing.status = 'the application to shut down';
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
      // The application may be paused, and its group may have no members left.
      await broker
        .call('POST', route`/groups/${group}/expire`, { wait: false })
        .catch(tolerate('GROUP_ID_NOT_FOUND', 'INVALID_REQUEST'));
    }
  }

  /** Runs a shell command to its end, or kills it after `limitMs`. */
  shell(command: string, limitMs = this.timing.timeoutMs): Promise<ProcessTree> {
    return this.#execute(command, limitMs, {
      CHAOS_ACKNOWLEDGED: this.requests.acknowledged.join(' '),
      CHAOS_RECORDS: String(this.input.recordCount),
    });
  }

  async #execute(command: string, limitMs: number, env: NodeJS.ProcessEnv): Promise<ProcessTree> {
    const tree = await this.#spawn(command, env);
    await tree.kill(limitMs);
    this.setup.signal.throwIfAborted();
    return tree;
  }

  async #spawn(command: CommandLine, own: NodeJS.ProcessEnv, host: Partial<Host> = {}): Promise<ProcessTree> {
    const env = { ...this.setup.env, ...this.network.env, CHAOS_INSTANCE: `${this.setup.instance ?? 1}`, ...own };
    const tree = await ProcessTree.start(command, { ...this.setup, ...host, env });
    this.#trees.push(tree);
    return tree;
  }

  /** Whether records that are written now reach the application, even if it starts at the latest offset. */
  get isReady(): boolean {
    return this.app.startupMs !== undefined;
  }

  get isIdle(): boolean {
    return this.isReady && this.requests.current === undefined && this.timing.stalledMs >= this.timing.idleMs;
  }

  /** Whether it has received all released input, and paused. It need not have committed. */
  async hasTakenInput(): Promise<boolean> {
    if (!this.isReady || this.requests.current !== undefined || !this.timing.hasPaused) return false;
    return this.unfetched === undefined || (await this.backlog()) === undefined;
  }

  /** Whether it has finished all released input, as far as the broker can tell, and has been silent since. */
  async isDrained(quietMs = this.timing.settleMs): Promise<boolean> {
    const isQuiet = (): boolean =>
      this.isReady && this.requests.current === undefined && this.timing.quietMs >= quietMs;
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
      for (const group of groups) {
        await this.broker.call('POST', route`/groups/${group}/wait`, { timeoutMs: confirmMs });
      }
      return undefined;
    } catch (failure) {
      const { message, cause } = tolerate('REQUEST_TIMED_OUT')(failure);
      // On a busy machine, the time can run out before the broker has checked even once.
      if (codeOf(cause) === 'NOT_CHECKED') return this.backlog(confirmMs + CONFIRM_MS);
      // The lines after the first list the broker's findings.
      return message.split('\n')[0];
    }
  }

  /** The mistakes that the broker has seen in the application's requests. */
  async findings(): Promise<readonly ApplicationFinding[]> {
    const { findings } = await this.broker.call<{ findings: ApplicationFinding[] }>('GET', '/findings');
    return findings;
  }

  /** Releases the remaining input, and waits until the run is over. */
  finish(mode: Mode, signs: Partial<Signs> & Pick<Signs, 'outstanding'>): Promise<WaitOutcome> {
    return this.timing.finish(mode, {
      isReady: () => this.isReady,
      request: () => this.requests.current,
      hasMoreInput: () => this.input.hasMore,
      hasTakenInput: () => this.hasTakenInput(),
      releaseInput: () => this.input.release(),
      hasBacklog: async () => (await this.backlog()) !== undefined,
      hasMovedOn: () => false,
      isUnhealthy: async () => false,
      ...signs,
    });
  }

  /** Records an action in the timeline, after the requests that preceded it. */
  async act(text: string, trait?: Trait): Promise<void> {
    await this.refresh();
    this.history.record({ text, isAction: true, trait }, 'chaos');
    if (trait !== undefined) this.history.traits.add(trait);
    this.timing.noteProgress();
  }

  observeState(rows: readonly Item[]): void {
    if (this.stateChanges.add(rows)) {
      this.#noteProgress();
    }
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
      if (activity !== history.activity) this.timing.noteActivity();
      if (progress !== history.progress) this.#noteProgress();
    });
  }

  async #tick(): Promise<void> {
    await sleep(this.setup.clock, POLL_MS, this.setup.signal);
    await this.refresh();
    if (!this.isReady && this.#hasStarted()) this.#noteStarted();
  }

  #noteStarted(): void {
    this.app.startupMs = this.setup.clock.monotonic() - this.timing.stalledMs - this.app.startedMs;
  }

  #hasStarted(): boolean {
    const { positions, hasStarted } = this.history;
    const { partitions = [...this.input.partitions] } = this.#expected;
    if (partitions.length === 0) return this.input.isDriven || hasStarted;
    // An idle application also counts as ready, because it may fetch some partitions only later, or only on its first
    // start.
    return (
      partitions.every((name) => positions.has(name)) ||
      (positions.size > 0 && this.timing.stalledMs >= this.timing.idleMs)
    );
  }

  #noteWrite(items: readonly Item[], isApplied: boolean): void {
    const result = this.#repeatedCalls?.add(items, isApplied);
    if (result === 'repeated' || result === 'rejected') {
      this.timing.noteRetry(String(items[0]?.key), result === 'rejected');
    } else if (isApplied) {
      this.#noteProgress();
    }
  }

  #noteProgress(): void {
    if (this.#app?.startupMs !== undefined) {
      this.longestSilenceMs = Math.max(this.longestSilenceMs, this.timing.stalledMs);
    }
    this.timing.noteProgress();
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
