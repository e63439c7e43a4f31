import type { Executor } from '../../../common/platform/workers/executor.ts';
import {
  type CompactionCommand,
  type CompactionInput,
  type CompactionResponse,
  compactionJob,
} from './compaction-job.ts';

/** The event loop's handle on a compaction job, which executes one command at a time. */
export class RunningJob {
  readonly #ended: Promise<void>;
  /** The job's response to the latest command, or its failure. The job's first response only signals that it is ready. */
  #response = Promise.withResolvers<CompactionResponse>();
  /** The command that the job is waiting for. */
  #command = Promise.withResolvers<CompactionCommand>();
  #isStopped = false;
  #failure: { readonly error: unknown } | undefined;

  constructor(executor: Executor, input: CompactionInput) {
    const reply = async (response: unknown): Promise<CompactionCommand> => {
      if (this.#isStopped) return { type: 'stop' };
      this.#command = Promise.withResolvers();
      this.#response.resolve(response as CompactionResponse);
      return this.#command.promise;
    };
    this.#ended = executor.run(compactionJob, input, { isLong: true, reply }).catch((error: unknown) => {
      this.#failure = { error };
      // The job may fail before its first command, when nothing awaits the response yet.
      this.#response.promise.catch(() => {});
      this.#response.reject(error);
    });
  }

  /** Resolves with the job's response. Rejects with the job's error if it has failed, or its thread has died. */
  async send(command: CompactionCommand): Promise<CompactionResponse> {
    await this.#response.promise;
    if (this.#failure !== undefined) throw this.#failure.error;
    this.#response = Promise.withResolvers();
    this.#command.resolve(command);
    return this.#response.promise;
  }

  /** Resolves once the job has ended. */
  stop(): Promise<void> {
    this.#isStopped = true;
    this.#command.resolve({ type: 'stop' });
    return this.#ended;
  }
}
