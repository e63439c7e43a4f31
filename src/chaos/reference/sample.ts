/** Runs the application once without faults, and records what it does. */
import { ConfigResourceType } from '../../../protocol/constants.ts';
import type { ApplicationFinding } from '../../../protocol/samsa/diagnostics.ts';
import { partitionName } from '../../../protocol/topic-partition.ts';
import { sleep } from '../../common/async/sleep.ts';
import type { InitTopic } from '../../services/init/init-state.ts';
import type { Wave } from '../input/input.ts';
import { hasDatabase, type Setup, UntestableError } from '../options.ts';
import { isRecord, type Outputs } from '../outputs/item.ts';
import { repeatIfFrozen } from '../run/freezes.ts';
import type { History, StepCount } from '../run/history.ts';
import { type OutputSnapshot, readOutputs, readWrites } from '../run/read-outputs.ts';
import { type Expectation, failureOf, Run, type Schedule } from '../run/run.ts';
import type { PendingOutput, WaitOutcome } from '../run/timing.ts';
import { route } from '../test-broker.ts';
import { CRASH_ADVICE, noOutput, notWorking, resetAdvice, watchStart } from './advice.ts';
import type { CallLog } from './calls.ts';

/** Kafka Streams keeps its state in such topics, prefixed with its group ID. Their content depends on timing. */
const STREAMS_TOPIC = /-(changelog|repartition)$|-subscription-(registration|response)(-\d+)?-topic$/;
/** The same for Quix Streams. */
const QUIX_TOPIC = /^(changelog|repartition)__/;
const AS_LONG = 'as long as the run with the fault did';

export interface Sample {
  /** What the next run can expect. */
  readonly expectation: Expectation;
  readonly history: History;
  /** The requests at which a fault can be injected, excluding those sent during startup and shutdown. */
  readonly steps: readonly StepCount[];
  /** The groups that committed while it ran. */
  readonly groups: readonly string[];
  /** Whether the application ended by itself. */
  readonly exits: boolean;
  /** The time from its first input to its last progress. */
  readonly workMs: number;
  /** The longest silence in this run after which it made progress. */
  readonly longestSilenceMs: number;
  readonly outputs: Outputs;
  /** All topics that it has read or written, including those that are not compared. */
  readonly topics: Outputs;
  /** The outputs before each wave. */
  readonly snapshots: readonly Outputs[];
  readonly compactedTopics: readonly string[];
  readonly dependencies: readonly DependencySample[];
  /** The total number of round trips to databases and APIs. */
  readonly roundTrips: number;
  readonly findings: readonly ApplicationFinding[];
}

interface DependencySample extends CallLog {
  readonly port: number;
  readonly isApi: boolean;
}

export interface SampleOptions {
  readonly expectation: Expectation;
  readonly waves: readonly Wave[];
  readonly earlier?: Sample;
  /** Whether each wave waits until the outputs have stopped changing. */
  readonly isPaced?: boolean;
  /** Whether the outputs have all that the input so far should cause. If given, each wave waits for that. */
  readonly isComplete?: (outputs: Outputs, snapshots: readonly Outputs[]) => boolean;
  /** If given, no wave follows the previous one sooner than in that schedule, and neither does the end. */
  readonly schedule?: Schedule;
}

/** Rejects with an `UntestableError` unless the application processes the input, and the user's commands succeed. */
export async function takeSample(setup: Setup, sampling: SampleOptions): Promise<Sample> {
  const result = await repeatIfFrozen(setup, () => runWithoutFaults(setup, sampling));
  if ('expectation' in result) return result;

  const sample = await takeSample(setup, { ...sampling, expectation: result });
  if (!result.isBatch) sample.history.traits.add('lists-latest');
  return sample;
}

