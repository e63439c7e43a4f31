import { ErrorCode, type ErrorName, errorName } from '../../../../protocol/errors.ts';
import type { RequestSummary } from '../../../../protocol/samsa/diagnostics.ts';
import type { METADATA } from '../../../../protocol/schema/03-metadata.ts';
import { hostAndPort } from '../../../common/net/address.ts';
import { isAddress, javaAddress } from '../../../common/platform/network/ip-address.ts';
import type { ExchangeOf } from '../../dispatch/observation.ts';
import { type Bootstrap, type MissingTopic, RECENT_MS } from '../evidence.ts';
import { type Client, type Link, senderOf } from './clients.ts';
import { MAX_NAME_CHARS, recent } from './recent.ts';

const MAX_MISSING = 200;
const MAX_MISSING_PER_REQUEST = 10;
const MAX_ADDRESSES = 3;

/** Requests that clients send to any broker, including the bootstrap address. */
const BOOTSTRAP_APIS: ReadonlySet<string> = new Set([
  'ApiVersions',
  'SaslHandshake',
  'SaslAuthenticate',
  'Metadata',
  'FindCoordinator',
  'InitProducerId',
  'GetTelemetrySubscriptions',
  'PushTelemetry',
]);

interface Attempt {
  advertised: readonly string[];
  coordinatorRequests: number;
  /** Null until it looks up a topic or a coordinator. */
  sinceMs: number | null;
  lastMs: number;
  requests: number;
}

/** librdkafka leaves a missing topic out of the subscription that it sends, so only its lookups show that it wants it. */
export interface AwaitedTopic {
  readonly clientId: string;
  readonly topic: string;
  /** Some existing topics of the same subscription. */
  readonly alongside: readonly string[];
}

