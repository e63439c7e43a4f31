/**
 * Classifies each difference between a run's output and the reference. It is excused if the user's configuration, a
 * documented convention or a run without faults explains it. If only a heuristic does, it becomes a question for the
 * user. The checkers judge the rest.
 */
import { groupBy } from '../../common/collections/get-or-insert.ts';
import type { Problem } from '../options.ts';
import { compare, type Difference, pairUp, type Reordering, reorderings, withoutNumbers } from '../outputs/compare.ts';
import { comparedFields, type Expected, identifier, ignoring, lastNumberIn, valueAt } from '../outputs/expected.ts';
import { countItems, describeItem, type Item, isRow, keyOf, nameOf } from '../outputs/item.ts';
import { findDeadLetters, hasUnknownLetter, isDeadLetterTopic } from './dead-letters.ts';
import type { Evidence } from './evidence.ts';
import { originsOf } from './origins.ts';

const STARTS_OVER = 'has gone back to an earlier value, like a counter that is kept in memory. Is that intended?';

/** A difference that only the user can judge. */
export interface Question {
  /** The problem that this difference represents, unless the user declares it acceptable. */
  readonly problem: Problem;
  readonly text: string;
  /** The config lines that resolve the question. The default is an `accept` entry for this problem and fault. */
  readonly lines?: readonly string[];
}

/** The classified differences of one output. The lists inherited from `Difference` hold only the unexplained ones. */
export interface Account extends Difference {
  readonly expected: Expected;
  /** Maps missing items to the unexpected ones that are other versions of them. */
  readonly changes: ReadonlyMap<Item, Item>;
  /** The missing items for which the run has an older version instead. */
  readonly outdated: readonly Item[];
  /** The items that are missing because their `--drive` request was not acknowledged. */
  readonly unacknowledged: readonly Item[];
  /** The totals to which a failed request may or may not have contributed. */
  readonly uncertain: readonly Item[];
  readonly deadLettered: readonly Item[];
  readonly reorderings: readonly Reordering[];
  readonly questions: readonly Question[];
  /** Describes what was excused, for the summary. */
  readonly excuses: readonly string[];
}

export function accountFor(reference: readonly Expected[], evidence: Evidence): Account[] {
  const accounts = reference.map((expected) => excuseDeadLetters(accountForRequests(expected, evidence), evidence));
  // Input that has been dead-lettered, or may have been, can leave traces in any output.
  const isDiverted = accounts.some(({ deadLettered, questions }) => deadLettered.length + questions.length > 0);
  return accounts.map((account) => explainOrder(explainChanges(account, evidence, isDiverted), evidence));
}

/** The requests that were not acknowledged, and have had only some of their effects. */
export function halfApplied(accounts: readonly Account[]): number[] {
  const absent = accounts.flatMap(({ unacknowledged }) => unacknowledged);
  const present = accounts
    .flatMap(({ expected }) => expected.items)
    .filter((item) => !item.contributors && !absent.includes(item));
  const requests = new Set(absent.map(({ request }) => request!));
  return [...requests].filter((number) => present.some(({ request }) => request === number));
}

/** Whether a request may have been applied any number of times. */
function isInDoubt(request: number, { requests }: Evidence): boolean {
  const { isAcknowledged = false, attempts = 0 } = requests.get(request) ?? {};
  return !isAcknowledged || attempts > 1;
}

function hasFailedRequest(evidence: Evidence): boolean {
  return [...evidence.requests.keys()].some((request) => isInDoubt(request, evidence));
}

