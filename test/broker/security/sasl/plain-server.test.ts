import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { PlainServer } from '../../../../src/broker/security/sasl/plain-server.ts';
import { SaslFailure } from '../../../../src/common/security/sasl-mechanism.ts';

const USERS = new Map([
  ['alice', 'secret'],
  ['ünï', 'pässword'],
]);

function say(message: string | Buffer) {
  return new PlainServer(USERS).step(Buffer.from(message as string));
}

describe('PLAIN server', () => {
  test.each(['\0alice\0secret', 'alice\0alice\0secret', '\0ünï\0pässword'])('accepts the message %j', (message) => {
    const { challenge, identity } = say(message);
    expect(challenge).toHaveLength(0);
    expect(identity).toMatchObject({ principal: { type: 'User', tokenAuthenticated: false }, expiresAtMs: null });
    expect(message.split('\0')[1]).toBe(identity?.principal.name);
  });

  // Clients see these error messages. Apache Kafka's PlainSaslServer rejects the same cases.
  test.each([
    ['', /3 fields.*not 1/],
    ['alice\0secret', /3 fields.*not 2/],
    ['\0alice\0secret\0', /3 fields.*not 4/],
    ['\0\0\0\0\0\0', /3 fields.*not 4/],
    ['\0\0secret', /username is empty/],
    ['\0alice\0', /password is empty/],
    ['\0alice\0Secret', /^Authentication failed: Invalid username or password$/],
    ['\0alice\0secret ', /^Authentication failed: Invalid username or password$/],
    ['\0bob\0secret', /^Authentication failed: Invalid username or password$/],
    ['\0__proto__\0secret', /^Authentication failed: Invalid username or password$/],
    ['bob\0alice\0secret', /authorization ID/],
  ])('rejects the message %j', (message, pattern) => {
    const reason = expect.stringMatching(pattern);
    expect(() => say(message)).toThrow(
      expect.objectContaining({ name: 'SaslFailure', message: reason, toClient: reason }),
    );
  });

  test('rejects arbitrary bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array(), (bytes) => {
        expect(() => say(Buffer.from(bytes))).toThrow(SaslFailure);
      }),
    );
  });
});
