/** The reference is the specification: what the application does and writes in runs without faults. */

import { delivered, evenWaves, laterRequests, otherDeliveries, type Wave, wavesOf } from '../input/input.ts';
import {
  FEW_RECORDS,
  type InputRecord,
  isJsonObject,
  loadWorkload,
  topicsWithoutTombstones,
} from '../input/records.ts';
import { bothAnswers, listLine, parseAccept, type Setup, UntestableError } from '../options.ts';
import { compare, differenceOf, isEquivalent } from '../outputs/compare.ts';
import { type ExpectedOutput, exactly, valuesIn } from '../outputs/expected.ts';
import { isRecord, isRow, nameOf, type Outputs } from '../outputs/item.ts';
import { ignoreEntries, outputNameOf } from '../outputs/output-name.ts';
import { HAS_SIGNALS } from '../processes/process-tree.ts';
import type { Trait } from '../run/history.ts';
import type { Expectation } from '../run/run.ts';
import { resetAdvice } from './advice.ts';
import { agree, agreeWithout, attribute } from './agreement.ts';
import { agreeAcrossBatches } from './batches.ts';
import { profileCalls } from './calls.ts';
import type { DependencyProfile, Profile } from './profile.ts';
import { type Sample, takeSample } from './sample.ts';
import { foreignKeysOf, suspectedSequences, withProvenSequences } from './sequences.ts';

/** The first run leaves this request out. That reveals the fields that shift when a request fails, such as an ID. */
const OMITTED_REQUEST = 2;
/** Limits the time that it takes to feed a very large input. */
const MAX_PACED_WAVES = 100;
const NOTHING_KNOWN = {
  subscriptions: [],
  partitions: undefined,
  groups: undefined,
  isBatch: false,
  startupMs: 0,
  longestSilenceMs: 0,
};
/** The traits that belong to the application rather than to one run. */
const HABITS: readonly Trait[] = [
  'no-acks',
  'acks-1',
  'streams',
  'state-store',
  'transactions',
  'librdkafka-transactions',
  'long-retries',
];

export interface Reference extends Expectation, Pick<Sample, 'exits' | 'workMs'> {
  readonly profile: Profile;
  readonly traits: ReadonlySet<Trait>;
  readonly waves: readonly Wave[];
  /** The whole input if it is large, and otherwise empty. */
  readonly backlog: readonly InputRecord[];
  /** Whether this reference covers all of `backlog`, fed in small waves, instead of only its first few records. */
  readonly isPaced: boolean;
  readonly outputs: readonly ExpectedOutput[];
  /** The run whose output is expected. */
  readonly sample: Sample;
}

export async function establishReference(setup: Setup): Promise<Reference> {
  const { init, records, backlog } = await loadWorkload(setup);
  const requests = laterRequests(setup.flags);
  const isDriven = requests.length > 0;
  const isBatched = !isDriven && setup.flags.accept?.some((entry) => parseAccept(entry).problem === 'batched');
  const waves = wavesOf(records, requests);

  const first = await takeSample(setup, {
    expectation: { ...NOTHING_KNOWN, init },
    waves: wavesOf(
      records,
      requests.filter((request) => request !== OMITTED_REQUEST),
    ),
  });

  // The second run sends one request at a time, to see what each of them causes.
  const singly = [
    ...(records.length > 0 ? [{ records, requests: [] }] : []),
    ...requests.map((request) => ({ records: [], requests: [request] })),
  ];
  const causes = [1, ...singly.map((wave) => wave.requests[0])];
  const second = await takeSample(setup, {
    expectation: first.expectation,
    earlier: first,
    ...(isDriven ? { waves: singly, isComplete: hasShareOf(first.outputs, causes) } : { waves }),
  });

  const traits = new Set(HABITS.filter((trait) => second.history.traits.has(trait)));
  if ([...first.history.joinedGroups].some((group) => !second.history.joinedGroups.has(group))) {
    traits.add('random-group');
  }
  // Only the first run starts without committed offsets.
  if (first.history.traits.has('lists-latest')) traits.add('lists-latest');

  const outputs = Array.from(new Set([...first.outputs.keys(), ...second.outputs.keys()]), (topic) =>
    expectedOf(setup, second, topic, isDriven ? causes : undefined),
  );
  const reference: Reference = {
    ...second.expectation,
    groups: first.groups.filter((group) => second.groups.includes(group)),
    exits: second.exits,
    workMs: first.workMs,
    profile: {
      ...profileOf(first, second),
      records: records.length > 0,
      requests: isDriven,
      json: records.some(isJsonObject),
      backlog: backlog.length > 0,
      deliveries: isDriven || second.expectation.isBatch ? new Map() : otherDeliveries(waves),
      lacksTombstones: topicsWithoutTombstones([...records, ...backlog]).length > 0,
      cluster: setup.flags.brokers !== undefined,
      dependencies: dependenciesOf(setup, first, second),
    },
    traits,
    waves,
    backlog,
    isPaced: false,
    outputs,
    sample: second,
  };

  // With `--drive`, the first run omitted a request. A third run is needed to find the fields that vary with identical
  // input.
  const agreed = (isDriven ? await confirmReference(setup, reference) : reference).outputs.map((expected) => {
    const other = first.outputs.get(expected.topic) ?? [];
    if (isDriven) return agreeWithout(OMITTED_REQUEST, expected, other, traits);
    return isBatched ? agreeAcrossBatches(expected, other, reference) : agree(expected, other, traits);
  });
  checkStateChanges(setup, agreed, second);
  const established = { ...reference, outputs: agreed };
  // Without other batches to compare, each run would wait for the items of the reference.
  return isBatched ? confirmReference(setup, established) : established;
}

