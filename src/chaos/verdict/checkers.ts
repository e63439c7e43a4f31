/** Each checker decides one property from the evidence, and none overrules another (ADR 0141). */
import { count } from '../../common/text/wording.ts';
import { linesToAdd, type Problem } from '../options.ts';
import { latestByKey, type Reordering, varyingParts } from '../outputs/compare.ts';
import { flawsOf } from '../outputs/expected.ts';
import { countItems, describeItem, type Item, isCall, isKeyed, isRecord, isRow } from '../outputs/item.ts';
import { isAboutBatches } from './batches.ts';
import type { OutputDiff, Question } from './classification.ts';
import { type Evidence, mayBeOverwritten } from './evidence.ts';
import { idsThatDifferInDuplicates } from './generated-ids.ts';
import { repeatedWithNewKey, WITH_NEW_KEY } from './idempotency-keys.ts';
import { partialEffects } from './requests.ts';

export interface Violation {
  readonly status: 'violated';
  readonly problem: Problem;
  /** Undefined if the problem is not one of an output, as for a stall. */
  readonly items?: readonly Item[];
  /** Whether the application itself shows that the items must happen exactly once. */
  readonly isMeantOnce?: boolean;
  /** Summarizes some of the items. */
  readonly describe: (items: readonly Item[]) => string;
}

/** A finding with an empty list of items or questions does not count. */
export type Finding =
  | Violation
  | { readonly status: 'asked'; readonly summary: string; readonly questions: readonly Question[] }
  | { readonly status: 'not-tested' | 'undecided'; readonly summary: string };

/** The property holds if there are no findings. Returns undefined if it does not apply to the run. */
type Checker = (diffs: readonly OutputDiff[], evidence: Evidence) => Finding[] | undefined;

const UNFINISHED = undecided('the application did not finish');
const UNSEEN_INPUT = [
  'The application is still running on input that Samsa cannot see, so it may send them later, as when a lease expires.',
  'To decide, wait for longer than any lease, and let Samsa supply the input.',
  linesToAdd(
    'timeout: 5m   # or shorten the lease',
    'drive: COMMAND   # inserts row number $CHAOS_REQUEST; a row that is never sent then counts as lost',
  ),
].join('\n');

function violated(problem: Problem, summary: string): Finding {
  return { status: 'violated', problem, describe: () => summary };
}

export function violatedBy(
  items: readonly Item[],
  problem: Problem,
  describe: Violation['describe'] = (some) => `${countItems(some)} ${problem}`,
): Violation {
  return { status: 'violated', problem, items, describe };
}

function notTested(summary: string): Finding {
  return { status: 'not-tested', summary };
}

function undecided(summary: string): Finding {
  return { status: 'undecided', summary };
}

function questionsAbout(problem: Problem, diffs: readonly OutputDiff[]): Question[] {
  return diffs.flatMap(({ questions }) => questions).filter((each) => each.problem === problem);
}

function asked(problem: Problem, diffs: readonly OutputDiff[], summary = `output may be ${problem}`): Finding {
  return { status: 'asked', summary, questions: questionsAbout(problem, diffs) };
}

/**
 * Returns the items that exist but lack an update. If a dependency was down and the application never restarted, any
 * changed row counts, because no update can have been applied twice.
 */
function lostUpdates({ expected, changes, outdated }: OutputDiff, evidence: Evidence): readonly Item[] {
  const { traits } = evidence;
  if (mayBeOverwritten(expected, evidence)) {
    return [];
  }
  return isRow(expected) && traits.has('dependency-down') && !traits.has('restarted') ? [...changes.keys()] : outdated;
}

const nothingLost: Checker = (diffs, evidence) => {
  if (diffs.length === 0) {
    return [notTested('there is no topic, --state or --api to compare')];
  }
  if (evidence.isUnfinished) {
    return [UNFINISHED];
  }

  const absent = diffs.flatMap(({ missing, changes }) => missing.filter((item) => !changes.has(item)));
  const updates = new Set(diffs.flatMap((diff) => lostUpdates(diff, evidence)));
  const lost = [...absent, ...updates];
  const countLost = (items: readonly Item[]): string => {
    const whole = items.filter((item) => !updates.has(item));
    const updateCount = items.length - whole.length;
    return [countItems(whole), updateCount > 0 && count(updateCount, 'update')].filter(Boolean).join(' and ');
  };

  const findings = [asked('lost', diffs)];
  if (evidence.mayStillSend) {
    const questions = lost.map((item): Question => ({ problem: 'lost', item, text: UNSEEN_INPUT }));
    findings.push({ status: 'asked', summary: `${countLost(lost)} not sent`, questions });
  } else {
    findings.push(violatedBy(lost, 'lost', (items) => `${countLost(items)} lost`));
  }

  const hasChanges = diffs.some(({ changes, outdated }) => changes.size > outdated.length);
  const mayHaveChanges = !questionsAbout('changed', diffs).every(isAboutBatches);
  if (lost.length === 0 && (hasChanges || mayHaveChanges)) {
    findings.push(undecided('a changed value may hide a loss'));
  }
  return findings;
};

