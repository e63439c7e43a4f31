/** ExpireDelegationToken (KIP-48): changes the expiry time. A negative period deletes the token immediately. */
import { ErrorCode } from '../../../protocol/errors.ts';
import { EXPIRE_DELEGATION_TOKEN } from '../../../protocol/schema/40-expire-delegation-token.ts';
import { principalName } from '../../common/security/principal.ts';
import { expireToken as decide } from '../metadata/control/token-control.ts';
import { checkTokenRequest } from './access/token-requests.ts';
import { handler } from './handler.ts';

export const expireDelegationToken = handler({
  api: EXPIRE_DELEGATION_TOKEN,
  access: 'byHandler',
  isAdministrative: true,
  check: checkTokenRequest,
  forwarding: 'always',

  async handle({ hmac, expiryTimePeriodMs }, context, broker) {
    const change = { principal: principalName(context.principal), hmac, periodMs: expiryTimePeriodMs };
    const expiryTimestampMs = await broker.controller.write((state, ports) => decide(state, ports, change));
    return { errorCode: ErrorCode.NONE, expiryTimestampMs };
  },

  failed: (_request, { errorCode }) => ({ errorCode, expiryTimestampMs: -1 }),
});
