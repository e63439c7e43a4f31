import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  type ScramMechanism,
  saltPassword,
  scramMechanism,
  scramMechanisms,
  serverKeysOf,
} from '../../../../protocol/sasl/scram.ts';
import {
  type ScramCredentials,
  ScramServer,
  type ScramVerifier,
} from '../../../../src/broker/security/sasl/scram-server.ts';
import { ScramClient } from '../../../../src/client/connection/scram-client.ts';
import { type Random, seededRandom } from '../../../../src/common/platform/random.ts';
import { SaslFailure } from '../../../../src/common/security/sasl-mechanism.ts';

const SHA_256 = scramMechanism('SCRAM-SHA-256');

function verifierOf(mechanism: ScramMechanism, password: string, salt = Buffer.from('salt'), iterations = 4096) {
  return { ...serverKeysOf(mechanism, saltPassword(mechanism, password, salt, iterations)), salt, iterations };
}

const cheap = new Map(scramMechanisms.map((mechanism) => [mechanism, verifierOf(mechanism, 'password')]));

/**
 * Creates credentials for users who all have the same password, and for a delegation token whose HMAC equals that
 * password.
 */
function credentials(users: Readonly<Record<string, ScramVerifier>> = {}): ScramCredentials {
  return {
    user: (mechanism, name) => users[name] ?? (name === 'user' ? cheap.get(mechanism) : undefined),
    token: (mechanism, id) =>
      id === 'token' ? { ...cheap.get(mechanism)!, owner: 'alice', expiresAtMs: 7 } : undefined,
  };
}

function server(users?: Readonly<Record<string, ScramVerifier>>, random: Random = seededRandom(1)): ScramServer {
  return new ScramServer(SHA_256, credentials(users), random);
}

function say(exchange: ScramServer, message: string) {
  const { challenge, identity } = exchange.step(Buffer.from(message));
  return { challenge: challenge.toString(), identity };
}

/** Runs a complete SCRAM exchange between the server and Samsa's own SCRAM client. */
async function login(exchange: ScramServer, client: ScramClient) {
  const { challenge } = say(exchange, client.first());
  const { challenge: last, identity } = say(exchange, client.final(challenge));
  client.verify(last);
  return identity;
}