/** Resolves to a corrected expectation if the run must be made again with it. */
function runWithoutFaults(setup: Setup, sampling: SampleOptions): Promise<Sample | Expectation> {
  const { expectation, waves, earlier, schedule } = sampling;
  const isRepeated = earlier !== undefined;
  return Run.of(setup, expectation, waves, async (run): Promise<Sample | Expectation> => {
    const { history, input } = run;
    const watch = isRepeated ? async () => {} : watchStart(run);
    const snapshots: Outputs[] = input.isUpfront ? [(await readOutputs(run)).outputs] : [];
    const isUp = await run.warmUp(watch);
    if (!input.isUpfront) history.steps.clear();
    const readDependencies = watchDependencies(run);

    const isReady = async (): Promise<boolean> => {
      await watch();
      return run.isReady;
    };
    let ending: WaitOutcome = isUp ? await run.timing.wait('the application to start', isReady) : 'stalled';
    const startedMs = setup.clock.monotonic();
    if (ending === 'done') ending = await feed(run, sampling, snapshots);

    const exits = run.app.exit === 0;
    const isEarlyExit = exits && !input.isUpfront && !input.isDriven && (input.hasMore || run.unfetched !== undefined);
    if (isEarlyExit) return { ...expectation, isBatch: true };

    const hasFailedRequest = run.requests.acknowledged.length < run.requests.outcomes.size;
    if (!(ending === 'done' || exits) || !history.hasRecords || hasFailedRequest) {
      throw await notWorking(run, ending, isRepeated);
    }

    // The input arrived before a consumer that starts at the latest offset was ready. Record its partitions, so that
    // the next run waits until it fetches them.
    if (expectation.partitions === undefined && history.traits.has('skipped-input')) return learn(run, expectation);

    const workMs = setup.clock.monotonic() - run.timing.stalledMs - startedMs;
    const dependencies = readDependencies();
    // A database can expire rows after the application has exited.
    if (exits && schedule !== undefined && hasDatabase(setup.flags)) {
      run.timing.status = AS_LONG;
      await sleep(setup.clock, Math.max(0, schedule.endMs - run.conditions.schedule.endMs), setup.signal);
    }
    return { ...(await conclude(run, expectation, isRepeated)), dependencies, history, exits, workMs, snapshots };
  });
}

/** Call this when the application has started, and the returned function before it shuts down. */
function watchDependencies({ network, input, requests }: Run): () => DependencySample[] {
  const startupCalls = network.dependencies.map(({ api }) => api?.lines.length);
  const startupRequests = requests.outcomes.size;

  return () =>
    network.dependencies.map(({ proxy, api }, index) => ({
      port: proxy.port,
      isApi: api !== undefined,
      all: api?.lines ?? [],
      ofInput: api?.lines.slice(startupCalls[index]) ?? [],
      inputCount: input.recordCount + requests.outcomes.size - startupRequests,
    }));
}

/** Releases all input, and waits until the application has finished. */
async function feed(
  run: Run,
  { earlier, isComplete, isPaced, schedule }: SampleOptions,
  snapshots: Outputs[],
): Promise<WaitOutcome> {
  const { input, history, setup } = run;
  const awaiting = (isEnough: (outputs: Outputs) => boolean) => async (): Promise<PendingOutput | undefined> =>
    isEnough((await readOutputs(run)).outputs) ? undefined : { what: 'any further output', due: 'soon' };
  const waitUntil = followSchedule(run);
  const releaseInput = async (): Promise<void> => {
    await waitUntil(schedule?.releasesMs[input.releasesMs.length]);
    const { outputs } = await readOutputs(run);
    if (isPaced && !run.timing.hasPaused) return;
    snapshots.push(outputs);
    await input.release();
  };

  while (isComplete !== undefined && input.hasMore) {
    const outstanding = awaiting((outputs) => isComplete(outputs, snapshots));
    const ending = await run.finish('reference', {
      hasMoreInput: () => false,
      hasBacklog: async () => false,
      outstanding,
    });
    if (ending !== 'done') return ending;
    await releaseInput();
  }

  // Only a long silence shows that the first run has finished. Later ones know how much output to expect.
  const isAsEarlier = (outputs: Outputs): boolean =>
    !isPaced &&
    earlier?.exits === false &&
    (isComplete?.(outputs, snapshots) ?? true) &&
    (setup.flags.check === undefined || earlier.outputs.size > 0) &&
    [...earlier.outputs].every(([topic, { length }]) => (outputs.get(topic)?.length ?? 0) >= length);
  const hasBacklog = async (): Promise<boolean> => {
    const groups = earlier?.groups.length ?? Math.min(history.joinedGroups.size, 1);
    return history.hasRecords && (history.committingGroups.size < groups || (await run.backlog()) !== undefined);
  };
  const finish = () => run.finish('reference', { releaseInput, hasBacklog, outstanding: awaiting(isAsEarlier) });
  const ending = await finish();
  if (schedule === undefined || ending !== 'done') return ending;

  await waitUntil(schedule.endMs);
  return finish();
}

