/**
 * Implements each fault, from starting the application until the fault ends. Inject only failures that Apache Kafka, a
 * network or an operating system can cause, so that a correct application never fails a run (ADR 0141).
 */
import { KafkaError } from '../../../protocol/errors.ts';
import { sleep, waitAtMost } from '../../common/async/sleep.ts';
import { badRecords, copiesOfFirst, FEW_RECORDS, topicsWithoutTombstones } from '../input/records.ts';
import { hasDatabase } from '../options.ts';
import { endOf } from '../processes/application.ts';
import { HAS_SIGNALS } from '../processes/process-tree.ts';
import type { Reference } from '../reference/reference.ts';
import { GRACE_MS, type Run } from '../run/run.ts';
import { route, tolerate } from '../test-broker.ts';
import { DEPENDENCY_FAULTS, killAfterCall, terminateAtCall } from './dependency-faults.ts';
import { type FaultName, MOMENTS, type Trial } from './plan.ts';
import { endure, feedUntil, holdMs, type Inject, MAX_HOLD_MS, NOT_REACHED, restart, terminate } from './steps.ts';
import { FOREVER, Trap } from './trap.ts';

/**
 * How long the application works on a fetch response before a fault "after a fetch". SIGTERM follows at once instead,
 * because a short batch would be over by then.
 */
const PROCESSING_MS = 50;
/** How long a request stays in flight after SIGTERM. An application that does not wait for it exits sooner. */
const IN_FLIGHT_MS = 2000;
/**
 * How much longer the request is held if the application commits after SIGTERM, which gives it time to exit on a busy
 * machine.
 */
const EXITING_MS = 6000;
/** How long a member needs to notice a rebalance. The default heartbeat interval is 3 s. */
const NOTICE_MS = 4000;
/** How long a whole rebalance may take, including the time for which a fault holds the members' requests. */
const REBALANCE_MS = 4 * NOTICE_MS;
/** In the backlog fault, calls to dependencies are delayed by this much per record, up to `MAX_SLOW_MS` in total. */
const SLOW_RECORD_MS = 100;
const MAX_SLOW_MS = 60_000;
/** A backlog in waves takes many fetches, so it also fills a queue whose limit is a number of batches (ADR 0141). */
const BACKLOG_WAVES = 100;
const BACKLOG_WAVE_MS = 20;
const BUSY_REBALANCES = 3;
/**
 * The interval between records during those rebalances. At a higher rate, a consumer that buffers spends its time
 * flushing, and handles a revocation right after a flush, when its buffer is empty (ADR 0141).
 */
const TRICKLE_MS = 200;
/** Limits the time that it takes to release the rest of a very large input afterwards. */
const MAX_STEADY_WAVES = 100;

/**
 * Starts the application, and calls `strike` when it reaches the trial's moment.
 * @param effect what the broker does to the request that marks the moment
 * @param signal sent at that very moment, because holding a request does not stop a sender that does not wait for it
 */
function atMoment(
  effect: object,
  strike: (run: Run, trap: Trap, trial: Trial, reference: Reference) => Promise<string | undefined> | Promise<void>,
  signal?: 'SIGKILL' | 'SIGSTOP',
): Inject {
  return async (run, trial, reference) => {
    // The broker applies a fault only to requests that arrive later, so the pending fetch of a consumer that is ready
    // would escape it. SIGTERM needs that one, because it returns the largest batch.
    const ofInput = trial.targets.filter(({ step, topic }) => step === 'fetch' && run.input.topics.has(topic!));
    const needsFirstFetch = trial.fault === 'terminate' && ofInput.length > 0;
    const startsLater = run.input.isUpfront || needsFirstFetch;
    const faults = (needsFirstFetch ? ofInput : trial.targets).map(({ step, api, topic }) => ({
      api,
      topic,
      nth: trial.nth,
      after: MOMENTS[trial.moment].isAfter || step === 'fetch' || undefined,
      hasRecords: step === 'fetch' || undefined,
      ...effect,
    }));

    if (!startsLater && !(await run.warmUp())) return NOT_REACHED;
    const trap = await Trap.set(run, faults);
    if (startsLater && !(await run.warmUp())) return NOT_REACHED;

    const { app } = run;
    const isFetch = trial.targets[0]?.step === 'fetch';
    const signalled =
      signal === undefined || isFetch ? undefined : trap.whenFired().then((hasFired) => hasFired && app.signal(signal));

    // The first wave of input should trigger a fault at the first request. Wait longer before releasing more, so that
    // some input is left for during and after the fault.
    const waitsLonger = trial.nth === 1 || !reference.profile.commits;
    const quietMs = run.timing.settleMs + (waitsLonger ? 1.5 * reference.longestSilenceMs : 0);
    if (!(await feedUntil(run, quietMs, trap.hasFired))) return NOT_REACHED;

    await signalled;
    if (isFetch) {
      await trap.remove();
      if (trial.fault !== 'terminate') await sleep(run.setup.clock, PROCESSING_MS);
    }
    return (await strike(run, trap, trial, reference)) ?? undefined;
  };
}

