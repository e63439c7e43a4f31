/** Accounts for every difference from the reference: it is either explained by evidence, undecidable, or a defect. */
import { compare, type Difference, type Expected, type Reordering, reorderings } from '../outputs/compare.ts';
import type { Item } from '../outputs/item.ts';
import type { Evidence } from './evidence.ts';
import { isAmong, isSideTopic, originsOf } from './origins.ts';

/** The inherited lists hold only the differences that nothing explains. */
export interface Account extends Difference {
  readonly expected: Expected;
  /** The absent effects of requests that were not acknowledged. */
  readonly unacknowledged: readonly Item[];
  readonly deadLettered: readonly Item[];
  /** Why some differences can be neither excused nor blamed on the application. */
  readonly doubt: string | undefined;
  readonly reorderings: readonly Reordering[];
}

export function accountFor(reference: readonly Expected[], evidence: Evidence): Account[] {
  const { outputs, requests, traits, writtenTopics } = evidence;
  const sideTopics = [...writtenTopics].filter((topic) => isSideTopic(topic, reference, evidence));
  const letters = sideTopics.flatMap((topic) => outputs.get(topic) ?? []);
  const isOptional = ({ request }: Item) => request !== undefined && !requests.get(request)?.isAcknowledged;
  const isRepeatable = ({ request }: Item) => (requests.get(request ?? 0)?.attempts ?? 0) > 1;
  const hasFailedRequest = [...requests.values()].some(
    ({ isAcknowledged, attempts }) => !isAcknowledged || attempts > 1,
  );
  // The reference does not show what the application should write for a bad record, or for a request that fails.
  const hasOtherInput = hasFailedRequest || traits.has('bad-record');

  return reference.map((expected) => {
    const actual = outputs.get(expected.topic) ?? [];
    const { missing, unexpected, duplicates } = compare(expected, actual, isOptional);
    const required = missing.filter((item) => !isOptional(item));
    const { deadLettered, isAmbiguous } = findDeadLetters(required, letters, expected, evidence);
    const lost = required.filter((item) => !deadLettered.includes(item));
    const mayHaveChanged =
      (hasFailedRequest && expected.isCumulative) || traits.has('bad-record') || deadLettered.length > 0;
    let doubt: string | undefined;
    if (isAmbiguous) doubt = 'the dead letters cannot be matched with the missing output';
    else if (mayHaveChanged && lost.length > 0 && lost.length <= unexpected.length) {
      doubt = 'input that failed may have changed other values';
    }
    const mayAdd = hasOtherInput || mayHaveChanged || doubt !== undefined || sideTopics.includes(expected.topic);
    const certain = { ...expected, items: expected.items.filter((item) => !isOptional(item) && !isRepeatable(item)) };
    return {
      expected,
      missing: doubt === undefined ? lost : [],
      unexpected: mayAdd ? [] : unexpected,
      duplicates: duplicates.filter((item) => !isRepeatable(item)),
      unacknowledged: missing.filter(isOptional),
      deadLettered,
      doubt,
      reorderings: (expected.isOrdered ? reorderings(certain, actual) : []).filter((each) =>
        hasOneSource(each.expected, expected, evidence),
      ),
    };
  });
}

function findDeadLetters(missing: readonly Item[], letters: readonly Item[], expected: Expected, evidence: Evidence) {
  if (letters.length === 0) return { deadLettered: [], isAmbiguous: false };
  const { items, ignored } = expected;
  const isKept = (origin: Item) => isAmong(letters, origin, evidence.outputs.get(origin.topic)!, []);
  const origins = (item: Item) => originsOf(item, evidence, ignored);
  const deadLettered = missing.filter(
    (item) => isAmong(letters, item, items, ignored) || origins(item).some((records) => records.every(isKept)),
  );
  const others = missing.filter((item) => !deadLettered.includes(item));
  return { deadLettered, isAmbiguous: others.length > 0 && others.every((item) => origins(item).flat().some(isKept)) };
}

/** Kafka orders only the records of one partition, so outputs that stem from several have no order to keep. */
function hasOneSource(items: readonly Item[], { ignored }: Expected, evidence: Evidence): boolean {
  const [first = [], ...others] = items.map((item) =>
    originsOf(item, evidence, ignored)
      .filter((records) => records.every(({ partition }) => partition === records[0]!.partition))
      .map(([record]) => `${record!.topic} ${record!.partition}`),
  );
  const isConsumed = originsOf(items[0]!, evidence, ignored).length > 0;
  return !isConsumed || first.some((source) => others.every((sources) => sources.includes(source)));
}
