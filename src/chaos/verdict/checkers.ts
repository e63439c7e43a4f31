/** Judges a run. Each checker decides one property from the evidence, and none overrules another (ADR 0210). */
import { count } from '../../common/collections/wording.ts';
import type { ChaosFlags, Problem } from '../options.ts';
import { latestByKey, varyingParts } from '../outputs/compare.ts';
import { flawsOf } from '../outputs/expected.ts';
import { countItems, type Item, isCall, isRecord, isRow } from '../outputs/item.ts';
import { type Account, halfApplied, type Question } from './account.ts';
import type { Evidence } from './evidence.ts';

interface Violation {
  readonly status: 'violated';
  readonly problem: Problem;
  readonly summary: string;
}

type Result =
  | Violation
  | { readonly status: 'held' }
  | { readonly status: 'not-tested' | 'undecided'; readonly summary: string; readonly question?: Question };

/** Returns undefined if the property does not apply to the run. */
type Checker = (accounts: readonly Account[], evidence: Evidence) => Result | undefined;

const HELD = { status: 'held' } as const;
const violated = (problem: Problem, summary: string): Result => ({ status: 'violated', problem, summary });
const notTested = (summary: string): Result => ({ status: 'not-tested', summary });
const undecided = (summary: string): Result => ({ status: 'undecided', summary });
const UNFINISHED = undecided('the application did not finish');
const UNSEEN_INPUT: Question = {
  problem: 'lost',
  text: 'The application is still running on input that Samsa cannot see, so it may send them later, as when a lease expires.\nTo decide, wait for longer than any lease, and let Samsa supply the input.',
  lines: [
    'timeout: 5m   # or shorten the lease',
    'drive: COMMAND   # inserts row number $CHAOS_REQUEST; a row that is never sent then counts as lost',
  ],
};

function asking(problem: Problem, accounts: readonly Account[]): Result | undefined {
  const question = accounts.flatMap(({ questions }) => questions).find((each) => each.problem === problem);
  return question && { status: 'undecided', summary: `output may be ${problem}`, question };
}

/**
 * Returns the items that exist but lack an update. If a dependency was down and the application never restarted, any
 * changed row counts, because no update can have been applied twice.
 */
function lostUpdates({ expected, changes, outdated }: Account, { traits, crash }: Evidence): readonly Item[] {
  if (traits.has('two-instances')) return [];
  return isRow(expected) && traits.has('dependency-down') && crash === undefined ? [...changes.keys()] : outdated;
}

const nothingLost: Checker = (accounts, evidence) => {
  if (accounts.length === 0) return notTested('there is no topic, --state or --api to compare');
  if (evidence.isUnfinished) return UNFINISHED;
  const absent = accounts.flatMap(({ missing, changes }) => missing.filter((item) => !changes.has(item)));
  const updates = accounts.flatMap((account) => lostUpdates(account, evidence)).length;
  const lost = [countItems(absent), updates > 0 && count(updates, 'update')].filter(Boolean).join(' and ');
  if (lost !== '' && evidence.mayStillSend)
    return { status: 'undecided', summary: `${lost} not sent`, question: UNSEEN_INPUT };
  if (lost !== '') return violated('lost', `${lost} lost`);
  const hasChanges =
    accounts.some(({ missing, outdated }) => missing.length > outdated.length) || asking('changed', accounts);
  return asking('lost', accounts) ?? (hasChanges ? undecided('a changed value may hide a loss') : HELD);
};

const nothingChanged: Checker = (accounts, evidence) => {
  if (accounts.length === 0) return undefined;
  if (evidence.isUnfinished) return UNFINISHED;
  const changed = accounts.flatMap((account) => {
    const earlier = [...account.outdated, ...lostUpdates(account, evidence)].map((item) => account.changes.get(item));
    return account.unexpected.filter((item) => !earlier.includes(item));
  });
  const fields = accounts.flatMap(({ changes, expected }) => [
    ...varyingParts([...changes.keys()], [...changes.values()], expected),
    ...new Set([...flawsOf(expected, evidence.outputs.get(expected.topic) ?? []).values()].flat()),
  ]);
  const how = fields.length > 0 ? `changed in ${fields.join(', ')}` : 'unexpected';
  if (changed.length > 0) return violated('changed', `${countItems(changed)} ${how}`);
  const overwritten = evidence.traits.has('two-instances') ? accounts.flatMap(({ outdated }) => outdated) : [];
  const question = asking('changed', accounts);
  if (question !== undefined) return question;
  if (overwritten.length > 0) return violated('reordered', `${countItems(overwritten)} overwritten`);
  const hasUncertainTotal = accounts.some(
    ({ uncertain, expected: { dependent, ignored } }) =>
      uncertain.length > 0 || dependent.some((path) => ignored.includes(path)),
  );
  return hasUncertainTotal ? undecided('a total was not compared') : HELD;
};

function noCopies(isOfKind: typeof isRow, problem: Problem): Checker {
  return (accounts) => {
    const outputs = accounts.filter(({ expected }) => isOfKind(expected));
    const copies = outputs.flatMap(({ duplicates }) => duplicates);
    if (outputs.length === 0) return undefined;
    return copies.length === 0 ? HELD : violated(problem, `${countItems(copies)} ${problem}`);
  };
}

