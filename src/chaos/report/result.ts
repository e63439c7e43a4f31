/** Turns the outcome of a run into what a reader needs: what went wrong, how, the likely mistake, and a replay. */
import type { ChaosFlags, Problem } from '../options.ts';
import type { Difference, Reordering } from '../outputs/compare.ts';
import type { ExpectedOutput } from '../outputs/expected.ts';
import { countItems, type Item } from '../outputs/item.ts';
import { shellLine } from '../processes/process-tree.ts';
import type { Suspects } from '../reference/control.ts';
import { seconds } from '../run/timing.ts';
import type { Outcome } from '../trial.ts';
import { causeOf } from '../verdict/cause.ts';
import type { OutputDiff } from '../verdict/classification.ts';
import { diffOutputs } from '../verdict/diff-outputs.ts';
import type { Evidence } from '../verdict/evidence.ts';
import { type Judgement, judge } from '../verdict/judge.ts';
import { pendingIn } from '../verdict/pending.ts';
import { withoutAccepted, withRejected } from '../verdict/policy.ts';
import { crashesOnRedelivery } from '../verdict/signs.ts';
import { adviceOn, formatQuestions } from './answers.ts';
import { excerptOf } from './timeline.ts';

export const ONLY_TOTALS = 'a request failed, and there are only totals to compare';
/** The problems that later output can resolve. */
const CORRECTABLE: readonly (Problem | null)[] = ['lost', 'changed', 'unexpected', 'check-failed'];
const DURATION_FLAGS = ['outage', 'settle', 'timeout'];
/** These flags do not affect a single run. */
const NOT_REPLAYED = ['replay', 'runs', 'shard', 'logs', 'keepGoing', 'json', 'junit', 'verbose'];

/** The result of one run with a fault, as in the JSON report. */
export interface RunResult extends Difference {
  /** The value for `--replay`. */
  readonly fault: string;
  readonly description: string;
  /** `skipped`: the fault was not injected, or its effect is unknown. `undecided`: see `question`. */
  readonly status: 'passed' | 'warning' | 'failed' | 'skipped' | 'undecided';
  /** The first problem that has this status. */
  readonly problem: Problem | null;
  /** For example `3 records lost`. Empty if there is nothing to report. */
  readonly summary: string;
  readonly properties: readonly Judgement[];
  readonly reorderings: readonly Reordering[];
  readonly deadLettered: readonly Item[];
  /** The differences from the reference that do not count against the application. */
  readonly excuses: readonly string[];
  /** What the user must decide, with the lines to add. */
  readonly question: string | null;
  readonly notes: readonly string[];
  /** The requests around the fault. The actions of `samsa chaos` start with `--`. Empty without a problem or a question. */
  readonly timeline: readonly string[];
  readonly log: readonly string[];
  readonly checkLog: readonly string[];
  readonly likelyMistake: string | null;
  /** The line that accepts the problem, if a correct application can have it. */
  readonly advice: string | null;
  readonly replay: string;
  /** The file that records a run with a failure, a question or a warning. */
  readonly logFile: string | null;
  readonly durationMs: number;
}

