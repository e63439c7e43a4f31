/**
 * The states of a connection's authentication and the requests that each allows. Follows Kafka's
 * `SaslServerAuthenticator`.
 */

export type SaslState =
  /** Initial state. */
  | 'HANDSHAKE_OR_VERSIONS_REQUEST'
  /** ApiVersions was answered; a handshake is expected. */
  | 'HANDSHAKE_REQUEST'
  /** A mechanism was chosen; its tokens are expected. */
  | 'AUTHENTICATE'
  | 'COMPLETE'
  | 'FAILED'
  /** A handshake arrived on an authenticated connection. */
  | 'REAUTH_PROCESS_HANDSHAKE'
  /** The client chose another mechanism than before. */
  | 'REAUTH_BAD_MECHANISM';

export const saslTransitions: Readonly<Record<SaslState, readonly SaslState[]>> = {
  HANDSHAKE_OR_VERSIONS_REQUEST: ['HANDSHAKE_REQUEST', 'AUTHENTICATE', 'FAILED'],
  HANDSHAKE_REQUEST: ['AUTHENTICATE', 'FAILED'],
  AUTHENTICATE: ['COMPLETE', 'FAILED'],
  COMPLETE: ['REAUTH_PROCESS_HANDSHAKE', 'FAILED'],
  FAILED: [],
  REAUTH_PROCESS_HANDSHAKE: ['AUTHENTICATE', 'REAUTH_BAD_MECHANISM', 'FAILED'],
  REAUTH_BAD_MECHANISM: ['FAILED'],
};

/** The kinds of requests, by API key. */
export type Incoming = 'ApiVersions' | 'SaslHandshake' | 'SaslAuthenticate' | 'other';

export type Verdict =
  /** The request's handler answers. */
  | 'serve'
  /** The answer is ILLEGAL_SASL_STATE, and the authentication has failed. */
  | 'refuse'
  /** There is no answer, and the authentication has failed. */
  | 'fail'
  /** The connection is closed at once, since the client did not try to authenticate. */
  | 'close';

const allOf = <V extends Verdict>(verdict: V) =>
  ({ ApiVersions: verdict, SaslHandshake: verdict, SaslAuthenticate: verdict, other: verdict }) as const;

/** Raw tokens, which may follow a handshake of version 0, are not requests and not listed here. */
export const saslVerdicts: Readonly<Record<SaslState, Readonly<Record<Incoming, Verdict>>>> = {
  HANDSHAKE_OR_VERSIONS_REQUEST: { ...allOf('close'), ApiVersions: 'serve', SaslHandshake: 'serve' },
  HANDSHAKE_REQUEST: { ...allOf('close'), SaslHandshake: 'serve' },
  AUTHENTICATE: { ...allOf('refuse'), SaslAuthenticate: 'serve' },
  COMPLETE: allOf('serve'),
  FAILED: allOf('close'),
  // The handshake that enters this state is also served in it.
  REAUTH_PROCESS_HANDSHAKE: { ...allOf('close'), SaslHandshake: 'serve' },
  REAUTH_BAD_MECHANISM: allOf('fail'),
};

export function assertSaslTransition(from: SaslState, to: SaslState): void {
  if (!saslTransitions[from].includes(to)) throw new Error(`an authentication that is ${from} cannot become ${to}`);
}