describe('SCRAM server', () => {
  test('produces the server messages from the example in RFC 7677', () => {
    // The example is from section 3. Samsa's own server nonce would be 24 base64 characters.
    const rfcNonce = '%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0';
    const random = { bytes: () => ({ toString: () => rfcNonce }) as unknown as Buffer, float: () => 0 };
    const user = verifierOf(SHA_256, 'pencil', Buffer.from('W22ZaJ0SNY7soEsUEjb6gQ==', 'base64'));
    const exchange = new ScramServer(SHA_256, credentials({ user }), random);
    expect(say(exchange, 'n,,n=user,r=rOprNGfwEbeRWgbNEkqO')).toEqual({
      challenge: `r=rOprNGfwEbeRWgbNEkqO${rfcNonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096`,
      identity: null,
    });
    const final = `c=biws,r=rOprNGfwEbeRWgbNEkqO${rfcNonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=`;
    expect(say(exchange, final)).toEqual({
      challenge: 'v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=',
      identity: { principal: { type: 'User', name: 'user', tokenAuthenticated: false }, expiresAtMs: null },
    });
  });

  test.each(scramMechanisms.map(({ name }) => name))(
    'authenticates a %s client only if its password is correct',
    async (name) => {
      const begin = () => new ScramServer(scramMechanism(name), credentials(), seededRandom(2));
      expect((await login(begin(), new ScramClient(name, 'user', 'password', 'n')))?.principal.name).toBe('user');
      await expect(login(begin(), new ScramClient(name, 'user', 'Password', 'n'))).rejects.toThrow(
        'the password is incorrect',
      );
      await expect(login(begin(), new ScramClient(name, 'unknown', 'password', 'n'))).rejects.toThrow(
        'credential exists for the user',
      );
    },
  );

  test('authenticates the owner of an unexpired delegation token, and never confuses token IDs with usernames', async () => {
    const client = (name: string, tokenAuth: boolean) =>
      new ScramClient('SCRAM-SHA-256', name, 'password', 'n', tokenAuth);
    expect(await login(server(), client('token', true))).toEqual({
      principal: { type: 'User', name: 'alice', tokenAuthenticated: true },
      expiresAtMs: 7,
    });
    await expect(login(server(), client('token', false))).rejects.toThrow('credential exists for the user');
    await expect(login(server(), client('user', true))).rejects.toThrow('no such delegation token');
  });

  test.each([
    ['', 'first message'],
    ['n,,n=user', 'first message'],
    ['n,,n=user,r=', 'first message'],
    ['n,,n=us,er,r=n', 'first message'],
    ['n,,n=us=er,r=n', 'first message'],
    ['n,,n=us=2cer,r=n', 'first message'],
    ['n,,n=\u00fcser,r=n', 'first message'],
    ['n,,m=ext,n=user,r=n', 'first message'],
    ['n,,n=user,r=n n', 'first message'],
    ['n,,n=user,r=n,', 'first message'],
    ['n,,n=user,r=n\n', 'first message'],
    ['y,,n=user,r=n', 'first message'],
    ['p=tls-unique,,n=user,r=n', 'first message'],
    ['n,a=admin,n=user,r=n', 'authorization ID'],
    ['n,,n=weak,r=n', 'too few iterations'],
  ])('rejects the client-first message %j', (message, reason) => {
    const weak = verifierOf(SHA_256, 'password', Buffer.from('salt'), 4095);
    expect(() => say(server({ weak }), message)).toThrow(
      expect.objectContaining({ message: expect.stringMatching(reason) }),
    );
  });

  test('accepts commas and equals signs in the username and in the authorization ID', () => {
    const exchange = server({ 'a=2C,b': cheap.get(SHA_256)! });
    expect(say(exchange, 'n,a=a=3D2C=2Cb,n=a=3D2C=2Cb,r=n').challenge).toMatch(/^r=n.{24},s=c2FsdA==,i=4096$/);
  });

  test.each([
    ['', 'final message is not'],
    ['c=biws,r=NONCE', 'final message is not'],
    ['c=biws,r=NONCE,p=', 'the password is incorrect'],
    ['c=biws,r=NONCE,p=AAAA', 'the password is incorrect'],
    [`c=biws,r=NONCE,p=${Buffer.alloc(64).toString('base64')}`, 'the password is incorrect'],
    ['c=biws,r=NONCE,p=AAA', 'final message is not'],
    ['c=biws,r=nNONCE,p=AAAA', 'a mismatched nonce'],
    ['c=biws,r=n,p=AAAA', 'a mismatched nonce'],
  ])('rejects the client-final message %j', (message, reason) => {
    const exchange = server();
    const nonce = /^r=([^,]+),/.exec(say(exchange, 'n,,n=user,r=n').challenge)![1]!;
    expect(() => say(exchange, message.replace('NONCE', nonce))).toThrow(reason);
  });

  test('never authenticates a client that sends random messages', async () => {
    const piece = fc.constantFrom(
      'n,',
      ',',
      'n=',
      'r=',
      'c=biws',
      'p=',
      'a=',
      'user',
      'token',
      'tokenauth=true',
      '=2C',
      'm=x',
    );
    const message = fc.oneof(
      fc.string({ unit: 'binary' }),
      fc.array(fc.oneof(piece, fc.string())).map((all) => all.join('')),
    );
    await fc.assert(
      fc.property(fc.array(message, { maxLength: 3 }), (messages) => {
        const exchange = server();
        for (const each of ['n,,n=user,r=n', ...messages]) {
          try {
            expect(exchange.step(Buffer.from(each)).identity).toBeNull();
          } catch (failure) {
            expect(failure).toBeInstanceOf(SaslFailure);
            return;
          }
        }
      }),
    );
  });

  test('processes a message in linear time', () => {
    // A quadratic algorithm would exceed the test timeout. This is four times the default `sasl.server.max.receive.size`.
    // From about 3 MB, V8 overflows its backtracking stack in a process that has compiled many regular expressions.
    const long = 2_000_000;
    for (const evil of ['=2C', 'a', 'a=b,', 'n=', ',r=']) {
      expect(() => say(server(), `n,,n=${evil.repeat(long / evil.length)}`)).toThrow(SaslFailure);
    }
  });
});