/**
 * Runs without faults again, and ignores the IDs and timestamps that differ. A date may have agreed so far by chance.
 * There is one run for each other delivery, which also reveals output that depends on the batches, and the values that
 * rows and keys have between the usual waves.
 */
export async function confirmReference(setup: Setup, reference: Reference): Promise<Reference> {
  const { sample, waves, traits, isPaced, profile } = reference;
  const sampling = { expectation: sample.expectation, earlier: sample, isPaced };
  let { outputs } = reference;

  if (isPaced || profile.deliveries.size === 0) {
    const all = {
      records: waves.flatMap(({ records }) => records),
      requests: waves.flatMap(({ requests }) => requests),
    };
    const other = await takeSample(setup, { ...sampling, waves: isPaced ? waves : [all] });
    return { ...reference, outputs: outputs.map((each) => agree(each, other.outputs.get(each.topic) ?? [], traits)) };
  }

  for (const delivery of profile.deliveries.keys()) {
    const other = await takeSample(setup, { ...sampling, waves: delivered(waves, delivery) });
    const stages = [...other.snapshots, other.outputs];
    outputs = outputs.map((each) => ({
      ...agreeAcrossBatches(each, other.outputs.get(each.topic) ?? [], reference),
      interim: [...each.interim, ...stages.flatMap((all) => all.get(each.topic) ?? [])],
    }));
  }
  return { ...reference, outputs };
}

/**
 * Establishes the reference for a large input. The input is fed in small waves, so that a bug that appears only under a
 * backlog does not affect the expected output.
 */
export async function establishBacklogReference(setup: Setup, ordinary: Reference): Promise<Reference> {
  const { backlog, sample: earlier, outputs: known, profile } = await confirmReference(setup, ordinary);
  const waves = evenWaves(backlog, Math.min(Math.ceil(backlog.length / FEW_RECORDS), MAX_PACED_WAVES));
  const sample = await takeSample(setup, { expectation: earlier.expectation, earlier, waves, isPaced: true });
  const outputs = Array.from(sample.outputs.keys(), (topic) => {
    const { items, superseded, inputValues, otherRuns, ...strict } = expectedOf(setup, sample, topic, undefined);
    return { ...strict, ...known.find((each) => each.topic === topic), items, superseded, inputValues, otherRuns };
  });
  return { ...ordinary, profile: { ...profile, requests: false }, waves, isPaced: true, outputs, sample };
}

/**
 * Finds the IDs that come from a database sequence, by running with only the last key's records and seeing which IDs
 * change.
 */
export async function findSequences(setup: Setup, reference: Reference): Promise<Reference> {
  const { sample, waves, outputs } = reference;
  const all = waves.flatMap(({ records }) => records);
  const ofLastKey = all.filter(({ key }) => key?.base64 === all.at(-1)?.key?.base64);
  const records = ofLastKey.length < all.length ? ofLastKey : all.slice(1);
  if (records.length === 0) return reference;
  // Skip `--check`, which expects the output of the whole input.
  const { check: _, ...flags } = setup.flags;
  const sampling = { expectation: sample.expectation, waves: [{ records, requests: [] }] };
  const partial = await takeSample({ ...setup, flags }, sampling).catch((failure: unknown) => {
    if (!(failure instanceof UntestableError)) throw failure;
    const entries = outputs.flatMap((each) =>
      suspectedSequences(each).flatMap((path) => ignoreEntries(path, each.items, outputs)),
    );
    const { ignore = [], reject = [] } = flags;
    const suspects = outputs.filter((each) => suspectedSequences(each).length > 0).flatMap(({ items }) => items);
    const problems = suspects.map((item) => `changed in ${outputNameOf(item, outputs)}`);
    if (problems.every((entry) => reject.includes(entry))) return undefined;

    const answers = bothAnswers(
      [listLine('ignore', [...ignore, ...entries])],
      listLine('reject', [...reject, ...problems]),
    );
    throw new UntestableError(`IDs changed after a fault. Do they come from a sequence?\n${answers}`);
  });
  if (partial === undefined) return reference;
  return {
    ...reference,
    outputs: outputs.map((each) => withProvenSequences(each, partial.outputs.get(each.topic) ?? [])),
  };
}

