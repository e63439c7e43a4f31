/**
 * SCRAM computations shared by client and server (RFC 5802, RFC 7677). As in Kafka, there is no channel binding, and
 * names and passwords are not normalized.
 */
import { createHash, createHmac, pbkdf2, pbkdf2Sync } from 'node:crypto';
import { promisify } from 'node:util';

/**
 * The supported SCRAM mechanisms. `type` is Kafka's numeric ID for the mechanism. Clients reject a server whose
 * iteration count is below `minIterations`.
 */
export const scramMechanisms = [
  { name: 'SCRAM-SHA-256', type: 1, hash: 'sha256', keyBytes: 32, minIterations: 4096 },
  { name: 'SCRAM-SHA-512', type: 2, hash: 'sha512', keyBytes: 64, minIterations: 4096 },
] as const;

export type ScramMechanism = (typeof scramMechanisms)[number];
export type ScramMechanismName = ScramMechanism['name'];

/** The keys that a server stores for a password. Neither the password nor the client key can be derived from them. */
export interface ServerKeys {
  readonly storedKey: Buffer;
  readonly serverKey: Buffer;
}

export function scramMechanism(name: ScramMechanismName): ScramMechanism;
export function scramMechanism(name: string): ScramMechanism | undefined;
export function scramMechanism(name: string): ScramMechanism | undefined {
  return scramMechanisms.find((each) => each.name === name);
}

/** Derives the salted password. Takes about 1 µs per iteration with SHA-256, and about 2 µs with SHA-512. */
export function saltPassword(
  { hash, keyBytes }: ScramMechanism,
  password: string,
  salt: Buffer,
  iterations: number,
): Buffer {
  return pbkdf2Sync(password, salt, iterations, keyBytes, hash);
}

/** Like `saltPassword`, but runs in Node's thread pool. */
export function saltPasswordAsync(
  { hash, keyBytes }: ScramMechanism,
  password: string,
  salt: Buffer,
  iterations: number,
): Promise<Buffer> {
  return promisify(pbkdf2)(password, salt, iterations, keyBytes, hash);
}

export function clientKeyOf({ hash }: ScramMechanism, saltedPassword: Buffer): Buffer {
  return createHmac(hash, saltedPassword).update('Client Key').digest();
}

export function serverKeysOf(mechanism: ScramMechanism, saltedPassword: Buffer): ServerKeys {
  return {
    storedKey: storedKeyOf(mechanism, clientKeyOf(mechanism, saltedPassword)),
    serverKey: createHmac(mechanism.hash, saltedPassword).update('Server Key').digest(),
  };
}

export function storedKeyOf({ hash }: ScramMechanism, clientKey: Buffer): Buffer {
  return createHash(hash).update(clientKey).digest();
}

/** Computes the client signature (from the stored key) or the server signature (from the server key). */
export function signature({ hash }: ScramMechanism, key: Buffer, authMessage: string): Buffer {
  return createHmac(hash, key).update(authMessage).digest();
}

/**
 * XORs two buffers of equal length. The client proof is the XOR of the client key and the client signature, so XORing
 * the proof with the signature recovers the key.
 */
export function xor(a: Buffer, b: Buffer): Buffer {
  return Buffer.from(a.map((byte, at) => byte ^ b[at]!));
}

/** Escapes a name for a SCRAM message. */
export function saslName(name: string): string {
  return name.replaceAll('=', '=3D').replaceAll(',', '=2C');
}
