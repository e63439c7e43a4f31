import { createHash, timingSafeEqual } from 'node:crypto';
import { type Principal, USER } from '../../../common/security/principal.ts';
import { type SaslExchange, SaslFailure, type SaslStep } from '../../../common/security/sasl-mechanism.ts';

const NO_CHALLENGE = Buffer.alloc(0);

/** The server side of SASL/PLAIN (RFC 4616). Error messages match those of Kafka's `PlainSaslServer`. */
export class PlainServer implements SaslExchange {
  readonly #users: ReadonlyMap<string, string>;

  /** @param users a map from each username to its password */
  constructor(users: ReadonlyMap<string, string>) {
    this.#users = users;
  }

  step(token: Buffer): SaslStep {
    const parts = token.toString('utf8').split('\0', 4);
    const [authorizationId = '', username = '', password = ''] = parts;
    if (parts.length !== 3) {
      throw refused(
        `Authentication failed: a PLAIN message needs 3 fields separated by NUL bytes, not ${parts.length}`,
      );
    }
    if (username === '') throw refused('Authentication failed: the username is empty');
    if (password === '') throw refused('Authentication failed: the password is empty');
    // Compare the passwords even if the user does not exist, so that response times do not reveal which users exist.
    const expected = this.#users.get(username);
    if (!isEqual(password, expected ?? '') || expected === undefined) {
      throw refused('Authentication failed: Invalid username or password');
    }
    if (authorizationId !== '' && authorizationId !== username) {
      throw refused('Authentication failed: a user cannot act as another. Omit the authorization ID.');
    }
    const principal: Principal = { type: USER, name: username, tokenAuthenticated: false };
    return { challenge: NO_CHALLENGE, identity: { principal, expiresAtMs: null } };
  }
}

function refused(message: string): SaslFailure {
  return new SaslFailure(message, { toClient: message });
}

/** Compares two strings in constant time, so that timing reveals neither their contents nor their lengths. */
function isEqual(a: string, b: string): boolean {
  return timingSafeEqual(digest(a), digest(b));
}

function digest(text: string): Buffer {
  return createHash('sha256').update(text).digest();
}
