/**
 * Injects faults into a database or an API. Each run affects only one dependency, because an application that is
 * blocked on one would never call the others.
 */
import { stateCommands } from '../options.ts';
import { routeOf } from '../reference/calls.ts';
import type { Reference } from '../reference/reference.ts';
import type { Call, RequestFault, ResponseFault } from '../run/http-api.ts';
import type { Dependency } from '../run/network.ts';
import type { Run } from '../run/run.ts';
import type { Trial } from './plan.ts';
import { endure, feedUntil, holdMs, type Inject, NOT_REACHED, restart, STILL_WAITING, terminate } from './steps.ts';

/** Pools and HTTP clients often give up after exactly 30 or 60 s, so a fault lasts this much longer. */
const MARGIN_MS = 5000;
/** A `--state` command that takes longer is probably waiting for a lock of the application. */
const PEEK_MS = 2000;
/** A call that takes this long lets the application handle a signal, and stays below the usual timeouts. */
const SLOW_CALL_MS = 1000;

type Strike = (run: Run, dependency: Dependency, reference: Reference) => Promise<void>;
/** Prepares a fault for a coming call. Resolves to a function that returns whether it has fired. */
type Arm = (run: Run, dependency: Dependency, trial: Trial) => Promise<() => boolean>;

const hang = (): Promise<boolean> => new Promise(() => {});

function dependencyOf({ network }: Run, { dependency }: Trial): Dependency {
  return network.dependencies.find(({ proxy }) => proxy.port === dependency?.port)!;
}

/** Starts the application, and calls `strike` once it has processed some of its input. */
function amidInput(strike: Strike): Inject {
  return async (run, trial, reference) => {
    const { input, history } = run;
    if (!(await run.warmUp())) return NOT_REACHED;
    if (input.wavesLeft > 1) await input.release();
    const isDue = () => (input.isUpfront ? history.hasRecords : run.hasTakenInput());
    if ((await run.timing.wait('the moment of the fault', isDue)) !== 'done') return NOT_REACHED;
    await strike(run, dependencyOf(run, trial), reference);
    return undefined;
  };
}

/** Starts the application, and calls `strike` once the fault has hit one of its calls. */
function atCall(arm: Arm, strike: Strike): Inject {
  return async (run, trial, reference) => {
    const dependency = dependencyOf(run, trial);
    if (!run.input.isUpfront && !(await run.warmUp())) return NOT_REACHED;
    const hasFired = await arm(run, dependency, trial);
    if (run.input.isUpfront) await run.start();
    if (!(await feedUntil(run, run.timing.idleMs, async () => hasFired()))) return NOT_REACHED;
    await strike(run, dependency, reference);
    return undefined;
  };
}

/** Returns a function that counts the calls to the trial's route, and returns true for the one that the trial aims at. */
function callCounter({ call, dependency }: Trial): (call: Call) => boolean {
  const { route, occurrence } = call!;
  let seen = 0;
  return ({ line }) => routeOf(line, dependency!.routeNames) === route && ++seen === occurrence;
}

/** Injects the fault into the trial's API call. */
function onCall(fault: RequestFault, hitsRetries = false): Arm {
  return async (_run, { api }, trial) => {
    const isTarget = callCounter(trial);
    let victim: Call | undefined;

    api!.requestFault = (call) => {
      if (isTarget(call)) {
        victim = call;
      }
      const isRetry = call.line === victim?.line && call.body.equals(victim.body);
      return call === victim || (hitsRetries && isRetry) ? fault : undefined;
    };
    return () => api!.hasInjected;
  };
}

/** Like `onCall`, but it counts only the calls that the API applies, because a declined one has no effect to repeat. */
function onAppliedCall(fault: ResponseFault): Arm {
  return async (_run, { api }, trial) => {
    const isTarget = callCounter(trial);
    api!.responseFault = (call) => (isTarget(call) ? fault : undefined);
    return () => api!.hasInjected;
  };
}

const hangOneConnection: Arm = async (_run, { proxy }) => {
  proxy.filter = async (direction) => {
    if (direction === 'response') return true;
    proxy.filter = undefined;
    return hang();
  };
  return () => proxy.filter === undefined;
};

/**
 * Drops the database's response to a commit. To work with any protocol, it treats the first response after the output
 * of `--state` has changed as that response.
 */
const loseCommitResponse: Arm = async (run, { proxy }) => {
  const peek = async (limitMs?: number): Promise<string | undefined> => {
    const results = await Promise.all(
      Array.from(stateCommands(run.setup.flags).values(), (each) => run.shell(each, limitMs)),
    );
    return results.every(({ exit }) => exit === 0) ? results.map(({ stdout }) => stdout).join() : undefined;
  };
  const initial = await peek();
  let isPeeking = false;
  proxy.filter = async (direction) => {
    // Let traffic pass while `--state` is running, because that command may also connect through the proxy.
    if (direction === 'request' || isPeeking) return true;
    isPeeking = true;
    // It rejects only if the run has been interrupted.
    const state = await peek(PEEK_MS).catch(() => undefined);
    isPeeking = false;
    if ((state ?? initial) === initial) return true;
    proxy.filter = undefined;
    const text = `a write to port ${proxy.port} (response lost)`;
    run.history.record({ text, isAction: false, call: { items: [], outcome: 'response lost' } }, 'chaos');
    return false;
  };
  return () => proxy.filter === undefined;
};