/** Makes the broker unreachable during `work`. Records still arrive, as from producers that can reach it. */
async function withoutBroker(run: Run, work: () => Promise<unknown>): Promise<undefined> {
  const { kafka } = run.network;
  await run.act('the broker is down', 'broker-down');
  const trap = await Trap.set(run, kafka === undefined ? [{ disconnect: true }] : []);
  await kafka?.close();
  await work();
  await run.act('the broker is up', 'outage-over');
  await trap.remove();
  await kafka?.open();
}

function badRecord(value: string | null): Inject {
  return async (run, _trial, { backlog }) => {
    run.input.insert((records) => {
      const topics = topicsWithoutTombstones([...records, ...backlog]);
      return badRecords(value === null ? records.filter(({ topic }) => topics.includes(topic)) : records, value);
    });
    if (!(await run.warmUp())) return NOT_REACHED;
    await run.act(`the input includes a record with the value ${value}`, 'bad-record');
    return undefined;
  };
}

const HOLD = { barrier: true };
const HOLD_ALL = { barrier: true, count: FOREVER };

async function killAndRestart(run: Run, trap: Trap): Promise<void> {
  await run.app.kill();
  await run.act('SIGKILL');
  await restart(run, trap);
}

const kill = atMoment(HOLD, killAndRestart, 'SIGKILL');

/**
 * Kills the application right after an offset commit. It is paused while the broker applies the commit, because it
 * would keep processing records if it commits asynchronously.
 */
const killAfterCommit = atMoment(
  { ...HOLD, after: undefined },
  async (run, trap) => {
    await run.refresh();
    const { commits } = run.history;
    await trap.remove();
    await run.timing.hold(MAX_HOLD_MS, () => run.history.commits > commits);
    await killAndRestart(run, trap);
  },
  'SIGSTOP',
);

const terminateAtRequest = atMoment(HOLD_ALL, async (run, trap) => {
  await terminate(run, async () => {
    const before = new Map(run.history.offsets);
    await run.timing.hold(IN_FLIGHT_MS);
    if (run.history.hasCommittedSince(before)) await run.timing.hold(EXITING_MS);
    // Output that is still in flight when its producer exits may never arrive.
    if (run.app.exit === undefined) await trap.remove();
  });
  await restart(run, trap);
});

/** Starts a rebalance of each group. The result settles when they have ended, with the failure of each that failed. */
async function rebalanceGroups(run: Run, timeoutMs: number): Promise<{ readonly done: Promise<unknown[]> }> {
  await run.act('another member joins the group, and leaves');
  await run.input.releaseDuringFault();
  // The application may be killed, be too busy to take part, or have no partition that its assignor would move.
  const failed = tolerate(
    'REQUEST_TIMED_OUT',
    'UNKNOWN_MEMBER_ID',
    'FENCED_MEMBER_EPOCH',
    'GROUP_ID_NOT_FOUND',
    'INVALID_REQUEST',
  );
  const done = Promise.all(
    Array.from(run.history.joinedGroups, (group) =>
      run.broker.call('POST', route`/groups/${group}/rebalance`, { timeoutMs, wait: true }).catch(failed),
    ),
  );
  // Avoid an unhandled rejection if the run is interrupted before the caller awaits the result.
  done.catch(() => {});
  return { done };
}

async function trickle(run: Run, waves: number, intervalMs = TRICKLE_MS): Promise<void> {
  const { clock, signal } = run.setup;

  for (let wave = 0; wave < waves; wave++) {
    await Promise.all([run.input.release(), run.refresh(), sleep(clock, intervalMs, signal)]);
  }
}

const moveLeaderInCluster = atMoment(HOLD, async (run, trap, { targets: [target] }) => {
  const path = route`/topics/${target!.topic!}/partitions/0/leader`;
  const { nodeId } = await run.broker.call<{ nodeId: number }>('GET', path);
  await run.act(`broker ${nodeId} restarts`, 'response-lost');
  await run.input.releaseDuringFault();
  await Promise.all([run.broker.call('POST', `/brokers/${nodeId}/restart`), trap.remove()]);
});

