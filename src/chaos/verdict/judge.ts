/** Applies the user's policy to what the checkers find. It does so item by item, so an accepted one hides no other. */
import { groupBy } from '../../common/collections/get-or-insert.ts';
import type { ChaosFlags, Problem } from '../options.ts';
import type { Item } from '../outputs/item.ts';
import { CHECKERS, type Finding, type Violation } from './checkers.ts';
import type { OutputDiff, Question } from './classification.ts';
import type { Evidence } from './evidence.ts';
import { isAccepted, severityOf } from './policy.ts';

/** One result for a property. A run can have several, such as an accepted loss in one output and a failure in another. */
export interface Judgement {
  readonly property: string;
  readonly status: 'failed' | 'undecided' | 'warning' | 'accepted' | 'held' | 'not-tested';
  readonly problem: Problem | null;
  readonly summary: string;
  /** The items that have the problem. */
  readonly items?: readonly Item[];
  /** Set if the user must decide before the application can pass. */
  readonly questions?: readonly Question[];
}

type Result = Omit<Judgement, 'property'>;

const HELD: Result = { status: 'held', problem: null, summary: '' };

/** @param fault the name by which `accept` can refer to the run */
export function judge(diffs: readonly OutputDiff[], evidence: Evidence, flags: ChaosFlags, fault: string): Judgement[] {
  const resultsOf = (finding: Finding): Result[] => {
    switch (finding.status) {
      case 'violated':
        return judgeViolation(finding, evidence, flags, fault);
      case 'asked':
        return judgeQuestions(finding.questions, finding.summary, flags, fault);
      default:
        return [{ ...finding, problem: null }];
    }
  };

  return Object.entries(CHECKERS).flatMap(([property, checker]) => {
    const results = checker(diffs, evidence)?.flatMap(resultsOf);
    if (results === undefined) {
      return [];
    }
    return (results.length > 0 ? results : [HELD]).map((result) => ({ property, ...result }));
  });
}

function judgeViolation(violation: Violation, { traits }: Evidence, flags: ChaosFlags, fault: string): Result[] {
  const { problem, items, describe, isMeantOnce } = violation;
  const policy = isMeantOnce ? { ...flags, exactlyOnce: true } : flags;
  const rate = (item?: Item): Pick<Result, 'status' | 'problem'> => {
    const status = severityOf(problem, policy, fault, item);
    // Not every application deduplicates its input. Report the effects of a duplicated record as a separate problem,
    // unless data was lost.
    if (traits.has('duplicate-input') && problem !== 'lost' && status !== 'accepted') {
      return { status: severityOf('duplicate-input', flags, fault, item), problem: 'duplicate-input' };
    }
    return { status, problem };
  };

  if (items === undefined) {
    return [{ ...rate(), summary: describe([]) }];
  }
  const groups = groupBy(items, (item) => JSON.stringify(rate(item)));
  return Array.from(groups.values(), (alike) => ({ ...rate(alike[0]), summary: describe(alike), items: alike }));
}

function judgeQuestions(questions: readonly Question[], summary: string, flags: ChaosFlags, fault: string): Result[] {
  const acceptedAs = ({ problem, item, answer }: Question): Problem | null => {
    if (answer?.option === 'accept' && isAccepted(answer.problem, flags, fault, answer.item)) {
      return answer.problem;
    }
    return isAccepted(problem, flags, fault, item) ? problem : null;
  };

  return Array.from(groupBy(questions, acceptedAs), ([problem, alike]) =>
    problem === null
      ? { status: 'undecided', problem, summary, questions: alike }
      : { status: 'accepted', problem, summary },
  );
}
