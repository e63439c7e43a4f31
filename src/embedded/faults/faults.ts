import { KafkaError } from '../../../protocol/errors.ts';
import type { InterceptedRequest } from '../../broker/dispatch/dispatcher.ts';
import { CloseConnection } from '../../broker/handlers/handler.ts';
import type { RequestContext } from '../../broker/handlers/request-context.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { MemoryFileSystem } from '../../common/platform/files/memory-file-system.ts';
import { codedError } from '../../common/text/coded-errors.ts';
import { OWN_CLIENT_ID } from '../link.ts';
import { ActiveFault, type HeldRequest, type InjectedFault } from './active-fault.ts';
import { failEntries, hasEntryErrors } from './entry-errors.ts';
import { Expectations } from './expectations.ts';
import {
  type AffectedRequest,
  check,
  type Fault,
  type FaultTarget,
  REGISTRY,
  type RefusedWrites,
  withoutAbsent,
} from './fault.ts';
import { type Candidate, candidateOf } from './selection.ts';

type Disconnectable = Pick<RequestContext, 'onDisconnect'>;

export interface FaultsOptions {
  readonly clock: Clock;
  /** The broker's current disk, or null if it does not support fault injection. */
  readonly disk: () => MemoryFileSystem | null;
  /** Shared by a cluster and its brokers, so that one `verify` covers them all. */
  readonly expectations?: Expectations;
}

/** Injects faults, so that tests can check how an application handles broker failures. */
export class Faults {
  readonly expectations: Expectations;
  readonly #options: FaultsOptions;
  readonly #active = new Set<ActiveFault>();
  /** Faults that are still holding requests, including faults that have already reached their `count`. */
  readonly #holding = new Set<ActiveFault>();
  /** Maps each connection to the promise that its next request must wait for. */
  readonly #held = new WeakMap<object, Promise<void>>();

  constructor(options: FaultsOptions) {
    this.#options = options;
    this.expectations = options.expectations ?? new Expectations();
  }