/**
 * Simulates a leader change on a single broker. A leader that is replaced during an acks=all write returns this error,
 * even if its followers already have the records.
 */
const moveLeaderOfOneBroker = atMoment({ error: 'NOT_LEADER_OR_FOLLOWER' }, async (run, trap) => {
  await trap.remove();
  await run.act('the leader changed after writing the records, and responded NOT_LEADER_OR_FOLLOWER', 'response-lost');
  await run.input.releaseDuringFault();
});

export const INJECT: Readonly<Record<FaultName, Inject>> = {
  kill: (run, trial, reference) => {
    if (trial.moment === 'after-call') {
      return killAfterCall(run, trial, reference);
    }
    return (trial.moment === 'after-commit' && HAS_SIGNALS ? killAfterCommit : kill)(run, trial, reference);
  },

  terminate: (run, trial, reference) => {
    run.input.fillFirstBatch();
    return (trial.moment === 'at-call' ? terminateAtCall : terminateAtRequest)(run, trial, reference);
  },

  'hold-output': atMoment(HOLD_ALL, async (run, trap, _trial, reference) => {
    await run.act('the broker stops responding to Produce');
    await endure(run, holdMs(run, reference), reference);
    await killAndRestart(run, trap);
  }),

  // UNKNOWN_SERVER_ERROR fails a send immediately, whereas clients retry NOT_ENOUGH_REPLICAS for minutes.
  // MESSAGE_TOO_LARGE would not do, because a correct application may drop such a record.
  'refuse-writes': atMoment({ error: 'UNKNOWN_SERVER_ERROR', count: FOREVER }, async (run, trap, _trial, reference) => {
    await endure(run, run.setup.outageMs / 2, reference);
    await trap.remove();
    await run.act('the broker accepts writes again');
  }),

  // Finds applications that carry on after a failed send, so that their next offset commit skips the failed record.
  'refuse-once': atMoment({ error: 'UNKNOWN_SERVER_ERROR' }, async (run, trap) => {
    await trap.remove();
    await run.act('the broker refused one write');
    await run.input.releaseDuringFault();
  }),

  'lose-response': atMoment({ disconnect: true }, async (run, trap) => {
    await trap.remove();
    await run.act('the connection was closed before a response', 'response-lost');
    await run.input.releaseDuringFault();
  }),

  'move-leader': (run, ...rest) =>
    (run.setup.flags.brokers === undefined ? moveLeaderOfOneBroker : moveLeaderInCluster)(run, ...rest),

  rebalance: atMoment(HOLD_ALL, async (run, trap) => {
    const { done } = await rebalanceGroups(run, REBALANCE_MS);
    await run.timing.hold(NOTICE_MS);
    await trap.remove();
    for (const failure of await done) {
      if (failure instanceof KafkaError) run.notes.push(`the rebalance may not have happened: ${failure.message}`);
    }
  }),

  'kill-in-rebalance': atMoment(HOLD_ALL, async (run, trap) => {
    // A member rejoins after it has revoked its partitions. Only the classic protocol has a request for that.
    const rejoin = await Trap.set(run, [{ api: 'JoinGroup', barrier: true }]);
    const { done } = await rebalanceGroups(run, 2 * NOTICE_MS);
    if (!(await run.timing.hold(NOTICE_MS, rejoin.hasFired)) && run.history.apis.has('JoinGroup')) {
      await trap.remove();
      await run.timing.hold(NOTICE_MS, rejoin.hasFired);
    }
    await run.app.kill();
    await run.act('SIGKILL');
    for (const each of [trap, rejoin]) await each.drop();
    await run.expire();
    await done;
    await restart(run);
  }),

  pause: atMoment(HOLD, pause, 'SIGSTOP'),

  'broker-down': atMoment(HOLD_ALL, (run, trap) =>
    withoutBroker(run, async () => {
      await trap.drop();
      await run.input.releaseDuringFault();
      await run.timing.hold(run.setup.outageMs);
    }),
  ),

  'broker-late': (run, _trial, { startupMs }) =>
    withoutBroker(run, async () => {
      await run.start();
      run.input.sendFirstRequest();
      await run.timing.hold(startupMs + run.setup.outageMs / 2);
    }),

  ...DEPENDENCY_FAULTS,

  malformed: badRecord('{"truncated'),
  tombstone: badRecord(null),
  'empty-object': badRecord('{}'),

  'repeat-input': async (run) => {
    run.input.insert(copiesOfFirst);
    if (!(await run.warmUp())) return NOT_REACHED;
    await run.act('the first input record arrives twice', 'duplicate-input');
    return undefined;
  },

  rebatch: async (run, { moment }) => {
    if (!(await run.warmUp())) return NOT_REACHED;
    await run.act(`the input arrives ${MOMENTS[moment].text}`, 'rebatched');
    return undefined;
  },

  backlog: async (run, { moment }, { sample }) => {
    const { input, network, setup, timing } = run;
    const isInWaves = moment === 'in-waves';
    if (isInWaves && input.isUpfront) return 'the application gets all of its input before it starts';
    input.regroup(isInWaves ? BACKLOG_WAVES : 1);
    if (!(await run.warmUp())) return NOT_REACHED;
    const slowMs = Math.min(SLOW_RECORD_MS * input.recordCount, MAX_SLOW_MS);
    const delayMs = Math.min(SLOW_RECORD_MS, slowMs / sample.roundTrips);
    for (const { proxy } of network.dependencies) {
      proxy.filter = async (direction) => direction === 'response' || sleep(setup.clock, delayMs).then(() => true);
    }
    // Allow time to process the backlog several times, so that a consumer that keeps repeating an uncommitted batch is
    // detected.
    timing.backlogMs = 4 * (slowMs + sample.workMs);
    await run.act(
      `${input.recordCount} records arrive ${isInWaves ? `in ${BACKLOG_WAVES} waves` : 'at once'}`,
      'backlog',
    );
    if (isInWaves) await trickle(run, BACKLOG_WAVES, BACKLOG_WAVE_MS);
    return undefined;
  },

  'busy-rebalance': async (run, _trial, { sample }) => {
    const { input, timing } = run;
    input.regroup(input.recordCount);
    if (!(await run.warmUp())) return NOT_REACHED;
    timing.backlogMs = 4 * sample.workMs;
    await run.act('input keeps arriving', 'rebalances');

    const rebalances = [];
    while (rebalances.length < BUSY_REBALANCES && run.app.exit === undefined) {
      rebalances.push((await rebalanceGroups(run, REBALANCE_MS)).done);
      await trickle(run, NOTICE_MS / TRICKLE_MS);
    }

    // Release the rest in small waves, because a backlog is a different fault.
    input.regroup(Math.min(Math.ceil(input.wavesLeft / FEW_RECORDS), MAX_STEADY_WAVES));
    await trickle(run, input.wavesLeft);
    await Promise.all(rebalances);
    return undefined;
  },
};

