import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ErrorCode } from '../../../../protocol/errors.ts';
import { type AuthenticationResult, SaslSession } from '../../../../src/broker/security/sasl/session.ts';
import {
  type SaslRequestKind,
  type SaslState,
  saslTransitions,
  saslVerdicts,
} from '../../../../src/broker/security/sasl/states.ts';
import type { Principal } from '../../../../src/common/security/principal.ts';
import { type SaslExchange, SaslFailure } from '../../../../src/common/security/sasl-mechanism.ts';
import { SimulatedClock } from '../../../support/simulated-clock.ts';

const START_MS = 1_700_000_000_000;

/**
 * A fake SASL mechanism. The message `more` makes the server ask for another message, `user X` and `token X UNTIL`
 * authenticate the client as X, and anything else is rejected.
 */
const exchange: SaslExchange = {
  step(token) {
    const [word, name = '', until] = token.toString().split(' ');
    if (word === 'more') return { challenge: Buffer.from('more'), identity: null };
    if (word !== 'user' && word !== 'token') throw new SaslFailure('no', word === 'told' ? { toClient: 'no' } : {});
    const principal: Principal = { type: 'User', name, tokenAuthenticated: word === 'token' };
    return {
      challenge: Buffer.from('fine'),
      identity: { principal, expiresAtMs: until === undefined ? null : Number(until) },
    };
  },
};

function begin(maxReauthMs = 0) {
  const clock = new SimulatedClock(START_MS);
  const known: AuthenticationResult[] = [];
  const session = new SaslSession({
    mechanisms: new Map([
      ['A', { maxReauthMs, begin: () => exchange }],
      ['B', { maxReauthMs: 0, begin: () => exchange }],
    ]),
    clock,
    onAuthenticated: (authenticated) => known.push(authenticated),
  });
  const authenticate = (token: string, version = 2) => session.authenticate(Buffer.from(token), version);
  const login = (token = 'user alice') => {
    expect(session.judge('SaslHandshake')).toBe('serve');
    session.handshake('A', 1);
    expect(session.judge('SaslAuthenticate')).toBe('serve');
    return authenticate(token);
  };
  return { session, clock, known, authenticate, login };
}

describe('a SASL session', () => {
  test('is authenticated after the handshake and the token exchange, whether or not an ApiVersions request came first', () => {
    for (const first of [['ApiVersions', 'SaslHandshake'], ['SaslHandshake']] as SaslRequestKind[][]) {
      const { session, known, authenticate } = begin();
      for (const incoming of first) {
        expect(session.judge(incoming)).toBe('serve');
        if (incoming === 'ApiVersions') session.apiVersionsSent();
      }
      expect(session.handshake('A', 1)).toEqual({ errorCode: ErrorCode.NONE, mechanisms: ['A', 'B'] });
      expect(authenticate('more')).toMatchObject({ errorCode: ErrorCode.NONE, authBytes: Buffer.from('more') });
      expect([session.isComplete, known.length]).toEqual([false, 0]);
      expect(authenticate('user alice')).toMatchObject({ errorCode: ErrorCode.NONE, sessionLifetimeMs: 0 });
      expect([session.isComplete, session.isExpired]).toEqual([true, false]);
      expect(known.map(({ principal }) => principal.name)).toEqual(['alice']);
    }
  });

  test('reports the mechanism\'s error message if there is one, and a generic "invalid credentials" message otherwise', async () => {
    expect(begin().login('told')).toMatchObject({ errorCode: 58, errorMessage: 'no' });
    expect(begin().login('guess')).toMatchObject({
      errorCode: 58,
      errorMessage: expect.stringMatching(/^Authentication failed: invalid credentials.* A /),
    });
    const { session, clock, login, authenticate } = begin(1000);
    await login();
    await clock.advance(1000);
    session.beginReauthentication();
    session.handshake('A', 1);
    expect(authenticate('guess')).toMatchObject({
      errorMessage: expect.stringMatching(/^Re-authentication failed: invalid credentials.* A /),
    });
  });

  test("expires at connections.max.reauth.ms or at the token's expiry, whichever comes first", async () => {
    expect(begin(5000).login()).toMatchObject({ sessionLifetimeMs: 5000 });
    expect(begin(5000).login(`token alice ${START_MS + 2000}`)).toMatchObject({ sessionLifetimeMs: 2000 });
    expect(begin(1000).login(`token alice ${START_MS + 2000}`)).toMatchObject({ sessionLifetimeMs: 1000 });
    const { session, clock, login } = begin();
    expect(login(`token alice ${START_MS + 2000}`)).toMatchObject({ sessionLifetimeMs: 2000 });
    await clock.advance(2000);
    expect(session.isExpired).toBe(false);
    await clock.advance(1);
    expect(session.isExpired).toBe(true);
    // If the token has already expired, the session expires immediately.
    const late = begin();
    expect(late.login(`token alice ${START_MS - 1}`)).toMatchObject({ sessionLifetimeMs: 0 });
    expect(late.session.isExpired).toBe(true);
  });

  test('allows re-authentication at most once per second, and only if the session can expire', async () => {
    const { session, clock, login, authenticate } = begin(5000);
    await login();
    expect(session.beginReauthentication()).toBe(true);
    session.handshake('A', 1);
    await authenticate('user alice');
    await clock.advance(999);
    expect(session.beginReauthentication()).toBe(false);
    await clock.advance(1);
    expect(session.beginReauthentication()).toBe(true);
    const forEver = begin();
    await forEver.login();
    expect(forEver.session.beginReauthentication()).toBe(false);
  });

  test.each([
    [0, false],
    [1, true],
  ])(
    'with SaslAuthenticate v%i reports supportsReauthentication=%s (KIP-368)',
    async (version, supportsReauthentication) => {
      const { session, known, authenticate } = begin(5000);
      session.handshake('A', 1);
      await authenticate('user alice', version);
      expect(known).toMatchObject([{ supportsReauthentication }]);
    },
  );

  test('fails if it re-authenticates with a different mechanism', async () => {
    const { session, login } = begin(5000);
    await login();
    session.beginReauthentication();
    expect(session.handshake('B', 1)).toMatchObject({ errorCode: ErrorCode.NONE });
    expect(session.judge('SaslAuthenticate')).toBe('fail');
    expect(session.failure).toBe('a SASL mechanism other than A was requested for re-authentication');
  });

  test('fails on an unexpected request, and accepts no credentials afterwards', () => {
    const { session, known, authenticate } = begin();
    session.handshake('A', 1);
    expect(session.judge('other')).toBe('refuse');
    expect(session.failure).toBe('unexpected request during SASL authentication');
    expect(session.judge('SaslAuthenticate')).toBe('close');
    expect([authenticate('user alice'), known]).toEqual([null, []]);
  });

  test('can re-authenticate with a token for the same user', async () => {
    const { session, known, login, authenticate } = begin(5000);
    await login();
    session.beginReauthentication();
    session.handshake('A', 1);
    expect(authenticate('token alice')).toMatchObject({ errorCode: ErrorCode.NONE });
    expect(
      known.map(({ principal, isReauthentication }) => [principal.tokenAuthenticated, isReauthentication]),
    ).toEqual([
      [false, false],
      [true, true],
    ]);
  });
});