const nothingChanged: Checker = (diffs, evidence) => {
  if (diffs.length === 0) {
    return undefined;
  }
  if (evidence.isUnfinished) {
    return [UNFINISHED];
  }

  const { traits } = evidence;
  const changed = diffs.flatMap((diff) => {
    const earlier = [...diff.outdated, ...lostUpdates(diff, evidence)].map((item) => diff.changes.get(item));
    const reportedElsewhere = new Set([...earlier, ...diff.extra]);
    return diff.unexpected.filter((item) => !reportedElsewhere.has(item));
  });
  const extra = traits.has('bad-record') ? [] : diffs.flatMap((diff) => diff.extra);
  const overwritten = diffs.flatMap(({ outdated }) => outdated).filter((item) => mayBeOverwritten(item, evidence));
  const findings = [
    violatedBy(changed, 'changed', (items) => describeChanges(items, diffs)),
    mismatchedIds(diffs),
    violatedBy(extra, 'unexpected'),
    violatedBy(overwritten, 'reordered', (items) => `${countItems(items)} overwritten`),
    asked('changed', diffs),
    asked('unexpected', diffs, 'extra output'),
  ];

  if (diffs.some(hasUncomparedTotal)) {
    findings.push(undecided('a total was not compared'));
  }
  return findings;
};

function describeChanges(items: readonly Item[], diffs: readonly OutputDiff[]): string {
  const described = new Set(items);
  const fields = diffs.flatMap(({ changes, expected, actual }) => {
    const pairs = new Map([...changes].filter(([, found]) => described.has(found)));
    const flaws = flawsOf(expected, actual);
    return [
      ...varyingParts([...pairs.keys()], [...pairs.values()], expected),
      ...items.flatMap((item) => flaws.get(item) ?? []),
    ];
  });
  const where = fields.length > 0 ? ` in ${[...new Set(fields)].join(', ')}` : '';
  return `${countItems(items)} changed${where}`;
}

function mismatchedIds(diffs: readonly OutputDiff[]): Finding {
  const mismatches = diffs.flatMap(({ idMismatches }) => idMismatches);
  const items = new Set(mismatches.map(({ item }) => item));
  return violatedBy([...items], 'changed', (some) => {
    const { path, target } = mismatches.find(({ item }) => item === some[0])!;
    return `${countItems(some)} changed in ${path}, which no longer matches ${describeItem(target)}`;
  });
}

function hasUncomparedTotal({ uncertain, expected }: OutputDiff): boolean {
  return uncertain.length > 0 || expected.dependent.some((path) => expected.ignored.includes(path));
}

function noCopies(isOfKind: typeof isRow, problem: Problem): Checker {
  return (diffs) => {
    const outputs = diffs.filter(({ expected }) => isOfKind(expected));
    const copies = outputs.flatMap(({ duplicates }) => duplicates);
    const describe = (items: readonly Item[]): string => {
      const described = new Set(items);
      const affected = outputs.filter(({ duplicates }) => duplicates.some((item) => described.has(item)));
      const hasNewIds = affected.flatMap(idsThatDifferInDuplicates).length > 0;
      return `${countItems(items)} ${problem}${hasNewIds ? ' with different IDs' : ''}`;
    };
    if (outputs.length === 0) {
      return undefined;
    }

    const withNewKey = new Set(outputs.flatMap(repeatedWithNewKey));
    const meantOnce = copies.filter((item) => withNewKey.has(item));
    const others = copies.filter((item) => !withNewKey.has(item));
    const describeNewKey = (items: readonly Item[]): string => `${countItems(items)} repeated ${WITH_NEW_KEY}`;
    return [
      { ...violatedBy(meantOnce, problem, describeNewKey), isMeantOnce: true },
      violatedBy(others, problem, describe),
    ];
  };
}

