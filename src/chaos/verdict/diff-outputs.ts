/**
 * Classifies each difference between a run's output and the reference. It is excused if the user's configuration, a
 * documented convention or a run without faults explains it. If only a heuristic does, it becomes a question for the
 * user. The checkers judge the rest.
 */

import { runToEnd } from '../../common/platform/workers/executor.ts';
import { type ExpectedOutput, identifier } from '../outputs/expected.ts';
import { identityOf } from '../outputs/item.ts';
import { mapInSteps, type Steps } from '../outputs/steps.ts';
import { askAboutBatches } from './batches.ts';
import { classifyExtraItems, pairChangedItems, withdrawLettersOfChangedItems } from './changes.ts';
import type { OutputDiff } from './classification.ts';
import { excuseDeadLetters, proposedDestinations, withLetters } from './dead-letters.ts';
import type { Evidence } from './evidence.ts';
import { checkGeneratedIds, noteDuplicateIds } from './generated-ids.ts';
import { askAboutIgnoredValues } from './ignored-values.ts';
import { checkListOrder } from './list-order.ts';
import { askAboutSkippedUpdates, excuseOrderAcrossPartitions, excuseVaryingOrder } from './order.ts';
import { originsOf, wordsOfInput } from './origins.ts';
import { compareAcknowledged } from './requests.ts';

/** Returns one diff for each output of the reference. */
export function diffOutputs(reference: readonly ExpectedOutput[], evidence: Evidence): OutputDiff[] {
  return runToEnd(diffOutputsInSteps(reference, evidence));
}

/** Like `diffOutputs`, but yields between short steps, so that the broker can respond while a run is being judged. */
export function* diffOutputsInSteps(reference: readonly ExpectedOutput[], evidence: Evidence): Steps<OutputDiff[]> {
  // Most of the time goes into parsing items and finding their origins. Both are memoized, so do them ahead.
  yield* mapInSteps([...evidence.outputs.values(), ...evidence.baseline.values()].flat(), identityOf);
  for (const expected of reference) {
    yield* mapInSteps([...expected.items, ...(evidence.outputs.get(expected.topic) ?? [])], identifier(expected));
  }

  // Find what is missing, unexpected, duplicated or reordered. A failed request need not have had its effects.
  let diffs = reference.map((expected) => compareAcknowledged(expected, evidence));
  yield* findOriginsAhead(diffs, evidence);

  // A missing item is not lost if a dead letter holds it or its input.
  diffs = yield* excuseDeadLetters(diffs, reference, evidence);
  const hasDeadLetters = diffs.flatMap(withLetters).length > 0;
  const deadLetterOutputs = [...evidence.deadLetterOutputs, ...proposedDestinations(diffs)];
  yield;

  // An unexpected item is either another version of a missing one, or extra.
  for (const [index, diff] of diffs.entries()) {
    diffs[index] = yield* pairChangedItems(
      yield* withdrawLettersOfChangedItems(diff, evidence),
      evidence,
      hasDeadLetters,
    );
  }
  // An item that may be a dead letter already has its question.
  diffs = diffs.map((diff) => classifyExtraItems(diff, { ...evidence, deadLetterOutputs }, hasDeadLetters));
  yield;

  // The comparison has left out how an output is divided into batches.
  diffs = diffs.map(askAboutBatches);
  yield;

  // A missing PUT or DELETE may not matter if a later one replaces it.
  diffs = diffs.map(askAboutSkippedUpdates);

  // Kafka guarantees order only within a partition.
  diffs = diffs.map((diff) => excuseOrderAcrossPartitions(diff, evidence)).map(excuseVaryingOrder);
  yield;

  // The comparison has left out the order of rows.
  for (const [index, diff] of diffs.entries()) {
    diffs[index] = yield* checkListOrder(diff, evidence);
  }

  // It has also left out ignored fields, so check their values, and how generated IDs relate to each other.
  diffs = diffs.map(askAboutIgnoredValues);
  yield;
  diffs = checkGeneratedIds(diffs);
  yield;
  return diffs.map(noteDuplicateIds);
}

function* findOriginsAhead(diffs: readonly OutputDiff[], evidence: Evidence): Steps {
  yield;
  const inputs = [...evidence.readTopics].flatMap((topic) => evidence.outputs.get(topic) ?? []);
  for (const { expected, missing, unexpected, reorderings } of diffs) {
    if (missing.length + reorderings.length === 0) continue;
    yield* mapInSteps(inputs, wordsOfInput);
    yield* mapInSteps([...expected.items, ...unexpected], (item) => originsOf(item, evidence, expected.ignored));
  }
}
