/** Applies the user's `accept`, `reject`, `strict` and `exactly-once` options to a problem. */
import { type ChaosFlags, type Problem, parseAccept } from '../options.ts';
import { type Item, isRecord } from '../outputs/item.ts';
import { isInOutput } from '../outputs/scope.ts';
import type { OutputDiff, Question } from './classification.ts';

/** The problems that are only warnings by default, because an application may tolerate them by design. */
const WARNINGS: readonly Problem[] = [
  'repeated',
  'reordered',
  'partial',
  'bad-record',
  'duplicate-input',
  'no-timeout',
  'starts-at-latest',
  'acks-1',
  'finding',
];

export function isAccepted(problem: Problem, { accept = [] }: ChaosFlags, fault?: string, item?: Item): boolean {
  return isListed(problem, accept, fault, item);
}

/** The name under which the user has answered yes to a question, or accepted its problem. Null if neither. */
export function acceptedAs({ problem, item, answer }: Question, flags: ChaosFlags, fault?: string): Problem | null {
  if (answer?.option === 'accept' && isAccepted(answer.problem, flags, fault, answer.item)) {
    return answer.problem;
  }
  return isAccepted(problem, flags, fault, item) ? problem : null;
}

/** A yes takes precedence, because it names one question, while a no covers all about a problem in an output. */
export function isAnsweredNo(question: Question, flags: ChaosFlags, fault?: string): boolean {
  return isListed(question.problem, flags.reject, fault, question.item) && acceptedAs(question, flags, fault) === null;
}

/** An entry that names a fault or an output applies only to a problem that has one. */
function isListed(problem: Problem, entries: readonly string[] = [], fault?: string, item?: Item): boolean {
  return entries.map(parseAccept).some((entry) => {
    const matchesFault = entry.fault === undefined || entry.fault === fault;
    const matchesOutput = entry.output === undefined || (item !== undefined && isInOutput(item, entry.output));
    return entry.problem === problem && matchesFault && matchesOutput;
  });
}

export function severityOf(
  problem: Problem,
  flags: ChaosFlags,
  fault?: string,
  item?: Item,
): 'failed' | 'warning' | 'accepted' {
  if (isAccepted(problem, flags, fault, item)) {
    return 'accepted';
  }
  if (flags.exactlyOnce && (problem === 'duplicated' || problem === 'repeated')) {
    return 'failed';
  }
  if (problem === 'duplicated') {
    return 'accepted';
  }
  return WARNINGS.includes(problem) && !flags.strict ? 'warning' : 'failed';
}

/** Removes the losses and repetitions that the user has accepted, so that they do not obscure another problem. */
export function withoutAccepted(diff: OutputDiff, flags: ChaosFlags, fault?: string): OutputDiff {
  const repetition = isRecord(diff.expected) ? 'duplicated' : 'repeated';
  return {
    ...diff,
    missing: diff.missing.filter((item) => diff.changes.has(item) || !isAccepted('lost', flags, fault, item)),
    duplicates: diff.duplicates.filter((item) => !isAccepted(repetition, flags, fault, item)),
  };
}

/** Puts back the differences whose question the user has answered with no, so that they are shown and get a cause. */
export function withRejected(diff: OutputDiff, flags: ChaosFlags, fault?: string): OutputDiff {
  const rejected = diff.questions
    .filter((question) => isAnsweredNo(question, flags, fault))
    .map(({ problem, item, shown }): NonNullable<Question['shown']> => {
      return shown ?? (problem === 'lost' ? { missing: [item] } : { unexpected: [item] });
    });
  return {
    ...diff,
    missing: [...diff.missing, ...rejected.flatMap(({ missing = [] }) => missing)],
    unexpected: [...diff.unexpected, ...rejected.flatMap(({ unexpected = [] }) => unexpected)],
    reorderings: [...diff.reorderings, ...rejected.flatMap(({ reorderings = [] }) => reorderings)],
  };
}