/** Compares an output. Only an acknowledged request must have its effect, and one that was sent twice may have it twice. */
function accountForRequests(reference: Expected, evidence: Evidence): Account {
  const { outputs, requests } = evidence;
  const dependent = hasFailedRequest(evidence) ? reference.dependent : [];
  const expected = ignoring(reference, dependent);
  const actual = outputs.get(expected.topic) ?? [];
  const uncertain = expected.items.filter(({ contributors }) =>
    contributors?.some((each) => isInDoubt(each, evidence)),
  );
  const isOptional = ({ request }: Item) => request !== undefined && !requests.get(request)?.isAcknowledged;
  const isRepeatable = ({ request }: Item) => (requests.get(request ?? 0)?.attempts ?? 0) > 1;
  const { missing, unexpected, duplicates } = compare(expected, actual, isOptional);
  const totals = [
    ...pairUp(
      missing.filter((item) => uncertain.includes(item)),
      unexpected,
      expected,
    ).values(),
  ];
  const absent = missing.filter((item) => !uncertain.includes(item));
  const ordered = expected.items.filter(
    (item) => !isOptional(item) && !isRepeatable(item) && !uncertain.includes(item),
  );
  return {
    expected,
    missing: absent.filter((item) => !isOptional(item)),
    unexpected: unexpected.filter((item) => !totals.includes(item)),
    duplicates: duplicates.filter((item) => !isRepeatable(item)),
    changes: new Map(),
    outdated: [],
    unacknowledged: absent.filter(isOptional),
    uncertain,
    deadLettered: [],
    reorderings: expected.isOrdered ? reorderings({ ...expected, items: ordered }, actual) : [],
    questions: dependent
      .filter((path) => hasStartedOver(path, { ...expected, items: ordered }, actual))
      .map((path) => ({ problem: 'changed', text: `${path} in ${nameOf(expected)} ${STARTS_OVER}` })),
    excuses: [
      ...[...dependent, ...uncertain.map((item) => describeItem(item))].map(
        (what) => `${what}, a total that depends on a failed request`,
      ),
      ...(absent.some(isOptional) || duplicates.some(isRepeatable)
        ? ['missing or repeated effects of requests that failed']
        : []),
    ],
  };
}

/**
 * Whether a counter or a total was reset. A failed request can shift its values, but cannot reverse their direction,
 * overall or for one key.
 */
function hasStartedOver(path: string, expected: Expected, actual: readonly Item[]): boolean {
  const identify = identifier(expected);
  const written = groupBy(actual, identify);
  const directionsOf = (items: readonly Item[]): Set<number> => {
    const numbers = items.map((item) => lastNumberIn(valueAt(item, path)));
    return new Set(numbers.slice(1).map((number, index) => Math.sign(number - numbers[index]!)));
  };
  const all = expected.items.filter((item) => written.get(identify(item))?.length === 1);
  return [all, ...groupBy(all, keyOf).values()].some((items) => {
    const [usual, ...others] = directionsOf(items);
    const found = directionsOf(items.map((item) => written.get(identify(item))![0]!));
    return Boolean(usual) && others.length === 0 && [...found].some((direction) => direction !== usual);
  });
}

function excuseDeadLetters(account: Account, evidence: Evidence): Account {
  if (account.missing.length === 0) return account;
  const { expected } = account;
  const written = [...evidence.writtenTopics];
  const declared = written.filter((topic) => isDeadLetterTopic(topic, evidence));
  // A topic that the application also reads is a retry topic, so it does not count as a possible dead-letter topic.
  const undeclared = written.filter((topic) => !declared.includes(topic) && !evidence.readTopics.has(topic));
  const withUnknownLetter = declared.find((topic) => hasUnknownLetter(topic, expected, evidence));
  const [missing, deadLettered]: [Item[], Item[]] = [[], []];
  const [questions, excuses] = [[...account.questions], [...account.excuses]];
  for (const item of account.missing) {
    const search = (topics: readonly string[]) => findDeadLetters(item, account.missing, topics, expected, evidence);
    const { letters, isCertain } = search(declared);
    const topic = letters[0]?.topic ?? withUnknownLetter;
    const [copy] = search(undeclared).letters;
    const isMissing = `${describeItem(item)} is missing`;
    if (isCertain) {
      deadLettered.push(item);
      excuses.push(`good input that went to ${topic}, from which someone must replay it`);
    } else if (topic !== undefined) {
      const advice =
        'Keep the input unchanged in its dead letter, and give it a unique value that appears in its output';
      const text = `${isMissing}, and it is unclear whether ${topic} has its input. ${advice}, or accept this.`;
      questions.push({ problem: 'lost', text });
    } else if (copy !== undefined) {
      const text = `${isMissing}, but ${copy.topic} has a copy of it or its input. It is lost, unless that is a dead-letter topic.`;
      questions.push({ problem: 'lost', text, lines: [`dead-letters: [${copy.topic}]`] });
    } else missing.push(item);
  }
  return { ...account, missing, deadLettered, questions, excuses };
}

