import { setMaxListeners } from 'node:events';
import { exponentialBackoff } from '../../common/async/retry.ts';
import { sleep } from '../../common/async/sleep.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { ExitCode } from '../exit-code.ts';

/** How a process terminated: with an exit code or by a signal. */
export interface End {
  readonly code: number | null;
  readonly signal: string | null;
}

export interface NodeProcess {
  /** Resolves to the node's client address once it is ready to serve clients. */
  readonly ready: Promise<string>;
  readonly ended: Promise<End>;
  kill(signal: 'SIGTERM' | 'SIGKILL'): void;
}

export interface SupervisorOptions {
  readonly nodeIds: readonly number[];
  readonly launch: (nodeId: number) => NodeProcess;
  /** Called once, when every node is either ready or has failed to start. */
  readonly onReady: (addresses: readonly string[]) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Initial restart backoff. It doubles each time the node dies soon after starting. */
const MIN_BACKOFF_MS = 100;
const MAX_BACKOFF_MS = 10_000;
/** A node that stays up this long counts as recovered, which resets its backoff. */
const STEADY_MS = 60_000;

/** Runs one process per node, restarts processes that die, and shuts them all down together. */
export class Supervisor {
  readonly #options: SupervisorOptions;
  readonly #running = new Map<number, NodeProcess>();
  /** The addresses of nodes that have been ready at least once. */
  readonly #ready = new Map<number, string>();
  readonly #failed = new Set<number>();
  /** Aborted on shutdown, to cancel any restarts that are waiting for their backoff to elapse. */
  readonly #stop = new AbortController();
  #isStopping = false;
  #exitCode: number = ExitCode.OK;

  constructor(options: SupervisorOptions) {
    this.#options = options;
    setMaxListeners(0, this.#stop.signal);
  }

  /**
   * Runs the nodes, and resolves to the exit code once all of them have exited. They exit when `stop` is called, or
   * when too many of them fail to start.
   */
  async run(): Promise<number> {
    await Promise.all(this.#options.nodeIds.map((nodeId) => this.#keep(nodeId)));
    return this.#exitCode;
  }

  stop(): void {
    this.#isStopping = true;
    this.#stop.abort();
    for (const process of this.#running.values()) process.kill('SIGTERM');
  }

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

      const how = end.signal === null ? `exited with code ${end.code}` : `was killed by ${end.signal}`;
      if (!this.#ready.has(nodeId) && end.signal === null) {
        // Do not restart the node. It has already logged why it failed to start, and another attempt would fail the
        // same way.
        this.#failed.add(nodeId);
        this.#exitCode = end.code ?? ExitCode.FAILED;
        if (this.#isTolerable(end)) {
          const whatToDo = 'fix the cause, then restart the cluster';
          logger.error({ node: nodeId }, `node ${nodeId} could not start; continuing without it: ${whatToDo}`);
          this.#checkReady();
        } else {
          logger.error({ node: nodeId }, `node ${nodeId} could not start; stopping the other nodes`);
          this.stop();
        }
        return;
      }

      if (clock.monotonic() - startedMs >= STEADY_MS) restarts = 0;
      const backoffMs = exponentialBackoff(MIN_BACKOFF_MS, MAX_BACKOFF_MS, restarts);
      logger.error({ node: nodeId }, `node ${nodeId} ${how}; restarting in ${backoffMs / 1000} s`);
      await sleep(clock, backoffMs, this.#stop.signal).catch(() => {});
    }
  }

  /**
   * Whether the cluster can keep running. A minority of nodes may fail to start, e.g. because of a full disk, but a
   * configuration error is fatal, since all nodes share the configuration.
   */
  #isTolerable({ code }: End): boolean {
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
