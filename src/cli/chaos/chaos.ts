/**
 * `samsa chaos`: runs an application with one fault at a time, and compares the results (docs/guides/testing/chaos.md,
 * ADR 0141).
 */
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { Campaign, NO_RESULTS } from '../../chaos/campaign.ts';
import { checkFaultNames, checkTrialId } from '../../chaos/faults/plan.ts';
import {
  type ChaosFlags,
  type Config,
  LOGS_DIRECTORY,
  type Setup,
  section,
  UntestableError,
} from '../../chaos/options.ts';
import { checkCommands } from '../../chaos/reference/advice.ts';
import { junitXml, type Report, reportLines } from '../../chaos/report/format.ts';
import { replayCommand } from '../../chaos/report/result.ts';
import { whyUndecided } from '../../chaos/report/summary.ts';
import { StallFreeClock } from '../../chaos/run/stall-free-clock.ts';
import { printable } from '../../common/platform/printable.ts';
import { runnable } from '../../common/text/advice.ts';
import { Output, type OutputStream } from '../commands/output.ts';
import { ExitCode } from '../exit-code.ts';
import { sentence } from '../sentence.ts';
import { exitCodeOf, type SignalSource, StopSignals } from '../stop-signals.ts';
import { loadConfig } from './config.ts';
import { launchBroker } from './launch-broker.ts';

/** Longer than kafkajs, Sarama and kafka-go retry by default. */
const DEFAULT_OUTAGE_MS = 30_000;
const TERMINAL_STATUS_INTERVAL_MS = 10_000;
/** In a CI log, frequent status lines would bury the results. */
const LOG_STATUS_INTERVAL_MS = 30_000;
const EXIT_CODES = { passed: ExitCode.OK, failed: ExitCode.FAILED, untestable: ExitCode.USAGE } as const;
const MARKS = {
  passed: ['green', '✓'],
  failed: ['red', '✗'],
  warning: ['yellow', '!'],
  skipped: ['yellow', '-'],
  undecided: ['yellow', '?'],
} as const;

export interface ChaosHost {
  readonly env: NodeJS.ProcessEnv;
  readonly stdout: OutputStream;
  /** Receives the progress. */
  readonly stderr: OutputStream;
  readonly signals: SignalSource & { exit(code: number): unknown };
}

/** Resolves to the exit code once every process that it started has ended. */
export async function chaos(command: readonly string[], given: ChaosFlags, host: ChaosHost): Promise<number> {
  const interruption = new AbortController();
  const stopSignals = new StopSignals(
    host.signals,
    (signal) => interruption.abort(exitCodeOf(signal)),
    (signal) => host.signals.exit(exitCodeOf(signal)),
  );

  const progress = new Output(host.stderr, false);
  let { commands, flags }: Pick<Config, 'commands' | 'flags'> = { commands: [command], flags: given };
  let campaign: Campaign | undefined;
  let error: Report['error'] = null;
  try {
    const setup = setupOf(await loadConfig(command, given), host, progress, interruption.signal);
    ({ commands, flags } = setup);
    campaign = new Campaign(setup, {
      replayCommand: (fault) => runnable(replayCommand(command, given, fault), host),
      onResult: (status, text) => progress.line(`${progress.style(MARKS[status][0], MARKS[status][1])} ${text}`),
    });

    await campaign.run();
    const { runs } = campaign.results;
    const reason = runs.some(isFailed) ? undefined : whyUndecided(runs);
    if (reason !== undefined) throw new UntestableError(reason);
  } catch (failure) {
    error = errorOf(failure);
  }

  const { aborted, reason: signalCode } = interruption.signal;
  const results = campaign?.results ?? NO_RESULTS;
  const status = [...results.runs, ...results.warnings].some(isFailed)
    ? 'failed'
    : error === null
      ? 'passed'
      : 'untestable';
  if (aborted) error = { message: 'interrupted, so the report is incomplete', log: [] };
  const report: Report = { status: aborted ? 'incomplete' : status, error, ...results };

  print(report, flags, new Output(host.stdout, flags.json === true), progress);
  const isWritten =
    flags.junit === undefined || (await write(flags.junit, junitXml(report, commands.flat().join(' ')), 'w', progress));

  stopSignals.dispose();
  return aborted ? signalCode : EXIT_CODES[status === 'passed' && !isWritten ? 'untestable' : status];
}

/** Reports a failure instead of rejecting, so that it does not hide the verdict. */
async function write(path: string, text: string, flag: 'w' | 'wx', errors: Output): Promise<boolean> {
  try {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, text, { flag });
    return true;
  } catch (failure) {
    errors.line(`samsa: cannot write ${path}: ${sentence(failure).text}`);
    return false;
  }
}

function isFailed({ status }: { readonly status: string }): boolean {
  return status === 'failed';
}

function setupOf(config: Config, { env, stderr }: ChaosHost, progress: Output, signal: AbortSignal): Setup {
  const { flags } = config;
  if (flags.replay !== undefined) checkTrialId(flags.replay);
  checkFaultNames(flags);
  checkCommands(config);
  return {
    ...config,
    env,
    clock: new StallFreeClock(),
    signal,
    launchBroker,
    outageMs: flags.outage ?? DEFAULT_OUTAGE_MS,
    statusIntervalMs: stderr.isTTY === true ? TERMINAL_STATUS_INTERVAL_MS : LOG_STATUS_INTERVAL_MS,
    onOutput: (text) => void (flags.verbose === true && stderr.write(text)),
    onProgress: (text) => progress.line(text),
    saveJournal: async (name, lines) => {
      const file = `${new Date(Date.now()).toISOString()}-${name}.txt`.replaceAll(':', '-');
      const path = relative('.', join(flags.logs ?? join(config.directory, LOGS_DIRECTORY), file));
      return (await write(path, printable(`${lines.join('\n')}\n`), 'wx', progress)) ? path : null;
    },
  };
}

/**
 * Converts a failure for the report. An internal error is reported as "not tested", never as a bug in the application.
 */
function errorOf(failure: unknown): Report['error'] {
  if (failure instanceof UntestableError) return { message: failure.message, log: failure.log };
  const { text, isOurBug } = sentence(failure);
  return { message: isOurBug && failure instanceof Error ? (failure.stack ?? text) : text, log: [] };
}

function print(report: Report, flags: ChaosFlags, output: Output, errors: Output): void {
  output.json(report);

  // The screen ends with whatever decides the exit code.
  if (report.status === 'failed') printError(report, errors);
  if (report.runs.length > 0) {
    for (const line of reportLines(report, flags, (heading) => output.style('bold', heading))) output.line(line);
  }
  if (report.status !== 'failed') printError(report, errors);
}

function printError({ error }: Report, errors: Output): void {
  if (error === null) return;
  for (const line of [...`samsa: ${error.message}`.split('\n'), ...section('The application printed:', error.log)]) {
    errors.line(line);
  }
}
