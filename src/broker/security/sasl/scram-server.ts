import { timingSafeEqual } from 'node:crypto';
import { type ScramMechanism, type ServerKeys, signature, storedKeyOf, xor } from '../../../../protocol/sasl/scram.ts';
import type { Random } from '../../../common/platform/random.ts';
import { type Principal, USER } from '../../../common/security/principal.ts';
import {
  type SaslExchange,
  SaslFailure,
  type SaslIdentity,
  type SaslStep,
} from '../../../common/security/sasl-mechanism.ts';

/** The stored credential of a user or token. */
export interface ScramVerifier extends ServerKeys {
  readonly salt: Buffer;
  readonly iterations: number;
}

export interface TokenVerifier extends ScramVerifier {
  /** The name of the token's owner. */
  readonly owner: string;
  readonly expiresAtMs: number;
}

/** Looks up the credentials of users and tokens. Each method returns undefined if there is no match. */
export interface ScramCredentials {
  user(mechanism: ScramMechanism, name: string): ScramVerifier | undefined;
  token(mechanism: ScramMechanism, tokenId: string): TokenVerifier | undefined;
  /** Returns a signal that aborts when the user's credential is deleted. */
  revocationOf?(mechanism: ScramMechanism, name: string): AbortSignal | undefined;
}

const NAME = '(?:[\\x01-\\x2b\\x2d-\\x3c\\x3e-\\x7f]|=2C|=3D)+';
const NONCE = '[\\x21-\\x2b\\x2d-\\x7e]+';
const EXTENSIONS = '(?:,[A-Za-z]+=[\\x01-\\x2b\\x2d-\\x7f]+)*';
const BASE64 = '(?:[A-Za-z0-9/+]{4})*(?:[A-Za-z0-9/+]{3}=|[A-Za-z0-9/+]{2}==)?';
const CLIENT_FIRST = new RegExp(
  `^n,(?:a=(?<authorizationId>${NAME}))?,(?<bare>n=(?<name>${NAME}),r=(?<nonce>${NONCE})(?<extensions>${EXTENSIONS}))$`,
);
const CLIENT_FINAL = new RegExp(
  `^(?<withoutProof>c=${BASE64},r=(?<nonce>${NONCE})${EXTENSIONS}),p=(?<proof>${BASE64})$`,
);
/** The number of random bytes in a server nonce. This is more than RFC 5802 requires. */
const NONCE_BYTES = 18;
/** Kafka 3.9 tolerates this mistake, and Kafka 4 does not. */
export const REPEATED_NONCE =
  "the client's final SCRAM message has a mismatched nonce, as sent by librdkafka before 2.6.1";

/** The state that the server keeps between the client's first and final messages. */
interface Begun {
  readonly verifier: ScramVerifier;
  readonly identity: SaslIdentity;
  readonly clientNonce: string;
  readonly nonce: string;
  /**
   * The client-first-message-bare and server-first-message from RFC 5802, concatenated for use in computing the
   * signature.
   */
  readonly messages: string;
}

/**
 * The server side of SCRAM (RFC 5802, RFC 7677). It supports Kafka's `tokenauth=true` extension, in which the client
 * sends a delegation token's ID as the username and its HMAC as the password.
 * As in Kafka's `ScramSaslServer`, the authorization ID must be empty or equal to the username, and the channel binding
 * field is included in the signature but is not otherwise checked.
 */
export class ScramServer implements SaslExchange {
  readonly #mechanism: ScramMechanism;
  readonly #credentials: ScramCredentials;
  readonly #random: Random;
  #begun: Begun | null = null;

  constructor(mechanism: ScramMechanism, credentials: ScramCredentials, random: Random) {
    this.#mechanism = mechanism;
    this.#credentials = credentials;
    this.#random = random;
  }

  step(token: Buffer): SaslStep {
    const message = token.toString('utf8');
    return this.#begun === null ? this.#first(message) : this.#final(message, this.#begun);
  }

  #first(message: string): SaslStep {
    const match = CLIENT_FIRST.exec(message)?.groups;
    if (match === undefined) throw new SaslFailure("the client's first message is not a valid SCRAM message");
    const name = plainName(match.name!);
    const { verifier, identity } = isTokenAuth(match.extensions!) ? this.#token(name) : this.#user(name);
    if (match.authorizationId !== undefined && plainName(match.authorizationId) !== name) {
      const message = 'Authentication failed: a user cannot act as another. Omit the authorization ID.';
      throw new SaslFailure(message, { toClient: message });
    }
    if (verifier.iterations < this.#mechanism.minIterations) {
      throw new SaslFailure(`the user's credential has too few iterations for ${this.#mechanism.name}`);
    }
    const nonce = match.nonce! + this.#random.bytes(NONCE_BYTES).toString('base64');
    const challenge = `r=${nonce},s=${verifier.salt.toString('base64')},i=${verifier.iterations}`;
    this.#begun = { verifier, identity, clientNonce: match.nonce!, nonce, messages: `${match.bare},${challenge}` };
    return { challenge: Buffer.from(challenge), identity: null };
  }

  #final(message: string, { verifier, identity, clientNonce, nonce, messages }: Begun): SaslStep {
    const match = CLIENT_FINAL.exec(message)?.groups;
    if (match === undefined) throw new SaslFailure("the client's final message is not a valid SCRAM message");
    if (match.nonce === clientNonce + nonce) throw new SaslFailure(REPEATED_NONCE, { toClient: REPEATED_NONCE });
    if (match.nonce !== nonce) throw new SaslFailure("the client's final message has a mismatched nonce");
    const mechanism = this.#mechanism;
    const authMessage = `${messages},${match.withoutProof}`;
    const proof = Buffer.from(match.proof!, 'base64');
    const clientSignature = signature(mechanism, verifier.storedKey, authMessage);
    if (
      proof.length !== clientSignature.length ||
      !timingSafeEqual(storedKeyOf(mechanism, xor(proof, clientSignature)), verifier.storedKey)
    ) {
      throw new SaslFailure('the password is incorrect');
    }
    if (identity.revoked?.aborted) throw new SaslFailure('the user was deleted during the authentication');
    const serverSignature = signature(mechanism, verifier.serverKey, authMessage);
    return { challenge: Buffer.from(`v=${serverSignature.toString('base64')}`), identity };
  }

  #user(name: string): Pick<Begun, 'verifier' | 'identity'> {
    const verifier = this.#credentials.user(this.#mechanism, name);
    if (verifier === undefined) throw new SaslFailure(`no ${this.#mechanism.name} credential exists for the user`);
    const revoked = this.#credentials.revocationOf?.(this.#mechanism, name);
    return { verifier, identity: { principal: principal(name, false), expiresAtMs: null, revoked } };
  }

  #token(tokenId: string): Pick<Begun, 'verifier' | 'identity'> {
    const verifier = this.#credentials.token(this.#mechanism, tokenId);
    if (verifier === undefined) throw new SaslFailure('there is no such delegation token');
    const { owner, expiresAtMs } = verifier;
    return { verifier, identity: { principal: principal(owner, true), expiresAtMs } };
  }
}

function principal(name: string, tokenAuthenticated: boolean): Principal {
  return { type: USER, name, tokenAuthenticated };
}

function plainName(saslName: string): string {
  return saslName.replaceAll('=2C', ',').replaceAll('=3D', '=');
}

function isTokenAuth(extensions: string): boolean {
  const last = extensions.split(',').findLast((each) => each.startsWith('tokenauth='));
  return last?.slice('tokenauth='.length).toLowerCase() === 'true';
}
