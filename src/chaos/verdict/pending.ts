/** Decides which differences from the reference may still disappear, and how late. */
import { type ChaosFlags, hasDatabase } from '../options.ts';
import { countItems, isRow } from '../outputs/item.ts';
import type { PendingOutput } from '../run/timing.ts';
import { isAboutBatches } from './batches.ts';
import type { OutputDiff } from './classification.ts';
import { type Evidence, mayBeOverwritten } from './evidence.ts';
import { isAccepted, withoutAccepted } from './policy.ts';
import { partialEffects } from './requests.ts';
import { holdsRetries } from './retry-topics.ts';

/** Returns undefined if more time cannot improve the result. */
export function pendingIn(all: OutputDiff[], evidence: Evidence, flags: ChaosFlags): PendingOutput | undefined {
  const { mayStillSend, isCheckPassed, traits } = evidence;
  // The other outputs show when the work in a retry topic is done.
  const results = all.filter(({ expected }) => !holdsRetries(expected, evidence, flags));
  const diffs = results.map((diff) => withoutAccepted(diff, flags));
  // A changed value is only a warning if a paused instance or a repeated input has caused it.
  const isRepeated = traits.has('duplicate-input');
  const missing = diffs.flatMap(({ missing, outdated, changes }) => {
    const overwritten = new Set(outdated.filter((item) => mayBeOverwritten(item, evidence)));
    return missing.filter((item) => !(isRepeated ? changes : overwritten).has(item));
  });

  // Wait longer if the missing output may still be in a database, such as an outbox table, or in an instance that is
  // backing off. Silence does not show that no job will complete it, or will correct a total.
  const due = hasDatabase(flags) || mayStillSend || !traits.has('restarted') ? 'late' : 'soon';
  if (missing.length > 0) {
    return { what: `${countItems(missing)} of the reference`, due };
  }
  if (isCheckPassed === false) {
    return { what: '--check to pass', due: isRepeated ? 'soon' : due };
  }

  // An extra row may be pending work, such as a leased job. If the fault has added input, it is only a warning.
  const extraRows = diffs.flatMap(({ extra }) => extra).filter(isRow);
  const hasAddedInput = isRepeated || traits.has('bad-record');
  if (!hasAddedInput && extraRows.some((row) => !isAccepted('unexpected', flags, undefined, row))) {
    return { what: 'the state to match the reference', due };
  }

  const mayMatch = diffs.some((diff) => hasRevocableDifference(diff, evidence)) || partialEffects(diffs).length > 0;
  return mayMatch ? { what: 'the output to match the reference', due: 'soon' } : undefined;
}

function hasRevocableDifference(diff: OutputDiff, { traits }: Evidence): boolean {
  const { expected, unexpected, extra, duplicates, reorderings, idMismatches } = diff;
  const questions = diff.questions.filter((question) => !isAboutBatches(question));
  // Nothing takes back or excuses a record or a call that a bad record has caused.
  const isFinal = traits.has('bad-record') && !expected.isTable && !isRow(expected);
  const revocable = unexpected.length - (isFinal ? extra.length : 0);
  return revocable > 0 || [reorderings, idMismatches, questions, isRow(expected) ? duplicates : []].flat().length > 0;
}
