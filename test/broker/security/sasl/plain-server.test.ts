import fc from 'fast-check';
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

  // Clients see these error messages, which match those of Apache Kafka's PlainSaslServer.
  test.each([
    ['', 'Invalid SASL/PLAIN response: expected 3 tokens, got 1'],
    ['alice\0secret', 'Invalid SASL/PLAIN response: expected 3 tokens, got 2'],
    ['\0alice\0secret\0', 'Invalid SASL/PLAIN response: expected 3 tokens, got 4'],
    ['\0\0\0\0\0\0', 'Invalid SASL/PLAIN response: expected 3 tokens, got 4'],
    ['\0\0secret', 'Authentication failed: username not specified'],
    ['\0alice\0', 'Authentication failed: password not specified'],
    ['\0alice\0Secret', 'Authentication failed: Invalid username or password'],
    ['\0alice\0secret ', 'Authentication failed: Invalid username or password'],
    ['\0bob\0secret', 'Authentication failed: Invalid username or password'],
    ['\0__proto__\0secret', 'Authentication failed: Invalid username or password'],
    [
      'bob\0alice\0secret',
      'Authentication failed: Client requested an authorization id that is different from username',
    ],
  ])('rejects the message %j', (message, reason) => {
    expect(() => say(message)).toThrow(
      expect.objectContaining({ name: 'SaslFailure', message: reason, toClient: reason }),
    );
  });

  test('rejects arbitrary bytes', () => {
    fc.assert(
      fc.property(fc.uint8Array(), (bytes) => {
        expect(() => say(Buffer.from(bytes))).toThrow(SaslFailure);
      }),
    );
  });
});
