/** Runs the long operation of a broker, such as a balance, apart from the request that started it (ADR 0063). */
import type { FastifyRequest } from 'fastify';
import { KafkaError } from '../../../protocol/errors.ts';
import type { RunEvent, RunOptions } from '../../admin/balance.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Login } from '../../common/security/sasl-mechanism.ts';
import type { FromSchema } from './open-api/from-schema.ts';
import type { operation } from './open-api/operations.ts';
import { problemOf } from './problem.ts';

export type Operation = FromSchema<typeof operation>;
export type Work = (cluster: Cluster, options: Omit<RunOptions, 'bytesPerSecond'>) => Promise<unknown>;

/** What it needs of `HttpContext`. */
interface Context {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly stopping: AbortSignal;
  loginOf(request: FastifyRequest): Login;
  outliving<T>(request: FastifyRequest, serve: (client: { readonly cluster: Cluster }) => Promise<T>): Promise<T>;
}

const LOGIN_CHECK_MS = 1_000;
const MAX_STEPS = 20;

/** One operation runs at a time. Two would plan against each other, and replace each other's throttle. */
export class OperationRunner {
  #last: Operation | null = null;
  #running: { readonly stop: AbortController; readonly ended: Promise<void> } | undefined;

  /** The one that runs, or the last one; null if there was none since the broker started. */
  get last(): Operation | null {
    return this.#last;
  }

  /**
   * Runs `work` as the request's user, until it ends, `stop` is called, the server stops, or the login is no longer valid.
   * Throws REASSIGNMENT_IN_PROGRESS while another operation runs.
   */
  start(context: Context, request: FastifyRequest, title: string, work: Work): Operation {
    const { clock, logger, stopping } = context;
    stopping.throwIfAborted();
    if (this.#running !== undefined) {
      const message = `another operation runs: ${this.#last?.title}. Wait for it, or stop it with DELETE /cluster/operation`;
      throw new KafkaError('REASSIGNMENT_IN_PROGRESS', message);
    }
    const progress = { moves: 0, done: 0, bytes: 0, copiedBytes: 0 };
    this.#last = { title, state: 'running', startedMs: clock.now(), ...progress, steps: [], error: null };
    const stop = new AbortController();
    const onStopping = (): void => void this.stop('the broker is stopping');
    stopping.addEventListener('abort', onStopping);
    const login = context.loginOf(request);
    const checkLogin = (): void => {
      if (login.holds()) timer = clock.after(LOGIN_CHECK_MS, checkLogin);
      else void this.stop('the login that started it is no longer valid');
    };
    let timer = clock.after(LOGIN_CHECK_MS, checkLogin);
    const end = (state: Operation['state'], error: string | null): void => {
      timer.cancel();
      stopping.removeEventListener('abort', onStopping);
      this.#running = undefined;
      this.#update({ state, error });
      logger[state === 'failed' ? 'warn' : 'info']({ requestId: request.id, error }, `${title}: ${state}`);
    };
    logger.info({ requestId: request.id }, `${title}: started`);
    const ended = context
      .outliving(request, ({ cluster }) =>
        work(cluster, { signal: stop.signal, onEvent: (event) => this.#note(event) }),
      )
      .then(
        () => end('done', null),
        (failure) => end(failure === stop.signal.reason ? 'stopped' : 'failed', problemOf(failure).detail),
      );
    this.#running = { stop, ended };
    return this.#last;
  }

  /** Resolves when the operation has cancelled its moves and removed its throttles. */
  async stop(why: string): Promise<void> {
    if (this.#running === undefined) return;
    this.#update({ state: 'stopping' });
    this.#running.stop.abort(new KafkaError('BROKER_NOT_AVAILABLE', why));
    await this.#running.ended;
  }

  #note(event: RunEvent): void {
    if (event.type === 'progress') {
      const { type: _, ...progress } = event;
      this.#update(progress);
    } else if (event.type !== 'plan') {
      const text = event.type === 'step' ? event.text : event.finding.text;
      this.#update({ steps: [...this.#last!.steps, text].slice(-MAX_STEPS) });
    }
  }

  #update(changes: Partial<Operation>): void {
    this.#last = { ...this.#last!, ...changes };
  }
}
