/** Runs the application with one fault, supervises its recovery, and collects the evidence. */
import { sleep } from '../common/async/sleep.ts';
import { INJECT, NOT_REACHED } from './faults/faults.ts';
import type { Trial } from './faults/plan.ts';
import { hasDatabase, type Setup, UntestableError } from './options.ts';
import { readOutputs, readTopics } from './outputs/read.ts';
import type { Reference } from './reference/reference.ts';
import { endOf } from './run/application.ts';
import type { Entry } from './run/history.ts';
import type { ProcessTree } from './run/process-tree.ts';
import { type Ending, failureOf, Run } from './run/run.ts';
import { accountFor } from './verdict/account.ts';
import { judge } from './verdict/checkers.ts';
import type { Evidence } from './verdict/evidence.ts';

/** The wait before each restart, as a share of `--timeout`. The later ones let a lock or a lease expire. */
const RESTART_BACKOFF = [0, 0, 0.1, 0.5];
/** Like Kubernetes, Samsa restarts an application after three failed liveness probes. */
const PROBE_FAILURES = 3;
const PROBE_INTERVAL_MS = 1000;

export interface Outcome {
  readonly trial: Trial;
  /** Undefined if the fault could not be injected. The notes say why. */
  readonly evidence: Evidence | undefined;
  readonly notes: readonly string[];
  readonly timeline: readonly Entry[];
  readonly log: readonly string[];
  readonly checkLog: readonly string[];
  /** How long the application had made no progress when the run ended. */
  readonly waitedMs: number;
}

export function runTrial(setup: Setup, reference: Reference, trial: Trial): Promise<Outcome> {
  return Run.of(setup, reference, reference.waves, async (run): Promise<Outcome> => {
    const { notes, history } = run;
    const obstacle = await INJECT[trial.fault](run, trial, reference);
    const outcome = { trial, notes, timeline: history.timeline };
    if (obstacle === undefined) return { ...outcome, ...(await new Recovery(run, reference).supervise()) };
    if (obstacle === NOT_REACHED) expectNormalEnd(run);
    return { ...outcome, evidence: undefined, notes: [obstacle], log: [], checkLog: [], waitedMs: 0 };
  });
}

/** Before the fault, a crash says nothing about recovery. */
function expectNormalEnd({ app, history }: Run): void {
  if (!app.exit && history.hasStarted) return;
  const what = app.exit ? endOf(app) : 'did not start working';
  const advice = app.exit === undefined ? '. On a busy machine, raise --timeout' : '';
  throw new UntestableError(`the application ${what} before any fault, unlike in the reference runs${advice}`, app.log);
}

interface Observation {
  readonly evidence: Evidence;
  readonly stateFailure: ProcessTree | undefined;
  readonly checkLog: readonly string[];
  /** How long a silence must last before this counts as final. 0 if there is nothing to wait for. */
  readonly waitMs: number;
}

/** Does for the application what a supervisor would: restarts it when it exits, or when its liveness probe fails. */
class Recovery {
  readonly #run: Run;
  readonly #reference: Reference;
  /** Stopping at a bad record is only a warning, so it does not get the long waits that an accusation needs. */
  readonly #hasBadRecord: boolean;
  #stall: string | undefined;
  #log: readonly string[] | undefined;
  #observedMs = Number.NEGATIVE_INFINITY;
  #final: Observation | undefined;

  constructor(run: Run, reference: Reference) {
    this.#run = run;
    this.#reference = reference;
    this.#hasBadRecord = run.history.traits.has('bad-record');
  }