/** Returns a function that waits until a time of a schedule. If the run is late, all later times shift with it. */
function followSchedule(run: Run): (timeMs: number | undefined) => Promise<void> {
  const { clock } = run.setup;
  let startMs = run.app.startedMs;
  let readMs = 0;
  // Only a reading shows when the state changes.
  const observe = async (): Promise<boolean> => {
    if (clock.monotonic() - readMs >= run.timing.settleMs) {
      await readOutputs(run);
      readMs = clock.monotonic();
    }
    return false;
  };

  return async (timeMs) => {
    if (timeMs === undefined) return;
    await run.timing.hold(startMs + timeMs - clock.monotonic(), observe, AS_LONG);
    startMs = clock.monotonic() - timeMs;
  };
}

async function conclude(run: Run, expected: Expectation, isRepeated: boolean) {
  const { history, setup } = run;
  const steps = Array.from(history.steps.values(), (counted) => ({ ...counted }));
  const groups = [...history.committingGroups];
  const { longestSilenceMs } = run;

  const reading = await readOutputs(run);
  await checkUserCommands(run, reading, isRepeated);
  const findings = await run.findings();
  const nothingToCompare = noOutput(run, isRepeated);

  await run.stop();
  const backlog = groups.length > 0 ? await run.backlog() : undefined;
  if (backlog !== undefined) {
    const advice = `It must commit the offset after the last record. ${CRASH_ADVICE} If it is just slow, raise --settle.`;
    throw new UntestableError(`the application stopped making progress: ${backlog}. ${advice}`, run.log);
  }

  const written = [...history.writtenTopics];
  const { output: topics = written.filter((topic) => !isOfStreams(topic, history)), check } = setup.flags;
  const unwritten = topics.find((topic) => !written.includes(topic));
  if (unwritten !== undefined) {
    throw new UntestableError(`the application wrote nothing to --output ${unwritten}`, run.log);
  }
  if (topics.length === 0 && check === undefined && [...reading.outputs.values()].flat().every(isRecord)) {
    throw nothingToCompare;
  }

  if (written.some((topic) => isOfStreams(topic, history) && topic.includes('changelog'))) {
    history.traits.add('state-store');
  }

  // Some applications flush only when they shut down.
  const all = [...reading.outputs, ...(await readWrites(run))];
  return {
    expectation: await learn(run, expected, longestSilenceMs),
    steps,
    groups,
    longestSilenceMs,
    outputs: new Map(all.filter(([topic]) => !isRecord({ topic }) || topics.includes(topic))),
    topics: new Map(all),
    compactedTopics: await compactedTopics(run, topics),
    roundTrips: run.network.dependencies.reduce((sum, { proxy }) => sum + proxy.requests, 0),
    findings,
  };
}

