import { timingSafeEqual } from 'node:crypto';
import {
  clientKeyOf,
  type ScramMechanism,
  type ScramMechanismName,
  saltPassword,
  saslName,
  scramMechanism,
  serverKeysOf,
  signature,
  xor,
} from '../../../protocol/sasl/scram.ts';

/** The GS2 header (RFC 5802). This value specifies no channel binding and no authorization ID. */
const GS2_HEADER = 'n,,';
/** The maximum iteration count that this client accepts from a server, four times Kafka's own limit. */
const MAX_ITERATIONS = 65_536;

/**
 * One SCRAM exchange: send `first`, then pass the server-first message to `final` and the server-final message to
 * `verify`.
 */
export class ScramClient {
  readonly #mechanism: ScramMechanism;
  readonly #password: string;
  readonly #nonce: string;
  readonly #firstBare: string;
  #serverSignature: Buffer | undefined;

  /**
   * `nonce` must be random printable text without commas. With `tokenAuth`, the username is a delegation token ID and
   * the password is its base64-encoded HMAC.
   */
  constructor(mechanism: ScramMechanismName, username: string, password: string, nonce: string, tokenAuth = false) {
    this.#mechanism = scramMechanism(mechanism);
    this.#password = password;
    this.#nonce = nonce;
    this.#firstBare = `n=${saslName(username)},r=${nonce}${tokenAuth ? ',tokenauth=true' : ''}`;
  }

  first(): string {
    return GS2_HEADER + this.#firstBare;
  }

  /** Returns the client-final message. Throws if the server's message is invalid or does not echo the client nonce. */
  final(serverFirst: string): string {
    const { r: nonce = '', s: salt = '', i: iterationsText = '' } = attributes(serverFirst);
    const iterations = Number(iterationsText);
    if (!nonce.startsWith(this.#nonce) || nonce === this.#nonce) {
      throw new Error("the server's nonce does not extend the client nonce");
    }
    if (salt === '' || !Number.isInteger(iterations) || iterations > MAX_ITERATIONS) {
      throw new Error(`the server's salt or iteration count is not usable: ${serverFirst}`);
    }
    const mechanism = this.#mechanism;
    // With few iterations, whoever poses as the server can crack the password from the proof.
    if (iterations < mechanism.minIterations) {
      throw new Error(
        `the server asks for ${iterations} iterations, but at least ${mechanism.minIterations} are required`,
      );
    }
    const salted = saltPassword(mechanism, this.#password, Buffer.from(salt, 'base64'), iterations);
    const { storedKey, serverKey } = serverKeysOf(mechanism, salted);
    const withoutProof = `c=${Buffer.from(GS2_HEADER).toString('base64')},r=${nonce}`;
    const authMessage = `${this.#firstBare},${serverFirst},${withoutProof}`;
    const proof = xor(clientKeyOf(mechanism, salted), signature(mechanism, storedKey, authMessage));
    this.#serverSignature = signature(mechanism, serverKey, authMessage);
    return `${withoutProof},p=${proof.toString('base64')}`;
  }

  /** Throws unless the server proves that it knows the password. */
  verify(serverFinal: string): void {
    const { v: signature, e: error } = attributes(serverFinal);
    if (error !== undefined) throw new Error(`the server rejected the authentication: ${error}`);
    const given = Buffer.from(signature ?? '', 'base64');
    const expected = this.#serverSignature;
    if (expected === undefined || given.length !== expected.length || !timingSafeEqual(given, expected)) {
      throw new Error('invalid SCRAM server signature');
    }
  }
}

function attributes(message: string): Record<string, string> {
  return Object.fromEntries(message.split(',').map((part) => [part.slice(0, 1), part.slice(2)]));
}
