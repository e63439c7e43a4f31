/** `samsa chaos`: runs an application with one fault at a time, and compares the results (docs/chaos.md, ADR 0210). */
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { checkAccepted, checkTrialId, plan, replay } from '../../chaos/faults/plan.ts';
import { type ChaosFlags, type Config, type Setup, UntestableError } from '../../chaos/options.ts';
import { valuesByPath } from '../../chaos/outputs/compare.ts';
import { isWithin, STATE } from '../../chaos/outputs/item.ts';
import { checkCommands } from '../../chaos/reference/advice.ts';
import { confirmReference, establishReference, type Reference } from '../../chaos/reference/reference.ts';
import { conclusion, failureLines, junitXml, type Report, remarksOn, section } from '../../chaos/report/format.ts';
import { type RunResult, replayCommand, resultOf } from '../../chaos/report/result.ts';
import { gapsOf, summarize, whyUndecided } from '../../chaos/report/summary.ts';
import { StallFreeClock } from '../../chaos/run/stall-free-clock.ts';
import { runTrial } from '../../chaos/trial.ts';
import { runnable } from '../../common/collections/advice.ts';
import { count } from '../../common/collections/wording.ts';
import { Output, type OutputStream } from '../commands/output.ts';
import { ExitCode } from '../exit-code.ts';
import { sentence } from '../sentence.ts';
import { exitCodeOf, type SignalSource, StopSignals } from '../stop-signals.ts';
import { loadConfig } from './config.ts';
import { launchBroker } from './launch-broker.ts';

/** Longer than kafkajs, Sarama and kafka-go retry by default. */
const DEFAULT_OUTAGE_MS = 30_000;
const DEFAULT_SETTLE_MS = 1000;
const DEFAULT_TIMEOUT_MS = 60_000;
const EXIT_CODES = { passed: ExitCode.OK, failed: ExitCode.FAILED, untestable: ExitCode.USAGE } as const;
const MARKS = {
  passed: ['green', '✓'],
  failed: ['red', '✗'],
  warning: ['yellow', '!'],
  skipped: ['yellow', '-'],
  pending: ['yellow', '?'],
} as const;

export interface ChaosHost {
  readonly env: NodeJS.ProcessEnv;
  readonly stdout: OutputStream;
  /** Receives the progress. */
  readonly stderr: OutputStream;
  readonly signals: SignalSource;
}

/** Resolves to the exit code once every process that it started has ended. */
export async function chaos(command: readonly string[], given: ChaosFlags, host: ChaosHost): Promise<number> {
  const interruption = new AbortController();
  const interrupt = (signal: Parameters<typeof exitCodeOf>[0]): void => interruption.abort(exitCodeOf(signal));
  const stopSignals = new StopSignals(host.signals, interrupt, interrupt);
  const progress = new Output(host.stderr, false);
  const runs: RunResult[] = [];
  let { commands, flags }: Pick<Config, 'commands' | 'flags'> = { commands: [command], flags: given };
  let notTested: string[] = [];
  let error: Report['error'] = null;
  try {
    const setup = setupOf(await loadConfig(command, given), host, interruption.signal);
    ({ commands, flags } = setup);
    notTested = await runAll(setup, progress, runs, (fault) => runnable(replayCommand(command, given, fault), host));
    const reason = runs.some(isFailed) ? undefined : whyUndecided(runs);
    if (reason !== undefined) throw new UntestableError(reason);
  } catch (failure) {
    error = errorOf(failure);
  } finally {
    stopSignals.dispose();
  }
  if (interruption.signal.aborted) return interruption.signal.reason;
  const hasFailed = runs.some(isFailed);
  const status = hasFailed ? 'failed' : error === null ? 'passed' : 'untestable';
  const report: Report = { status, error, properties: summarize(runs), notTested, runs };
  print(report, new Output(host.stdout, flags.json === true), progress);
  if (flags.junit === undefined) return EXIT_CODES[report.status];
  try {
    await mkdir(dirname(flags.junit), { recursive: true });
    await writeFile(flags.junit, junitXml(report, commands.flat().join(' ')));
    return EXIT_CODES[report.status];
  } catch (failure) {
    progress.line(`samsa: cannot write --junit ${flags.junit}: ${sentence(failure).text}`);
    return hasFailed ? ExitCode.FAILED : ExitCode.USAGE;
  }
}

function isFailed({ status }: Pick<RunResult, 'status'>): boolean {
  return status === 'failed';
}

function setupOf(config: Config, { env, stderr }: ChaosHost, signal: AbortSignal): Setup {
  const { flags } = config;
  if (flags.replay !== undefined) checkTrialId(flags.replay);
  flags.accept?.forEach(checkAccepted);
  checkCommands(config);
  return {
    ...config,
    env,
    clock: new StallFreeClock(),
    signal,
    launchBroker,
    outageMs: flags.outage ?? DEFAULT_OUTAGE_MS,
    settleMs: flags.settle ?? DEFAULT_SETTLE_MS,
    timeoutMs: flags.timeout ?? DEFAULT_TIMEOUT_MS,
    onOutput: (text) => void (flags.verbose === true && stderr.write(text)),
  };
}

