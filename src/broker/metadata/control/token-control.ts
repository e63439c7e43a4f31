/** Creates, renews and expires delegation tokens (KIP-48, KIP-373), like Kafka's `DelegationTokenControlManager`. */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { KafkaError } from '../../../../protocol/errors.ts';
import { randomUuid } from '../../../common/platform/random.ts';
import type { ControllerConfig } from '../controller-config.ts';
import { METADATA_VERSION, MetadataVersion } from '../features.ts';
import type { MetadataImage } from '../image/image.ts';
import type { MetadataRecord } from '../image/records.ts';
import { type DelegationToken, securityRecords } from '../image/security-records.ts';
import { needsMetadataVersion } from '../releases.ts';
import { type Decision, type DecisionPorts, RecordWriter } from './decision.ts';

type TokenControlPorts = Pick<DecisionPorts, 'config' | 'clock' | 'random'>;

const RENEWER_PREFIX = 'User:';

/** A request to create a delegation token. Principals are written in the form `User:alice`. */
export interface TokenCreation {
  readonly owner: string;
  readonly requester: string;
  readonly renewers: readonly string[];
  /** The token's maximum lifetime. If this is zero or negative, the configured maximum is used. */
  readonly maxLifetimeMs: number;
}

export interface TokenChange {
  readonly principal: string;
  readonly hmac: Buffer;
  readonly periodMs: number;
}

export interface CreatedToken {
  readonly token: DelegationToken;
  readonly hmac: Buffer;
}

export function createToken(
  state: MetadataImage,
  { config, random, clock }: TokenControlPorts,
  { owner, requester, renewers, maxLifetimeMs }: TokenCreation,
): Decision<CreatedToken> {
  const secret = secretOf(state, config);
  const nowMs = clock.now();
  const invalid = renewers.find((renewer) => !renewer.startsWith(RENEWER_PREFIX));
  if (invalid !== undefined) {
    throw new KafkaError('INVALID_PRINCIPAL_TYPE', `renewer ${invalid} is not of type User`);
  }
  const lifetimeMs =
    maxLifetimeMs > 0
      ? Math.min(maxLifetimeMs, config.delegationTokenMaxLifetimeMs)
      : config.delegationTokenMaxLifetimeMs;
  const maxTimestamp = nowMs + lifetimeMs;
  const tokenId = randomUuid(random);
  const token: DelegationToken = {
    owner,
    requester,
    renewers: [...renewers],
    issueTimestamp: nowMs,
    maxTimestamp,
    expirationTimestamp: Math.min(maxTimestamp, nowMs + config.delegationTokenExpiryTimeMs),
    tokenId,
  };
  const record = new RecordWriter(state).write('DelegationTokenRecord', token);
  return { records: [record], response: { token, hmac: tokenHmac(secret, tokenId) } };
}

/** Renews a delegation token and returns its new expiry time. */
export function renewToken(
  state: MetadataImage,
  { config, clock }: TokenControlPorts,
  change: TokenChange,
): Decision<number> {
  const nowMs = clock.now();
  const token = find(state, config, change.hmac);
  checkAlive(token, nowMs);
  checkMayChange(token, change.principal);
  const periodMs =
    change.periodMs > 0
      ? Math.min(change.periodMs, config.delegationTokenExpiryTimeMs)
      : config.delegationTokenExpiryTimeMs;
  return expiringAt(state, token, nowMs + periodMs);
}

/** Changes a token's expiry time. If the requested expiry period is negative, the token is deleted immediately. */
export function expireToken(
  state: MetadataImage,
  { config, clock }: TokenControlPorts,
  change: TokenChange,
): Decision<number> {
  const nowMs = clock.now();
  const token = find(state, config, change.hmac);
  checkMayChange(token, change.principal);
  if (change.periodMs < 0) {
    const gone = new RecordWriter(state).write('RemoveDelegationTokenRecord', { tokenId: token.tokenId });
    return { records: [gone], response: nowMs };
  }
  checkAlive(token, nowMs);
  return expiringAt(state, token, nowMs + change.periodMs);
}

export function expiredTokens(state: MetadataImage, nowMs: number): MetadataRecord[] {
  const writer = new RecordWriter(state);
  return [...securityRecords(state).tokens.values()]
    .filter((token) => isExpired(token, nowMs))
    .map(({ tokenId }) => writer.write('RemoveDelegationTokenRecord', { tokenId }));
}

/** The token's password: the HMAC-SHA-512 of its ID, keyed with the cluster's secret key. */
export function tokenHmac(secretKey: string, tokenId: string): Buffer {
  return createHmac('sha512', secretKey).update(tokenId).digest();
}

/**
 * Caches each token's HMAC. Any client can make `find` scan all tokens, so recomputing the HMACs every time would be
 * too expensive.
 */
const known = new WeakMap<DelegationToken, { readonly secret: string; readonly hmac: Buffer }>();

function hmacOf(token: DelegationToken, secret: string): Buffer {
  let made = known.get(token);
  if (made?.secret !== secret) {
    made = { secret, hmac: tokenHmac(secret, token.tokenId) };
    known.set(token, made);
  }
  return made.hmac;
}

/**
 * Whether the principal may describe the token, which requires being its owner, its requester or one of its renewers.
 */
export function isOwnerOrRenewer({ owner, requester, renewers }: DelegationToken, principal: string): boolean {
  return owner === principal || requester === principal || renewers.includes(principal);
}

function secretOf(state: MetadataImage, { delegationTokenSecretKey: secretKey }: ControllerConfig): string {
  if (secretKey === null) {
    throw new KafkaError(
      'DELEGATION_TOKEN_AUTH_DISABLED',
      'delegation tokens are disabled; set delegation.token.secret.key on every broker and controller',
    );
  }
  if ((state.features.get(METADATA_VERSION) ?? 0) < MetadataVersion.DELEGATION_TOKENS) {
    throw needsMetadataVersion('Using delegation tokens', MetadataVersion.DELEGATION_TOKENS);
  }
  return secretKey;
}

function find(state: MetadataImage, config: ControllerConfig, hmac: Buffer): DelegationToken {
  const secret = secretOf(state, config);
  for (const token of securityRecords(state).tokens.values()) {
    const own = hmacOf(token, secret);
    if (own.length === hmac.length && timingSafeEqual(own, hmac)) return token;
  }
  throw new KafkaError('DELEGATION_TOKEN_NOT_FOUND', 'there is no token with this HMAC');
}

function isExpired({ maxTimestamp, expirationTimestamp }: DelegationToken, nowMs: number): boolean {
  return maxTimestamp < nowMs || expirationTimestamp < nowMs;
}

function checkAlive(token: DelegationToken, nowMs: number): void {
  if (isExpired(token, nowMs)) throw new KafkaError('DELEGATION_TOKEN_EXPIRED', `token ${token.tokenId} is expired`);
}

/**
 * Only a token's owner and its renewers may change it. The principal that requested the token has no such right unless
 * it is also one of them.
 */
function checkMayChange(token: DelegationToken, principal: string): void {
  if (token.owner === principal || token.renewers.includes(principal)) return;
  throw new KafkaError(
    'DELEGATION_TOKEN_OWNER_MISMATCH',
    `${principal} is neither the owner nor a renewer of token ${token.tokenId}`,
  );
}

function expiringAt(state: MetadataImage, token: DelegationToken, wantedMs: number): Decision<number> {
  const expirationTimestamp = Math.min(token.maxTimestamp, wantedMs);
  const record = new RecordWriter(state).write('DelegationTokenRecord', { ...token, expirationTimestamp });
  return { records: [record], response: expirationTimestamp };
}
