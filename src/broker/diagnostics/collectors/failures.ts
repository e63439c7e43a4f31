import { aclCodeName, ResourceType } from '../../../../protocol/acls.ts';
import { JOIN_GROUP } from '../../../../protocol/schema/11-join-group.ts';
import { principalName } from '../../../common/security/principal.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { ObservedRequest } from '../../dispatch/observation.ts';
import { isRoutineError, isTransient } from '../error-codes.ts';
import { type Failure, RECENT_MS, TRANSIENT_GAP_MS } from '../evidence.ts';
import { applicationOf, type Sender } from '../libraries.ts';
import { hasTracedBody } from '../trace.ts';
import { recent, shortened } from './recent.ts';
import { REJECTIONS } from './writes.ts';

const MAX_FAILURES = 500;

/** Counts the errors that each application receives, apart from those of normal operation. */
export class FailureCollector {
  readonly #config: BrokerConfig;
  readonly #latest = recent<string, Failure>(MAX_FAILURES);

  constructor(config: BrokerConfig) {
    this.#config = config;
  }

  completed(observed: ObservedRequest, client: Sender, atMs: number): void {
    if (observed.isFaulted || observed.connection.isClosed) return;

    const { api, groupId, transactionalId } = observed.summary();
    // The messages of other APIs can quote a credential or a config value.
    const hasMessage = hasTracedBody(api) || api === 'CreateTopics' || api === 'CreatePartitions';
    for (const [error, { topic, message }] of observed.errors()) {
      // These are reported as record-rejected, with the size of the batch.
      if (REJECTIONS.has(error)) continue;
      const reason = (hasMessage ? message : null) ?? this.#reasonFor(observed, error);
      const lacks = missingPermission(observed, error, topic);
      this.add({ client, api, error, message: reason, topic, groupId, transactionalId, lacks, atMs });
    }
  }

  /** A JoinGroup response has no field for a message, and a SASL response has only a generic one. */
  #reasonFor(observed: ObservedRequest, error: Failure['error']): string | null {
    if (error === 'SASL_AUTHENTICATION_FAILED') return observed.context.session.sasl?.failure ?? null;
    if (!observed.is(JOIN_GROUP)) return null;

    const { sessionTimeoutMs, protocols } = observed.request;
    const { groupMinSessionTimeoutMs: min, groupMaxSessionTimeoutMs: max } = this.#config;
    if (error === 'INVALID_SESSION_TIMEOUT') {
      return `Its session timeout is ${sessionTimeoutMs} ms, and the broker allows ${min} to ${max} ms`;
    }

    if (error !== 'INCONSISTENT_GROUP_PROTOCOL' || protocols.length === 0) return null;
    const names = protocols.slice(0, 3).map(({ name }) => name);
    return `The other members do not support its assignor, ${names.join(' or ')}`;
  }

  add({ client, api, error, lacks, atMs, ...texts }: Omit<Failure, 'count' | 'sinceMs'>): void {
    // Samsa's commands and queue workers explain their errors themselves.
    if (client.family === 'samsa' || isRoutineError({ api, error })) return;

    const cut = (text: string | null) => (text === null ? null : shortened(text));
    const about = { topic: cut(texts.topic), groupId: cut(texts.groupId), transactionalId: cut(texts.transactionalId) };
    const key = JSON.stringify([applicationOf(client), api, error, about]);

    const earlier = this.#latest.get(key);
    const maxGapMs = isTransient(error) ? TRANSIENT_GAP_MS : RECENT_MS;
    const isRepeat = earlier !== undefined && atMs - earlier.atMs < maxGapMs;
    this.#latest.set(key, {
      client,
      api,
      error,
      message: cut(texts.message),
      ...about,
      lacks,
      count: isRepeat ? earlier.count + 1 : 1,
      sinceMs: isRepeat ? earlier.sinceMs : atMs,
      atMs,
    });
  }

  all(nowMs: number): Failure[] {
    return [...this.#latest.values()].filter(({ atMs }) => nowMs - atMs < RECENT_MS);
  }

  reset(): void {
    this.#latest.clear();
  }
}

function missingPermission({ context }: ObservedRequest, error: string, topic: string | null): Failure['lacks'] {
  const denial = context.decisions?.findLast(({ isAllowed, resourceType, name }) => {
    const isOfError = error === `${aclCodeName(ResourceType, resourceType)}_AUTHORIZATION_FAILED`;
    return !isAllowed && isOfError && (resourceType !== ResourceType.TOPIC || name === (topic ?? name));
  });
  if (denial === undefined || typeof denial.by === 'object' || shortened(denial.name) !== denial.name) return undefined;
  return { ...denial, principal: principalName(context.principal) };
}
