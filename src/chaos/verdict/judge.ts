/** Applies the user's policy to what the checkers find. It does so item by item, so an accepted one hides no other. */
import type { ChaosFlags, Problem } from '../options.ts';
import type { Item } from '../outputs/item.ts';
import { CHECKERS, type Finding, type Violation, violatedBy } from './checkers.ts';
import type { OutputDiff, Question } from './classification.ts';
import type { Evidence } from './evidence.ts';
import { acceptedAs, isAnsweredNo, severityOf, withoutAccepted } from './policy.ts';
import { askAboutRetry, possibleRetryTopics } from './retry-topics.ts';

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

interface Policy {
  readonly flags: ChaosFlags;
  readonly fault: string;
  /** The topics in which a failure is only a question. */
  readonly retryTopics: ReadonlySet<string>;
}

const HELD: Result = { status: 'held', problem: null, summary: '' };
const ACCEPTED_SUMMARIES: Partial<Record<Problem, string>> = {
  retried: 'a retry topic differs',
  batched: 'the batches differ',
};

/** @param fault the name by which `accept` can refer to the run */
export function judge(diffs: readonly OutputDiff[], evidence: Evidence, flags: ChaosFlags, fault: string): Judgement[] {
  const unaccepted = diffs.map((diff) => withoutAccepted(diff, flags, fault));
  const policy = { flags, fault, retryTopics: possibleRetryTopics(unaccepted, evidence) };
  const resultsOf = (finding: Finding): Result[] => {
    switch (finding.status) {
      case 'violated':
        return judgeViolation(finding, evidence, policy);
      case 'asked':
        return judgeQuestions(finding.questions, finding.summary, evidence, policy);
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

function judgeViolation(violation: Violation, evidence: Evidence, policy: Policy): Result[] {
  const { traits } = evidence;
  const { flags, fault, retryTopics } = policy;
  const { problem, items, describe, isMeantOnce } = violation;
  const effectiveFlags = isMeantOnce ? { ...flags, exactlyOnce: true } : flags;
  const rate = (item?: Item): Pick<Result, 'status' | 'problem'> => {
    const status = severityOf(problem, effectiveFlags, fault, item);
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

  const mayBeRetry = (item: Item): boolean =>
    retryTopics.has(item.topic) &&
    rate(item).status === 'failed' &&
    !isAnsweredNo(askAboutRetry(problem, item), flags, fault);
  const questions = items.filter(mayBeRetry).map((item) => askAboutRetry(problem, item));
  const certain = items.filter((item) => !mayBeRetry(item));
  const groups = Map.groupBy(certain, (item) => JSON.stringify(rate(item)));
  return [
    ...Array.from(groups.values(), (alike) => ({ ...rate(alike[0]), summary: describe(alike), items: alike })),
    ...judgeQuestions(questions, `output that it consumes itself may be ${problem}`, evidence, policy),
  ];
}

function judgeQuestions(questions: readonly Question[], summary: string, evidence: Evidence, policy: Policy): Result[] {
  const { flags, fault, retryTopics } = policy;

  // One answer covers a retry topic, whether it lacks a record or has an extra one after an error.
  const asked = questions.map((each) =>
    each.problem === 'unexpected' && retryTopics.has(each.item.topic) ? askAboutRetry(each.problem, each.item) : each,
  );
  const { no = [], other = [] } = Object.groupBy(asked, (each) => (isAnsweredNo(each, flags, fault) ? 'no' : 'other'));

  const violations = Array.from(
    Map.groupBy(no, ({ problem }) => problem),
    ([problem, alike]) => violatedBy([...new Set(alike.map(({ item }) => item))], problem),
  );
  const results = Array.from(
    Map.groupBy(other, (each) => acceptedAs(each, flags, fault)),
    ([problem, alike]): Result =>
      problem === null
        ? { status: 'undecided', problem, summary, questions: alike }
        : { status: 'accepted', problem, summary: ACCEPTED_SUMMARIES[problem] ?? summary },
  );
  return [...violations.flatMap((violation) => judgeViolation(violation, evidence, policy)), ...results];
}
