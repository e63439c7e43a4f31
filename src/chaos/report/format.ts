/** Formats the results of `samsa chaos` for a terminal, and as JUnit XML. */
import { printable } from '../../common/platform/printable.ts';
import { count } from '../../common/text/wording.ts';
import { type ChaosFlags, section } from '../options.ts';
import { describeItem, type Item } from '../outputs/item.ts';
import type { Warning } from '../reference/warnings.ts';
import type { Judgement } from '../verdict/judge.ts';
import { preventsPass, type RunResult } from './result.ts';

const MAX_ITEMS = 5;
const RUN_LABELS: Record<RunResult['status'], string> = {
  passed: 'passed',
  warning: 'with warnings',
  skipped: 'skipped',
  undecided: 'undecided',
  failed: 'failed',
};

/** The JSON report. */
export interface Report {
  /** `incomplete`: a signal interrupted the command. The runs so far are reported. */
  readonly status: 'passed' | 'failed' | 'untestable' | 'incomplete';
  /** Why the application could not be tested, or could not be tested to the end. */
  readonly error: { readonly message: string; readonly log: readonly string[] } | null;
  readonly properties: readonly Judgement[];
  /** The risks that the runs without faults have shown. */
  readonly warnings: readonly (Warning & Pick<Judgement, 'status'>)[];
  /** What was excused or ignored in the application's favour. */
  readonly excused: readonly string[];
  /** The situations that no run has covered. */
  readonly notTested: readonly string[];
  readonly runs: readonly RunResult[];
}

export function remarksOn({ summary, notes }: RunResult): string {
  return [summary, ...notes.filter((note) => !summary.includes(note))].filter((text) => text !== '').join('; ');
}

/** The details of a run that has a problem. */
export function failureLines(run: RunResult): string[] {
  const listed = (items: readonly Item[], others: readonly Item[] = []): string[] => [
    ...items.slice(0, MAX_ITEMS).map((item) => describeItem(item, others)),
    ...(items.length > MAX_ITEMS ? [`and ${items.length - MAX_ITEMS} more`] : []),
  ];
  const [reordering] = run.reorderings;
  return [
    ...section('Missing:', run.problem === 'bad-record' ? [] : listed(run.missing, run.unexpected)),
    ...section('Unexpected:', listed(run.unexpected, run.missing)),
    ...section('Repeated:', listed(run.duplicates)),
    ...section('Expected order:', listed(reordering?.expected ?? [])),
    ...section('Actual order:', listed(reordering?.actual ?? [])),
    ...section('The check printed:', run.checkLog),
    ...section('The application printed:', run.status === 'failed' || run.problem === 'bad-record' ? run.log : []),
    ...section('What happened:', preventsPass(run) ? run.timeline : []),
    ...section('Likely mistake:', run.likelyMistake?.split(/(?<=\.) (?=[A-Z])/) ?? []),
    ...section('To accept it:', run.advice?.split('\n').filter(Boolean) ?? []),
    ...section('Input, requests and logs:', run.logFile === null ? [] : [run.logFile]),
    ...section('Replay:', [run.replay]),
  ];
}

/**
 * The report for a terminal, with the most important part last. It ends with the count of the runs, unless the details
 * of a question or a failure follow.
 */
export function reportLines(report: Report, flags: ChaosFlags, emphasize: (heading: string) => string): string[] {
  const { status, properties, warnings, excused, notTested, runs } = report;
  const propertiesThat = (wanted: Judgement['status'], prefix = ''): string[] =>
    withStatus(properties, wanted).map(({ property, summary }) => `${prefix}${property} (${summary})`);
  const problemsThat = (wanted: Judgement['status']): string[] => [
    ...withStatus(properties, wanted).map(({ summary }) => summary),
    ...withStatus(warnings, wanted).flatMap(({ text, problem, advice }) => [`${text} [${problem}]`, `  ${advice}`]),
  ];

  const detailsOf = (run: RunResult): string[] => [
    '',
    emphasize(`${run.status === 'warning' ? 'Warning: ' : ''}${run.summary} (${run.description})`),
    ...failureLines(run),
  ];

  return [
    ...section('Held:', propertiesThat('held')),
    ...section('Excused or ignored:', excused),
    ...section('Not tested:', [...propertiesThat('not-tested', 'whether '), ...notTested]),
    ...section('Accepted:', problemsThat('accepted')),
    ...largestOfEachProblem(withStatus(runs, 'warning')).flatMap(detailsOf),
    ...section('Undecided:', propertiesThat('undecided', 'whether ')),
    ...section('Warnings:', problemsThat('warning')),
    ...section('Failed:', problemsThat('failed')),
    '',
    ...(status === 'passed' ? stricterOptions(report, flags) : []),
    ...(status === 'passed' || status === 'failed' ? [emphasize(tally(report))] : []),
    ...[...withStatus(runs, 'undecided'), ...withStatus(runs, 'failed')].flatMap(detailsOf),
  ];
}