const orderPerKey: Checker = (diffs, evidence) => {
  const found = diffs.flatMap((diff) => diff.reorderings);
  const outputs = diffs.map(({ expected }) => expected).filter((each) => isRecord(each) || each.items.some(isKeyed));
  const withSequences = outputs.filter(({ items }) => {
    const keyed = items.filter(isKeyed);
    return latestByKey(keyed).length < keyed.length;
  });
  // A list in the state can be out of order even if there is no other order to test.
  if (found.length + questionsAbout('stale', diffs).length === 0) {
    if (outputs.length === 0) {
      return undefined;
    }
    if (withSequences.length === 0) {
      return [notTested('no key has two records')];
    }
    if (!withSequences.some(({ isOrdered }) => isOrdered)) {
      return [notTested('it varies even without faults')];
    }
  }
  if (evidence.isUnfinished) {
    return [UNFINISHED];
  }

  const lastUpdateOf = ({ expected }: Reordering): Item => expected.at(-1)!;
  // Do not report the stale values of a paused instance. Only transactions can fence it, and many applications do not
  // use them.
  const isStale = (each: Reordering): boolean => each.isStale && !mayBeOverwritten(lastUpdateOf(each), evidence);
  const stale = found.filter(isStale).map(lastUpdateOf);
  const reordered = found.filter((each) => !isStale(each)).map(lastUpdateOf);
  return [
    violatedBy(
      stale.filter((item) => !isRow(item)),
      'stale',
      ({ length }) => `${count(length, 'key')} overwritten with an old value`,
    ),
    violatedBy(stale.filter(isRow), 'stale', ({ length }) => `the rows of ${count(length, 'key')} out of order`),
    violatedBy(reordered, 'reordered', ({ length }) => `${count(length, 'key')} out of order`),
    asked('stale', diffs, 'output is out of order'),
  ];
};

const allOrNothing: Checker = (diffs, { isUnfinished }) => {
  const items = diffs.flatMap(({ expected }) => expected.items);
  const causes = items.flatMap(({ request, contributors }) => (contributors ? [] : (request ?? [])));
  const hasSeveralEffects = new Set(causes).size < causes.length;
  if (!hasSeveralEffects) {
    const hasTotal = items.some(({ contributors }) => contributors);
    return hasTotal ? [notTested('a total does not show which requests it includes')] : undefined;
  }
  if (isUnfinished) {
    return [UNFINISHED];
  }

  const effects = partialEffects(diffs);
  const describe = (some: readonly Item[]): string => {
    const requests = new Set(some.map(({ request }) => request));
    const { absent, present } = effects.find((each) => each.absent === some[0])!;
    return `${count(requests.size, 'failed request')} half applied: there is ${describeItem(present)}, but no ${describeItem(absent)}`;
  };
  const absent = effects.map((each) => each.absent);
  return [violatedBy(absent, 'partial', describe)];
};

const recovers: Checker = (_, { stall, traits }) => {
  if (traits.has('bad-record')) {
    return undefined;
  }
  return stall === undefined ? [] : [violated('stuck', stall)];
};

const survivesBadRecords: Checker = (diffs, { stall, traits }) => {
  if (!traits.has('bad-record')) {
    return undefined;
  }
  const extra = diffs.flatMap((diff) => diff.extra);
  const effects = violatedBy(
    extra,
    'bad-record',
    (items) => `${countItems(items)} unexpected (${describeItem(items[0]!)})`,
  );
  return stall === undefined ? [effects] : [violated('bad-record', stall), effects];
};

const callsTimeOut: Checker = (_, { traits }) => {
  if (traits.has('call-never-timed-out')) {
    return [violated('no-timeout', 'a call did not time out')];
  }
  return traits.has('call-timed-out') ? [] : undefined;
};

const checkPasses: Checker = (_, { isCheckPassed, isUnfinished, traits }) => {
  if (isCheckPassed === undefined) {
    return undefined;
  }
  if (isCheckPassed) {
    return [];
  }
  if (!traits.has('bad-record')) {
    return [violated('check-failed', 'the check failed')];
  }
  // `--check` does not expect the injected bad record, so its failure is attributed to that record.
  return [isUnfinished ? UNFINISHED : violated('bad-record', 'the check failed')];
};

export const CHECKERS = {
  'nothing is lost': nothingLost,
  'no value changes': nothingChanged,
  'no record is duplicated': noCopies(isRecord, 'duplicated'),
  'no row is repeated': noCopies(isRow, 'repeated'),
  'no call is repeated': noCopies(isCall, 'repeated'),
  'order per key is kept': orderPerKey,
  'requests are all or nothing': allOrNothing,
  'it recovers without help': recovers,
  'it gets past a bad record': survivesBadRecords,
  'it does not wait forever for a call': callsTimeOut,
  'your check passes': checkPasses,
} satisfies Record<string, Checker>;
