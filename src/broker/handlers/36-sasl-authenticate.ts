/** SaslAuthenticate (KIP-152, KIP-368 session lifetime): exchanges one SASL token for the negotiated mechanism. */
import { KafkaError } from '../../../protocol/errors.ts';
import { SASL_AUTHENTICATE } from '../../../protocol/schema/36-sasl-authenticate.ts';
import { handler } from './handler.ts';

export const saslAuthenticate = handler({
  api: SASL_AUTHENTICATE,
  access: 'everybody',
  forwarding: 'never',

  handle({ authBytes }, { apiVersion, session: { sasl } }) {
    const response = sasl?.authenticate(authBytes, apiVersion) ?? null;
    if (response !== null) return response;
    throw new KafkaError(
      'ILLEGAL_SASL_STATE',
      'no SASL exchange is in progress on this connection; on a SASL listener, start one with SaslHandshake',
    );
  },

  failed: (_request, { errorCode, message }) => ({ errorCode, errorMessage: message, authBytes: Buffer.alloc(0) }),
});
