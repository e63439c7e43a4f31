/** The SASL states of a connection and the requests allowed in each. Follows Kafka's `SaslServerAuthenticator`. */

export type SaslState =
  /** The initial state, in which either an ApiVersions request or a handshake is expected. */
  | 'HANDSHAKE_OR_VERSIONS_REQUEST'
  /** ApiVersions has been handled; a handshake is expected. */
  | 'HANDSHAKE_REQUEST'
  /** The client has chosen a mechanism, and the broker is waiting for its SASL tokens. */
  | 'AUTHENTICATE'
  | 'COMPLETE'
  | 'FAILED'
  /** A handshake arrived on an authenticated connection. */
  | 'REAUTH_PROCESS_HANDSHAKE'
  /** The client chose a different mechanism for re-authentication. */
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

/** The kinds of request that the SASL state machine distinguishes. */
export type SaslRequestKind = 'ApiVersions' | 'SaslHandshake' | 'SaslAuthenticate' | 'other';

export type Verdict =
  /** The request is passed to its handler. */
  | 'serve'
  /** The response is ILLEGAL_SASL_STATE, and authentication fails. */
  | 'refuse'
  /** No response is sent, and authentication fails. */
  | 'fail'
  /** The connection is closed immediately, since the client did not attempt to authenticate. */
  | 'close';

const allOf = <V extends Verdict>(verdict: V) =>
  ({ ApiVersions: verdict, SaslHandshake: verdict, SaslAuthenticate: verdict, other: verdict }) as const;

/**
 * How each kind of request is handled in each SASL state. The raw SASL tokens that may follow a v0 handshake are not
 * Kafka requests, so they are not listed here.
 */
export const saslVerdicts: Readonly<Record<SaslState, Readonly<Record<SaslRequestKind, Verdict>>>> = {
  HANDSHAKE_OR_VERSIONS_REQUEST: { ...allOf('close'), ApiVersions: 'serve', SaslHandshake: 'serve' },
  HANDSHAKE_REQUEST: { ...allOf('close'), SaslHandshake: 'serve' },
  AUTHENTICATE: { ...allOf('refuse'), SaslAuthenticate: 'serve' },
  COMPLETE: allOf('serve'),
  FAILED: allOf('close'),
  // Serve the handshake that triggered the re-authentication.
  REAUTH_PROCESS_HANDSHAKE: { ...allOf('close'), SaslHandshake: 'serve' },
  REAUTH_BAD_MECHANISM: allOf('fail'),
};

export function assertSaslTransition(from: SaslState, to: SaslState): void {
  if (!saslTransitions[from].includes(to)) throw new Error(`invalid SASL state transition from ${from} to ${to}`);
}
