/**
 * DescribeDelegationToken (KIP-48, KIP-373): returns the client's own tokens and any other tokens that it is authorized
 * to describe.
 */

import { AclOperation, ResourceType } from '../../../protocol/acls.ts';
import { ErrorCode, KafkaError } from '../../../protocol/errors.ts';
import { DESCRIBE_DELEGATION_TOKEN } from '../../../protocol/schema/41-describe-delegation-token.ts';
import { principalName } from '../../common/security/principal.ts';
import { isOwnerOrRenewer, tokenHmac } from '../metadata/control/token-control.ts';
import { type DelegationToken, securityRecords } from '../metadata/image/security-records.ts';
import { isAllowed } from './access/access.ts';
import { checkTokenRequest, tokenPrincipals, wirePrincipal } from './access/token-requests.ts';
import { handler } from './handler.ts';

export const describeDelegationToken = handler({
  api: DESCRIBE_DELEGATION_TOKEN,
  listeners: ['broker'],
  access: 'byHandler',
  check: checkTokenRequest,
  forwarding: 'never',

  handle({ owners }, context, broker) {
    const secret = broker.config.delegationTokenSecretKey;
    if (secret === null) {
      throw new KafkaError(
        'DELEGATION_TOKEN_AUTH_DISABLED',
        'delegation tokens are disabled; set delegation.token.secret.key',
      );
    }

    const self = principalName(context.principal);
    const wanted =
      owners && new Set(owners.map((owner) => principalName({ type: owner.principalType, name: owner.principalName })));
    const isVisible = (token: DelegationToken): boolean => {
      const parties = [token.owner, token.requester, ...token.renewers];
      if (wanted !== null && !parties.some((party) => wanted.has(party))) return false;
      return (
        isOwnerOrRenewer(token, self) ||
        isAllowed(broker, context, AclOperation.DESCRIBE_TOKENS, ResourceType.USER, token.owner) ||
        isAllowed(broker, context, AclOperation.DESCRIBE, ResourceType.DELEGATION_TOKEN, token.tokenId)
      );
    };

    const tokens = [...securityRecords(broker.image()).tokens.values()].filter(isVisible);
    return {
      errorCode: ErrorCode.NONE,
      tokens: tokens.map((token) => ({
        ...tokenPrincipals(token.owner, token.requester, context),
        issueTimestamp: token.issueTimestamp,
        expiryTimestamp: token.expirationTimestamp,
        maxTimestamp: token.maxTimestamp,
        tokenId: token.tokenId,
        hmac: tokenHmac(secret, token.tokenId),
        renewers: token.renewers.map(wirePrincipal),
      })),
    };
  },

  failed: (_request, { errorCode }) => ({ errorCode, tokens: [] }),
});
