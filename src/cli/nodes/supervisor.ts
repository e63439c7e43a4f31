/** Runs a process for each node, restarts a process that dies, and stops all of them together. */

import { setMaxListeners } from 'node:events';
import { exponentialBackoff } from '../../common/async/retry.ts';
import { sleep } from '../../common/async/sleep.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { ExitCode } from '../exit-code.ts';

/** How a process ended: with an exit code or by a signal. */
export interface End {
  readonly code: number | null;
  readonly signal: string | null;
}

export interface NodeProcess {
  /** Resolves with its address for clients when the node answers them. */
  readonly ready: Promise<string>;
  readonly ended: Promise<End>;
  kill(signal: 'SIGTERM' | 'SIGKILL'): void;
}

export interface SupervisorOptions {
  readonly nodeIds: readonly number[];
  readonly launch: (nodeId: number) => NodeProcess;
  /** Called once, when all nodes that could be started answer. */
  readonly onReady: (addresses: readonly string[]) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The pause before a node is started again. It doubles while the node dies soon after its start. */
const MIN_PAUSE_MS = 100;
const MAX_PAUSE_MS = 10_000;
/** A node that ran for this time has recovered. */
const STEADY_MS = 60_000;

export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #running = new Map<number, NodeProcess>();
  /** The addresses of nodes that have answered at least once. */
  readonly #ready = new Map<number, string>();
  /** Nodes that could not be started. */
  readonly #failed = new Set<number>();
  /** Ends pauses when the cluster stops. */
  readonly #stop = new AbortController();
  #isStopping = false;
  #exitCode: number = ExitCode.OK;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    setMaxListeners(0, this.#stop.signal);
  }

  /** Resolves with the exit code when all nodes have ended after `stop`, or because most could not be started. */
  async run(): Promise<number> {
    await Promise.all(this.#options.nodeIds.map((nodeId) => this.#keep(nodeId)));
    return this.#exitCode;
  }

  /** Stops all nodes in order. */
  stop(): void {
    this.#isStopping = true;
    this.#stop.abort();
    for (const process of this.#running.values()) process.kill('SIGTERM');
  }

  /** Ends all nodes at once. */
  kill(): void {
    this.#isStopping = true;
    for (const process of this.#running.values()) process.kill('SIGKILL');
  }

  async #keep(nodeId: number): Promise<void> {
    const { clock, logger, launch } = this.#options;
    for (let restarts = 0; !this.#isStopping; restarts++) {
      const startedMs = clock.monotonic();
      const process = launch(nodeId);
      this.#running.set(nodeId, process);
      void process.ready.then((address) => this.#isReady(nodeId, address));
      const end = await process.ended;
      this.#running.delete(nodeId);
      if (this.#isStopping) {
        if (end.code !== ExitCode.OK) this.#exitCode = ExitCode.FAILED;
        return;
      }
      const how = end.signal === null ? `ended with exit code ${end.code}` : `was killed by ${end.signal}`;
      if (!this.#ready.has(nodeId) && end.signal === null) {
        // It has logged the reason. Another attempt would fail, too.
        this.#failed.add(nodeId);
        this.#exitCode = end.code ?? ExitCode.FAILED;
        if (this.#canDoWithout(end)) {
          const whatToDo = 'correct the cause, then start the cluster again';
          logger.error({ node: nodeId }, `node ${nodeId} could not start; the others go on without it: ${whatToDo}`);
          this.#checkReady();
        } else {
          logger.error({ node: nodeId }, `node ${nodeId} could not start; the other nodes stop`);
          this.stop();
        }
        return;
      }
      if (clock.monotonic() - startedMs >= STEADY_MS) restarts = 0;
      const pauseMs = exponentialBackoff(MIN_PAUSE_MS, MAX_PAUSE_MS, restarts);
      logger.error({ node: nodeId }, `node ${nodeId} ${how}; it starts again in ${pauseMs / 1000} s`);
      await sleep(clock, pauseMs, this.#stop.signal).catch(() => {});
    }
  }

  /** Its disk may be full or damaged. All nodes have the same configuration, so a mistake there concerns all. */
  #canDoWithout({ code }: End): boolean {
    const { nodeIds } = this.#options;
    return code !== ExitCode.USAGE && this.#failed.size < nodeIds.length / 2;
  }

  #isReady(nodeId: number, address: string): void {
    const isFirst = !this.#ready.has(nodeId);
    this.#ready.set(nodeId, address);
    if (isFirst) this.#checkReady();
  }

  #checkReady(): void {
    const { nodeIds, onReady } = this.#options;
    if (this.#ready.size + this.#failed.size < nodeIds.length) return;
    onReady(nodeIds.flatMap((id) => this.#ready.get(id) ?? []));
  }
}
