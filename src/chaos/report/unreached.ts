/** Lists the effects and the input that no fault reaches, because the plan follows the reference. */
import { count } from '../../common/text/wording.ts';
import { FEW_RECORDS } from '../input/records.ts';
import type { ChaosFlags } from '../options.ts';
import { isInOutput } from '../outputs/scope.ts';
import type { Reference } from '../reference/reference.ts';

/** @param writtenTopics the topics that the application has written in runs with a fault */
export function unreachedBy(reference: Reference, flags: ChaosFlags, writtenTopics: ReadonlySet<string>): string[] {
  const { profile, backlog, waves } = reference;
  const gaps = profile.dependencies.flatMap(({ unreachedCalls }) => unreachedCalls.map((call) => `faults at ${call}`));

  const unwritten = unwrittenOutputs(reference, [...(flags.deadLetters ?? []), ...writtenTopics]);
  if (unwritten.length > 0) {
    const advice = 'add input that causes such a write, like a record that is retried or dead-lettered';
    gaps.push(`faults at writes to ${unwritten.join(', ')}, which the reference never makes (${advice})`);
  }

  const laterRecords = backlog.length - waves.flatMap(({ records }) => records).length;
  if (laterRecords > 0) {
    const which = `the ${count(laterRecords, 'record')} after each topic's first ${FEW_RECORDS}`;
    gaps.push(`crashes and failures at ${which} (move each kind of record to the front, and run again)`);
  }

  return gaps;
}

/** The declared and consumed topics, and the `others`, that are empty after a run without faults. */
function unwrittenOutputs({ init, waves, sample }: Reference, others: readonly string[]): string[] {
  const emptyTopics = (init.topics ?? []).filter(({ records }) => !records?.length).map(({ name }) => name);
  const inputTopics = waves.flatMap(({ records }) => records.map(({ topic }) => topic));
  const items = [...sample.topics.values()].flat();

  return [...new Set([...emptyTopics, ...others])].filter(
    (name) => !inputTopics.includes(name) && !items.some((item) => isInOutput(item, name)),
  );
}
