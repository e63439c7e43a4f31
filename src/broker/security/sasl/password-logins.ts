import { createHmac, timingSafeEqual } from 'node:crypto';
import {
  type ScramMechanism,
  saltPasswordAsync,
  scramMechanisms,
  serverKeysOf,
} from '../../../../protocol/sasl/scram.ts';
import { Mutex } from '../../../common/async/mutex.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Random } from '../../../common/platform/random.ts';
import { USER } from '../../../common/security/principal.ts';
import { type HttpLogins, type Login, SaslFailure } from '../../../common/security/sasl-mechanism.ts';
import type { SaslConfig } from '../../config/security/sasl-config.ts';
import { PlainServer } from './plain-server.ts';
import type { MetadataCredentials } from './scram-credentials.ts';
import type { ScramVerifier } from './scram-server.ts';

export interface PasswordLoginsOptions {
  readonly mechanisms: SaslConfig['mechanisms'];
  readonly credentials: MetadataCredentials;
  readonly clock: Pick<Clock, 'now'>;
  readonly random: Random;
}

const KEY_BYTES = 32;

/**
 * Verifies a username and password in one step, as HTTP Basic requires. The users are the same as on SASL listeners:
 * PLAIN, SCRAM, and delegation tokens (token ID and HMAC).
 */
export class PasswordLogins implements HttpLogins {
  readonly scheme = 'Basic';
  readonly challenge = 'Basic realm="Samsa", charset="UTF-8"';
  readonly #plain: PlainServer | null;
  readonly #scram: readonly ScramMechanism[];
  readonly #credentials: MetadataCredentials;
  readonly #clock: Pick<Clock, 'now'>;
  /**
   * The secret key used to compute the password digests below. It is kept only in memory, and the digests cannot be
   * checked against a password without it.
   */
  readonly #key: Buffer;
  /**
   * Digests of passwords that have already been verified, so that the expensive SCRAM key derivation runs only once per
   * password. An entry is dropped when its credential changes.
   */
  readonly #verified = new WeakMap<ScramVerifier, Buffer>();
  /**
   * The password checks in progress, keyed by username and password digest, so that concurrent connections from one
   * client share a single check.
   */
  readonly #inFlight = new Map<string, Promise<Login | undefined>>();
  readonly #salting = new Mutex();

  constructor({ mechanisms, credentials, clock, random }: PasswordLoginsOptions) {
    const plain = mechanisms.find(({ name }) => name === 'PLAIN');
    this.#plain = plain === undefined ? null : new PlainServer(plain.users);
    this.#scram = mechanisms.flatMap(({ name }) => scramMechanisms.filter((each) => each.name === name));
    this.#credentials = credentials;
    this.#clock = clock;
    this.#key = random.bytes(KEY_BYTES);
  }

  /**
   * Returns the authenticated user if the credentials can be verified without running the expensive SCRAM key
   * derivation. Otherwise returns undefined.
   */
  known(credentials: string): Login | undefined {
    const [name, password] = decoded(credentials);
    return this.#ofVerified(name, password) ?? this.#ofToken(name, password) ?? this.#ofPlain(name, password);
  }

  /** Verifies the credentials. SCRAM key derivations run one at a time, off the event loop. */
  async verify(credentials: string): Promise<Login> {
    const login = await this.#salted(...decoded(credentials));
    if (login === undefined) {
      throw new SaslFailure('invalid username or password', { toClient: 'Invalid username or password' });
    }
    return login;
  }

  #salted(name: string, password: string): Promise<Login | undefined> {
    const digest = this.#digest(password);
    const key = `${digest.toString('base64')} ${name}`;
    let login = this.#inFlight.get(key);
    if (login === undefined) {
      login = this.#salting.run(() => this.#ofScram(name, password, digest));
      const done = (): void => void this.#inFlight.delete(key);
      login.then(done, done);
      this.#inFlight.set(key, login);
    }
    return login;
  }

  #ofPlain(name: string, password: string): Login | undefined {
    try {
      const identity = this.#plain?.step(Buffer.from(`\0${name}\0${password}`)).identity;
      // The login always remains valid, because PLAIN users are defined in the configuration and cannot change without
      // a restart.
      return identity == null ? undefined : { principal: identity.principal, holds: () => true };
    } catch (failure) {
      if (failure instanceof SaslFailure) return undefined;
      throw failure;
    }
  }

  /**
   * Verifies a delegation token's ID and HMAC. The HMAC is effectively random, so it can be compared directly, without
   * key derivation.
   */
  #ofToken(name: string, password: string): Login | undefined {
    const shown = () => (this.#scram.length === 0 ? undefined : this.#credentials.verifyToken(name, password));
    const token = shown();
    if (token === undefined) return undefined;
    const holds = (): boolean => (shown()?.expiresAtMs ?? 0) > this.#clock.now();
    return holds() ? { principal: { type: USER, name: token.owner, tokenAuthenticated: true }, holds } : undefined;
  }

  #ofVerified(name: string, password: string): Login | undefined {
    let digest: Buffer | undefined;
    for (const mechanism of this.#scram) {
      const verifier = this.#credentials.user(mechanism, name);
      const verified = verifier === undefined ? undefined : this.#verified.get(verifier);
      if (verifier === undefined || verified === undefined) continue;
      digest ??= this.#digest(password);
      if (timingSafeEqual(digest, verified)) return this.#login(mechanism, name);
    }
    return undefined;
  }

  async #ofScram(name: string, password: string, digest: Buffer): Promise<Login | undefined> {
    if (this.#scram.every((mechanism) => this.#credentials.user(mechanism, name) === undefined)) {
      await this.#saltDummyPassword(name, password);
      return undefined;
    }
    for (const mechanism of this.#scram) {
      const verifier = this.#credentials.user(mechanism, name);
      if (verifier === undefined) continue;
      const login = this.#login(mechanism, name);
      const salted = await saltPasswordAsync(mechanism, password, verifier.salt, verifier.iterations);
      if (!timingSafeEqual(serverKeysOf(mechanism, salted).storedKey, verifier.storedKey)) continue;
      this.#verified.set(verifier, digest);
      // The user may have been deleted during the key derivation.
      if (login.holds()) return login;
    }
    return undefined;
  }

  /**
   * Runs a dummy key derivation for an unknown user. This takes as long as checking a real user, so response times do
   * not reveal which users exist.
   */
  async #saltDummyPassword(name: string, password: string): Promise<void> {
    if (this.#scram.length === 0) return;
    const salt = this.#digest(name);
    const mechanism = this.#scram[salt[0]! % this.#scram.length]!;
    await saltPasswordAsync(mechanism, password, salt, mechanism.minIterations);
  }

  #login(mechanism: ScramMechanism, name: string): Login {
    const revoked = this.#credentials.revocationOf(mechanism, name);
    return { principal: { type: USER, name, tokenAuthenticated: false }, revoked, holds: () => !revoked?.aborted };
  }

  #digest(text: string): Buffer {
    return createHmac('sha256', this.#key).update(text).digest();
  }
}

/**
 * Decodes HTTP Basic credentials (RFC 7617). If they contain no colon, an empty name and password are returned, which
 * match no user.
 */
function decoded(credentials: string): [name: string, password: string] {
  const text = Buffer.from(credentials, 'base64').toString();
  const colon = text.indexOf(':');
  return colon < 0 ? ['', ''] : [text.slice(0, colon), text.slice(colon + 1)];
}
