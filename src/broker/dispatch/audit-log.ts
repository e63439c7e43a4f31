import { AclOperation, AclPermission, aclCodeName, PatternType, ResourceType } from '../../../protocol/acls.ts';
import { ErrorCode, type ErrorName, errorName } from '../../../protocol/errors.ts';
import { offSwitch } from '../../common/config/safeguards.ts';
import type { Clock } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';
import { RepeatedWarnings } from '../../common/platform/logging/repeated-warnings.ts';
import { principalName } from '../../common/security/principal.ts';
import type { Handler } from '../handlers/handler.ts';
import type { RequestContext } from '../handlers/request-context.ts';
import type { AccessDecision, Requester } from '../security/authorizer.ts';
import { apiName } from './request-stats.ts';

/**
 * The request fields that identify the resource being changed. Config values, passwords and tokens are deliberately
 * excluded.
 */
const NAMING_FIELDS: ReadonlySet<string> = new Set([
  'name',
  'topic',
  'topicName',
  'topicNames',
  'resourceName',
  'resourceNameFilter',
  'entityName',
  'key',
  'feature',
  'groupId',
  'groupsNames',
  'principal',
  'principalFilter',
  'ownerPrincipalName',
  'brokerId',
  'controllerId',
  'voterId',
]);
/**
 * The number of values to scan before yielding to the event loop. Scanning this many takes about half a millisecond.
 */
const VALUES_PER_STEP = 2000;
/** Limits on the number and length of resource names in an audit entry, so that a client cannot flood the log. */
const MAX_NAMES = 50;
const MAX_NAME_CHARS = 255;

/**
 * Logs denied and administrative requests to `samsa.audit`, with the user, the client address and the ACLs that
 * determined the outcome.
 */
export class AuditLog {
  readonly #logger: Logger;
  readonly #warnings: RepeatedWarnings;
  readonly #changesLevel: 'info' | 'debug';

  /** @param enforcesAcls if false, changes are logged only at DEBUG level */
  constructor(logger: Logger, clock: Clock, enforcesAcls: boolean) {
    this.#logger = logger;
    this.#warnings = new RepeatedWarnings(clock);
    this.#changesLevel = enforcesAcls ? 'info' : 'debug';
  }

  /**
   * Writes the audit log entry for a completed request, based on its authorization `decisions`. A resource that was
   * merely omitted from a listing does not count as denied. The generator yields only if the request or response is
   * large.
   * @param response the response, or null if the connection was closed without one
   * @param isChange whether this is an administrative request that this node handled
   */
  *responded(
    handler: Pick<Handler, 'request'>,
    request: object,
    context: RequestContext,
    response: object | null,
    isChange: boolean,
  ): Generator<undefined, void> {
    const decisions = context.decisions ?? [];
    const refusals = decisions.filter(({ isAllowed }) => !isAllowed);
    if (!isChange && refusals.length === 0) return;

    const errors = yield* errorsIn(response);
    const isRefused =
      refusals.length > 0 && (response === null || errors.some((error) => error.endsWith('_AUTHORIZATION_FAILED')));
    if (!isRefused && !isChange) return;

    const api = apiName(handler.request.name);
    const { clientId, clientListener: listener } = context;
    const user = principalName(context.principal);
    const address = context.clientHost.slice(1);
    const names = isChange ? yield* namesIn(request) : undefined;
    const allowed = decisions.findLast(({ isAllowed }) => isAllowed);

    const fields = {
      api,
      user,
      address,
      listener,
      clientId: cut(clientId),
      names,
      errors,
      decisions: decisions.filter(({ isAllowed }) => isAllowed || isRefused).map(described),
    };
    const message = `${api}${names === undefined ? '' : ` ${JSON.stringify(names)}`} of ${user} at ${address}`;

    if (!isRefused) {
      const outcome = [...(allowed === undefined ? [] : [described(allowed)]), ...errors].join('; ');
      this.#logger[this.#changesLevel](fields, outcome === '' ? message : `${message}: ${outcome}`);
      return;
    }

    const refusal = `${message} was denied: ${described(refusals.at(-1)!)}`;
    // Rate-limit the log entries for requests that were denied entirely. Such requests change nothing, and clients may
    // retry them many times per second.
    if (isChange && allowed !== undefined) this.#logger.warn(fields, refusal);
    else this.#warnings.warn(refusal, (leftOut) => this.#logger.warn({ ...fields, leftOut }, refusal));
  }

  /**
   * Logs a denial on an HTTP route that calls the authorizer directly rather than sending a Kafka request.
   * @param route for instance `GET /metrics`
   */
  refusedRoute(route: string, { principal, host: address }: Requester, decision: AccessDecision): void {
    const user = principalName(principal);
    const fields = { api: route, user, address, decisions: [described(decision)] };
    const refusal = `${route} of ${user} at ${address} was denied: ${described(decision)}`;
    this.#warnings.warn(refusal, (leftOut) => this.#logger.warn({ ...fields, leftOut }, refusal));
  }
}

function described({ isAllowed, operation, resourceType, name, by }: AccessDecision): string {
  const what = `${aclCodeName(AclOperation, operation)} on ${aclCodeName(ResourceType, resourceType)} ${JSON.stringify(cut(name))}`;
  if (by === 'queue-acls') {
    return `no ACL allows ${what}, and allow.everyone.if.no.acl.found does not open what belongs to a queue; ${offSwitch(by)}`;
  }
  if (by === 'no ACL') {
    return isAllowed ? `${what} is allowed by allow.everyone.if.no.acl.found` : `no ACL allows ${what}`;
  }
  const pattern =
    by === 'super.users' ? '' : `${aclCodeName(PatternType, by.patternType)} ${JSON.stringify(by.resourceName)}`;
  const rule =
    by === 'super.users'
      ? by
      : `the ACL ${aclCodeName(AclPermission, by.permissionType)} ${by.principal} from ${by.host} ${aclCodeName(AclOperation, by.operation)} on ${pattern}`;
  return `${what} is ${isAllowed ? 'allowed' : 'denied'} by ${rule}`;
}

function cut(text: string): string {
  return text.slice(0, MAX_NAME_CHARS);
}

function* errorsIn(response: object | null): Generator<undefined, ErrorName[]> {
  const codes = new Set<number>();
  yield* forEachField(response, (field, value) => {
    if (typeof value === 'number' && /^errorCode$|ErrorCode$/.test(field) && field !== 'topicConfigErrorCode') {
      codes.add(value);
    }
  });
  codes.delete(ErrorCode.NONE);
  return Array.from(codes, (code) => errorName(code));
}

function* namesIn(request: object): Generator<undefined, string[]> {
  const names = new Set<string>();
  yield* forEachField(request, (field, value) => {
    if (NAMING_FIELDS.has(field) && value !== null && names.size < MAX_NAMES) names.add(cut(String(value)));
  });
  return [...names];
}

/**
 * Calls `visit` for each primitive value in a message, yielding periodically. Array elements are reported under the
 * field name of their array.
 */
function* forEachField(message: unknown, visit: (field: string, value: unknown) => void): Generator<undefined, void> {
  let visited = 0;
  function* enter(field: string, value: object): Generator<undefined, void> {
    for (const [key, inner] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
      const name = typeof key === 'number' ? field : key;
      if (++visited % VALUES_PER_STEP === 0) yield;
      if (typeof inner !== 'object' || inner === null) visit(name, inner);
      // Skip fetched records, which are buffers or file regions.
      else if (name !== 'records' && !ArrayBuffer.isView(inner)) yield* enter(name, inner);
    }
  }
  yield* enter('', Object(message));
}
