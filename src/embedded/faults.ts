/** Injects faults, so that tests can check how an application handles broker failures. */
import { KafkaError } from '../../protocol/errors.ts';
import type { Intercepted } from '../broker/dispatch/dispatcher.ts';
import { CloseConnection } from '../broker/handlers/handler.ts';
import type { RequestContext } from '../broker/handlers/request-context.ts';
import type { Clock } from '../common/platform/clock.ts';
import type { MemoryFileSystem } from '../common/platform/files/memory-file-system.ts';
import { ActiveFault, type HeldRequest, type InjectedFault } from './active-fault.ts';
import { apiName, check, type Fault, type FaultTarget, type RefusedWrites, withoutAbsent } from './fault.ts';
import { topicsOf } from './request-topics.ts';

export interface FaultsOptions {
  readonly clock: Clock;
  /** The broker's current disk, or null if it does not support fault injection. */
  readonly disk: () => MemoryFileSystem | null;
  /**
   * The client ID of the broker's built-in client. A fault affects that client only if the fault's `clientId` is set to
   * this ID.
   */
  readonly ownClientId: string;
}

/** Matches the client IDs of inter-broker requests. A fault affects those requests only if it names their client ID. */
const BROKER_CLIENT_ID = /^broker-\d+(-|$)/;

export class Faults {
  readonly #options: FaultsOptions;
  readonly #active = new Set<ActiveFault>();
  /** Faults that are still holding requests, including faults that have already reached their `count`. */
  readonly #holding = new Set<ActiveFault>();
  /** Maps each connection to the promise that its next request must wait for. */
  readonly #held = new WeakMap<object, Promise<void>>();

  constructor(options: FaultsOptions) {
    this.#options = options;
  }

  /** Activates a fault. Throws a descriptive `TypeError` if it is invalid. */
  inject(given: Fault): InjectedFault {
    const fault = withoutAbsent(given);
    check(fault);
    const active = new ActiveFault(fault, () => this.#active.delete(active));
    if ('refuseWrites' in fault) {
      const disk = this.#disk();
      if (!isForSomeRequests(fault)) active.onEnd(refuseWrites(disk, fault, active));
    }
    this.#active.add(active);
    return active;
  }

  clear(): void {
    for (const fault of [...this.#active, ...this.#holding]) fault.remove();
  }

  /** Removes all faults, drops held requests and closes their connections. */
  abandon(): void {
    for (const fault of [...this.#active, ...this.#holding]) fault.abandon();
  }

  /** Applies the matching faults to an incoming request. See `Interceptor`. */
  intercept({ handler, request, context, broker, afterwards }: Intercepted): Promise<void> | undefined {
    if (this.#active.size === 0 && !this.#held.has(context.session)) return undefined;
    const nameOf = (topicId: string): string | undefined => broker.image().topicsById.get(topicId)?.name;
    const ofResponse: ActiveFault[] = [];
    for (const active of this.#active) {
      const { fault } = active;
      if (!this.#isTarget(fault, apiName(handler.request.name), context)) continue;
      if (fault.topic !== undefined && !topicsOf(handler.request, request, nameOf).has(fault.topic)) continue;
      if ('refuseWrites' in fault) {
        // The disk cannot attribute writes to requests, so all writes during a matching request fail.
        if (isForSomeRequests(fault)) context.onResponseSent(active.onEnd(refuseWrites(this.#disk(), fault, active)));
        continue;
      }
      if (fault.after === true) {
        ofResponse.push(active);
        continue;
      }
      active.fire();
      return this.#applyToRequest(active, fault, context);
    }
    if (ofResponse.length > 0) afterwards.push(() => this.#applyToResponse(ofResponse, context));
    return this.#held.get(context.session);
  }

  /**
   * Applies the first matching fault that is still active to the response. Later requests on the connection are
   * processed, but their responses queue behind this one.
   */
  #applyToResponse(matching: readonly ActiveFault[], context: RequestContext): Promise<void> | undefined {
    const active = matching.find((each) => this.#active.has(each));
    if (active === undefined) return undefined;
    active.fire();
    if (isHolding(active.fault)) return this.#hold(active, active.fault, context);
    throw failureOf(active.fault);
  }

  #isTarget({ api, clientId }: FaultTarget, name: string, context: RequestContext): boolean {
    if (api !== undefined && api !== name) return false;
    if (clientId !== undefined) return clientId === context.clientId;
    return context.clientId !== this.#options.ownClientId && !BROKER_CLIENT_ID.test(context.clientId ?? '');
  }

  #disk(): MemoryFileSystem {
    const disk = this.#options.disk();
    if (disk !== null) return disk;
    throw new TypeError('refuseWrites: only in-memory brokers support disk faults');
  }

  async #applyToRequest(active: ActiveFault, fault: Fault, context: RequestContext): Promise<void> {
    const { session } = context;
    const before = this.#held.get(session);
    if (isHolding(fault)) {
      const until = Promise.all([before, this.#hold(active, fault, context)]).then(() => {});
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

  /** Holds the request until the delay elapses, the fault is removed or the client disconnects. */
  #hold(active: ActiveFault, fault: Fault, context: RequestContext): Promise<void> {
    return new Promise((resolve, reject) => {
      const held: HeldRequest = {
        resume: () => settle(resolve),
        end: () => settle(() => reject(new CloseConnection('the request was dropped while an injected fault held it'))),
      };
      const timer = 'delayMs' in fault ? this.#options.clock.after(fault.delayMs, held.resume) : undefined;
      const forget = context.onDisconnect(held.end);
      const settle = (outcome: () => void): void => {
        timer?.cancel();
        forget();
        active.held.delete(held);
        if (active.held.size === 0) this.#holding.delete(active);
        outcome();
      };
      active.held.add(held);
      this.#holding.add(active);
    });
  }
}

/** Whether the fault is of a kind that blocks requests or responses: a delay, a black hole or a barrier. */
function isHolding(fault: Fault): boolean {
  return 'delayMs' in fault || 'blackHole' in fault || 'barrier' in fault;
}

function failureOf(fault: Fault): Error {
  if ('error' in fault) return new KafkaError(fault.error, `injected fault: ${fault.error}`);
  return new CloseConnection('an injected fault closed the connection');
}

/** Fails disk writes until the returned function is called. */
function refuseWrites(
  disk: MemoryFileSystem,
  { topic, refuseWrites: code }: FaultTarget & RefusedWrites,
  active: ActiveFault,
): () => void {
  // A partition's directory is named topic-partition.
  const directory = topic === undefined ? String.raw`[^/\\]+` : topic.replaceAll('.', String.raw`\.`);
  const path = new RegExp(String.raw`[/\\]${directory}-\d+[/\\][^/\\]+\.log$`);
  return disk.inject({ operation: 'write', path, code, onStruck: () => active.fire() });
}

function isForSomeRequests({ api, clientId }: FaultTarget): boolean {
  return api !== undefined || clientId !== undefined;
}