/** The first run may show only a harmless case, such as a repeated token request, and a later one a double charge too. */
function largestOfEachProblem(runs: readonly RunResult[]): RunResult[] {
  const sizeOf = ({ properties }: RunResult): number =>
    new Set(withStatus(properties, 'warning').flatMap(({ items = [] }) => items)).size;
  const byProblem = Map.groupBy(runs, ({ problem }) => problem);
  return Array.from(byProblem.values(), (alike) => alike.toSorted((a, b) => sizeOf(b) - sizeOf(a))[0]!);
}

function stricterOptions({ properties, warnings }: Report, { exactlyOnce }: ChaosFlags): string[] {
  const hasDuplicates = properties.some(({ problem }) => problem === 'duplicated' || problem === 'repeated');
  return [
    ...(hasDuplicates && !exactlyOnce ? ['If duplicates are a bug, add --exactly-once.'] : []),
    ...(countOf([...properties, ...warnings], 'warning') > 0 ? ['To fail on warnings, add --strict.'] : []),
  ];
}

/** For example `22 runs: 14 passed, 8 with warnings.` */
function tally({ runs, warnings }: Report): string {
  const counts = Object.entries(RUN_LABELS).flatMap(([status, label]) =>
    countOf(runs, status) > 0 ? `${countOf(runs, status)} ${label}` : [],
  );
  const sentences = [`${count(runs.length, 'run')}: ${counts.join(', ')}.`];
  if (countOf(warnings, 'warning') > 0) {
    sentences.push(`${count(countOf(warnings, 'warning'), 'warning')} from the runs without faults.`);
  }
  if (countOf(warnings, 'failed') > 0) {
    sentences.push('Failed because of --strict.');
  }
  return sentences.join(' ');
}

export function junitXml({ status, runs, warnings, error }: Report, name: string): string {
  const cases = runs.map((run) => {
    const remarks = remarksOn(run);
    const content = {
      passed: remarks === '' ? '' : `<system-out>${xml(remarks)}</system-out>`,
      warning: `<system-out>${xml([`warning: ${remarks}`, ...failureLines(run)].join('\n'))}</system-out>`,
      undecided: `<skipped message="${xml(remarks)}"/>`,
      skipped: `<skipped message="${xml(remarks)}"/>`,
      failed: `<failure type="${run.problem}" message="${xml(run.summary)}">${xml(failureLines(run).join('\n'))}</failure>`,
    }[run.status];
    return testCase(`${run.fault} ${run.description}`, run.durationMs, content);
  });
  for (const { problem, status, text, advice } of warnings) {
    const element = status === 'failed' ? 'failure' : 'system-out';
    cases.push(testCase(problem, 0, `<${element}>${xml(`${text} ${advice}`)}</${element}>`));
  }
  if (error !== null) {
    cases.push(
      testCase(
        status === 'incomplete' ? status : 'setup',
        0,
        `<error message="${xml(error.message)}">${xml(error.log.join('\n'))}</error>`,
      ),
    );
  }
  const totals = `tests="${cases.length}" failures="${countOf([...runs, ...warnings], 'failed')}" errors="${error === null ? 0 : 1}" skipped="${countOf(runs, 'skipped') + countOf(runs, 'undecided')}"`;
  const suite = [`<testsuite name="${xml(name)}" ${totals}>`, ...cases, '</testsuite>'];
  return ['<?xml version="1.0" encoding="UTF-8"?>', '<testsuites>', ...suite, '</testsuites>', ''].join('\n');
}

function withStatus<T extends { readonly status: string }>(all: readonly T[], status: string): T[] {
  return all.filter((each) => each.status === status);
}

function countOf(all: readonly { status: string }[], status: string): number {
  return withStatus(all, status).length;
}

function testCase(name: string, durationMs: number, content: string): string {
  return `  <testcase classname="samsa.chaos" name="${xml(name)}" time="${durationMs / 1000}">${content}</testcase>`;
}

/** XML cannot represent most control characters, or U+FFFE and U+FFFF, even as references. */
function xml(text: string): string {
  return printable(text.replace(/[\ufffe\uffff]/g, '\ufffd')).replace(/[<>&"]/g, (each) => `&#${each.charCodeAt(0)};`);
}