async function checkUserCommands(run: Run, { stateFailure }: OutputSnapshot, isRepeated: boolean): Promise<void> {
  const { check, liveness } = run.setup.flags;
  const reset = resetAdvice(run.setup.flags);
  const passes = async (command: string): Promise<boolean> => (await run.shell(command)).exit === 0;
  if (check !== undefined && isRepeated) {
    await run.timing.wait('--check to pass', () => passes(check), run.timing.idleMs);
  }
  const results = {
    '--state': stateFailure,
    '--check': check === undefined ? undefined : await run.shell(check),
    '--liveness': liveness === undefined || run.app.exit !== undefined ? undefined : await run.shell(liveness),
  };
  for (const [flag, result] of Object.entries(results)) {
    if (result === undefined || result.exit === 0) continue;
    const advice = isRepeated ? reset : 'Correct it, or raise --settle if the application had not finished.';
    throw new UntestableError(`${failureOf(flag, result, ' after a run without faults.')}\n${advice}`, run.log);
  }
  const unused = run.network.dependencies.find(({ proxy }) => proxy.accepted === 0);
  if (unused !== undefined) {
    const option = `--${unused.api ? 'api' : 'proxy'} ${unused.proxy.port}`;
    throw new UntestableError(
      isRepeated
        ? `the application used ${option} in the first run, but not in this one, so it has kept its state. ${reset}`
        : `nothing connected to ${option}. Point the application at that port.`,
    );
  }
}

/**
 * Later runs start as in production: the topics that the application reads exist, and its groups have committed offsets.
 * Otherwise a group that starts at the latest offset would lose records in any fault before its very first commit.
 */
async function learn(run: Run, expected: Expectation, longestSilenceMs = run.longestSilenceMs): Promise<Expectation> {
  const { history, broker, app } = run;
  const { topics: declared = [] } = expected.init;
  const read = [...history.readTopics].filter((topic) => !isOfStreams(topic, history));
  const compacted = await compactedTopics(run, read);
  const created: InitTopic[] = [];
  for (const name of read.filter((topic) => !declared.some((each) => each.name === topic))) {
    const { partitions } = await broker.call<{ partitions: unknown[] }>('GET', route`/topics/${name}`);
    const configs = { 'cleanup.policy': compacted.includes(name) ? 'compact' : 'delete' } as const;
    created.push({ name, partitions: partitions.length, configs });
  }
  const subscriptions = [...history.subscriptions].flatMap(([key, each]) => {
    // Include empty partitions, such as those of a retry topic, although the group had nothing to commit for them.
    const isEmpty = history.committingGroups.size > 0 && history.positions.get(partitionName(each)) === 0;
    return read.includes(each.topic) && (history.offsets.has(key) || isEmpty) ? each : [];
  });
  return {
    ...expected,
    init: { ...expected.init, topics: [...declared, ...created] },
    subscriptions,
    partitions: [...history.positions.keys()].filter((name) => read.includes(name.replace(/-\d+$/, ''))),
    startupMs: Math.max(expected.startupMs, app.startupMs ?? 0),
    longestSilenceMs: Math.max(expected.longestSilenceMs, longestSilenceMs),
  };
}

function isOfStreams(topic: string, { joinedGroups }: History): boolean {
  const isOfGroup = (group: string) =>
    topic.startsWith(`${group}-`) && STREAMS_TOPIC.test(topic.slice(group.length + 1));
  return QUIX_TOPIC.test(topic) || [...joinedGroups].some(isOfGroup);
}

async function compactedTopics({ broker }: Run, topics: readonly string[]): Promise<string[]> {
  const resources = topics.map((resourceName) => ({
    resourceType: ConfigResourceType.TOPIC,
    resourceName,
    configurationKeys: ['cleanup.policy'],
  }));
  type Described = { results: { resourceName: string; configs: { value: string }[] }[] };
  const request = { api: 'DescribeConfigs', version: 4, body: { resources } };
  const { results } = await broker.call<Described>('POST', '/requests', request);
  return results.filter(({ configs }) => configs[0]?.value.includes('compact')).map(({ resourceName }) => resourceName);
}
