/** Runs the application with one fault, supervises its recovery, and collects the evidence. */
import { nextIteration, sleep } from '../common/async/sleep.ts';
import { INJECT } from './faults/faults.ts';
import type { Trial } from './faults/plan.ts';
import { NOT_REACHED } from './faults/steps.ts';
import { delivered } from './input/input.ts';
import type { Journal } from './journal.ts';
import { type Setup, UntestableError } from './options.ts';
import { endOf } from './processes/application.ts';
import type { ProcessTree } from './processes/process-tree.ts';
import type { Reference } from './reference/reference.ts';
import { assumingSequences } from './reference/sequences.ts';
import { queueLetterTopicsOf, readOutputs, readWrites } from './run/read-outputs.ts';
import { type Conditions, failureOf, Run } from './run/run.ts';
import { type PendingOutput, seconds, type WaitOutcome } from './run/timing.ts';
import type { OutputDiff } from './verdict/classification.ts';
import { diffOutputsInSteps } from './verdict/diff-outputs.ts';
import type { Evidence } from './verdict/evidence.ts';
import { pendingIn } from './verdict/pending.ts';

/** The wait before each restart, as a share of `--timeout`. The later ones let a lock or a lease expire. */
const RESTART_BACKOFF = [0, 0, 0.1, 0.5];
/** Like Kubernetes, Samsa restarts an application after three failed liveness probes. */
const PROBE_FAILURES = 3;
const PROBE_INTERVAL_MS = 1000;
/** A consumer that is evicted this often without committing anything will never get through its backlog. */
const MAX_EVICTIONS = 3;

export interface Outcome {
  readonly trial: Trial;
  /** Undefined if the fault could not be injected. The notes say why. */
  readonly evidence: Evidence | undefined;
  readonly notes: readonly string[];
  readonly log: readonly string[];
  readonly checkLog: readonly string[];
  /** The timeout that was in effect. The default grows on a slow machine. */
  readonly timeoutMs: number;
}

export interface RecordedOutcome extends Outcome {
  readonly journal: Journal;
  readonly conditions: Conditions;
}

export function runTrial(setup: Setup, reference: Reference, trial: Trial): Promise<RecordedOutcome> {
  return Run.of(setup, reference, delivered(reference.waves, trial.delivery), async (run) => {
    const { notes, journal, timing } = run;
    const obstacle = await INJECT[trial.fault](run, trial, reference);
    if (obstacle === NOT_REACHED) expectNormalEnd(run);
    const recovery =
      obstacle === undefined
        ? await new Recovery(run, reference).supervise()
        : { evidence: undefined, notes: [obstacle], log: [], checkLog: [] };
    return { trial, notes, journal, ...recovery, conditions: run.conditions, timeoutMs: timing.timeoutMs };
  });
}

/**
 * Throws if the application crashed or never started before the fault was injected, because its recovery cannot be
 * tested then.
 */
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
  readonly outstanding: PendingOutput | undefined;
}

/** Does for the application what a supervisor would: restarts it when it exits, or when its liveness probe fails. */
class Recovery {
  readonly #run: Run;
  readonly #reference: Reference;
  /** True if this run injected a bad record. Such runs use shorter timeouts, because a stall is only a warning. */
  readonly #hasBadRecord: boolean;
  #stall: string | undefined;
  #log: readonly string[] | undefined;
  #latest: Observation | undefined;

  constructor(run: Run, reference: Reference) {
    this.#run = run;
    this.#reference = reference;
    this.#hasBadRecord = run.history.traits.has('bad-record');
  }

