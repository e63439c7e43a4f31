/** RenewDelegationToken (KIP-48). */
import { ErrorCode } from '../../../protocol/errors.ts';
import { RENEW_DELEGATION_TOKEN } from '../../../protocol/schema/39-renew-delegation-token.ts';
import { principalName } from '../../common/security/principal.ts';
import { renewToken as decide } from '../metadata/control/token-control.ts';
import { checkTokenRequest } from './access/token-requests.ts';
import { handler } from './handler.ts';

export const renewDelegationToken = handler({
  api: RENEW_DELEGATION_TOKEN,
  access: 'byHandler',
  isAdministrative: true,
  check: checkTokenRequest,
  forwarding: 'always',

  async handle({ hmac, renewPeriodMs }, context, broker) {
    const change = { principal: principalName(context.principal), hmac, periodMs: renewPeriodMs };
    const expiryTimestampMs = await broker.controller.write((state, ports) => decide(state, ports, change));
    return { errorCode: ErrorCode.NONE, expiryTimestampMs };
  },

  failed: (_request, { errorCode }) => ({ errorCode, expiryTimestampMs: -1 }),
});
