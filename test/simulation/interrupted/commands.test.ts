/**
 * Kills each command that has several steps after its first, second, … last change, and checks that:
 *
 * 1. if the cluster is in neither its initial nor its final state, health or the command's own status says so;
 * 2. nothing happens later that the operator was not shown;
 * 3. a rerun reaches the same state as an uninterrupted run.
 *
 * `samsa cluster recover` sends no requests. quorum-recovery.test.ts interrupts it after each disk operation.
 */
import { expect, test } from 'vitest';
import * as samsa from '../../../src/cli/commands/actions.ts';
import { isLong, isTried } from '../../support/long.ts';
import { type Command, runCommand } from './operator.ts';
import { SCENARIOS } from './scenarios.ts';
import { differences, recordsOf, type Stage, type State, stateOf, warningsOf } from './stage.ts';

/** The default of `Stage.settleMs`. */
const SETTLE_MS = 5_000;
/** How long a settled cluster is watched for further changes. */
const WATCH_MS = 6_000;
const PROPAGATION_MS = 100;
/** The gate tries every fourth change, and `npm test -- --long` the others. */
const STRIDE = 4;
/** The gate skips these scenarios, which share their steps with others. */
const LONG_ONLY = /from three replicas|-p 2|--stop|--no-wait/;

/** What an uninterrupted run shows. */
interface Reference {
  readonly initial: State;
  readonly final: State;
  readonly records: State;
  readonly changes: readonly string[];
  /** The warnings that remain when the command is complete. They say nothing about an interruption. */
  readonly warnings: readonly string[];
  /** The output of `--dry-run` when the command is complete. */
  readonly dryRun: string;
}

function finish<T>({ world }: Stage, work: Promise<T>): Promise<T> {
  return world.time.finish(work, 300_000);
}

async function run(stage: Stage, lastChange?: number) {
  const running = runCommand(stage.client, (terminal) => stage.command(terminal, false), lastChange);
  const outcome = await finish(stage, running);
  await stage.world.run(PROPAGATION_MS);
  return outcome;
}

async function outputOf(stage: Stage, command: Command): Promise<string> {
  return (await finish(stage, runCommand(stage.client, command))).output;
}

function readRecords(stage: Stage): Promise<State> {
  return stage.readRecords?.() ?? finish(stage, recordsOf(stage));
}

function dryRunOf(stage: Stage): Promise<string> {
  return outputOf(stage, (terminal) => stage.command(terminal, true));
}

async function uninterrupted(stage: Stage): Promise<Reference> {
  const initial = await finish(stage, stateOf(stage));
  const { end, output, changes } = await run(stage);
  expect(end, output).toBe('succeeded');
  await stage.world.run(stage.settleMs ?? SETTLE_MS);

  const final = await finish(stage, stateOf(stage));
  expect(final).not.toEqual(initial);
  const records = await readRecords(stage);
  const warnings = await finish(stage, warningsOf(stage));
  return { initial, final, records, changes, warnings, dryRun: await dryRunOf(stage) };
}

/** Checks the first property. Returns the state, and whether the operator sees that something is under way. */
async function inspect(stage: Stage, reference: Reference, report: (violation: string) => void) {
  const state = await finish(stage, stateOf(stage));
  const warnings = await finish(stage, warningsOf(stage));
  const isMoving = !(await outputOf(stage, samsa.listMoves)).includes('no reassignments');
  const isShown = isMoving || warnings.some((text) => !reference.warnings.includes(text));

  const done = differences(state, reference.initial);
  const left = differences(state, reference.final);
  if (isShown || done.length === 0 || left.length === 0) return { state, isShown };

  // Health is silent about a throttle that slows nothing down, because it may be deliberate.
  const isThrottleListed = !(await outputOf(stage, samsa.showThrottles)).includes('nothing is throttled');
  const unlisted = left.filter((key) => !(isThrottleListed && key.includes('.throttled.')));
  const temporary = unlisted.filter((key) => done.includes(key));
  if (temporary.length > 0) {
    report(`health does not show the temporary ${temporary.join(', ')}`);
  } else if (unlisted.length > 0 && (await dryRunOf(stage)) === reference.dryRun) {
    report(`neither health nor --dry-run shows the unfinished ${unlisted.join(', ')}`);
  }
  return { state, isShown };
}

/** Checks the first two properties while nobody reruns the command. */
async function leaveAlone(stage: Stage, reference: Reference, report: (violation: string) => void): Promise<void> {
  const killed = await inspect(stage, reference, report);
  await stage.world.run(stage.settleMs ?? SETTLE_MS);
  const settled = await inspect(stage, reference, report);
  const unannounced = killed.isShown ? [] : differences(killed.state, settled.state);
  if (unannounced.length > 0) report(`nothing announced the change of ${unannounced.join(', ')}`);

  await stage.world.run(WATCH_MS);
  const late = differences(settled.state, await finish(stage, stateOf(stage)));
  if (late.length > 0) report(`${late.join(', ')} changed long after the command was killed`);
}

/** Checks the third property. */
async function rerun(stage: Stage, reference: Reference, report: (violation: string) => void): Promise<void> {
  const left = differences(await finish(stage, stateOf(stage)), reference.final);
  const { end, output } = await run(stage);
  // A command may refuse to repeat what is complete, such as starting a mirror.
  if (end !== 'succeeded' && left.length > 0) report(`the rerun failed: ${output}`);

  const afterRerun = await finish(stage, stateOf(stage));
  if (stage.copiesInBackground) await stage.world.run(stage.settleMs ?? SETTLE_MS);
  const state = { ...afterRerun, ...(await readRecords(stage)) };
  const expected = { ...reference.final, ...reference.records };
  for (const key of differences(state, expected)) report(`the rerun left ${key}=${state[key]}, not ${expected[key]}`);
}

test.each(Object.entries(SCENARIOS).filter(([name]) => isLong || !LONG_ONLY.test(name)))(
  'samsa %s can be killed after any change',
  { tags: 'both' },
  async (name, prepare) => {
    const reference = await uninterrupted(await prepare());
    const violations = new Set<string>();
    for (const [index, change] of reference.changes.entries()) {
      if (!isLong && !isTried(index, STRIDE)) continue;
      const report = (violation: string) => void violations.add(`change ${index + 1} (${change}): ${violation}`);
      const stage = await prepare();
      // Send the same requests as before the uninterrupted run, so that the seed gives the same history.
      await finish(stage, stateOf(stage));
      expect((await run(stage, index + 1)).end).toBe('killed');

      // The long run repeats the gate's cases with an immediate rerun, which finds the earlier work still in progress.
      if (isTried(index, STRIDE) || LONG_ONLY.test(name)) await leaveAlone(stage, reference, report);
      await rerun(stage, reference, report);
    }
    expect([...violations]).toEqual([]);
  },
);