/** @param causes the request, if any, that preceded each snapshot and the end */
function expectedOf(
  { flags }: Setup,
  sample: Sample,
  topic: string,
  causes: readonly (number | undefined)[] | undefined,
): ExpectedOutput {
  const { outputs, snapshots, history, compactedTopics } = sample;
  const isTable = isRecord({ topic }) && (history.traits.has('state-store') || compactedTopics.includes(topic));
  const stages = causes?.map((request, index) => ({ request, items: (snapshots[index] ?? outputs).get(topic) ?? [] }));
  const items = stages === undefined ? (outputs.get(topic) ?? []) : attribute(stages, isTable);
  const superseded = snapshots.flatMap((each) => differenceOf(items, each.get(topic) ?? []).unexpected);
  const inputTopics = [...history.readTopics].filter((name) => !history.writtenTopics.has(name));

  return {
    ...exactly(topic, items),
    superseded,
    ignored: flags.ignore ?? [],
    foreignKeys: foreignKeysOf(topic, outputs),
    inputValues: valuesIn(inputTopics.flatMap((name) => sample.topics.get(name) ?? [])),
    isTable,
    isOrdered: !isRow({ topic }),
  };
}

/**
 * Returns a function that estimates whether a request's output is complete, assuming that each request adds an equal
 * share of the first run's output. If a request adds less, the run merely waits longer.
 */
function hasShareOf(total: Outputs, causes: readonly (number | undefined)[]) {
  const start = causes.indexOf(OMITTED_REQUEST);
  const later = causes.length - start - 1;
  return (outputs: Outputs, snapshots: readonly Outputs[]): boolean =>
    [...total].every(([topic, { length }]) => {
      const size = (each: Outputs | undefined): number => each?.get(topic)?.length ?? 0;
      if (snapshots.length < start) return snapshots.length === 0 && size(outputs) >= Math.floor(length / (later + 1));
      return size(outputs) - size(snapshots.at(-1)) >= Math.floor((length - size(snapshots[start - 1])) / later);
    });
}

function profileOf(first: Sample, second: Sample): Pick<Profile, 'steps' | 'signals' | 'group' | 'commits'> {
  const steps = first.steps.flatMap((counted) => {
    const other = second.steps.find(({ api, topic }) => api === counted.api && topic === counted.topic);
    return other === undefined ? [] : [{ ...counted, count: Math.min(counted.count, other.count) }];
  });
  return {
    steps,
    signals: HAS_SIGNALS,
    group: second.history.joinedGroups.size > 0,
    commits: second.groups.length > 0,
  };
}

function dependenciesOf({ flags }: Setup, first: Sample, second: Sample): DependencyProfile[] {
  const input = [...second.history.readTopics].flatMap((topic) => second.topics.get(topic) ?? []);

  return second.dependencies.map((dependency, index) => {
    const { port, isApi } = dependency;
    const profile = profileCalls(first.dependencies[index]!, dependency, input);
    const hasWrites = isApi ? profile.calls.some(({ isWrite }) => isWrite) : flags.state !== undefined;
    return { ...profile, port, isApi, hasWrites };
  });
}

/**
 * Throws if the `--state` rows already existed before any input. Rows left over from the previous run would hide any
 * loss.
 */
function checkStateChanges(
  { flags }: Setup,
  outputs: readonly ExpectedOutput[],
  { snapshots: [initial] }: Sample,
): void {
  const states = outputs.filter((each) => isRow(each) && each.items.length > 0);
  const unchanged = states.find((state) => isEquivalent(compare(state, initial?.get(state.topic) ?? [])));
  if (unchanged === undefined) return;
  throw new UntestableError(
    `${nameOf(unchanged)} prints the same before and after the input, so it cannot show a loss. ${resetAdvice(flags)}`,
  );
}