describe('the SASL state table', () => {
  const states = Object.keys(saslTransitions) as SaslState[];

  test('makes FAILED a terminal state, and allows COMPLETE to be reached only from AUTHENTICATE', () => {
    expect(saslTransitions.FAILED).toEqual([]);
    expect(new Set(Object.values(saslVerdicts.FAILED))).toEqual(new Set(['close']));
    expect(states.filter((state) => saslTransitions[state].includes('COMPLETE'))).toEqual(['AUTHENTICATE']);
  });

  test('does not allow application requests before authentication', () => {
    for (const state of states) if (state !== 'COMPLETE') expect(saslVerdicts[state].other).not.toBe('serve');
  });

  test('never authenticates a client without a valid token or after a failure, regardless of the sequence of messages', async () => {
    const action = fc.oneof(
      fc.record({ incoming: fc.constantFrom<SaslRequestKind>('ApiVersions', 'SaslAuthenticate', 'other') }),
      fc.record({ mechanism: fc.constantFrom('A', 'B', 'C'), version: fc.nat(1) }),
      fc.record({ token: fc.constantFrom('more', 'user alice', 'user bob', 'guess', 'told') }),
      fc.record({ waitMs: fc.constantFrom(1, 999, 1000, 6000) }),
    );
    await fc.assert(
      fc.property(fc.array(action, { maxLength: 12 }), async (actions) => {
        const { session, clock, known, authenticate } = begin(5000);
        let isFailed = false;
        const right: string[] = [];
        for (const each of actions) {
          if ('waitMs' in each) await clock.advance(each.waitMs);
          else if ('incoming' in each) {
            if (session.judge(each.incoming) === 'serve' && each.incoming === 'ApiVersions') session.apiVersionsSent();
          } else if ('mechanism' in each) {
            session.beginReauthentication();
            if (session.judge('SaslHandshake') === 'serve') session.handshake(each.mechanism, each.version);
          } else if (session.judge('SaslAuthenticate') === 'serve') {
            const response = authenticate(each.token);
            if (Object(response).errorCode === 0 && each.token.startsWith('user ')) right.push(each.token.slice(5));
          }
          if (isFailed) expect(session.state).toBe('FAILED');
          isFailed = session.failure !== null;
          if (session.isComplete) expect(right.length).toBeGreaterThan(0);
        }
        expect(known.map(({ principal }) => principal.name)).toEqual(right);
        expect(new Set(right).size).toBeLessThanOrEqual(1);
      }),
      { numRuns: 500 },
    );
  });
});