  async supervise(): Promise<Pick<Outcome, 'evidence' | 'log' | 'checkLog' | 'waitedMs'>> {
    const run = this.#run;
    const isUnfinished = !(await this.#restartUntilFinished());
    const { evidence, stateFailure, checkLog, waitMs } = this.#final ?? (await this.#observe());
    if (stateFailure !== undefined && !isUnfinished) {
      throw new UntestableError(failureOf('--state', stateFailure, ' after the fault had ended.'), run.log);
    }
    const result = { log: this.#log ?? run.log, checkLog, waitedMs: run.stalledMs };
    // Some applications flush only when they shut down.
    if (waitMs > 0 && !isUnfinished) await run.stop();
    const outputs = new Map([...evidence.outputs, ...(await readTopics(run))]);
    return { ...result, evidence: { ...evidence, outputs, isUnfinished, stall: this.#stall } };
  }

  /** Resolves to whether the application got through its input. */
  async #restartUntilFinished(): Promise<boolean> {
    const run = this.#run;
    const { clock, signal, timeoutMs } = run.setup;
    for (let restarts = 0; ; restarts++) {
      const ending = await this.#letWork();
      // Slowness is not proof of a bug.
      if (ending === 'busy' && !this.#hasBadRecord) {
        throw new UntestableError('the application was still busy when it ran out of time; raise --timeout', run.log);
      }
      if (ending === 'done' || (ending === 'exited' && (await this.#hasCompleted()))) return true;
      const isStalled = ending === 'stalled' || ending === 'busy';
      const event = await this.#describe(ending);
      await run.act(event);
      const backoff = RESTART_BACKOFF[restarts];
      // A stalled application is restarted once, so that its output can still be judged.
      const givesUp =
        backoff === undefined ||
        (this.#hasBadRecord ? isStalled || backoff > 0 : isStalled && this.#stall !== undefined);
      if (isStalled || givesUp) {
        this.#stall ??= isStalled ? event : `${event} again after ${restarts} restarts`;
        this.#log ??= run.log;
      } else if (!run.notes.includes(event)) run.notes.push(event);
      if (givesUp) return false;
      await sleep(clock, backoff * timeoutMs, signal);
      await run.restart();
    }
  }

  async #describe(ending: Ending | 'unhealthy'): Promise<string> {
    const run = this.#run;
    if (ending === 'exited') return `the application ${endOf(run.app)}`;
    if (ending === 'unhealthy') return 'its liveness probe failed';
    const { current } = run.requests;
    const left = current === undefined ? await run.backlog() : `request ${current} keeps failing`;
    const what = ending === 'busy' ? 'kept retrying' : `made no progress for ${Math.round(run.stalledMs / 1000)} s`;
    return `the application ${what} (${left ?? 'it does not fetch'})`;
  }

  /** Whether an exit was the end of the work. A service is restarted whatever its exit code. */
  async #hasCompleted(): Promise<boolean> {
    const run = this.#run;
    if (run.app.exit !== 0 || !this.#reference.exits) return false;
    await run.stop();
    while (run.input.hasMore) await run.input.release();
    return (await run.backlog()) === undefined;
  }

  async #letWork(): Promise<Ending | 'unhealthy'> {
    const run = this.#run;
    const isUnhealthy = livenessProbe(run, this.#reference);
    let early: 'unhealthy' | 'stalled' | undefined;
    const ending = await run.wait(async () => {
      if (await this.#advance()) return true;
      if (await isUnhealthy()) early = 'unhealthy';
      else if (this.#hasBadRecord && run.isIdle && (await run.backlog()) !== undefined) early = 'stalled';
      return early !== undefined;
    });
    const isOnlyOutputMissing = ending === 'stalled' && !run.input.hasMore && (await this.#hasNoBacklog());
    return early ?? (isOnlyOutputMissing ? 'done' : ending);
  }

  /** Releases the rest of the input. Resolves to whether the run is over. */
  async #advance(): Promise<boolean> {
    const run = this.#run;
    const { clock, settleMs } = run.setup;
    if (run.input.hasMore) {
      if (!run.isIdle && !(await run.hasTakenInput())) return false;
      run.requests.awaitRecovery();
      await run.input.release();
      return false;
    }
    // An application that finds its own input may have nothing left to send after a restart.
    const hasStarted = run.isReady || (!run.input.isVisible && run.stalledMs >= 2 * this.#reference.startupMs);
    const quietMs = this.#reference.exits ? run.idleMs : settleMs;
    const isDue = clock.monotonic() - this.#observedMs >= settleMs;
    if (!hasStarted || !isDue || run.quietMs < quietMs || run.requests.current !== undefined) return false;
    const isDrained = await this.#hasNoBacklog();
    if (!isDrained && !run.isIdle) return false;
    const observation = await this.#observe();
    this.#observedMs = clock.monotonic();
    // A failed commit need not be repeated. Complete output, or a later commit, shows that the consumer is alive.
    const isAlive = this.#reference.outputs.length > 0 || run.history.commits > run.commitsAtRelease;
    const isOver = isDrained
      ? run.stalledMs >= observation.waitMs
      : observation.waitMs === 0 && isAlive && !run.unfetched;
    if (isOver) this.#final = observation;
    return isOver;
  }

  async #hasNoBacklog(): Promise<boolean> {
    return this.#run.requests.current === undefined && (await this.#run.backlog()) === undefined;
  }

  async #observe(): Promise<Observation> {
    const run = this.#run;
    const { flags } = run.setup;
    const { readTopics, writtenTopics, traits, crash } = run.history;
    const checked = flags.check === undefined ? undefined : await run.shell(flags.check);
    const { outputs, stateFailure } = await readOutputs(run);
    const evidence: Evidence = {
      outputs,
      readTopics,
      writtenTopics,
      requests: run.requests.outcomes,
      mayStillSend: !run.input.isVisible && run.app.exit === undefined,
      isUnfinished: false,
      stall: undefined,
      isCheckPassed: checked && checked.exit === 0,
      traits: new Set([...traits, ...this.#reference.traits]),
      crash,
    };
    const waitMs = stateFailure === undefined ? this.#waitFor(evidence) : run.timeoutMs;
    return { evidence, stateFailure, checkLog: checked?.exit ? checked.log : [], waitMs };
  }

  #waitFor(evidence: Evidence): number {
    const { idleMs, timeoutMs, setup } = this.#run;
    const accounts = accountFor(this.#reference.outputs, evidence);
    const problems = judge(accounts, evidence, {}, '').map(({ problem }) => problem);
    const isIncomplete = accounts.some(({ missing }) => missing.length > 0) || problems.includes('check-failed');
    if (isIncomplete && !problems.includes('reordered')) {
      // Missing output can still come from a table, or from an instance that has kept it and is backing off.
      const mayBeKept = hasDatabase(setup.flags) || evidence.mayStillSend || evidence.crash === undefined;
      return mayBeKept ? timeoutMs : idleMs;
    }
    const mayImprove = problems.some((problem) => problem !== null && problem !== 'duplicated');
    return mayImprove || accounts.some(({ doubt }) => doubt) ? idleMs : 0;
  }
}

/** Returns a function that resolves to whether `--liveness` keeps failing. It probes only while there is no progress. */
function livenessProbe(run: Run, { startupMs }: Reference): () => Promise<boolean> {
  const { clock, flags } = run.setup;
  let [failures, probedMs] = [0, 0];
  return async () => {
    const nowMs = clock.monotonic();
    const isStarting = !run.history.hasStarted && nowMs - run.app.startedMs < 2 * startupMs + run.idleMs;
    if (run.stalledMs < PROBE_INTERVAL_MS) failures = 0;
    else if (flags.liveness !== undefined && !isStarting && nowMs - probedMs >= PROBE_INTERVAL_MS) {
      failures = (await run.shell(flags.liveness, run.idleMs)).exit === 0 ? 0 : failures + 1;
      probedMs = clock.monotonic();
    }
    return failures >= PROBE_FAILURES;
  };
}
