/** Formats the results of `samsa chaos` for a terminal, and as JUnit XML. */
import { count } from '../../common/collections/wording.ts';
import { printable } from '../../common/platform/printable.ts';
import { describeItem, type Item } from '../outputs/item.ts';
import type { Warning } from '../reference/warnings.ts';
import type { Judgement } from '../verdict/judge.ts';
import type { RunResult } from './result.ts';

const MAX_ITEMS = 5;
const HEADINGS = {
  held: 'Held:',
  accepted: 'Violated, but accepted:',
  undecided: 'Undecided:',
  warning: 'Warnings:',
  failed: 'Failed:',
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

/** Expands tabs, such as those of a Java stack trace, which would otherwise be escaped as control characters. */
export function section(heading: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : ['', heading, ...lines.map((line) => `  ${line.replaceAll('\t', '    ')}`)];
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
    ...section('What happened:', run.status === 'failed' ? run.timeline : []),
    ...section('Likely mistake:', run.likelyMistake?.split(/(?<=\.) (?=[A-Z])/) ?? []),
    ...section('To accept it:', run.advice?.split('\n').filter(Boolean) ?? []),
    ...section('Replay:', [run.replay]),
    ...section('Input, requests and logs:', run.logFile === null ? [] : [run.logFile]),
  ];
}

export function conclusion({ status, properties, warnings, excused, notTested, runs }: Report): string[] {
  const having = (wanted: string): string[] => [
    ...properties.flatMap(({ property, status, summary }) => (status === wanted ? `${property} (${summary})` : [])),
    ...warnings.flatMap(({ status, text, problem, advice }) =>
      status === wanted ? [`${text} [${problem}]`, `  ${advice}`] : [],
    ),
  ];

  const skipped = countOf(runs, 'skipped');
  const made = count(runs.length - skipped, 'run');
  const hasDuplicates = properties.some(({ problem }) => problem === 'duplicated' || problem === 'repeated');
  const verdicts = {
    passed: [
      `${made} passed${skipped === 0 ? '' : `, ${skipped} skipped`}.`,
      ...(hasDuplicates ? ['If duplicates are a bug, add --exactly-once.'] : []),
      ...(having('warning').length > 0 ? ['To fail on warnings, add --strict.'] : []),
    ],
    failed: [
      countOf(runs, 'failed') > 0 ? `${countOf(runs, 'failed')} of ${made} failed.` : 'Failed because of --strict.',
    ],
    untestable: [],
    incomplete: [],
  };

  return [
    ...Object.entries(HEADINGS).flatMap(([each, heading]) => section(heading, having(each))),
    ...section('Excused or ignored:', excused),
    ...section('Not tested:', [...having('not-tested'), ...notTested]),
    '',
    ...verdicts[status],
  ];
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

function countOf(runs: readonly { status: string }[], status: RunResult['status']): number {
  return runs.filter((run) => run.status === status).length;
}

function testCase(name: string, durationMs: number, content: string): string {
  return `  <testcase classname="samsa.chaos" name="${xml(name)}" time="${durationMs / 1000}">${content}</testcase>`;
}

/** XML cannot represent most control characters, or U+FFFE and U+FFFF, even as references. */
function xml(text: string): string {
  return printable(text.replace(/[\ufffe\uffff]/g, '\ufffd')).replace(/[<>&"]/g, (each) => `&#${each.charCodeAt(0)};`);
}
