/**
 * A control is a run that matches a failed run in everything but the fault. Output that differs from the reference
 * in the control too is no evidence against the application (ADR 0141).
 */
import { linesToAdd, listLine, type Setup, UntestableError } from '../options.ts';
import type { Difference } from '../outputs/compare.ts';
import type { ExpectedOutput } from '../outputs/expected.ts';
import { isRow, nameOf } from '../outputs/item.ts';
import type { Conditions } from '../run/run.ts';
import { DEFAULT_SETTLE_MS, IDLE_SETTLE_PERIODS, seconds } from '../run/timing.ts';
import { agree, examplesOf, varyingEntries } from './agreement.ts';
import { excuseGeneratedFields } from './generated-fields.ts';
import type { Reference } from './reference.ts';
import { type Sample, takeSample } from './sample.ts';

/**
 * The outputs that keep a run from passing, each with the kinds of differences for which it is blamed. One that is only
 * out of order has none.
 */
export type Suspects = ReadonlyMap<string, readonly (keyof Difference)[]>;

/** What a control has written, and what it is compared with. */
export interface Comparison {
  readonly reference: Pick<Reference, 'outputs' | 'traits' | 'longestSilenceMs'>;
  readonly control: Pick<Sample, 'outputs' | 'workMs' | 'longestSilenceMs'>;
  /** Other outputs, and other kinds of differences, do not explain the failure. So they are not compared. */
  readonly suspects: Suspects;
  readonly flags: Setup['flags'];
}

/**
 * Makes the control, and returns the reference with the IDs and timestamps excused that differ in it. Rejects with an
 * `UntestableError` that has the line to add if it differs in other ways.
 */
export async function runControl(
  setup: Setup,
  reference: Reference,
  { instance, schedule }: Conditions,
  suspects: Suspects,
): Promise<Reference> {
  const { sample, waves, isPaced } = reference;
  const { flags, onProgress } = setup;
  const sampling = { expectation: sample.expectation, earlier: sample, waves, isPaced };

  // Change the instance alone first, because a difference that it causes needs another line than one that time causes.
  if (instance === 2) {
    onProgress('Running without faults again, as instance 2');
    const control = await takeSample({ ...setup, instance }, sampling).catch(explainSecondInstance);
    checkInstance({ reference, control, suspects, flags });
  }

  onProgress(`Running without faults again, for as long as that run (${seconds(schedule.endMs)})`);
  // With a large input, the way in which it arrives is the fault.
  const releasesMs = isPaced ? [] : schedule.releasesMs;
  const control = await takeSample(
    { ...setup, instance },
    { ...sampling, schedule: { ...schedule, releasesMs } },
  ).catch(explainLongRun);
  return { ...reference, outputs: agreeOverTime({ reference, control, suspects, flags }) };
}

const explainSecondInstance = explainedBy(
  'the run failed after a second instance took over, and a run of that instance without faults is needed to judge it.',
  'Let all commands use $CHAOS_INSTANCE to find its ports and directories, or skip the fault pause.',
);

const explainLongRun = explainedBy(
  'a run without faults that lasts as long as the failed one fails too, so the fault cannot be blamed.',
  'If data, a session or a token expires in that time, make it last longer than any run.',
);

/** Returns a function that rethrows the failure of a control, after the reason for that run. */
function explainedBy(reason: string, advice: string): (failure: unknown) => never {
  return (failure) => {
    if (!(failure instanceof UntestableError)) throw failure;
    const lines = [reason, `${advice} That run ended as follows:`, failure.message];
    throw new UntestableError(lines.join('\n'), failure.log);
  };
}

/** Throws if instance 2 writes other output than instance 1. An instance's ID is not excused like a generated one. */
export function checkInstance(comparison: Comparison): void {
  const explain = (expected: ExpectedOutput, difference: Difference): UntestableError => {
    const ignore = ignoreLine(comparison, expected, difference, 'only if it names the instance');
    const advice = ignore.length > 0 ? linesToAdd(...ignore) : 'Let both instances write the same output.';
    return notTheFault('as instance 2', difference, `Make sure that --before also resets that instance. ${advice}`);
  };
  agreeOnSuspects(comparison, (expected) => expected, explain);
}

/** Throws if the output depends on how long a run lasts, or on when its input arrives. */
export function agreeOverTime(comparison: Comparison): ExpectedOutput[] {
  return agreeOnSuspects(comparison, excuseGeneratedFields, (expected, difference) =>
    notTheFault('that lasts as long as the failed one', difference, adviceOnTime(comparison, expected, difference)),
  );
}

function adviceOnTime(comparison: Comparison, expected: ExpectedOutput, difference: Difference): string {
  const hasFewerItems = difference.missing.length > difference.unexpected.length;
  // A longer `settle` would let the rows expire in the reference too, and then their loss would pass.
  if (hasFewerItems && isRow(expected)) {
    return `Rows of ${nameOf(expected)} seem to expire. Make them last longer than any run, such as an hour.`;
  }

  const settle = hasFewerItems ? [] : settleLines(comparison);
  if (settle.length > 0) {
    return `The application resumes work after a silence, which the reference must wait for. ${linesToAdd(...settle)}`;
  }
  const ignore = ignoreLine(comparison, expected, difference, 'only if it may vary');
  const alternative = ignore.length > 0 ? ` Or ignore the field. ${linesToAdd(...ignore)}` : '';
  return `The output depends on when the input arrives. Make the timers of the application longer than any run.${alternative}`;
}

function agreeOnSuspects(
  { reference, control, suspects }: Comparison,
  excuse: typeof excuseGeneratedFields,
  explain: (expected: ExpectedOutput, difference: Difference) => UntestableError,
): ExpectedOutput[] {
  return reference.outputs.map((each) => {
    const kinds = suspects.get(each.topic);
    if (kinds === undefined) return each;

    return agree(each, control.outputs.get(each.topic) ?? [], reference.traits, excuse, (expected, difference) =>
      kinds.some((kind) => difference[kind].length > 0) ? explain(expected, difference) : undefined,
    );
  });
}

/** The lines that make the reference wait for all that the control has done. Empty if it has waited long enough. */
function settleLines({ reference, control, flags }: Comparison): string[] {
  const { settle = DEFAULT_SETTLE_MS, timeout = Number.POSITIVE_INFINITY } = flags;
  const waitedMs = Math.min(IDLE_SETTLE_PERIODS * settle, timeout);
  // Input that arrives while a timer is running splits the silence, so the control may have seen only half of it.
  if (control.longestSilenceMs <= Math.max(waitedMs / 2, reference.longestSilenceMs)) return [];

  // No timer can be longer than the time from the first input to the last output.
  const settleSeconds = Math.floor(Math.max(control.workMs, waitedMs) / IDLE_SETTLE_PERIODS / 1000) + 1;
  const waitSeconds = IDLE_SETTLE_PERIODS * settleSeconds;
  return [`settle: ${settleSeconds}s`, ...(timeout < 1000 * waitSeconds ? [`timeout: ${waitSeconds}s`] : [])];
}

function ignoreLine({ flags }: Comparison, expected: ExpectedOutput, difference: Difference, comment: string) {
  const entries = varyingEntries(expected, difference);
  return entries.length === 0 ? [] : [`${listLine('ignore', [...(flags.ignore ?? []), ...entries])}   # ${comment}`];
}

function notTheFault(condition: string, difference: Difference, advice: string): UntestableError {
  const heading = `a run without faults ${condition} also differs from the reference, so the fault cannot be blamed.`;
  return new UntestableError([heading, ...examplesOf(difference, 'the reference', 'that run'), advice].join('\n'));
}
