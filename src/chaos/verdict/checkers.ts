/** Judges a run. Each checker decides one property from the evidence, and none overrules another (ADR 0210). */
import { count } from '../../common/collections/wording.ts';
import type { ChaosFlags, Problem } from '../options.ts';
import { latestByKey, varyingParts } from '../outputs/compare.ts';
import { countItems, isRow, STATE } from '../outputs/item.ts';
import type { Account } from './account.ts';
import type { Evidence } from './evidence.ts';

interface Violation {
  readonly status: 'violated';
  readonly problem: Problem;
  readonly summary: string;
}

type Result = Violation | { readonly status: 'held' } | { readonly status: 'not-tested'; readonly summary: string };

/** Returns undefined if the property does not apply to the run. */
type Checker = (accounts: readonly Account[], evidence: Evidence) => Result | undefined;

const HELD = { status: 'held' } as const;
const violated = (problem: Problem, summary: string): Result => ({ status: 'violated', problem, summary });
const notTested = (summary: string): Result => ({ status: 'not-tested', summary });
const UNFINISHED = notTested('the application did not finish');

/** An output that lacks more items than it has gained has lost some. Otherwise its values have changed. */
const hasLoss = ({ missing, unexpected }: Account): boolean => missing.length > unexpected.length;

const nothingLost: Checker = (accounts, { isUnfinished, mayStillSend }) => {
  if (accounts.length === 0) return notTested('there is no topic or --state to compare');
  const missing = accounts.filter(hasLoss).flatMap((account) => account.missing);
  const doubt = accounts.find((account) => account.doubt)?.doubt;
  if (isUnfinished) return UNFINISHED;
  if (missing.length === 0) return doubt === undefined ? HELD : notTested(doubt);
  if (mayStillSend) return notTested(`${countItems(missing)} not sent`);
  return violated('lost', `${countItems(missing)} lost`);
};

const nothingChanged: Checker = (accounts, { isUnfinished, mayStillSend, traits }) => {
  if (accounts.length === 0) return undefined;
  if (isUnfinished || (mayStillSend && accounts.some(hasLoss))) return UNFINISHED;
  const changed = accounts.filter((account) => account.unexpected.length > 0 && !hasLoss(account));
  if (changed.length === 0) return HELD;
  const items = countItems(changed.flatMap(({ unexpected }) => unexpected));
  const isOverwrite = ({ missing, unexpected, expected }: Account): boolean =>
    missing.length === unexpected.length && (expected.isTable || missing.every(isRow));
  if (traits.has('two-instances') && changed.every(isOverwrite)) return violated('reordered', `${items} overwritten`);
  const fields = changed.flatMap(({ missing, unexpected, expected }) =>
    varyingParts(missing, unexpected, expected.ignored),
  );
  return violated('changed', fields.length > 0 ? `${items} changed in ${fields.join(', ')}` : `${items} unexpected`);
};

const nothingDuplicated: Checker = (accounts) => {
  const duplicates = accounts.flatMap((account) => account.duplicates).filter((item) => !isRow(item));
  if (accounts.every(({ expected }) => expected.topic === STATE)) return undefined;
  return duplicates.length === 0 ? HELD : violated('duplicated', `${countItems(duplicates)} duplicated`);
};

const noRowRepeated: Checker = (accounts) => {
  const rows = accounts.find(({ expected }) => expected.topic === STATE)?.duplicates;
  if (rows === undefined) return undefined;
  return rows.length === 0 ? HELD : violated('repeated', `${countItems(rows)} repeated`);
};

const orderPerKey: Checker = (accounts, { traits, isUnfinished }) => {
  const topics = accounts.map(({ expected }) => expected).filter(({ topic }) => topic !== STATE);
  if (topics.length === 0) return undefined;
  const withSequences = topics.filter(({ items }) => {
    const keyed = items.filter(({ key }) => key !== null);
    return latestByKey(keyed).length < keyed.length;
  });
  if (withSequences.length === 0) return notTested('no key has two records');
  if (!withSequences.some(({ isOrdered }) => isOrdered)) return notTested('it varies even without faults');
  if (isUnfinished) return UNFINISHED;
  const found = accounts.flatMap((account) => account.reorderings);
  // Only a transaction can keep a paused instance from writing its old record, and many teams do without.
  const stale = traits.has('two-instances') ? [] : found.filter(({ isStale }) => isStale);
  if (stale.length > 0) return violated('stale', `${count(stale.length, 'key')} left with an old value`);
  return found.length === 0 ? HELD : violated('reordered', `${count(found.length, 'key')} out of order`);
};

const allOrNothing: Checker = (accounts, { requests, isUnfinished }) => {
  const separable = accounts.filter(({ expected }) => !expected.isCumulative);
  if (requests.size === 0 || separable.length < 2) return undefined;
  if (isUnfinished) return UNFINISHED;
  const absent = separable.flatMap(({ unacknowledged }) => unacknowledged);
  const present = separable.flatMap(({ expected }) => expected.items).filter((item) => !absent.includes(item));
  const partial = [...requests.keys()].filter((number) =>
    [absent, present].every((items) => items.some(({ request }) => request === number)),
  );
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

const checkPasses: Checker = (_, { isCheckPassed, isUnfinished, traits }) => {
  if (isCheckPassed === undefined) return undefined;
  if (isCheckPassed) return HELD;
  if (!traits.has('bad-record')) return violated('check-failed', 'the check failed');
  // The check was written for the declared input, and may object to whatever became of the extra record.
  return isUnfinished ? UNFINISHED : violated('bad-record', 'the check failed');
};

export const CHECKERS: Readonly<Record<string, Checker>> = {
  'nothing is lost': nothingLost,
  'no value changes': nothingChanged,
  'no record is duplicated': nothingDuplicated,
  'no row is repeated': noRowRepeated,
  'order per key is kept': orderPerKey,
  'requests are all or nothing': allOrNothing,
  'it recovers without help': recovers,
  'it gets past a bad record': survivesBadRecords,
  'your check passes': checkPasses,
};

/** These can be a deliberate policy. */
const WARNINGS: readonly Problem[] = ['repeated', 'reordered', 'partial', 'bad-record'];

/** What a checker found, after the team's policy has been applied. */
export interface Judgement {
  readonly property: string;
  readonly status: 'failed' | 'warning' | 'accepted' | 'held' | 'not-tested';
  readonly problem: Problem | null;
  readonly summary: string;
}

/** @param fault the name by which `--accept` can refer to the run */
export function judge(accounts: readonly Account[], evidence: Evidence, flags: ChaosFlags, fault: string): Judgement[] {
  const { accept = [], exactlyOnce = false, strict = false } = flags;
  const severityOf = ({ problem }: Violation): Judgement['status'] => {
    if (accept.includes(problem) || accept.includes(`${problem}:${fault}`)) return 'accepted';
    if (exactlyOnce && (problem === 'duplicated' || problem === 'repeated')) return 'failed';
    if (problem === 'duplicated') return 'accepted';
    return WARNINGS.includes(problem) && !strict ? 'warning' : 'failed';
  };
  return Object.entries(CHECKERS).flatMap(([property, checker]) => {
    const result = checker(accounts, evidence);
    if (result === undefined) return [];
    const status = result.status === 'violated' ? severityOf(result) : result.status;
    return { property, problem: null, summary: '', ...result, status };
  });
}