/**
 * Adds to `runs` as it goes, so that they are reported even if a later one cannot be made. Resolves to the situations
 * that were not tested.
 */
async function runAll(setup: Setup, progress: Output, runs: RunResult[], replayOf: (fault: string) => string) {
  const { flags, clock } = setup;
  progress.line('Running the application twice without faults');
  let reference = await establishReference(setup);
  progress.line(`${progress.style(...MARKS.passed)} ${describeReference(reference)}`);
  for (const part of unusedIgnores(reference, flags)) progress.line(`--ignore ${part} matches nothing in the output`);
  reportIgnored(flags.ignore ?? [], reference, progress);
  const { profile } = reference;
  const trials = flags.replay === undefined ? plan(profile, flags.runs) : replay(profile, flags.replay, flags.runs);
  if (flags.replay !== undefined && trials.length > 1) {
    progress.line(`Repeating the fault up to ${trials.length} times, because a run can miss a race`);
  }
  for (const [index, trial] of trials.entries()) {
    const startedMs = clock.now();
    const outcome = await runTrial(setup, reference, trial);
    let result = resultOf(outcome, reference.outputs, flags);
    if (isFailed(result) && result.missing.length > 0 && result.unexpected.length > 0) {
      const known = ignoredIn(reference);
      reference = await confirmReference(setup, reference);
      reportIgnored(known, reference, progress);
      result = resultOf(outcome, reference.outputs, flags);
    }
    const run = { ...result, replay: replayOf(trial.id), durationMs: Math.round(clock.now() - startedMs) };
    runs.push(run);
    const [color, mark] = MARKS[run.status];
    const text = [run.description, remarksOn(run)].filter(Boolean).join(': ');
    progress.line(`${progress.style(color, mark)} ${index + 1}/${trials.length} ${text}`);
    if ((isFailed(run) || run.status === 'pending') && flags.keepGoing !== true) break;
  }
  const untried = plan(profile).filter(({ id }) => !runs.some(({ fault }) => fault === id)).length;
  const advice = runs.length < trials.length && flags.replay === undefined ? ' (add --keep-going)' : '';
  return [...gapsOf(setup, reference, runs), ...(untried > 0 ? [count(untried, 'other fault') + advice] : [])];
}

function ignoredIn({ outputs }: Reference): string[] {
  return [...new Set(outputs.flatMap(({ ignored }) => ignored))];
}

function reportIgnored(known: readonly string[], reference: Reference, progress: Output): void {
  const parts = ignoredIn(reference).filter((part) => !known.includes(part));
  if (parts.length > 0) progress.line(`Ignoring what differs between runs without faults: ${parts.join(', ')}`);
}

function unusedIgnores({ outputs }: Reference, { ignore = [] }: ChaosFlags): string[] {
  const paths = [...valuesByPath(outputs.flatMap(({ items }) => items)).keys()];
  return ignore.filter((part) => part.includes('.') && !paths.some((path) => isWithin(path, [part])));
}

function describeReference({ outputs }: Reference): string {
  const parts = outputs.map(({ topic, items: { length } }) =>
    topic === STATE ? count(length, 'row') : `${count(length, 'record')} in ${topic}`,
  );
  return parts.length === 0 ? 'the check passes' : `the reference has ${parts.join(', ')}`;
}

/** Any failure of `samsa chaos` itself also means that the application was not tested, and never that it has a bug. */
function errorOf(failure: unknown): Report['error'] {
  if (failure instanceof UntestableError) return { message: failure.message, log: failure.log };
  const { text, isOurBug } = sentence(failure);
  return { message: isOurBug && failure instanceof Error ? (failure.stack ?? text) : text, log: [] };
}

function print(report: Report, output: Output, errors: Output): void {
  const { runs, error } = report;
  output.json(report);
  const warnings = runs.filter(({ status }) => status === 'warning');
  const firstOfKind = warnings.filter((run) => run === warnings.find(({ problem }) => problem === run.problem));
  for (const run of [...firstOfKind, ...runs.filter(isFailed)]) {
    output.line();
    output.line(output.style('bold', `${isFailed(run) ? '' : 'Warning: '}${run.summary} (${run.description})`));
    for (const line of failureLines(run)) output.line(line);
  }
  if (runs.length > 0) for (const line of conclusion(report)) output.line(line);
  if (error === null) return;
  for (const line of [...`samsa: ${error.message}`.split('\n'), ...section('The application printed:', error.log)]) {
    errors.line(line);
  }
}