async function pause(run: Run, trap: Trap, _trial: Trial, reference: Reference): Promise<string | undefined> {
  const zombie = run.app;
  await run.act('SIGSTOP; its sessions time out, and a second instance starts', 'two-instances');
  // Expire the paused instance's session but leave its transaction open, as the default timeouts would, so that the
  // application must fence it. Abort only transactions that would block the second instance.
  const inputs = reference.profile.steps.filter(({ step }) => step === 'fetch');
  await run.expire(({ topics, hasOffsets }) => hasOffsets || inputs.some(({ topic }) => topics.has(topic!)));

  // Remove the faults that have not fired, so that they do not hold the second instance's requests.
  await trap.disarm();
  await run.start(2);
  await run.input.releaseDuringFault();
  const second = run.app;

  // Do not wait for `--drive` requests, which go to the paused instance. The second instance may also be blocked by its
  // locks.
  const hasFinished = async (quietMs: number): Promise<boolean> =>
    run.isReady &&
    run.timing.quietMs >= quietMs &&
    (run.timing.stalledMs >= run.timing.idleMs || (await run.backlog()) === undefined);
  const ending = await run.timing.wait('the second instance', () => hasFinished(run.timing.settleMs));
  if (ending !== 'done' && !(second.exit === 0 && reference.exits)) {
    const why = ending === 'exited' ? endOf(second) : 'did not finish';
    return `a second instance ${why}; use CHAOS_INSTANCE to give it its own ports and directories`;
  }

  await run.act('SIGCONT');
  zombie.signal('SIGCONT');
  await trap.remove();
  await waitAtMost(run.setup.clock, run.timing.settleMs, zombie.ended);
  // The second instance may have an outbox of its own to empty.
  if (hasDatabase(run.setup.flags)) {
    await run.timing.wait('the second instance', () => hasFinished(1.5 * reference.longestSilenceMs));
  }

  await run.act('the second instance shuts down');
  second.signal('SIGTERM');
  await second.kill(GRACE_MS);
  await run.expire();
  run.returnTo(zombie);
  return undefined;
}