  /** Activates a fault. Throws a descriptive `TypeError` if it is invalid. */
  inject(given: Fault): InjectedFault {
    const fault = withoutAbsent(given);
    check(fault);
    const active = new ActiveFault(fault, () => this.#active.delete(active));
    if ('refuseWrites' in fault) {
      const disk = this.#disk();
      if (!isForSomeRequests(fault)) active.onEnd(refuseWrites(disk, fault, () => active.fire(null)));
    }
    this.#active.add(active);
    this.expectations.add(active);
    return active;
  }

  clear(): void {
    for (const fault of [...this.#active, ...this.#holding]) fault.remove();
  }

  verify(): void {
    this.expectations.verify();
  }

  /** Removes all faults, drops held requests and closes their connections. */
  abandon(): void {
    for (const fault of [...this.#active, ...this.#holding]) fault.abandon();
  }

  /** Applies the matching faults to an incoming request. See `Interceptor`. */
  intercept(intercepted: InterceptedRequest): Promise<void> | undefined {
    const { context, afterwards } = intercepted;
    if (this.#active.size === 0) return this.#held.get(context.session);

    const candidate = candidateOf(intercepted);
    const request = { api: candidate.api, clientId: candidate.clientId };
    // A fault affects the requests of brokers and of the test itself only if it names their client ID.
    const isInternal = request.clientId === OWN_CLIENT_ID || context.brokerClaim !== null;
    const matching = [...this.#active].filter(
      ({ fault, selection }) => (!isInternal || fault.clientId === request.clientId) && selection.matches(candidate),
    );
    intercepted.observed.isFaulted = matching.length > 0;

    // Every matching fault counts the request, so that `nth` does not depend on the other faults.
    const due = matching.filter((active) => active.fault.after === undefined && active.takesMatch());
    const first = due.find(({ fault }) => !('refuseWrites' in fault || isForEntries(fault, request)));
    if (first !== undefined) {
      first.fire(request);
      return this.#applyToRequest(first, request, context);
    }

    const ofResponse: ActiveFault[] = [];
    for (const active of matching) {
      const { fault } = active;
      if (fault.after === undefined && !due.includes(active)) continue;
      if (isForEntries(fault, request)) {
        this.#failEntries(active, fault, request, candidate, intercepted);
      } else if (!('refuseWrites' in fault)) {
        ofResponse.push(active);
      } else if (isForSomeRequests(fault)) {
        // The disk cannot attribute writes to requests, so all writes during a matching request fail.
        context.onResponseSent(active.onEnd(refuseWrites(this.#disk(), fault, () => active.fire(request))));
      }
    }

    if (ofResponse.length > 0) afterwards.push(() => this.#applyToResponse(ofResponse, request, intercepted));
    return this.#held.get(context.session);
  }

  /**
   * Applies the faults that name the schema registry to one of its requests. Resolves to the status code with which it
   * must fail, if any. Rejects with `CloseConnection` to drop it.
   */
  async interceptRegistry(connection: Disconnectable): Promise<number | undefined> {
    const [first] = [...this.#active].filter((active) => active.fault.api === REGISTRY && active.takesMatch());
    if (first === undefined) return undefined;

    const { fault } = first;
    const request = { api: REGISTRY, clientId: '' };
    first.fire(request);
    if ('status' in fault) return fault.status;
    if (!isHolding(fault)) throw failureOf(fault);
    await this.#hold(first, request, connection);
    return undefined;
  }

  /** Whether a barrier or a callback is holding a request, whose client then waits for the test. */
  get isPausingClient(): boolean {
    return [...this.#holding].some(({ fault }) => 'barrier' in fault || 'callback' in fault);
  }

  /** Whether a fault stops every heartbeat of a client in a group, for as long as it is active. */
  blocksHeartbeats(clientId: string, groupId: string | null): boolean {
    return [...this.#active].some(({ fault }) => {
      const { api = 'Heartbeat', topic, transactionalId, nth, count, probability, after } = fault;
      const sparesSome = (topic ?? transactionalId ?? nth ?? count ?? probability ?? after) !== undefined;
      const isStopping = 'blackHole' in fault || 'barrier' in fault || 'disconnect' in fault || 'error' in fault;
      const isOfMember = (fault.clientId ?? clientId) === clientId && (fault.group ?? groupId) === groupId;
      return api.endsWith('Heartbeat') && isOfMember && isStopping && !sparesSome;
    });
  }

  /** Fails only the selected topic or partition of a request. */
  #failEntries(
    active: ActiveFault,
    fault: EntryFault,
    request: AffectedRequest,
    candidate: Candidate,
    intercepted: InterceptedRequest,
  ): void {
    if (fault.after === undefined) active.fire(request);
    const firesAfterwards = (): boolean => {
      const isDue = (fault.hasRecords === undefined || intercepted.context.hasRecords) && active.takesMatch();
      if (isDue) active.fire(request);
      return isDue;
    };
    const applies = fault.after === undefined ? undefined : firesAfterwards;
    intercepted.around(failEntries(intercepted, candidate, { target: fault, error: errorOf(fault), applies }));
  }

  /**
   * Applies the first matching fault that is still active to the response. Later requests on the connection are
   * processed, but their responses queue behind this one.
   */
  #applyToResponse(
    matching: readonly ActiveFault[],
    request: AffectedRequest,
    { observed, context }: InterceptedRequest,
  ): Promise<void> | undefined {
    const summary = observed.summary();
    const [active] = matching.filter((each) => each.selection.matchesResponse(summary) && each.takesMatch());
    if (active === undefined) return undefined;
    active.fire(request);
    if (isHolding(active.fault)) return this.#hold(active, request, context);
    throw failureOf(active.fault);
  }

  #disk(): MemoryFileSystem {
    const disk = this.#options.disk();
    if (disk !== null) return disk;
    throw codedError('INVALID_FAULT', 'refuseWrites: only in-memory brokers support disk faults');
  }

  async #applyToRequest(active: ActiveFault, request: AffectedRequest, context: RequestContext): Promise<void> {
    const { fault } = active;
    const { session } = context;
    const before = this.#held.get(session);
    if (isHolding(fault)) {
      const until = Promise.all([before, this.#hold(active, request, context)]).then(() => {});
      this.#held.set(session, until);
      // An in-process client has no connection that could be closed, so let its later requests proceed.
      until.catch(() => {
        if (this.#held.get(session) === until) this.#held.delete(session);
      });
      return until;
    }
    await before;
    throw failureOf(fault);
  }

  /** Holds the request until the delay or callback ends, the fault releases it, or the client disconnects. */
  #hold(active: ActiveFault, request: AffectedRequest, context: Disconnectable): Promise<void> {
    const { fault } = active;
    return new Promise((resolve, reject) => {
      const held: HeldRequest = {
        resume: () => settle(resolve),
        end: () => settle(() => reject(new CloseConnection('the request was dropped while an injected fault held it'))),
      };
      const timer = 'delayMs' in fault ? this.#options.clock.after(Number(fault.delayMs), held.resume) : undefined;
      const forget = context.onDisconnect(held.end);
      const settle = (outcome: () => void): void => {
        timer?.cancel();
        forget();
        active.heldRequests.delete(held);
        if (active.heldRequests.size === 0) this.#holding.delete(active);
        outcome();
      };
      active.heldRequests.add(held);
      this.#holding.add(active);
      if (!('callback' in fault)) return;
      void Promise.resolve(request)
        .then(fault.callback)
        .catch((failure: unknown) => this.expectations.callbackFailed(active, failure))
        .then(held.resume);
    });
  }
}

/** Whether the fault is of a kind that blocks requests or responses. */
function isHolding(fault: Fault): boolean {
  return 'delayMs' in fault || 'blackHole' in fault || 'barrier' in fault || 'callback' in fault;
}

type EntryFault = Extract<Fault, { readonly error: unknown }> & { readonly topic: string };

function isForEntries(fault: Fault, { api }: AffectedRequest): fault is EntryFault {
  return 'error' in fault && fault.topic !== undefined && hasEntryErrors(api);
}

function errorOf({ error }: Pick<EntryFault, 'error'>): KafkaError {
  return new KafkaError(error, `injected fault: ${error}`);
}

function failureOf(fault: Fault): Error {
  return 'error' in fault ? errorOf(fault) : new CloseConnection('an injected fault closed the connection');
}

/** Fails disk writes until the returned function is called. */
function refuseWrites(
  disk: MemoryFileSystem,
  { topic, partition, refuseWrites: code }: FaultTarget & RefusedWrites,
  onStruck: () => void,
): () => void {
  // A partition's directory is named topic-partition.
  const name = topic === undefined ? String.raw`[^/\\]+` : topic.replaceAll('.', String.raw`\.`);
  const directory = `${name}-${partition ?? String.raw`\d+`}`;
  const path = new RegExp(String.raw`[/\\]${directory}[/\\][^/\\]+\.log$`);
  return disk.inject({ operation: 'write', path, code, onStruck });
}

function isForSomeRequests({ api, clientId, group, transactionalId, nth, probability }: FaultTarget): boolean {
  return (api ?? clientId ?? group ?? transactionalId ?? nth ?? probability) !== undefined;
}