export function resultOf(
  outcome: Outcome,
  reference: readonly ExpectedOutput[],
  flags: ChaosFlags,
): Omit<RunResult, 'replay' | 'logFile' | 'durationMs'> {
  const { trial, evidence, checkLog } = outcome;
  const all = evidence === undefined ? [] : diffOutputs(reference, evidence);
  const properties = evidence === undefined ? [] : judge(all, evidence, flags, trial.fault);
  const withStatus = (status: Judgement['status']) => properties.filter((each) => each.status === status);
  const failures = withStatus('failed');
  const warnings = withStatus('warning');
  const worst = failures[0] ?? warnings[0];
  const problem = worst?.problem ?? null;

  const remaining = (diff: OutputDiff) => withRejected(withoutAccepted(diff, flags, trial.fault), flags, trial.fault);
  const diffs = problem === null ? all : all.map(remaining);
  const missing = diffs.flatMap((diff) => diff.missing);
  const deadLettered = diffs.flatMap((diff) => diff.deadLettered);
  const open = properties.filter((each) => each.questions !== undefined);
  const questions = open.flatMap((each) => each.questions!);
  const hasOnlyTotals =
    evidence?.isCheckPassed === undefined &&
    diffs.some(({ uncertain }) => uncertain.length > 0) &&
    diffs.every(({ uncertain, expected }) => uncertain.length === expected.items.length);
  const timeout = seconds(outcome.timeoutMs);
  let status: RunResult['status'] = 'passed';
  if (failures.length > 0) status = 'failed';
  else if (questions.length > 0) status = 'undecided';
  else if (warnings.length > 0) status = 'warning';
  else if (evidence === undefined || hasOnlyTotals) status = 'skipped';
  const summaries = [...failures, ...warnings, ...withStatus('accepted')].map((each) =>
    each.status === 'accepted' && each.problem === problem ? `${each.summary} (accepted)` : each.summary,
  );
  const caveat = evidence && failures.length > 0 ? timeoutCaveat(problem, diffs, evidence, flags, timeout) : '';
  return {
    fault: trial.id,
    description: trial.description,
    status,
    problem,
    summary:
      status === 'undecided'
        ? `${open[0]!.summary}${evidence?.mayStillSend ? ` within ${timeout}` : ''}`
        : [...new Set(summaries)].join(', '),
    properties: hasOnlyTotals ? properties.filter((each) => each.status !== 'held') : properties,
    missing,
    unexpected: diffs.flatMap(({ unexpected, idMismatches }) => [
      ...unexpected,
      ...idMismatches.map(({ item }) => item),
    ]),
    duplicates: diffs.flatMap((diff) => diff.duplicates),
    reorderings: diffs.flatMap((diff) => diff.reorderings),
    deadLettered,
    excuses: [...new Set(diffs.flatMap(({ excuses }) => excuses))],
    question: questions.length > 0 ? formatQuestions(questions, reference, flags) : null,
    notes: [
      ...outcome.notes,
      ...(hasOnlyTotals ? [ONLY_TOTALS] : []),
      ...(deadLettered.length > 0 ? [`${countItems(deadLettered)} dead-lettered`] : []),
    ],
    timeline: evidence && (problem || questions.length > 0) ? excerptOf(diffs, evidence) : [],
    log: problem === null ? [] : outcome.log,
    checkLog,
    advice: worst === undefined ? null : adviceOn(worst, diffs, flags),
    likelyMistake: problem && evidence ? causeOf(problem, diffs, evidence, flags) + caveat : null,
  };
}

/** A sentence to follow the cause of a failure. Empty unless a longer `--timeout` could change the verdict. */
function timeoutCaveat(
  problem: Problem | null,
  diffs: OutputDiff[],
  evidence: Evidence,
  flags: ChaosFlags,
  timeout: string,
): string {
  if (problem === 'stuck') {
    return crashesOnRedelivery(evidence)
      ? ''
      : ` If the application needs more than ${timeout} to recover by itself, raise --timeout.`;
  }
  const mayBeLate = CORRECTABLE.includes(problem) && pendingIn(diffs, evidence, flags)?.due === 'late';
  return mayBeLate ? ` If a job or a retry corrects this after more than ${timeout} of silence, raise --timeout.` : '';
}

/** The outputs that keep a run from passing. A control must show that the fault has caused their differences. */
export function suspectOutputs(
  result: Pick<RunResult, 'status' | 'unexpected' | 'duplicates' | 'properties'>,
): Suspects {
  const { status, unexpected, duplicates, properties } = result;
  if (!preventsPass({ status })) return new Map();

  const accepted = new Set(properties.flatMap((each) => (each.status === 'accepted' ? (each.items ?? []) : [])));
  const changed = unexpected
    .filter((item) => !accepted.has(item))
    .map((item) => ({ problem: 'changed' as const, item }));
  const failed = properties.flatMap(({ status, problem, items = [] }) =>
    status === 'failed' ? items.map((item) => ({ problem, item })) : [],
  );
  const inQuestion = properties.flatMap(({ questions = [] }) => questions);

  const copies = new Set(duplicates);
  const kindsOf = ({ problem, item }: { problem: Problem | null; item: Item }): (keyof Difference)[] => {
    if (problem === 'changed' || problem === 'unexpected') return ['missing', 'unexpected', 'duplicates'];
    if (problem === 'lost' || problem === 'partial') return ['missing'];
    return copies.has(item) ? ['duplicates'] : [];
  };
  const byOutput = Map.groupBy([...changed, ...failed, ...inQuestion], ({ item }) => item.topic);
  return new Map(Array.from(byOutput, ([topic, all]) => [topic, [...new Set(all.flatMap(kindsOf))]]));
}

export function preventsPass({ status }: Pick<RunResult, 'status'>): boolean {
  return status === 'failed' || status === 'undecided';
}

/** Builds the command that replays one run. It omits the options from the config file, which the replay reads again. */
export function replayCommand(command: readonly string[], flags: ChaosFlags, fault: string): string {
  const args = Object.entries(flags).flatMap(([name, value]) => {
    const flag = `--${name.replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`)}`;
    if (NOT_REPLAYED.includes(name)) return [];
    return value === true
      ? flag
      : [value].flat().flatMap((each) => [flag, `${each}${DURATION_FLAGS.includes(name) ? 'ms' : ''}`]);
  });
  return shellLine(['samsa', 'chaos', ...args, '--replay', fault, ...(command.length > 0 ? ['--', ...command] : [])]);
}
