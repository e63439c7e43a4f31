/** The names by which Samsa's nodes and clients identify themselves. Any client can send them, so they prove nothing. */

/** The software name that Samsa's nodes and clients send in ApiVersions (KIP-511). */
export const SOFTWARE_NAME = 'samsa';

/** What a client ID of the form `broker-ID` or `broker-ID-PURPOSE` says about its sender. */
export interface BrokerClaim {
  readonly nodeId: number;
  /** Null for the broker's main client, which replicates and writes on behalf of clients. */
  readonly purpose: string | null;
  /** Whether Apache Kafka's brokers use this ID. They send no software name. */
  readonly isApacheKafka: boolean;
  /** Whether a mirror writes to its own cluster with this ID. */
  readonly isMirror: boolean;
  /** The mirror that the sender coordinates, if any. `purpose` is then its fencing token. */
  readonly coordinatedMirror: string | null;
}

export const MIRROR_PURPOSE = 'mirror';

export function brokerClientId(nodeId: number, purpose?: string): string {
  return purpose === undefined ? `broker-${nodeId}` : `broker-${nodeId}-${purpose}`;
}

/** Returns null for an application's client ID. Handlers use `RequestContext.brokerClaim`, which caches the result. */
export function brokerClaimOf(clientId: string): BrokerClaim | null {
  const [, nodeId, purpose] = /^broker-(\d+)(?:-(.*))?$/s.exec(clientId) ?? [];
  if (nodeId === undefined) return null;
  const [kind = '', mirror = null] = purpose?.split('.', 2) ?? [];
  return {
    nodeId: Number(nodeId),
    purpose: purpose ?? null,
    isApacheKafka: /^(fetcher-\d+|txn-marker-sender)$/.test(kind),
    isMirror: kind === MIRROR_PURPOSE,
    coordinatedMirror: kind === MIRROR_PURPOSE ? mirror : null,
  };
}

/**
 * The purpose in the client ID of a mirror's coordinator, which is its fencing token (ADR 0094). It differs for each
 * start of a mirror, and changes with the decision to promote.
 * @param definition the stored JSON, which ends with a random ID
 */
export function coordinatorToken(mirror: string, definition: string, stopping: string | undefined): string {
  const id = /"id":"([\w-]{22})"\}$/.exec(definition)?.[1];
  return `${MIRROR_PURPOSE}.${mirror}.${id}.${stopping === undefined ? 'syncing' : 'stopping'}`;
}
