/** Applies the user's `accept`, `strict` and `exactly-once` options to a problem. */
import { type ChaosFlags, type Problem, parseAccept } from '../options.ts';
import { type Item, isRecord } from '../outputs/item.ts';
import { isInOutput } from '../outputs/scope.ts';
import type { OutputDiff } from './classification.ts';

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

/** An entry that names a fault or an output applies only to a problem that has one. */
export function isAccepted(problem: Problem, { accept = [] }: ChaosFlags, fault?: string, item?: Item): boolean {
  return accept.map(parseAccept).some((entry) => {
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