const orderPerKey: Checker = (accounts, { traits, isUnfinished }) => {
  const topics = accounts.map(({ expected }) => expected).filter(isRecord);
  if (topics.length === 0) return undefined;
  const withSequences = topics.filter(({ items }) => {
    const keyed = items.filter(({ key }) => key !== null);
    return latestByKey(keyed).length < keyed.length;
  });
  if (withSequences.length === 0) return notTested('no key has two records');
  if (!withSequences.some(({ isOrdered }) => isOrdered)) return notTested('it varies even without faults');
  if (isUnfinished) return UNFINISHED;
  const found = accounts.flatMap((account) => account.reorderings);
  // Do not report stale values when two instances ran. Only transactions can fence the paused one, and many
  // applications do not use them.
  const stale = traits.has('two-instances') ? [] : found.filter(({ isStale }) => isStale);
  if (stale.length > 0) return violated('stale', `${count(stale.length, 'key')} overwritten with an old value`);
  return (
    asking('stale', accounts) ??
    (found.length === 0 ? HELD : violated('reordered', `${count(found.length, 'key')} out of order`))
  );
};

const allOrNothing: Checker = (accounts, { isUnfinished }) => {
  const items = accounts.flatMap(({ expected }) => expected.items);
  const causes = items.flatMap(({ request, contributors }) => (contributors ? [] : (request ?? [])));
  if (new Set(causes).size === causes.length) {
    return items.some(({ contributors }) => contributors)
      ? notTested('a total does not show which requests it includes')
      : undefined;
  }
  if (isUnfinished) return UNFINISHED;
  const partial = halfApplied(accounts);
  return partial.length === 0 ? HELD : violated('partial', `${count(partial.length, 'failed request')} half applied`);
};

const recovers: Checker = (_, { stall, traits }) => {
  if (traits.has('bad-record')) return undefined;
  return stall === undefined ? HELD : violated('stuck', stall);
};

const survivesBadRecords: Checker = (_, { stall, traits }) => {
  if (!traits.has('bad-record')) return undefined;
  return stall === undefined ? HELD : violated('bad-record', stall);
};

const callsTimeOut: Checker = (_, { traits }) => {
  if (traits.has('call-never-timed-out')) return violated('no-timeout', 'a call did not time out');
  return traits.has('call-timed-out') ? HELD : undefined;
};

const checkPasses: Checker = (_, { isCheckPassed, isUnfinished, traits }) => {
  if (isCheckPassed === undefined) return undefined;
  if (isCheckPassed) return HELD;
  if (!traits.has('bad-record')) return violated('check-failed', 'the check failed');
  // `--check` does not expect the injected bad record, so its failure is attributed to that record.
  return isUnfinished ? UNFINISHED : violated('bad-record', 'the check failed');
};

export const CHECKERS: Readonly<Record<string, Checker>> = {
  'nothing is lost': nothingLost,
  'no value changes': nothingChanged,
  'no record is duplicated': noCopies(isRecord, 'duplicated'),
  'no row is repeated': noCopies(isRow, 'repeated'),
  'no call is repeated': noCopies(isCall, 'repeated'),
  'order per key is kept': orderPerKey,
  'requests are all or nothing': allOrNothing,
  'it recovers without help': recovers,
  'it gets past a bad record': survivesBadRecords,
  'calls time out': callsTimeOut,
  'your check passes': checkPasses,
};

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

/** What a checker found, after the team's policy has been applied. */
export interface Judgement {
  readonly property: string;
  readonly status: 'failed' | 'undecided' | 'warning' | 'accepted' | 'held' | 'not-tested';
  readonly problem: Problem | null;
  readonly summary: string;
  /** Set if the user must decide before the application can pass. */
  readonly question?: Question;
}

function isAccepted(problem: Problem, { accept = [] }: ChaosFlags, fault?: string): boolean {
  return accept.includes(problem) || accept.includes(`${problem}:${fault}`);
}

/** @param fault the name by which `--accept` can refer to the run */
export function severityOf(problem: Problem, flags: ChaosFlags, fault?: string): 'failed' | 'warning' | 'accepted' {
  if (isAccepted(problem, flags, fault)) return 'accepted';
  if (flags.exactlyOnce && (problem === 'duplicated' || problem === 'repeated')) return 'failed';
  if (problem === 'duplicated') return 'accepted';
  return WARNINGS.includes(problem) && !flags.strict ? 'warning' : 'failed';
}

export function judge(accounts: readonly Account[], evidence: Evidence, flags: ChaosFlags, fault: string): Judgement[] {
  return Object.entries(CHECKERS).flatMap(([property, checker]): Judgement | [] => {
    const result = checker(accounts, evidence);
    if (result === undefined) return [];
    if (result.status === 'violated') {
      // Not every application deduplicates its input. Report the effects of a duplicated record as a separate problem,
      // unless data was lost.
      const isOfInput =
        evidence.traits.has('duplicate-input') &&
        result.problem !== 'lost' &&
        severityOf(result.problem, flags, fault) !== 'accepted';
      const problem = isOfInput ? 'duplicate-input' : result.problem;
      return { property, ...result, problem, status: severityOf(problem, flags, fault) };
    }
    if (result.status === 'undecided' && result.question && isAccepted(result.question.problem, flags, fault)) {
      return { property, status: 'accepted', problem: result.question.problem, summary: result.summary };
    }
    return { property, problem: null, summary: '', ...result };
  });
}