function byKind(forApi: Arm, forDatabase: Arm): Arm {
  return (run, dependency, trial) => (dependency.api === undefined ? forDatabase : forApi)(run, dependency, trial);
}

/** Ends the fault, and closes the connections that it has left hanging. */
async function heal({ api, proxy }: Dependency): Promise<void> {
  if (api !== undefined) api.requestFault = undefined;
  await proxy.close();
  await proxy.open();
}

const killAndHeal: Strike = async (run, dependency) => {
  await run.app.kill();
  await run.act('SIGKILL');
  await heal(dependency);
  await restart(run);
};

const killWhileHanging: Strike = async (run, dependency, reference) => {
  await endure(run, holdMs(run, reference), reference);
  await killAndHeal(run, dependency, reference);
};

/** Kills the application when the API has applied a call, before the application can record that. */
export const killAfterCall = atCall(onAppliedCall('response withheld'), killAndHeal);

/** Sends SIGTERM while a call is on its way. The call then succeeds, unless the application has exited without it. */
export const terminateAtCall: Inject = (run, trial, reference) => {
  let resume: ((arrives: boolean) => void) | undefined;
  const delay = (): Promise<boolean> => new Promise((resolve) => (resume = resolve));

  const arm: Arm = async (_run, { api, proxy }) => {
    if (api === undefined) {
      proxy.filter = async (direction) => direction === 'response' || resume !== undefined || delay();
    } else {
      const isTarget = callCounter(trial);
      api.filter = async (call) => !isTarget(call) || delay();
    }
    return () => resume !== undefined;
  };

  return atCall(arm, async () => {
    await terminate(run, async () => {
      await run.timing.hold(SLOW_CALL_MS);
      resume!(run.app.exit === undefined);
    });
    await restart(run);
  })(run, trial, reference);
};

export const DEPENDENCY_FAULTS = {
  'dependency-down': amidInput(async (run, { proxy }, reference) => {
    await run.act(`port ${proxy.port} is down`, 'dependency-down');
    await proxy.close();
    await endure(run, run.setup.outageMs + MARGIN_MS, reference);
    const hasWork = run.requests.current !== undefined || (await run.backlog()) !== undefined;
    if (hasWork && run.app.exit === undefined) run.notes.push(STILL_WAITING);
    await run.act(`port ${proxy.port} is up`, 'outage-over');
    await proxy.open();
  }),

  // The broker stays available, so that the application can commit a record whose write the shutdown has cancelled.
  'terminate-in-outage': amidInput(async (run, dependency, reference) => {
    const { proxy } = dependency;
    const { timing } = run;

    // Close each connection when it is used, instead of refusing it. That shows when the first call has failed, so the
    // signal can arrive before the application runs out of retries.
    let hasFailedCall = false;
    await run.act(`port ${proxy.port} is down`, 'dependency-down');
    proxy.filter = async () => {
      hasFailedCall = true;
      return false;
    };
    await run.input.releaseDuringFault();
    await timing.hold(holdMs(run, reference), () => hasFailedCall && run.unfetched === undefined && timing.hasPaused);

    await terminate(run);
    await run.act(`port ${proxy.port} is up`, 'outage-over');
    await heal(dependency);
    await restart(run);
  }),

  'hold-dependency': amidInput(async (run, dependency, reference) => {
    await run.act(`port ${dependency.proxy.port} stops responding`);
    dependency.proxy.filter = hang;
    await killWhileHanging(run, dependency, reference);
  }),

  'hold-call': atCall(byKind(onCall('hangs', true), hangOneConnection), async (run, ...rest) => {
    await run.act('one call hangs, while others succeed');
    // Release all input. The application can commit past the blocked record only if its partition has a later one.
    while (run.input.hasMore) await run.input.release();
    await killWhileHanging(run, ...rest);
  }),

  'hang-call': atCall(onCall('hangs'), async (run, dependency) => {
    await run.act('one call hangs');
    await run.input.releaseDuringFault();
    const limitMs = run.setup.flags.timeout ?? run.timing.timeoutMs + MARGIN_MS;
    const hasTimedOut = await run.timing.hold(limitMs, () => dependency.api!.hasAbandonedCall);
    if (hasTimedOut || run.app.exit !== undefined) return run.act('the call has timed out', 'call-timed-out');
    await run.act('its connection is closed', 'call-never-timed-out');
    await heal(dependency);
  }),

  'fail-call': atCall(onCall('HTTP 500'), async (run) => {
    await run.act('one call has failed', 'call-failed');
    await run.input.releaseDuringFault();
  }),

  'lose-call-response': atCall(byKind(onAppliedCall('response lost'), loseCommitResponse), async (run) => {
    await run.act('one call was applied, and its response was lost', 'call-unconfirmed');
    await run.input.releaseDuringFault();
  }),
} satisfies Record<string, Inject>;
