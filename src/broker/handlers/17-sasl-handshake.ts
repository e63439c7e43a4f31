/** SaslHandshake (KIP-43, KIP-152): the client chooses a mechanism. */
import { ErrorCode } from '../../../protocol/errors.ts';
import { SASL_HANDSHAKE } from '../../../protocol/schema/17-sasl-handshake.ts';
import { handler } from './handler.ts';

export const saslHandshake = handler({
  api: SASL_HANDSHAKE,
  access: 'everybody',
  forwarding: 'never',

  handle({ mechanism }, { apiVersion, session: { sasl } }) {
    return sasl?.handshake(mechanism, apiVersion) ?? { errorCode: ErrorCode.ILLEGAL_SASL_STATE, mechanisms: [] };
  },

  failed: (_request, { errorCode }) => ({ errorCode, mechanisms: [] }),
});
