/**
 * Runs a broker's long-running operation, such as partition balancing, independently of the request that started it
 * (ADR 0063).
 */
import type { FastifyRequest } from 'fastify';
import { KafkaError } from '../../../protocol/errors.ts';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import type { Change, RunEvent } from '../../admin/changes/change.ts';
import type { Cluster } from '../../client/cluster.ts';
import type { Settings } from '../../common/config/settings.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import type { Login } from '../../common/security/sasl-mechanism.ts';
import type { FromSchema } from '../records/json/from-schema.ts';
import type { operation } from './open-api/operations.ts';
import { problemOf } from './problem.ts';
import { interruptionFinding, storeUnfinished, unfinishedIn } from './unfinished-operation.ts';

type Operation = FromSchema<typeof operation>;

/** The subset of `HttpContext` that the runner needs. */
interface Context {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly stopping: AbortSignal;
  loginOf(request: FastifyRequest): Login;
  outliving<T>(request: FastifyRequest, serve: (client: { readonly cluster: Cluster }) => Promise<T>): Promise<T>;
}

const LOGIN_CHECK_MS = 1_000;
const MAX_STEPS = 20;
const NO_PROGRESS = { moves: 0, done: 0, bytes: 0, copiedBytes: 0, steps: [] };

/**
 * Runs one operation at a time. Concurrent operations would make conflicting plans and overwrite each other's
 * throttles.
 */
export class OperationRunner {
  readonly #nodeId: number;
  readonly #settings: () => Settings;
  #last: Operation | null = null;
  #running: { readonly stop: AbortController; readonly ended: Promise<void> } | undefined;

  constructor(nodeId: number, settings: () => Settings) {
    this.#nodeId = nodeId;
    this.#settings = settings;
  }

  /** The current or most recent operation. If none has run since the broker started, the one that was interrupted. */
  get last(): Operation | null {
    if (this.#last !== null) return this.#last;
    const unfinished = unfinishedIn(this.#settings());
    return unfinished && { ...unfinished, ...NO_PROGRESS, state: 'interrupted', error: 'the broker stopped' };
  }

  findings(): Finding[] {
    const { last } = this;
    return last?.state === 'interrupted' ? [interruptionFinding(this.#nodeId, last)] : [];
  }

  /** Forgets the interrupted operation, if there is one. */
  async dismiss(cluster: Cluster): Promise<void> {
    if (this.last?.state === 'interrupted') await storeUnfinished(cluster, this.#nodeId, null);
  }

  requireIdle(): void {
    if (this.#running === undefined) return;
    const advice = "Wait for it, or click Stop under Cluster → Operations in this broker's console";
    throw new KafkaError('REASSIGNMENT_IN_PROGRESS', `another operation is running: ${this.#last?.title}. ${advice}`);
  }

  /**
   * Applies the change as the request's user until it completes, `stop` is called, the server stops, or the login becomes
   * invalid. Throws REASSIGNMENT_IN_PROGRESS if another operation is running.
   */
  start(context: Context, request: FastifyRequest, title: string, change: Change<unknown, unknown>): Operation {
    const { clock, logger, stopping } = context;
    stopping.throwIfAborted();
    this.requireIdle();

    const unfinished = { title, startedMs: clock.now(), request: repeatable(request) };
    this.#last = { ...unfinished, ...NO_PROGRESS, state: 'running', error: null, request: null };

    const stop = new AbortController();
    const onStopping = (): void => void this.stop('the broker is stopping');
    stopping.addEventListener('abort', onStopping);

    const login = context.loginOf(request);
    const checkLogin = (): void => {
      if (login.holds()) timer = clock.after(LOGIN_CHECK_MS, checkLogin);
      else void this.stop('the login of the user who started the operation is no longer valid');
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
      .outliving(request, async ({ cluster }) => {
        const store = (record: typeof unfinished | null): Promise<void> =>
          storeUnfinished(cluster, this.#nodeId, record).catch((err: unknown) =>
            logger.warn({ requestId: request.id, err }, `${title}: cannot record whether it has finished`),
          );

        await store(unfinished);
        try {
          await change.apply(cluster, { signal: stop.signal, onEvent: (event) => this.#note(event) });
        } catch (failure) {
          if (!stopping.aborted) await store(null);
          throw failure;
        }
        await store(null);
      })
      .then(
        () => end('done', null),
        (failure) =>
          end(
            failure === stop.signal.reason || isCancellation(failure) ? 'stopped' : 'failed',
            problemOf(failure).detail,
          ),
      );

    this.#running = { stop, ended };
    return this.#last;
  }

  /**
   * Stops the running operation. Resolves once the operation has cancelled its reassignments and removed its throttles.
   */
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

/** Whether an operator has cancelled one of the operation's reassignments, through any broker or tool. */
function isCancellation(failure: unknown): boolean {
  return failure instanceof KafkaError && failure.error === 'NO_REASSIGNMENT_IN_PROGRESS';
}

function repeatable({ method, routeOptions, params, body }: FastifyRequest): Operation['request'] {
  const path = (routeOptions.url ?? '').replace(':id', () => String(Object(params).id));
  // The confirmed plan does not describe what remains after an interruption.
  const { plan: _, ...rest } = Object(body);
  return { method, path, body: rest };
}
