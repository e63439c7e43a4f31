import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { expect, onTestFinished, test, vi } from 'vitest';
import { saltPassword, scramMechanism, serverKeysOf } from '../../../../protocol/sasl/scram.ts';
import { emptyImage } from '../../../../src/broker/metadata/image/image.ts';
import { scramKey } from '../../../../src/broker/metadata/image/scram-credentials.ts';
import { PasswordLogins } from '../../../../src/broker/security/sasl/password-logins.ts';
import { MetadataCredentials } from '../../../../src/broker/security/sasl/scram-credentials.ts';
import { SystemClock } from '../../../../src/common/platform/clock.ts';
import { seededRandom } from '../../../../src/common/platform/random.ts';

/** Creates a password checker whose only user is carol, with the password `right`. */
function withCarol(): PasswordLogins {
  const mechanism = scramMechanism('SCRAM-SHA-256');
  const salt = Buffer.from('salt');
  const iterations = 4096;
  const keys = serverKeysOf(mechanism, saltPassword(mechanism, 'right', salt, iterations));
  const carol = { user: 'carol', mechanism: mechanism.type, salt, iterations, ...keys };
  const image = { ...emptyImage('cluster'), scramCredentials: new Map([[scramKey(mechanism.type, 'carol'), carol]]) };
  const random = seededRandom(1);
  return new PasswordLogins({
    mechanisms: [{ name: mechanism.name, users: new Map(), maxReauthMs: 0 }],
    credentials: new MetadataCredentials({ image: () => image, tokenSecret: null, random }),
    clock: new SystemClock(),
    random,
  });
}

test('a verified password is cached so that it is not hashed again, but any other password is still hashed', async () => {
  const logins = withCarol();
  expect(logins.known(btoa('carol:right'))).toBeUndefined();
  await logins.verify(btoa('carol:right'));
  expect(logins.known(btoa('carol:right'))?.principal.name).toBe('carol');
  expect(logins.known(btoa('carol:wrong'))).toBeUndefined();
});

test('rejecting a wrong password takes the same amount of work for known and unknown users, even during concurrent authentication attempts', async () => {
  const logins = withCarol();
  const pbkdf2 = vi.spyOn(crypto, 'pbkdf2');
  syncBuiltinESMExports();
  onTestFinished(() => {
    pbkdf2.mockRestore();
    syncBuiltinESMExports();
  });
  const workOf = async (name: string, passwords: string[]) => {
    const guesses = passwords.map((password) => logins.verify(btoa(`${name}:${password}`)));
    await Promise.all(guesses.map((guess) => expect(guess).rejects.toThrow('invalid username or password')));
    return pbkdf2.mock.calls.splice(0).map(([, , rounds, , hash]) => `${rounds} rounds of ${hash}`);
  };
  for (const name of ['carol', 'nobody']) {
    // Concurrent attempts with the same password share one hash computation.
    expect(await workOf(name, ['a', 'b', 'b']), name).toEqual(['4096 rounds of sha256', '4096 rounds of sha256']);
  }
  expect(await logins.verify(btoa('carol:right'))).toBeDefined();
});
