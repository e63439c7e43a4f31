import { expect, test } from 'vitest';
import { saltPassword, scramMechanism, serverKeysOf } from '../../../protocol/sasl/scram.ts';
import { emptyImage } from '../../../src/metadata/image/image.ts';
import { scramKey } from '../../../src/metadata/image/scram-credentials.ts';
import { SystemClock } from '../../../src/platform/clock.ts';
import { seededRandom } from '../../../src/platform/random.ts';
import { PasswordLogins } from '../../../src/security/sasl/password-logins.ts';
import { MetadataCredentials } from '../../../src/security/sasl/scram-credentials.ts';

const GUESSES = 30;

/** The only user is carol, with the password `right`. */
function withCarol(): PasswordLogins {
  const mechanism = scramMechanism('SCRAM-SHA-256');
  const [salt, iterations] = [Buffer.from('salt'), 4096];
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

test('a verified password is recognized without salting it again, and no other password is', async () => {
  const logins = withCarol();
  expect(logins.known(btoa('carol:right'))).toBeUndefined();
  await logins.verify(btoa('carol:right'));
  expect(logins.known(btoa('carol:right'))?.principal.name).toBe('carol');
  expect(logins.known(btoa('carol:wrong'))).toBeUndefined();
});

test('a wrong password takes the same time for unknown users, also with many simultaneous logins', async () => {
  const logins = withCarol();
  /** By turns, so that what else the machine does disturbs both. */
  const fastestMs = { nobody: Number.POSITIVE_INFINITY, carol: Number.POSITIVE_INFINITY };
  for (let guess = 0; guess < GUESSES; guess++) {
    for (const name of ['nobody', 'carol'] as const) {
      const beganMs = performance.now();
      await expect(logins.verify(btoa(`${name}:guess ${guess}`))).rejects.toThrow('wrong name or password');
      fastestMs[name] = Math.min(fastestMs[name], performance.now() - beganMs);
    }
  }
  expect(await logins.verify(btoa('carol:right'))).toBeDefined();
  expect(fastestMs.nobody / fastestMs.carol).toBeGreaterThan(0.5);
});