/** Follows what clients look up before they produce or consume: topics that do not exist, and broker addresses. */
export class LookupCollector {
  /** Each client's attempt to bootstrap. Null once the client has reached an advertised address. */
  #attempts = new WeakMap<Client, Attempt | null>();
  readonly #missing = recent<string, Omit<MissingTopic, 'client' | 'consumes'> & { readonly asker: Client }>(
    MAX_MISSING,
  );
  readonly #awaited = recent<string, AwaitedTopic & { readonly asker: Client; readonly atMs: number }>(MAX_MISSING);

  /** Returns the first error of a topic. */
  metadata(
    { request, response, connection }: ExchangeOf<typeof METADATA>,
    link: Link,
    nowMs: number,
  ): ErrorName | null {
    const { client } = link;
    const failed = (response?.topics ?? []).filter(({ errorCode }) => errorCode);
    for (const { name: topic, errorCode } of failed.slice(0, MAX_MISSING_PER_REQUEST)) {
      // Samsa's commands look up topics that need not exist, and report it themselves if one must.
      if (client.sender.family === 'samsa') break;
      if (errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION || !topic) continue;
      this.#recordMissing(topic, link, nowMs);

      // Its producers allow topics to be created, and its consumers look up their whole subscription at once.
      if (client.sender.family !== 'librdkafka' || request.allowAutoTopicCreation) continue;
      const existing = (response?.topics ?? []).flatMap((each) => (each.errorCode ? [] : (each.name ?? [])));
      if (existing.length === 0 || topic.length > MAX_NAME_CHARS) continue;
      const awaited = {
        clientId: client.sender.clientId,
        topic,
        alongside: existing.slice(0, MAX_MISSING_PER_REQUEST),
      };
      this.#awaited.set(`${topic} ${client.key}`, { ...awaited, asker: client, atMs: nowMs });
    }

    const attempt = this.#attemptOf(client);
    if (attempt !== null) {
      const brokers = (response?.brokers ?? []).map(({ host = '', port = 0 }) => ({ host, port }));
      // A client that has come through an advertised address can evidently reach it.
      if (brokers.some((broker) => leadsTo(broker, connection))) this.worked(client);
      attempt.advertised = brokers.slice(0, MAX_ADDRESSES).map(({ host, port }) => hostAndPort(host, port));
      const hasFoundTopic = (request.topics?.length ?? 0) > failed.length;
      if (hasFoundTopic) tried(attempt, nowMs);
    }

    return failed[0] === undefined ? null : errorName(failed[0].errorCode!);
  }

  #recordMissing(topic: string, link: Link, nowMs: number): void {
    if (topic.length > MAX_NAME_CHARS) return;

    const key = `${topic} ${link.client.key}`;
    const earlier = this.#missing.get(key);
    const isRepeat = earlier !== undefined && isCurrent(earlier, nowMs);
    this.#missing.set(key, {
      asker: link.client,
      topic,
      groupId: link.groupId ?? earlier?.groupId ?? null,
      sinceMs: isRepeat ? earlier.sinceMs : nowMs,
      requests: isRepeat ? earlier.requests + 1 : 1,
      lastMs: nowMs,
    });
  }

  completed({ api, groupId, error }: RequestSummary, link: Link, nowMs: number): void {
    const { client } = link;
    if (!BOOTSTRAP_APIS.has(api)) this.worked(client);

    const hasFoundCoordinator = api === 'FindCoordinator' && error === null;
    if (!hasFoundCoordinator || groupId === null || groupId.length > MAX_NAME_CHARS) return;
    link.groupId = groupId;
    client.uses(client.groups, groupId);

    const attempt = this.#attemptOf(client);
    if (attempt === null) return;
    attempt.coordinatorRequests++;
    tried(attempt, nowMs);
  }

  /** Call this when a connection sends its first request. */
  connected({ client }: Link): void {
    // The next application to use this client ID may be configured differently.
    if (client.links.size === 1 && this.#attempts.get(client) === null) this.#attempts.delete(client);
    // A second connection may be one to the coordinator, under a name that the broker does not resolve. It proves
    // nothing, because librdkafka also opens one when it bootstraps again.
    const attempt = this.#attempts.get(client);
    if (attempt && client.links.size > 1) attempt.coordinatorRequests = 0;
  }

  worked(client: Client): void {
    this.#attempts.set(client, null);
  }

  #attemptOf(client: Client): Attempt | null {
    if (!this.#attempts.has(client)) {
      this.#attempts.set(client, { advertised: [], coordinatorRequests: 0, sinceMs: null, lastMs: 0, requests: 0 });
    }
    return this.#attempts.get(client) ?? null;
  }

  bootstraps(clients: readonly Client[]): Bootstrap[] {
    return clients.flatMap((client) => {
      const attempt = this.#attempts.get(client);
      if (!attempt || attempt.sinceMs === null || attempt.advertised.length === 0) return [];
      // A second connection is most likely one to an advertised address.
      if (client.links.size > 1) return [];

      return [{ ...attempt, sinceMs: attempt.sinceMs, client: client.sender, isConnected: client.links.size > 0 }];
    });
  }

  missingTopics(nowMs: number): MissingTopic[] {
    return [...this.#missing.values()]
      .filter((missing) => isCurrent(missing, nowMs))
      .map(({ asker, groupId, ...lookup }) => ({
        ...lookup,
        client: asker.sender,
        groupId: groupId ?? onlyGroupOf(asker),
        consumes: [...asker.consumes],
      }));
  }

  /** Those of the clients that have stayed connected since. The topics may exist by now. */
  awaitedTopics(): AwaitedTopic[] {
    return [...this.#awaited.values()].filter(({ asker, atMs }) => asker.links.size > 0 && atMs >= asker.connectedMs);
  }

  reset(): void {
    this.#awaited.clear();
    this.#attempts = new WeakMap();
    this.#missing.clear();
  }
}

/** Returns the group that a client uses, or null if it has none or several. */
function onlyGroupOf(client: Client): string | null {
  // librdkafka looks up the coordinator and the topics on different connections.
  const groupIds = Array.from(client.links, (link) => link.groupId);
  const groups = new Set(groupIds.filter((groupId) => groupId !== null));
  if (groups.size === 1) return [...groups][0]!;
  if (client.groups.size === 1) return [...client.groups][0]!;
  return null;
}

/** A client that stays connected repeats its lookup when it refreshes its metadata, by default every five minutes. */
function isCurrent({ asker, lastMs }: { readonly asker: Client; readonly lastMs: number }, nowMs: number): boolean {
  const hasStayedConnected = asker.links.size > 0 && lastMs >= asker.connectedMs;
  const maxAgeMs = hasStayedConnected ? 6 * RECENT_MS : RECENT_MS;
  return nowMs - lastMs < maxAgeMs;
}

function tried(attempt: Attempt, nowMs: number): void {
  attempt.sinceMs ??= nowMs;
  attempt.lastMs = nowMs;
  attempt.requests++;
}

function leadsTo({ host, port }: { readonly host: string; readonly port: number }, connection: Link['connection']) {
  const advertised = isAddress(host) ? senderOf('', javaAddress(host)).host : host;
  return port === connection.localPort && advertised === senderOf('', connection.localHost).host;
}
