/** The kinds of faults and the requests that they affect. */

import { ErrorCode, type ErrorName } from '../../../protocol/errors.ts';
import { isSamsaApi } from '../../../protocol/samsa/schema/define.ts';
import { apiName } from '../../broker/dispatch/request-stats.ts';
import { brokerHandlers } from '../../broker/handlers/table.ts';
import { didYouMean } from '../../common/text/closest-name.ts';
import { codedError } from '../../common/text/coded-errors.ts';
import { rejectUnknown } from '../../common/text/refuse-unknown.ts';
import type { ApiName } from './api-name.ts';

/** The `api` that selects the HTTP requests of the schema registry. */
export const REGISTRY = 'SchemaRegistry';

const DISK_ERRORS = ['ENOSPC', 'EIO'] as const;
const SWITCH_EFFECTS = ['barrier', 'disconnect', 'blackHole'];
const SWITCHES = [...SWITCH_EFFECTS, 'after', 'hasRecords'];
const EFFECTS = ['error', 'status', 'delayMs', ...SWITCH_EFFECTS, 'callback', 'refuseWrites'];
const NAMES = ['clientId', 'topic', 'group', 'transactionalId'] as const;
/** The integer options and their minimums. */
const INTEGERS = { partition: 0, nth: 1, count: 1, seed: 0 } as const;
const KEYS = ['api', ...NAMES, ...Object.keys(INTEGERS), 'probability', 'after', 'hasRecords', 'optional', ...EFFECTS];
const REGISTRY_KEYS = [
  'api',
  'nth',
  'count',
  'probability',
  'seed',
  'optional',
  'status',
  'delayMs',
  ...SWITCH_EFFECTS,
  'callback',
];
/** Options that have no meaning without another one. */
const NEEDS = { partition: 'topic', seed: 'probability', hasRecords: 'after' } as const;

/**
 * Selects requests. All given properties must match.
 * @example const target: FaultTarget = { api: 'Produce', topic: 'orders', count: 2 };
 */
export interface FaultTarget {
  /** The Kafka API name: `Produce`, `Fetch`, `JoinGroup` … Only `SchemaRegistry` selects the registry's requests. */
  readonly api?: ApiName | typeof REGISTRY;
  readonly clientId?: string;
  /** Matches requests for this topic. An `error` spares the request's other topics. */
  readonly topic?: string;
  /** Narrows `topic` to one partition. */
  readonly partition?: number;
  /** Matches requests that name this group. Fetch and Produce requests name none. */
  readonly group?: string;
  readonly transactionalId?: string;
  /** With `after`, matches only the responses that contain records. */
  readonly hasRecords?: true;
  /** Starts at the nth matching request, counting from 1. */
  readonly nth?: number;
  /** How many requests are affected. Default: 1 with `nth`, and otherwise all. */
  readonly count?: number;
  /** The chance that a matching request is affected, above 0 and at most 1. */
  readonly probability?: number;
  /** Determines which requests `probability` selects. Default: 0. */
  readonly seed?: number;
  /** Allows the fault never to fire. Otherwise `faults.verify()`, `reset()` and `close()` report it. */
  readonly optional?: boolean;
  /**
   * If set, the request is processed normally and the fault applies only to its response, so the request takes effect
   * without the client finding out. By default, the fault applies before the request is processed.
   */
  readonly after?: true;
}

/**
 * What happens to the requests that a fault affects.
 * @example const effect: FaultEffect = { delayMs: 500 };
 */
export type FaultEffect =
  /** Responds with this Kafka error. */
  | { readonly error: ErrorName }
  /** Responds with this HTTP status code, from 400 to 599. Only for `api: 'SchemaRegistry'`. */
  | { readonly status: number }
  /** Delays the request, measured on the broker's clock. Later requests on the same connection also wait. */
  | { readonly delayMs: number | bigint }
  /** Holds the request until the fault is removed. Later requests on the same connection also wait. */
  | { readonly barrier: true }
  /** Closes the connection without a response. */
  | { readonly disconnect: true }
  /** Keeps the connection open but never responds on it. */
  | { readonly blackHole: true }
  /** Holds the request while the callback runs. If it fails, the request proceeds and `faults.verify()` throws. */
  | { readonly callback: (request: AffectedRequest) => unknown }
  | RefusedWrites;

/** A request that a fault has affected. */
export interface AffectedRequest {
  readonly api: string;
  readonly clientId: string;
}

/**
 * Makes disk writes fail, either for all logs or only for the logs of `topic`. If the fault selects requests, all of
 * those writes fail for as long as a matching request is in progress, because the disk cannot tell which request caused
 * a write. Works only with in-memory brokers.
 */
export interface RefusedWrites {
  readonly refuseWrites: (typeof DISK_ERRORS)[number];
}

/**
 * A failure to inject: which requests it affects, and what happens to them.
 * @example broker.faults.inject({ api: 'Produce', error: 'NOT_LEADER_OR_FOLLOWER', count: 1 });
 */
export type Fault = FaultTarget & FaultEffect;

