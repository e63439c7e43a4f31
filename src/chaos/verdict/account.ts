/**
 * Classifies each difference between a run's output and the reference. It is excused if the user's configuration, a
 * documented convention or a run without faults explains it. If only a heuristic does, it becomes a question for the
 * user. The checkers judge the rest.
 */
import type { Expected } from '../outputs/expected.ts';
import { classifyExtraItems, pairChangedItems } from './changes.ts';
import type { Account } from './classification.ts';
import { excuseDeadLetters, mayBeDeadLettered } from './dead-letters.ts';
import type { Evidence } from './evidence.ts';
import { checkGeneratedIds, noteDuplicateIds } from './generated-ids.ts';
import { askAboutSkippedUpdates, excuseOrderAcrossPartitions } from './order.ts';
import { compareAcknowledged } from './requests.ts';

/** Returns one account for each output of the reference. */
export function accountFor(reference: readonly Expected[], evidence: Evidence): Account[] {
  // Find what is missing, unexpected, duplicated or reordered. A failed request need not have had its effects.
  let accounts = reference.map((expected) => compareAcknowledged(expected, evidence));

  // A missing item is not lost if a dead letter holds it or its input.
  accounts = accounts.map((account) => excuseDeadLetters(account, reference, evidence));
  const hasDeadLetters = accounts.some(mayBeDeadLettered);

  // An unexpected item is either another version of a missing one, or extra.
  accounts = accounts.map((account) => pairChangedItems(account, evidence, hasDeadLetters));
  accounts = accounts.map((account) => classifyExtraItems(account, evidence, hasDeadLetters));

  // A missing PUT or DELETE may not matter if a later one replaces it.
  accounts = accounts.map(askAboutSkippedUpdates);

  // Kafka guarantees order only within a partition.
  accounts = accounts.map((account) => excuseOrderAcrossPartitions(account, evidence));

  // The comparison has left out generated IDs, so check how they relate to each other.
  accounts = checkGeneratedIds(accounts);
  return accounts.map(noteDuplicateIds);
}