  async supervise(): Promise<Pick<Outcome, 'evidence' | 'log' | 'checkLog'>> {
    const run = this.#run;
    const isUnfinished = !(await this.#restartUntilFinished());
    const { evidence, stateFailure, checkLog, outstanding } = this.#latest ?? (await this.#observe());
    if (stateFailure !== undefined && !isUnfinished) {
      throw new UntestableError(failureOf('--state', stateFailure, ' after the fault had ended.'), run.log);
    }
    const result = { log: this.#log ?? run.firstLog, checkLog };
    // Some applications flush only when they shut down.
    if (outstanding !== undefined && !isUnfinished) await run.stop();
    const outputs = new Map([...evidence.outputs, ...(await readWrites(run))]);
    return { ...result, evidence: { ...evidence, outputs, isUnfinished, stall: this.#stall } };
  }

  /** Resolves to whether the application got through its input. */
  async #restartUntilFinished(): Promise<boolean> {
    const run = this.#run;
    const { clock, signal } = run.setup;
    for (let restarts = 0; ; restarts++) {
      const ending = await this.#letWork();
      if (this.#isLooping) {
        this.#stall = `the application dropped out of its group ${MAX_EVICTIONS} times without a commit`;
        return false;
      }

      // An application that is still making progress may just be slow, so this is not reported as a bug.
      if (ending === 'busy' && !this.#hasBadRecord) {
        throw new UntestableError('the application was still busy when it ran out of time; raise --timeout', run.log);
      }
      if (ending === 'done' || (ending === 'exited' && (await this.#hasCompleted()))) return true;

      const isStalled = ending === 'stalled' || ending === 'busy';
      const event = await this.#describe(ending);
      const isRetryLoop = isStalled && run.timing.retriedCall !== undefined;
      await run.act(event, ending === 'exited' ? 'exited' : isRetryLoop ? 'retry-loop' : 'stalled');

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

      run.timing.status = `the next restart (after ${seconds(backoff * run.timing.timeoutMs)})`;
      await sleep(clock, backoff * run.timing.timeoutMs, signal);
      await run.restart();
    }
  }

  get #isLooping(): boolean {
    const { traits, evictions } = this.#run.history;
    return traits.has('backlog') && evictions >= MAX_EVICTIONS;
  }

  async #describe(ending: WaitOutcome): Promise<string> {
    const run = this.#run;
    if (ending === 'exited') return `the application ${endOf(run.app)}`;
    if (ending === 'unhealthy') return 'its liveness probe failed';
    const { current } = run.requests;
    const left = current === undefined ? await run.backlog() : `request ${current} keeps failing`;
    const what = ending === 'busy' ? 'kept retrying' : `made no progress for ${seconds(run.timing.stalledMs)}`;
    const { retriedCall } = run.timing;
    const symptoms = [retriedCall && `it repeats ${retriedCall}`, left].filter(Boolean);
    return `the application ${what} (${symptoms.join('; ') || 'it does not fetch'})`;
  }

  /** Whether an exit was the end of the work. A service is restarted whatever its exit code. */
  async #hasCompleted(): Promise<boolean> {
    const run = this.#run;
    if (run.app.exit !== 0 || !this.#reference.exits) return false;
    await run.stop();
    while (run.input.hasMore) await run.input.release();
    return (await run.backlog()) === undefined;
  }

  async #letWork(): Promise<WaitOutcome> {
    const run = this.#run;
    const { outputs, startupMs, exits } = this.#reference;
    const failsProbe = livenessProbe(run, this.#reference);
    const ending = await run.finish(this.#hasBadRecord || this.#stall !== undefined ? 'brief' : 'fault', {
      // An application that finds its own input may have nothing left to send after a restart.
      isReady: () => run.isReady || (!run.input.isVisible && run.timing.stalledMs >= 2 * startupMs),
      releaseInput: () => {
        run.requests.awaitRecovery();
        return run.input.release();
      },
      hasMovedOn: () => !run.unfetched && (outputs.length > 0 || run.history.commits > run.commitsAtRelease),
      isUnhealthy: async () => this.#isLooping || failsProbe(),
      outstanding: async () => {
        this.#latest = await this.#observe();
        return (
          this.#latest.outstanding ??
          (exits && !run.isIdle ? { what: 'the application to exit', due: 'soon' } : undefined)
        );
      },
    });
    if (ending !== 'done') this.#latest = undefined;
    return ending;
  }

  async #observe(): Promise<Observation> {
    const run = this.#run;
    const { flags } = run.setup;
    const { readTopics, writtenTopics, transactionalTopics, traits, timeline } = run.history;
    const checked = flags.check === undefined ? undefined : await run.shell(flags.check);
    const { outputs, stateFailure } = await readOutputs(run);
    const lookups = this.#reference.init.topics?.filter(({ records }) => records?.length) ?? [];
    const evidence: Evidence = {
      outputs,
      baseline: this.#reference.sample.topics,
      deadLetterOutputs: flags.deadLetters ?? [],
      readTopics: new Set([...readTopics].filter((topic) => !lookups.some(({ name }) => name === topic))),
      writtenTopics: new Set([...writtenTopics, ...(await queueLetterTopicsOf(run))]),
      transactionalTopics,
      requests: run.requests.outcomes,
      mayStillSend: !run.input.isVisible && run.app.exit === undefined,
      isUnfinished: false,
      stall: undefined,
      isCheckPassed: checked && checked.exit === 0,
      traits: new Set([...traits, ...this.#reference.traits]),
      timeline,
    };
    const outstanding: PendingOutput | undefined =
      stateFailure === undefined
        ? pendingIn(await this.#diff(evidence), evidence, flags)
        : { what: '--state to succeed', due: 'late' };
    return { evidence, stateFailure, checkLog: checked?.exit ? checked.log : [], outstanding };
  }

  /** Lets the broker and the proxies, which share the event loop, respond between the steps. */
  async #diff(evidence: Evidence): Promise<OutputDiff[]> {
    const steps = diffOutputsInSteps(this.#reference.outputs.map(assumingSequences), evidence);
    for (;;) {
      const step = steps.next();
      if (step.done) return step.value;
      await nextIteration(this.#run.setup.clock);
    }
  }
}

/** Returns a function that resolves to whether `--liveness` keeps failing. It probes only while there is no progress. */
function livenessProbe(run: Run, { startupMs }: Reference): () => Promise<boolean> {
  const { clock, flags } = run.setup;
  let failures = 0;
  let probedMs = 0;
  return async () => {
    const nowMs = clock.monotonic();
    const isStarting = !run.history.hasStarted && nowMs - run.app.startedMs < 2 * startupMs + run.timing.idleMs;
    if (run.timing.stalledMs < PROBE_INTERVAL_MS) failures = 0;
    else if (flags.liveness !== undefined && !isStarting && nowMs - probedMs >= PROBE_INTERVAL_MS) {
      failures = (await run.shell(flags.liveness, run.timing.idleMs)).exit === 0 ? 0 : failures + 1;
      probedMs = clock.monotonic();
    }
    return failures >= PROBE_FAILURES;
  };
}
