/**
 * Runs a request with an `Idempotency-Key` once, whichever brokers receive it (ADR 0015). Before the step that makes
 * its records visible, a route stores a *plan* under the key: all that another attempt needs to take the very same
 * step, which Kafka's protocol then deduplicates. The response replaces the plan once the outcome is known.
 */
import { createHash } from 'node:crypto';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { KafkaError } from '../../../../protocol/errors.ts';
import type { LocalClient } from '../../../client/local/local-client.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';
import { principalName } from '../../../common/security/principal.ts';
import type { Login } from '../../../common/security/sasl-mechanism.ts';
import { ProblemError, problem } from '../problem.ts';
import { type JsonResponse, send } from '../produce/outcomes.ts';
import { KEY_HASH_BYTES, type KeyStore } from './key-store.ts';

export interface IdempotencyHeaders {
  readonly 'idempotency-key'?: string;
}

export const idempotencyHeaders = {
  type: 'object',
  properties: {
    'idempotency-key': {
      type: 'string',
      minLength: 1,
      maxLength: 256,
      description:
        'A retry with the same key, through any broker, receives the original response, or continues with the records whose outcome was unknown. ' +
        'The response has the header `Idempotency-Recognized` if the key was known',
    },
  },
} as const;

/** What is stored under a key. Without a plan or a response, nothing was written, and the key may be used again. */
export interface KeyState {
  readonly fingerprint?: string;
  readonly plan?: unknown;
  readonly response?: JsonResponse;
}

export interface Attempt<Plan> {
  readonly client: LocalClient;
  /** The plan of an earlier attempt, which may have been carried out in part or in full, and may still be running. */
  readonly earlierPlan: Plan | undefined;
  /** Rejects if another attempt has been faster. Nothing may become visible until this has resolved. */
  storePlan(plan: Plan): Promise<void>;
}

export interface AttemptResult<Plan> {
  /** An error without `remainingPlan` means that nothing was written. */
  readonly response: JsonResponse | Error;
  /** Set if an outcome is still unknown. */
  readonly remainingPlan?: Plan | undefined;
  /** Called once no later attempt can need the producers whose work is complete, so that they can be used again. */
  readonly release?: () => void;
}

/** Thrown by `storePlan` if another attempt has changed the key. The plan was not stored. */
export class SupersededError extends Error {
  override readonly name = 'SupersededError';
}

/** See `HttpContext`. */
interface Users {
  loginOf(request: FastifyRequest): Login;
  outliving<T>(request: FastifyRequest, serve: (client: LocalClient) => Promise<T>): Promise<T>;
}

export class Idempotency {
  readonly #store: KeyStore<KeyState>;
  /** Makes a repeat wait for an attempt that is running on this broker. */
  readonly #running = new Semaphore({ perKey: 1 });

  constructor(store: KeyStore<KeyState>) {
    this.#store = store;
  }

  /** Sends the stored response, or else that of `work`. The caller must have authorized the request. */
  async respondOnce<Plan>(
    context: Users,
    request: FastifyRequest,
    reply: FastifyReply,
    key: string,
    work: (attempt: Attempt<Plan>) => Promise<AttemptResult<Plan>>,
  ): Promise<FastifyReply> {
    // Each user has its own keys. A newline is a safe separator, because a header cannot contain one.
    const owned = `${principalName(context.loginOf(request).principal)}\n${key}`;
    const hash = createHash('sha256').update(owned).digest().subarray(0, KEY_HASH_BYTES);
    const fingerprint = createHash('sha256')
      .update(`${owned}\n${request.routeOptions.url}\n${JSON.stringify(request.body, sortingFields)}`)
      .digest('base64');

    // Keep running if the client disconnects: some records may already be written, and the client will retry.
    const response = await context.outliving(request, (client) =>
      this.#running.run(owned, () => this.#resolve(hash, fingerprint, reply, client, work)),
    );
    return send(reply, response);
  }

  /** Each further iteration follows a write by an attempt on another broker. */
  async #resolve<Plan>(
    hash: Buffer,
    fingerprint: string,
    reply: FastifyReply,
    client: LocalClient,
    work: (attempt: Attempt<Plan>) => Promise<AttemptResult<Plan>>,
  ): Promise<JsonResponse | Error> {
    let release: (() => void) | undefined;
    for (;;) {
      const stored = await this.#store.get(hash);
      if (stored === undefined) this.#store.checkCapacity();

      const state = stored?.value ?? {};
      const isKnown = state.fingerprint !== undefined;
      if (isKnown) reply.header('idempotency-recognized', 'true');
      if (isKnown && state.fingerprint !== fingerprint) throw usedForAnotherRequest();
      if (state.response !== undefined) {
        release?.();
        reply.header('idempotency-replayed', 'true');
        return state.response;
      }

      let version = stored?.version;
      const store = async (next: KeyState, renews = false): Promise<void> => {
        version = await this.#store.set(hash, next, version, renews);
        if (version === undefined) throw new SupersededError();
      };
      const storePlan = (plan: Plan) => store({ fingerprint, plan }, true);

      let result: AttemptResult<Plan>;
      try {
        // The fingerprint covers the route, so the plan has this route's type.
        result = await work({ client, earlierPlan: state.plan as Plan | undefined, storePlan });
      } catch (failure) {
        if (failure instanceof SupersededError) continue;
        throw failure;
      }

      try {
        await store(stateAfter(result, fingerprint));
        result.release?.();
      } catch (failure) {
        release ??= result.release;
        if (failure instanceof SupersededError) continue;
        // The response is true although it was not stored. A repeat arrives at it by following the plan.
        if (!(failure instanceof KafkaError)) throw failure;
      }
      return result.response;
    }
  }
}

function stateAfter({ response, remainingPlan }: AttemptResult<unknown>, fingerprint: string): KeyState {
  if (remainingPlan !== undefined) return { fingerprint, plan: remainingPlan };
  return response instanceof Error ? {} : { fingerprint, response };
}

/** The IETF draft prescribes status 422 for this case. */
function usedForAnotherRequest(): ProblemError {
  const error = new KafkaError('INVALID_REQUEST', 'the idempotency key was already used for another request');
  return new ProblemError(problem(error, 422));
}

/** The order of a request's fields means nothing. A `JsonText` is record data, whose exact text counts. */
function sortingFields(_name: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([one], [other]) => (one < other ? -1 : 1)));
}

/** Reports a failure to follow an earlier plan, which must not look like a client error: records may be written. */
export function withUnknownOutcome(cause: unknown): unknown {
  if (!(cause instanceof KafkaError)) return cause;
  const why = `an earlier attempt may have written the records, and this one could not find out: ${cause.message}`;
  return new ProblemError(problem(new KafkaError(cause.error, why), 503), { cause });
}