/** Returns a copy of the fault that omits the properties whose value is undefined. */
export function withoutAbsent(fault: Fault): Fault {
  const present = { ...fault };
  for (const [name, value] of Object.entries(fault)) if (value === undefined) Reflect.deleteProperty(present, name);
  return present;
}

/** Throws a `TypeError` with a helpful message for an invalid fault. */
export function check(fault: Fault): void {
  const names = Object.keys(fault);
  const unknown = names.find((name) => !KEYS.includes(name));
  if (unknown !== undefined) {
    throw codedError(
      'UNKNOWN_OPTION',
      `unknown fault option ${unknown}; valid options are ${KEYS.join(', ')}.${didYouMean(unknown, KEYS)}`,
    );
  }

  const effects = names.filter((name) => EFFECTS.includes(name));
  if (effects.length !== 1) {
    throw codedError(
      'INVALID_FAULT',
      `a fault needs exactly one of ${EFFECTS.join(', ')}; this one has ${effects.join(' and ') || 'none'}`,
    );
  }

  const { api } = fault;
  const apis = brokerHandlers.filter(({ request }) => !isSamsaApi(request)).map(({ request }) => apiName(request.name));
  if (api !== undefined && api !== REGISTRY && !apis.includes(api)) {
    const known = [...apis, REGISTRY].sort();
    throw codedError(
      'INVALID_FAULT',
      `there is no API ${api} to inject a fault into; valid APIs are ${known.join(', ')}.${didYouMean(api, known)}`,
    );
  }

  if ('error' in fault && (!Object.hasOwn(ErrorCode, fault.error) || fault.error === 'NONE')) {
    const known = Object.keys(ErrorCode).filter((name) => name !== 'NONE');
    const meant = didYouMean(fault.error, known) || ' Use a name from the Errors enum, such as NOT_LEADER_OR_FOLLOWER.';
    throw codedError('INVALID_FAULT', `unknown Kafka error ${fault.error}.${meant}`);
  }

  for (const name of SWITCHES) {
    const value: unknown = Reflect.get(fault, name);
    if (value !== undefined && value !== true) {
      throw codedError('INVALID_FAULT', `a fault's ${name} must be true or absent, not ${value}`);
    }
  }

  if ('refuseWrites' in fault && fault.after !== undefined) {
    throw codedError(
      'INVALID_FAULT',
      'after applies to responses and cannot be combined with refuseWrites: remove after',
    );
  }
  if ('refuseWrites' in fault && !DISK_ERRORS.includes(fault.refuseWrites)) {
    throw codedError(
      'INVALID_FAULT',
      `a fault's refuseWrites must be ${DISK_ERRORS.join(' or ')}, not ${fault.refuseWrites}`,
    );
  }

  if ('delayMs' in fault && !(['number', 'bigint'].includes(typeof fault.delayMs) && fault.delayMs >= 0)) {
    throw codedError('INVALID_FAULT', `a fault's delayMs must be a number of milliseconds, not ${fault.delayMs}`);
  }
  if ('callback' in fault && typeof fault.callback !== 'function') {
    throw codedError(
      'INVALID_FAULT',
      "a fault's callback must be a function; over HTTP, use barrier and release the request",
    );
  }

  checkSelectors(fault);
  checkRegistry(fault);
}

function checkRegistry(fault: Fault): void {
  if (fault.api === REGISTRY) rejectUnknown('a fault of the schema registry', fault, REGISTRY_KEYS);
  if (!('status' in fault)) return;
  if (fault.api !== REGISTRY) {
    throw codedError('INVALID_FAULT', `a fault's status needs the api ${REGISTRY}; for Kafka APIs, use error`);
  }
  if (!(Number.isInteger(fault.status) && fault.status >= 400 && fault.status <= 599)) {
    throw codedError('INVALID_FAULT', `a fault's status must be an integer from 400 to 599, not ${fault.status}`);
  }
}

function checkSelectors(fault: FaultTarget): void {
  const reject = (name: string, expected: string): never => {
    throw codedError('INVALID_FAULT', `a fault's ${name} must be ${expected}, not ${Reflect.get(fault, name)}`);
  };
  for (const name of NAMES) if (name in fault && typeof fault[name] !== 'string') reject(name, 'a string');
  for (const [name, min] of Object.entries(INTEGERS)) {
    const value: unknown = Reflect.get(fault, name);
    const isValid = value === undefined || (Number.isSafeInteger(value) && Number(value) >= min);
    if (!isValid) reject(name, `an integer of at least ${min}`);
  }
  const { probability = 1, optional = false } = fault;
  if (!(typeof probability === 'number' && probability > 0 && probability <= 1)) {
    reject('probability', 'above 0 and at most 1');
  }
  if (typeof optional !== 'boolean') reject('optional', 'true or false');
  for (const [name, needed] of Object.entries(NEEDS)) {
    if (name in fault && !(needed in fault)) throw codedError('INVALID_FAULT', `a fault's ${name} needs ${needed}`);
  }
}
