/** Decides which differences from the reference may still disappear, and how late. */
import { type ChaosFlags, hasDatabase } from '../options.ts';
import { countItems, type Item, isRow } from '../outputs/item.ts';
import type { PendingOutput } from '../run/timing.ts';
import type { OutputDiff } from './classification.ts';
import { type Evidence, mayBeOverwritten } from './evidence.ts';
import { withoutAccepted } from './policy.ts';
import { partialEffects } from './requests.ts';
import { changedNumbersIn, shiftOf } from './totals.ts';

const SHORT_WAIT = 'if a later job corrects the total, set --timeout to wait for it';

/** Returns undefined if more time cannot improve the result. */
export function pendingIn(all: OutputDiff[], evidence: Evidence, flags: ChaosFlags): PendingOutput | undefined {
  const { crash, mayStillSend, isCheckPassed, traits } = evidence;
  const diffs = all.map((diff) => withoutAccepted(diff, flags));
  // A changed value is only a warning if a paused instance or a repeated input has caused it.
  const isRepeated = traits.has('duplicate-input');
  const missing = diffs.flatMap(({ missing, outdated, changes }) => {
    const overwritten = new Set(outdated.filter((item) => mayBeOverwritten(item, evidence)));
    return missing.filter((item) => !(isRepeated ? changes : overwritten).has(item));
  });

  // Wait longer if the missing output may still be in a database, such as an outbox table, or in an instance that is
  // backing off.
  const due = hasDatabase(flags) || mayStillSend || crash === undefined ? 'late' : 'soon';
  if (missing.length > 0) {
    const what = `${countItems(missing)} of the reference`;
    const isFinal = due === 'late' && hasFinalTotals(missing, diffs, evidence, flags);
    return isFinal ? { what, due: 'soon', note: SHORT_WAIT } : { what, due };
  }
  if (isCheckPassed === false) {
    return { what: '--check to pass', due: isRepeated ? 'soon' : due };
  }
  const mayMatch = diffs.some((diff) => hasRevocableDifference(diff, evidence)) || partialEffects(diffs).length > 0;
  return mayMatch ? { what: 'the output to match the reference', due: 'soon' } : undefined;
}

/** Whether the missing items stem from wrong totals, and nothing suggests that they will be corrected. */
function hasFinalTotals(missing: Item[], diffs: OutputDiff[], evidence: Evidence, flags: ChaosFlags): boolean {
  const numbers = diffs.flatMap(changedNumbersIn);
  // An extra row may be pending work, such as a leased job. A user who expects late output sets the timeout.
  const hasExtraRows = diffs.some(({ extra }) => extra.some(isRow));
  const mayResume = hasExtraRows || evidence.isPolling || evidence.mayStillSend || flags.timeout !== undefined;
  if (numbers.length === 0 || mayResume) {
    return false;
  }

  // Finishing pending work cannot correct a total that has too much already.
  const totals = new Set(numbers.map(({ item }) => item));
  if (missing.every((item) => totals.has(item)) && shiftOf(numbers, evidence)?.effect === 'doubled') {
    return true;
  }

  // A new instance has no retries in memory, so it can find unfinished work only in its database. The proxy shows that
  // it does not look there.
  return evidence.crash !== undefined && flags.proxy !== undefined && missing.every(isRow);
}

function hasRevocableDifference(diff: OutputDiff, { traits }: Evidence): boolean {
  const { expected, unexpected, extra, duplicates, reorderings, idMismatches, questions } = diff;
  // Nothing takes back or excuses a record or a call that a bad record has caused.
  const isFinal = traits.has('bad-record') && !expected.isTable && !isRow(expected);
  const revocable = unexpected.length - (isFinal ? extra.length : 0);
  return revocable > 0 || [reorderings, idMismatches, questions, isRow(expected) ? duplicates : []].flat().length > 0;
}
