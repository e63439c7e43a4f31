/**
 * CreateDelegationToken (KIP-48): creates a token for the requesting user or, if authorized, for another user
 * (KIP-373).
 */

import { AclOperation, ResourceType } from '../../../protocol/acls.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { CREATE_DELEGATION_TOKEN } from '../../../protocol/schema/38-create-delegation-token.ts';
import { principalName } from '../../common/security/principal.ts';
import { createToken as decide } from '../metadata/control/token-control.ts';
import { isAllowed } from './access/access.ts';
import { checkTokenRequest, namedOrRequester, tokenPrincipals } from './access/token-requests.ts';
import { handler } from './handler.ts';

const NO_TOKEN = {
  issueTimestampMs: -1,
  expiryTimestampMs: -1,
  maxTimestampMs: -1,
  tokenId: '',
  hmac: Buffer.alloc(0),
};

export const createDelegationToken = handler({
  api: CREATE_DELEGATION_TOKEN,
  access: 'byHandler',
  isAdministrative: true,
  check: checkTokenRequest,
  forwarding: 'always',

  async handle({ ownerPrincipalType, ownerPrincipalName, renewers, maxLifetimeMs }, context, broker) {
    const requester = principalName(context.principal);
    const owner = namedOrRequester(context, { type: ownerPrincipalType, name: ownerPrincipalName });
    if (owner !== requester && !isAllowed(broker, context, AclOperation.CREATE_TOKENS, ResourceType.USER, owner)) {
      throw new KafkaError('DELEGATION_TOKEN_AUTHORIZATION_FAILED', `${requester} may not create tokens for ${owner}`);
    }
    const creation = {
      owner,
      requester,
      renewers: renewers.map((renewer) => principalName({ type: renewer.principalType, name: renewer.principalName })),
      maxLifetimeMs,
    };
    const { token, hmac } = await broker.controller.write((state, ports) => decide(state, ports, creation));
    return {
      ...tokenPrincipals(owner, requester, context),
      errorCode: ErrorCode.NONE,
      issueTimestampMs: token.issueTimestamp,
      expiryTimestampMs: token.expirationTimestamp,
      maxTimestampMs: token.maxTimestamp,
      tokenId: token.tokenId,
      hmac,
    };
  },

  failed({ ownerPrincipalType, ownerPrincipalName }, { errorCode }, context) {
    const owner = namedOrRequester(context, { type: ownerPrincipalType, name: ownerPrincipalName });
    return { ...tokenPrincipals(owner, principalName(context.principal), context), errorCode, ...NO_TOKEN };
  },
});