/**
 * Pairs missing items with similar unexpected ones, to report them as changed rather than lost. Pairing never excuses a
 * missing item.
 */
function explainChanges(account: Account, evidence: Evidence, isDiverted: boolean): Account {
  const { expected } = account;
  const { traits } = evidence;
  const pairs = pairUp(account.missing, account.unexpected, expected);
  const isMutable = expected.isTable || isRow(expected);
  const outdated = [...pairs].flatMap(([item, found]) =>
    isMutable && isEarlier(found, item, expected, evidence) ? item : [],
  );
  const formatOf = (item: Item): string => comparedFields(item, expected).map(withoutNumbers).join();
  const guessFor = (item: Item, found: Item): string | undefined => {
    if ((isDiverted || traits.has('bad-record')) && formatOf(item) === formatOf(found)) {
      return 'Is that a total or an offset, which a bad or dead-lettered record may affect?';
    }
    const mayBeOverwritten = traits.has('two-instances') && isMutable && !outdated.includes(item);
    return mayBeOverwritten ? 'Is that an old value, which the paused instance may write?' : undefined;
  };
  const changes = new Map([...pairs].filter((pair) => guessFor(...pair) === undefined));
  const questions = [...pairs].flatMap(([item, found]): Question[] =>
    changes.has(item)
      ? []
      : [{ problem: 'changed', text: `${describeItem(item)} became ${describeItem(found)}. ${guessFor(item, found)}` }],
  );
  // Allow extra output if some input failed, because the reference does not show what the application writes in that
  // case.
  const mayAdd =
    isDiverted || traits.has('bad-record') || hasFailedRequest(evidence) || isDeadLetterTopic(expected.topic, evidence);
  const paired = new Set(pairs.values());
  const extra = account.unexpected.filter((item) => !paired.has(item));
  const excuse = `${countItems(extra)} more in ${nameOf(expected)}, after input that failed`;
  return {
    ...account,
    missing: account.missing.filter((item) => changes.has(item) || !pairs.has(item)),
    unexpected: [...changes.values(), ...(mayAdd ? [] : extra)],
    changes,
    outdated: outdated.filter((item) => changes.has(item)),
    questions: [...account.questions, ...questions],
    excuses: [...account.excuses, ...(mayAdd && extra.length > 0 ? [excuse] : [])],
  };
}

/** Whether the reference had `found` before `item`, or whether it stems from earlier input. */
function isEarlier(found: Item, item: Item, expected: Expected, evidence: Evidence): boolean {
  const identify = identifier(expected);
  if (identify(found) === identify(item)) return false;
  if ([...expected.superseded, ...expected.items].some((each) => identify(each) === identify(found))) return true;
  const [before = [], after = []] = [found, item].map((each) => originsOf(each, evidence, expected.ignored).flat());
  return (
    before.length > 0 && before.every((a) => after.every((b) => sourceOf(a) === sourceOf(b) && a.offset! < b.offset!))
  );
}

/**
 * Excuses the reordering of outputs that come from different input partitions, because Kafka guarantees no order
 * between them.
 */
function explainOrder(account: Account, evidence: Evidence): Account {
  const { topic, ignored } = account.expected;
  const [kept, questions, excuses]: [Reordering[], Question[], string[]] = [
    [],
    [...account.questions],
    [...account.excuses],
  ];
  for (const reordering of account.reorderings) {
    const origins = reordering.expected.map((item) => originsOf(item, evidence, ignored));
    const sources = origins.flat(2).map(sourceOf);
    const share = (quantifier: 'some' | 'every'): boolean =>
      sources.length === 0 ||
      sources.some((source) =>
        origins.every((topics) => topics.some((records) => records[quantifier]((each) => sourceOf(each) === source))),
      );
    if (!share('some')) excuses.push(`the order in ${topic} of records that stem from different partitions`);
    else if (share('every') || !reordering.isStale) kept.push(reordering);
    else {
      const text = `${describeItem(reordering.expected.at(-1)!)} is out of order. Do that key's updates stem from several partitions?`;
      questions.push({ problem: 'stale', text });
    }
  }
  return { ...account, reorderings: kept, questions, excuses };
}

function sourceOf({ topic, partition }: Item): string {
  return `${topic} ${partition}`;
}
