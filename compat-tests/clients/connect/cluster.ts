/**
 * Manages the workers of one Kafka Connect cluster and their connectors and tasks, and inspects the workers' group
 * through a separate client.
 */

import { until } from '../../harness/wait.ts';
import type { Observer } from '../kafkajs/observer.ts';
import { type ConnectWorker, startConnectWorker } from './worker.ts';

interface State {
  state: string;
  worker_id: string;
}

interface Status {
  name: string;
  connector: State;
  tasks: State[];
}

const limitMs = 120_000;

export function createConnectCluster(address: string, groupId: string, observer: () => Observer, settings: string[]) {
  const workers = new Map<number, ConnectWorker>();

  /** Calls the REST API of a worker. Retries calls that are rejected during a rebalance. */
  async function rest<Body = unknown>(number: number, method: string, path: string, body?: object): Promise<Body> {
    const attempt = async () => {
      try {
        return { body: await workers.get(number)!.rest<Body>(method, path, body) };
      } catch (error) {
        if (error instanceof Error && 'status' in error && error.status === 409) return undefined;
        throw error;
      }
    };
    return (await until(`${method} ${path}`, attempt, limitMs)).body;
  }

  /**
   * Returns the status of every connector and task that is or should be running, including the worker it is assigned
   * to.
   */
  async function statuses() {
    const all = await rest<Record<string, { status: Status }>>(1, 'GET', '/connectors?expand=status');
    return Object.values(all).map(({ status }) => status);
  }

  async function untilStatuses(what: string, holds: (all: Status[]) => boolean) {
    let last: Status[] = [];
    const looked = async () => {
      last = await statuses();
      return holds(last);
    };
    await until(what, looked, limitMs).catch((error) => {
      throw new Error(`${error.message}: ${JSON.stringify(last)}`);
    });
  }

  return {
    rest,
    /** Starts or restarts a worker. */
    async start(number: number) {
      workers.set(number, await startConnectWorker(address, groupId, settings));
    },
    async kill(number: number) {
      const worker = workers.get(number)!;
      workers.delete(number);
      await worker.kill();
    },
    /** Stops a worker and returns its exit code. */
    async stop(number: number) {
      const worker = workers.get(number)!;
      workers.delete(number);
      return worker.stop();
    },
    logs: () => [...workers].map(([number, worker]) => `worker ${number}:\n${worker.log().slice(-6000)}`).join('\n'),

    /** Waits until the broker reports a stable group of `count` workers. */
    groupHas: (count: number) =>
      until(
        `${count} workers in the group`,
        async () => {
          const { state, members } = await observer().group(groupId);
          return state === 'Stable' && members.length === count;
        },
        limitMs,
      ),

    /**
     * Waits until all connectors are running with `count` tasks in total, and each of the workers listed in `on` runs
     * at least one task.
     */
    tasksRun: (count: number, on: number[]) =>
      untilStatuses(`${count} tasks to run on the workers ${on}`, (all) => {
        const tasks = all.flatMap(({ tasks }) => tasks);
        const running = [...all.map(({ connector }) => connector), ...tasks];
        const ids = on.map((number) => workers.get(number)!.id);
        return (
          tasks.length === count &&
          running.every(({ state, worker_id: id }) => state === 'RUNNING' && ids.includes(id)) &&
          ids.every((id) => tasks.some(({ worker_id: worker }) => worker === id))
        );
      }),

    /**
     * Pauses, stops or resumes a connector, and waits until it and its tasks reach that state. A stopped connector has
     * no tasks.
     */
    async bring(name: string, action: 'pause' | 'stop' | 'resume', state: string) {
      await rest(1, 'PUT', `/connectors/${name}/${action}`);
      await untilStatuses(`${name} to be ${state}`, (all) => {
        const { connector, tasks } = all.find((status) => status.name === name)!;
        if (state === 'STOPPED') return connector.state === state && tasks.length === 0;
        return connector.state === state && tasks.length > 0 && tasks.every((task) => task.state === state);
      });
    },
  };
}
